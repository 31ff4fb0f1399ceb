//! A fault as it was applied, and its description.

use nemesis::{Action, DiskFault, Effect, Family, Fault, Impact, NodeLoss};
use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::Moment;

/// The name of the clients in faults.
pub const CLIENTS: &str = "clients";

/// The name of the last fault of every run: the kill of the primary after everything was healed and read.
pub const FINAL_KILL: &str = "final-kill";

/// A fault as it was applied.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FaultRecord {
    /// Its number in the schedule.
    pub id: u64,
    /// `partition`, `pause`, `kill`, `packet` or `membership`.
    pub family: String,
    /// `one-way-in`, `pause`, ...
    pub fault: String,
    /// The target in the schedule, such as `primaries`.
    pub target: String,
    /// The nodes that it affected.
    pub nodes: Vec<NodeId>,
    /// Nanoseconds since the start of the load.
    pub begin_ns: u64,
    /// Nanoseconds since the start of the load.
    pub end_ns: u64,
    /// When the disks of a disk fault worked again, if their nodes ran on until its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repaired_ns: Option<u64>,
    /// Whether a check showed that the fault was active.
    pub verified: bool,
    /// How the target was resolved, in words.
    pub resolved: String,
    /// The same as data, for partitions and clocks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
    /// What its power loss did to the files of each node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<NodeLoss>,
    /// Why it was not injected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skipped: Option<String>,
    /// What the check showed instead of the fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen_instead: Option<String>,
    /// What was done. The journal has it too, so it is not written here.
    #[serde(skip)]
    pub action: Option<Action>,
}

impl FaultRecord {
    /// When it began.
    #[must_use]
    pub fn begin(&self) -> Moment {
        Moment::after_begin(self.begin_ns)
    }

    /// When it was healed.
    #[must_use]
    pub fn end(&self) -> Moment {
        Moment::after_begin(self.end_ns)
    }

    /// Whether it was active at `moment`.
    #[must_use]
    pub fn is_on(&self, moment: Moment) -> bool {
        self.begin() <= moment && moment < self.end()
    }

    /// Whether it affected the node called `name`.
    #[must_use]
    pub fn hits(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node.as_str() == name)
    }

    fn names(&self) -> Vec<&str> {
        self.nodes.iter().map(NodeId::as_str).collect()
    }

    /// Whether its nodes are down.
    #[must_use]
    pub fn is_kill(&self) -> bool {
        ["kill", "power"].contains(&self.family.as_str())
    }

    /// Whether it is a disk fault at whose end the nodes lose power.
    #[must_use]
    pub fn ends_with_power_loss(&self) -> bool {
        self.family == Family::Disk.name() && self.fault != Fault::Disk(DiskFault::SlowSync).name()
    }

    /// Whether it is the kill at the end of every run.
    #[must_use]
    pub fn is_final(&self) -> bool {
        self.fault == FINAL_KILL
    }

    /// What was done to which nodes, in a few words: `n1 n2 cut off`.
    #[must_use]
    pub fn label(&self) -> String {
        let nodes = self.names().join(" ");
        match self.family.as_str() {
            "partition" => match self.impact.as_ref().and_then(|impact| done_to_nodes(&impact.effect)) {
                Some(done) => format!("{nodes} {done}"),
                None => format!("partition {}", self.fault),
            },
            "pause" => format!("{nodes} paused"),
            "kill" if self.fault == "stop" => format!("{nodes} stopped"),
            "kill" if self.is_final() => format!("{nodes} killed at the end"),
            "kill" => format!("{nodes} killed"),
            "power" => format!("{nodes} without power"),
            "membership" => format!("members: {}", self.fault),
            "clock" => format!("{nodes} clock {}", self.fault),
            _ => format!("{} at {nodes}", self.fault),
        }
    }

    /// What was done, when, and to which nodes, in a sentence.
    #[must_use]
    pub fn sentence(&self) -> String {
        let nodes = listed(&self.names());
        let begin = self.begin();
        let end = self.end();
        let were = if self.nodes.len() == 1 { "was" } else { "were" };
        match self.family.as_str() {
            "kill" if self.fault == "stop" => {
                format!("{nodes} {were} shut down at {begin} and started again at {end}")
            }
            "kill" if self.is_final() => {
                format!("{nodes} {were} killed at {begin}, as at the end of every run")
            }
            "kill" => format!("{nodes} {were} killed at {begin} and started again at {end}"),
            "power" => format!("{nodes} lost power at {begin}, and {were} started again at {end}"),
            "pause" if self.names() == [CLIENTS] => {
                format!("every second client was paused from {begin} to {end}")
            }
            "pause" => format!("{nodes} {were} paused from {begin} to {end}"),
            "partition" => format!("from {begin} to {end}, {}", self.partition(&format!("{nodes} {were}"))),
            "clock" => match &self.impact {
                Some(Impact { effect: Effect::Clock(shift), .. }) => {
                    format!("at {nodes}, {} from {begin} to {end}", shift.in_the_past())
                }
                _ => format!("the clock of {nodes} was wrong from {begin} to {end} ({})", self.resolved),
            },
            "disk" if self.ends_with_power_loss() => {
                let until = self.repaired_ns.map_or(end, Moment::after_begin);
                let then = if self.repaired_ns.is_some() { format!("at {end}") } else { "then".to_owned() };
                format!(
                    "{} of {nodes} from {begin} to {until}; {then} {nodes} lost power and {were} started again",
                    self.fault
                )
            }
            _ => format!("{} of {nodes} from {begin} to {end}", self.fault),
        }
    }

    /// What a partition did, and why to these nodes: `n3 was cut off from n1, n2 (n3 was primary of view 3)`. `nodes_were` begins a sentence
    /// about them.
    fn partition(&self, nodes_were: &str) -> String {
        let Some(Impact { why, effect }) = &self.impact else { return self.resolved.clone() };
        match effect {
            Effect::Split { others, .. } => {
                format!("{nodes_were} {} ({why})", Effect::CutOff(others.clone()))
            }
            _ if done_to_nodes(effect).is_some() => format!("{nodes_were} {effect} ({why})"),
            _ => format!("{effect} ({why})"),
        }
    }
}

/// What a partition did to the chosen nodes, if that takes two words.
const fn done_to_nodes(effect: &Effect) -> Option<&'static str> {
    match effect {
        Effect::CutOff(_) | Effect::Isolated | Effect::Split { .. } => Some("cut off"),
        Effect::Deaf(_) => Some("deaf"),
        Effect::Unheard(_) => Some("not heard"),
        Effect::Ring(_) | Effect::Bridge { .. } | Effect::Link { .. } | Effect::Clock(_) => None,
    }
}

/// `n1, n2 and n3`.
fn listed(names: &[&str]) -> String {
    match names {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        names => names.concat(),
    }
}

/// Faults with their actions, in files.
pub mod with_actions {
    use nemesis::Action;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::FaultRecord;

    #[derive(Serialize, Deserialize)]
    struct Stored {
        #[serde(flatten)]
        fault: FaultRecord,
        action: Option<Action>,
    }

    /// Writes each fault with a further field `action`.
    pub fn serialize<S: Serializer>(faults: &[FaultRecord], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(
            faults.iter().map(|fault| Stored { fault: fault.clone(), action: fault.action.clone() }),
        )
    }

    /// Reads them.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<FaultRecord>, D::Error> {
        let stored = Vec::<Stored>::deserialize(deserializer)?;
        Ok(stored.into_iter().map(|Stored { fault, action }| FaultRecord { action, ..fault }).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_told_by_what_it_did() {
        let check = |nodes: &[NodeId], effect: Effect, label: &str, text: &str| {
            let fault = FaultRecord {
                family: "partition".to_owned(),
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
        check(&[n3], Effect::CutOff(vec![n1, n2]), "n3 cut off", "n3 was cut off from n1, n2");
        let split = Effect::Split { chosen: vec![n1, n2], others: vec![n3] };
        check(&[n1, n2], split, "n1 n2 cut off", "n1 and n2 were cut off from n3");
        check(&[n2], Effect::Unheard(vec![n1, n3]), "n2 not heard", "n2 was not heard by n1, n3");
        let bridge = Effect::Bridge { node: n1, left: vec![n2], right: vec![n3] };
        check(&[n1], bridge, "partition primaries", "n1 alone joins n2 and n3");
    }
}
