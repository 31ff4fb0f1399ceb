//! A fault in words. This is not in `report` because `tribunal-test` exposes these methods as part of its stable API.

use nemesis_policy::listed;
use nemesis_policy::{ConnectionFault, Effect, Fault, FaultFamily, Impact, Reconfiguration, Rollout};
use replication::NodeId;

use super::{CLIENTS, FaultRecord, NoEffect};
use crate::Moment;

impl FaultRecord {
    /// What was done to which nodes, in a few words: `n1 n2 cut off`.
    pub fn label(&self) -> String {
        let nodes = self.names().join(" ");
        if let Some(name) = self.action_name() {
            return format!("{name} on {nodes}");
        }
        match self.family() {
            Some(FaultFamily::Upgrade) => format!("{nodes} {}", self.change_of_version()),
            Some(FaultFamily::Partition) => {
                match self.impact.as_ref().and_then(|impact| done_to_nodes(&impact.effect)) {
                    Some(done) => format!("{nodes} {done}"),
                    None => format!("partition {}", self.fault),
                }
            }
            Some(FaultFamily::Stall) => format!("a thread of {nodes} stalled"),
            Some(FaultFamily::Pause) if self.is_thread_stall() => format!("a thread of {nodes} stalled"),
            Some(FaultFamily::Pause) => format!("{nodes} paused"),
            Some(FaultFamily::Kill) if self.is_stop() => format!("{nodes} stopped"),
            Some(FaultFamily::Kill) if self.is_new_address() => format!("{nodes} killed, for a new address"),
            Some(FaultFamily::Kill) if self.is_final() => format!("{nodes} killed at the end"),
            Some(FaultFamily::Kill) => format!("{nodes} killed"),
            Some(FaultFamily::Power) => format!("{nodes} without power"),
            Some(FaultFamily::Membership) => format!("members: {}", self.fault),
            Some(FaultFamily::Clock) => format!("{nodes} clock {}", self.fault),
            Some(
                FaultFamily::Packet
                | FaultFamily::Disk
                | FaultFamily::Resource
                | FaultFamily::Connection
                | FaultFamily::Action,
            )
            | None => {
                format!("{} at {nodes}", self.fault)
            }
        }
    }

    /// What was done, when, and to which nodes, in a sentence.
    pub fn sentence(&self) -> String {
        let nodes = listed(&self.nodes);
        let begin = self.begin();
        let end = self.end();
        let were = were(&self.nodes);
        if let Some(sentence) = self.of_operator() {
            return sentence;
        }
        if let Ok(Fault::Connection(how)) = self.fault.parse() {
            return format!("from {begin} to {end}, some connections of {nodes} {}", broken(how));
        }
        match self.family() {
            Some(FaultFamily::Kill | FaultFamily::Power) if self.permanent => {
                format!("{nodes} {were} killed at {begin}, and never started again")
            }
            Some(FaultFamily::Kill) if self.is_stop() => {
                format!("{nodes} {were} shut down at {begin} and started again at {end}")
            }
            Some(FaultFamily::Kill) if self.is_new_address() => {
                format!("{nodes} {were} killed at {begin} and started again at {end}, at a new address")
            }
            Some(FaultFamily::Kill) if self.is_final() => {
                format!("{nodes} {were} killed at {begin}, as at the end of every run")
            }
            Some(FaultFamily::Kill) => format!("{nodes} {were} killed at {begin} and started again at {end}"),
            Some(FaultFamily::Power) => {
                format!("{nodes} lost power at {begin}, and {were} started again at {end}")
            }
            Some(FaultFamily::Pause) if self.is_thread_stall() => {
                format!("a thread of {nodes} was stalled from {begin} to {end}")
            }
            Some(FaultFamily::Stall) => {
                format!("a thread of {nodes} was stalled in {} from {begin} to {end}", self.resolved)
            }
            Some(FaultFamily::Pause) if self.names() == [CLIENTS] => {
                format!("every second client was paused from {begin} to {end}")
            }
            Some(FaultFamily::Pause) => format!("{nodes} {were} paused from {begin} to {end}"),
            Some(FaultFamily::Partition) => {
                format!("from {begin} to {end}, {}", self.partition())
            }
            Some(FaultFamily::Clock) => match &self.impact {
                Some(Impact { effect: Effect::Clock(shift), .. }) => {
                    format!("at {nodes}, {} from {begin} to {end}", shift.in_the_past())
                }
                _ => format!("the clock of {nodes} was wrong from {begin} to {end} ({})", self.resolved),
            },
            Some(FaultFamily::Disk) if self.ends_with_power_loss() => {
                let until = self.repaired_ns.map_or(end, Moment::after_begin);
                let then = if self.repaired_ns.is_some() { format!("at {end}") } else { "then".to_owned() };
                format!(
                    "from {begin} to {until}, {nodes} had the disk fault `{}`; {then} {nodes} lost power and {were} started again",
                    self.fault
                )
            }
            Some(FaultFamily::Membership) => {
                format!("the members were changed at {begin} and changed back at {end} ({})", self.resolved)
            }
            Some(
                FaultFamily::Packet
                | FaultFamily::Disk
                | FaultFamily::Resource
                | FaultFamily::Connection
                | FaultFamily::Action
                | FaultFamily::Upgrade,
            )
            | None => {
                format!("from {begin} to {end}, {nodes} had the {} fault `{}`", self.family, self.fault)
            }
        }
    }

    /// The sentence of a fault that only the operator of an external system has, or that it did not complete.
    fn of_operator(&self) -> Option<String> {
        let nodes = listed(&self.nodes);
        let begin = self.begin();
        let end = self.end();
        let is_incomplete = self.no_effect == Some(NoEffect::Incomplete);
        let done = if let Some(name) = self.action_name() {
            format!("{nodes} ran the action `{name}` from {begin} to {end}")
        } else if self.is_upgrade() {
            format!(
                "{nodes} {} shut down at {begin} and {} at {end}",
                were(&self.nodes),
                self.change_of_version()
            )
        } else if is_incomplete || self.fault == Fault::Membership(Reconfiguration::Wipe).name() {
            format!("from {begin} to {end}, the members were changed ({})", self.resolved)
        } else {
            return None;
        };
        let why = self.seen_instead.as_deref().unwrap_or("the run ended first");
        Some(if is_incomplete { format!("{done}, without success: {why}") } else { done })
    }

    fn change_of_version(&self) -> &'static str {
        if self.fault == Fault::Upgrade(Rollout::Downgrade).name() { "downgraded" } else { "upgraded" }
    }

    fn names(&self) -> Vec<&str> {
        self.nodes.iter().map(NodeId::as_str).collect()
    }

    pub(crate) fn is_new_address(&self) -> bool {
        self.fault == Fault::NewAddress.name()
    }

    fn is_stop(&self) -> bool {
        self.fault == Fault::Stop.name()
    }

    /// What a partition did, and why to these nodes: `n3 was cut off from n1 and n2 (n3 was primary of view 3)`.
    fn partition(&self) -> String {
        let Some(Impact { why, effect }) = &self.impact else { return self.resolved.clone() };
        let nodes = listed(&self.nodes);
        let what = match effect {
            Effect::CutOff(others) | Effect::Split { others, .. } => cut_off(&self.nodes, others),
            Effect::Isolated => format!("each of {nodes} was cut off from every other node"),
            Effect::Deaf(others) => format!("{nodes} received nothing from {}", listed(others)),
            Effect::Unheard(others) => format!("{} received nothing from {nodes}", listed(others)),
            Effect::Link { from, to } => format!("{to} received nothing from {from}"),
            Effect::Bridge { node, left, right } => {
                format!("{}, and only {node} reached both sides", cut_off(left, right))
            }
            Effect::Ring(ring) => {
                let ring = Vec::from_iter(ring.iter().map(NodeId::as_str)).join(", ");
                format!("each node reached only the majority around it in the ring {ring}")
            }
            Effect::Clock(shift) => shift.in_the_past().to_string(),
        };
        format!("{what} ({why})")
    }
}

fn cut_off(nodes: &[NodeId], others: &[NodeId]) -> String {
    format!("{} {} cut off from {}", listed(nodes), were(nodes), listed(others))
}

const fn were(nodes: &[NodeId]) -> &'static str {
    if nodes.len() == 1 { "was" } else { "were" }
}

/// What a partition did to the chosen nodes, if that takes two words.
const fn done_to_nodes(effect: &Effect) -> Option<&'static str> {
    match effect {
        Effect::CutOff(_) | Effect::Isolated | Effect::Split { .. } => Some("cut off"),
        Effect::Deaf(_) => Some("cannot receive"),
        Effect::Unheard(_) => Some("cannot send"),
        Effect::Ring(_) | Effect::Bridge { .. } | Effect::Link { .. } | Effect::Clock(_) => None,
    }
}

/// What happened to some connections.
const fn broken(how: ConnectionFault) -> &'static str {
    match how {
        ConnectionFault::Reset => "were reset just before a reply",
        ConnectionFault::PartialReply => "were reset in the middle of a reply",
        ConnectionFault::Silence => "went silent just before a reply",
        ConnectionFault::Hold => "were held, so that their messages arrived only at the end",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_described_by_what_it_did() {
        let check = |nodes: &[NodeId], effect: Effect, label: &str, text: &str| {
            let fault = FaultRecord {
                family: FaultFamily::Partition.name().to_owned(),
                fault: "primaries".to_owned(),
                nodes: nodes.to_vec(),
                end_ns: 1_500_000_000,
                impact: Some(Impact { why: "as named".to_owned(), effect }),
                ..FaultRecord::default()
            };
            assert_eq!(fault.label(), label);
            assert_eq!(fault.sentence(), format!("from 0.000 s to 1.500 s, {text} (as named)"));
        };
        let [n1, n2, n3] = [1, 2, 3].map(NodeId::replica);
        check(&[n3], Effect::CutOff(vec![n1, n2]), "n3 cut off", "n3 was cut off from n1 and n2");
        let split = Effect::Split { chosen: vec![n1, n2], others: vec![n3] };
        check(&[n1, n2], split, "n1 n2 cut off", "n1 and n2 were cut off from n3");
        check(&[n2], Effect::Unheard(vec![n1, n3]), "n2 cannot send", "n1 and n3 received nothing from n2");
        let bridge = Effect::Bridge { node: n1, left: vec![n2], right: vec![n3] };
        check(&[n1], bridge, "partition primaries", "n2 was cut off from n3, and only n1 reached both sides");
    }

    #[test]
    fn a_family_of_a_later_version_is_kept_and_described() {
        let stored = r#"{"family": "memory", "fault": "flipped-bit", "nodes": ["n1"]}"#;
        let fault: FaultRecord = serde_json::from_str(stored).unwrap();
        assert_eq!(fault.family(), None);
        assert_eq!(fault.label(), "flipped-bit at n1");
        assert_eq!(serde_json::to_value(&fault).unwrap()["family"], "memory");
    }
}
