//! Finds the times in which a quorum of nodes was up and connected according to the faults, and whether clients were answered then.
//!
//! A system that replicates to majorities claims to answer whenever any majority is connected. It does not claim to answer clients that
//! cannot reach the leader, and any node may lead; so it need not answer while a node is cut off from the clients. What counts is how long
//! *one* set of nodes was undisturbed. After the first membership change of a built-in system, nothing is required any more.

use std::collections::BTreeSet;
use std::time::Duration;

use contract::observations::Observations;
use histories::checker::availability::Outage;
use histories::checker::progress::Window;
use histories::history::Time;
use nemesis_policy::layout::Role;
use nemesis_policy::{Action, Crashes, Link, Roster};
use record::fault::FaultRecord;
use record::fault::promise::RECOVERY_TIME_MIN;
use record::text::duration::nanos;
use replication::NodeId;

use super::conflicts::{Conflicts, Members};
use super::run_log::SystemFacts;
use crate::{Test, backoff};

/// How long messages on a disturbed link may still arrive after the fault: the longest queue of a slow link.
const QUEUE_DRAIN_TIME: Duration = Duration::from_secs(2);

/// How long the nodes of a fault count as failed after its end.
#[derive(Debug, Clone, Copy, Default)]
struct Allowances {
    /// The time without faults that a node needs in order to fetch its data from the others.
    recovery: Duration,
    /// Whether programs may have backed off during a fault.
    has_backoff: bool,
}

/// A quorum that was connected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConnectedQuorum {
    pub(super) nodes: Vec<NodeId>,
    /// The time without a fault that affects them.
    pub(super) window: Window,
}

/// A time without an answer to any client, while a quorum was connected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct QuorumDowntime {
    pub(super) downtime: Outage,
    pub(super) quorum: ConnectedQuorum,
}

/// What a fault affects, and when, in nanoseconds.
#[derive(Debug)]
struct Disruption {
    conflicts: Conflicts,
    /// The nodes of other roles that count as failed.
    services: BTreeSet<NodeId>,
    from: u64,
    to: u64,
    /// Whether its nodes have lost their memory, and need the other nodes to recover.
    needs_peers: bool,
}

/// The longest part of a downtime during which one of `quorums` was connected, as `length_ns` measures it.
pub(super) fn longest_downtime(
    downtimes: &[Outage],
    quorums: &[ConnectedQuorum],
    length_ns: impl Fn(Outage) -> u64,
) -> Option<QuorumDowntime> {
    let during = downtimes.iter().flat_map(|downtime| {
        quorums.iter().filter_map(|quorum| Some((downtime.within(quorum.window)?, quorum)))
    });
    let (downtime, quorum) = during.max_by_key(|(downtime, _)| length_ns(*downtime))?;
    Some(QuorumDowntime { downtime, quorum: quorum.clone() })
}

/// The quorums of a run of `test`. `None` if its system names no quorum.
pub(super) fn connected_in(
    test: &Test<SystemFacts>,
    observations: &Observations,
    end: Time,
) -> Option<Vec<ConnectedQuorum>> {
    let allowances = Allowances {
        // The gate of the crashes waits as long.
        recovery: test.system.detector.max(RECOVERY_TIME_MIN),
        has_backoff: test.has_outage() && !observations.lacks_recovery_probes,
    };
    Some(connected(&observations.faults, &test.system.roster, test.system.quorum?, end, allowances))
}

/// The longest times until `end` in which the same `size` replicas were connected, each with such replicas. None lies within another.
fn connected(
    faults: &[FaultRecord],
    roster: &Roster,
    size: usize,
    end: Time,
    allowances: Allowances,
) -> Vec<ConnectedQuorum> {
    let mut disruptions = Vec::new();
    for fault in faults {
        let Some(mut disruption) = disruption(fault, roster) else { continue };
        if allowances.has_backoff {
            disruption.to = disruption.to.max(nanos(backoff::end_after([fault])));
        }
        disruptions.push(disruption);
    }
    extend_recoveries(&mut disruptions, allowances.recovery);
    note_lost_roles(&mut disruptions, roster);
    disruptions.sort_by_key(|disruption| disruption.from);
    // A longest time begins with the run, or when a fault ends.
    let starts: BTreeSet<u64> = disruptions.iter().map(|disruption| disruption.to).chain([0]).collect();
    let mut quorums: Vec<ConnectedQuorum> = Vec::new();
    for &from in starts.range(..end.0) {
        disruptions.retain(|disruption| from < disruption.to);
        let Some((members, to)) = longest_lasting(&disruptions, roster.replicas.len(), size) else {
            continue;
        };
        let window = Window { from: Time(from), to: to.min(end) };
        if window.from < window.to && quorums.last().is_none_or(|last| last.window.to < window.to) {
            let nodes = members.indexes().map(|index| roster.replicas[index]).collect();
            quorums.push(ConnectedQuorum { nodes, window });
        }
    }
    quorums
}

/// The `size` of `replicas` that stay clear of `disruptions` for the longest time, and when the first one affects them.
fn longest_lasting(disruptions: &[Disruption], replicas: usize, size: usize) -> Option<(Members, Time)> {
    let mut conflicts = Conflicts::none(replicas);
    let mut members = conflicts.quorum(size)?;
    for disruption in disruptions {
        conflicts.add(&disruption.conflicts);
        if conflicts.allow(members) {
            continue;
        }
        match conflicts.quorum(size) {
            Some(others) => members = others,
            None => return Some((members, Time(disruption.from))),
        }
    }
    Some((members, Time(u64::MAX)))
}

fn disruption(fault: &FaultRecord, roster: &Roster) -> Option<Disruption> {
    let mut conflicts = Conflicts::none(roster.replicas.len());
    let mut to = if fault.corrupts_data() { u64::MAX } else { fault.end_ns };
    let mut failed = BTreeSet::new();
    match fault.action.as_ref()? {
        Action::Cut(links) => {
            cut(&mut conflicts, links, roster);
            failed = without_services(links, fault, roster);
        }
        Action::Disturb(disturbance) => {
            cut(&mut conflicts, &disturbance.links, roster);
            failed = without_services(&disturbance.links, fault, roster);
            to += nanos(QUEUE_DRAIN_TIME);
        }
        Action::Pause(nodes)
        | Action::Kill(nodes)
        | Action::NewAddress(nodes)
        | Action::Stop(nodes)
        | Action::LosePower { nodes, .. }
        | Action::FailDisk { nodes, .. }
        | Action::SetClock { nodes, .. }
        | Action::Freeze { nodes, .. }
        | Action::Install { nodes, .. }
        | Action::Limit { nodes, .. } => failed.extend(nodes),
        // It has stopped no thread.
        Action::Stall { .. } if fault.begin_ns == fault.end_ns => return None,
        // An action may block its node, as a defragmentation does, and a stalled thread may hold a lock.
        Action::Run { node, .. } | Action::Stall { node, .. } => failed.extend([*node]),
        // Afterwards the group has its first members again, because the fault lasts until the operator is done.
        action @ (Action::Change(_) | Action::Rejoin { .. }) if action.is_of_operator(&roster.runbook) => {
            conflicts.exclude_all()
        }
        // After this, the members and the quorum can no longer be derived from the faults.
        Action::Change(_) | Action::Rejoin { .. } => {
            conflicts.exclude_all();
            to = u64::MAX;
        }
    }
    failed.iter().filter_map(|node| index(*node, roster)).for_each(|node| conflicts.exclude(node));
    let is_volatile =
        |node: &NodeId| roster.crashes_of(*node) == Crashes::Minority && !roster.is_durable(*node);
    let needs_peers = fault.effects().may_end_programs() && failed.iter().any(is_volatile);
    failed.retain(|node| has_role(*node, roster));
    Some(Disruption { conflicts, services: failed, from: fault.begin_ns, to, needs_peers })
}

/// A node that has lost its memory counts as failed until the faults have left it time to recover.
fn extend_recoveries(disruptions: &mut [Disruption], recovery: Duration) {
    let mut periods = Vec::from_iter(disruptions.iter().map(|disruption| disruption.from..disruption.to));
    periods.sort_by_key(|period| period.start);
    for crash in disruptions.iter_mut().filter(|disruption| disruption.needs_peers) {
        for period in &periods {
            if period.start <= crash.to.saturating_add(nanos(recovery)) {
                crash.to = crash.to.max(period.end);
            }
        }
    }
}

/// The nodes that count as failed because of those `links` that lead to a node of another role: the end at which the fault was aimed, or
/// else both.
fn without_services(links: &BTreeSet<Link>, fault: &FaultRecord, roster: &Roster) -> BTreeSet<NodeId> {
    let of_services = links.iter().filter(|link| has_role(link.from, roster) || has_role(link.to, roster));
    let failed_ends = |&Link { from, to }: &Link| match [from, to].map(|end| fault.nodes.contains(&end)) {
        [true, false] => vec![from],
        [false, true] => vec![to],
        [true, true] | [false, false] => vec![from, to],
    };
    of_services.flat_map(failed_ends).collect()
}

/// No replica need answer during a fault that, together with those that overlap it, takes more nodes of a role than it can spare.
fn note_lost_roles(disruptions: &mut [Disruption], roster: &Roster) {
    for index in 0..disruptions.len() {
        let Disruption { services, from, to, .. } = &disruptions[index];
        if services.is_empty() {
            continue;
        }
        let overlapping = disruptions.iter().filter(|other| other.from <= *to && *from <= other.to);
        let failed: BTreeSet<NodeId> = overlapping.flat_map(|other| other.services.iter().copied()).collect();
        let is_lost =
            |role: &Role| role.spares < role.nodes.iter().filter(|node| failed.contains(node)).count();
        if roster.layout.roles.iter().any(is_lost) {
            disruptions[index].conflicts.exclude_all();
        }
    }
}

fn has_role(node: NodeId, roster: &Roster) -> bool {
    roster.layout.roles.iter().any(|role| role.nodes.contains(&node))
}

fn cut(conflicts: &mut Conflicts, links: &BTreeSet<Link>, roster: &Roster) {
    for &Link { from, to } in links {
        if from == roster.clients || to == roster.clients {
            conflicts.exclude_all();
        } else if let (Some(from), Some(to)) = (index(from, roster), index(to, roster)) {
            conflicts.separate(from, to);
        }
    }
}

fn index(node: NodeId, roster: &Roster) -> Option<usize> {
    roster.replicas.iter().position(|replica| *replica == node)
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    fn roster(replicas: usize) -> Roster {
        crate::fixtures::test("vr").system.roster(replicas)
    }

    fn fault(from_s: u64, to_s: u64, action: Action) -> FaultRecord {
        FaultRecord { begin_ns: from_s * S, end_ns: to_s * S, action: Some(action), ..FaultRecord::default() }
    }

    fn pause(node: usize) -> Action {
        Action::Pause(BTreeSet::from([NodeId::replica(node)]))
    }

    fn cut(from: NodeId, to: NodeId) -> Action {
        Action::Cut(BTreeSet::from([Link { from, to }]))
    }

    /// Each set of nodes with its window, in seconds.
    fn windows(faults: &[FaultRecord], replicas: usize, enough: usize) -> Vec<String> {
        let text = |ConnectedQuorum { nodes, window: Window { from, to } }| {
            let nodes: String = nodes.iter().map(NodeId::as_str).collect();
            format!("{nodes} {}-{}", from.0 / S, to.0 / S)
        };
        connected(faults, &roster(replicas), enough, Time(20 * S), Allowances::default())
            .into_iter()
            .map(text)
            .collect()
    }

    #[test]
    fn a_quorum_counts_for_as_long_as_the_same_nodes_are_undisturbed() {
        assert_eq!(windows(&[fault(2, 5, pause(3))], 3, 2), ["n1n2 0-20"]);
        let faults = [fault(2, 5, pause(1)), fault(8, 9, pause(2)), fault(12, 13, pause(3))];
        assert_eq!(windows(&faults, 3, 2), ["n2n3 0-8", "n1n3 5-12", "n1n2 9-20"]);
    }

    #[test]
    fn a_node_with_corrupt_data_belongs_to_no_later_quorum() {
        let failure = nemesis_policy::Failure::BitRot { seed: 1 };
        let action = Action::FailDisk { nodes: BTreeSet::from([NodeId::replica(3)]), failure };
        let bit_rot = FaultRecord { fault: "bit-rot".to_owned(), ..fault(2, 3, action) };
        assert_eq!(windows(&[bit_rot, fault(8, 9, pause(1))], 3, 2), ["n1n2 0-8", "n1n2 9-20"]);
    }

    #[test]
    fn a_stall_excuses_its_node_only_if_it_has_stopped_a_thread() {
        let stall = |to_s| [fault(5, to_s, Action::Stall { node: NodeId::replica(1), site: None, seed: 0 })];
        assert_eq!(windows(&stall(6), 1, 1), ["n1 0-5", "n1 6-20"]);
        assert_eq!(windows(&stall(5), 1, 1), ["n1 0-20"]);
    }

    #[test]
    fn the_largest_cluster_is_judged_too() {
        let side = |numbers: std::ops::RangeInclusive<usize>| numbers.map(NodeId::replica);
        let split = |minority| {
            let links =
                side(1..=minority).flat_map(|from| side(minority + 1..=50).map(move |to| Link { from, to }));
            let quorums = connected(
                &[fault(2, 5, Action::Cut(links.collect()))],
                &roster(50),
                26,
                Time(20 * S),
                Allowances::default(),
            );
            quorums
                .iter()
                .map(|quorum| [quorum.window.from.0 / S, quorum.window.to.0 / S])
                .collect::<Vec<_>>()
        };
        assert_eq!(split(24), [[0, 20]]);
        assert_eq!(split(25), [[0, 2], [5, 20]]);
    }

    #[test]
    fn a_cut_in_one_direction_disconnects_two_nodes() {
        let [one, two, clients] = [NodeId::replica(1), NodeId::replica(2), roster(2).clients];
        assert_eq!(windows(&[fault(2, 5, cut(two, one))], 2, 2), ["n1n2 0-2", "n1n2 5-20"]);
        assert_eq!(windows(&[fault(0, 5, cut(clients, one)), fault(4, 20, pause(1))], 2, 2), [""; 0]);
    }

    #[test]
    fn no_answers_are_required_while_clients_cannot_reach_a_possible_leader() {
        let cut_off = fault(3, 20, cut(NodeId::replica(2), roster(2).clients));
        assert_eq!(windows(&[cut_off, fault(0, 1, pause(3))], 2, 1), ["n1 0-3"]);
    }

    #[test]
    fn faults_that_overlap_end_with_the_last_of_them() {
        let faults = [fault(1, 9, pause(1)), fault(2, 4, pause(1)), fault(8, 12, pause(2))];
        assert_eq!(windows(&faults, 2, 2), ["n1n2 0-1", "n1n2 12-20"]);
    }

    #[test]
    fn a_downtime_counts_as_long_as_the_same_nodes_are_connected() {
        let window = |from: u64, to: u64| Window { from: Time(from * S), to: Time(to * S) };
        let quorum = |from, to| ConnectedQuorum { nodes: Vec::new(), window: window(from, to) };
        let downtimes = [Outage { from: Time(2 * S), to: Time(10 * S) }];
        let longest = longest_downtime(&downtimes, &[quorum(0, 4), quorum(5, 9)], Outage::length_ns);
        assert_eq!(longest.expect("there is one").downtime.length_ns(), 4 * S);
        assert_eq!(longest_downtime(&downtimes, &[quorum(0, 2)], Outage::length_ns), None);
    }
}
