//! Finds the times in which a quorum of nodes was up and connected according to the faults, and whether clients were answered then.
//!
//! A system that replicates to majorities claims to answer whenever any majority is connected. It does not claim to answer clients that
//! cannot reach the leader, and any node may lead; so it need not answer while a node is cut off from the clients. What counts is how long
//! *one* set of nodes was undisturbed. After the first change of members, nothing is required any more.

use std::collections::BTreeSet;
use std::time::Duration;

use histories::checker::availability::Outage;
use histories::checker::progress::Window;
use histories::history::Time;
use nemesis::{Action, Link, Roster};
use record::duration::nanos;
use record::fault::FaultRecord;
use systems::NodeId;

/// If there are more possible quorums than this, none is checked.
const SETS_MAX: usize = 10_000;

/// How long messages on a disturbed link may still arrive after the fault: the longest queue of a slow link.
const STRAGGLERS: Duration = Duration::from_secs(2);

/// A quorum that was connected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConnectedQuorum {
    pub(super) nodes: Vec<NodeId>,
    /// The time without a fault that affects them.
    pub(super) window: Window,
}

/// A time without an answer to any client, while a quorum was connected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct QuorumOutage {
    pub(super) outage: Outage,
    pub(super) quorum: ConnectedQuorum,
}

/// What a fault affects, and when, in nanoseconds.
#[derive(Debug)]
struct Trouble {
    part: Part,
    from: u64,
    to: u64,
}

#[derive(Debug, Clone, Copy)]
enum Part {
    Node(NodeId),
    Link(Link),
    Everything,
}

/// The longest part of an outage during which one of `quorums` was connected, as `length_ns` measures it.
pub(super) fn longest_outage(
    outages: &[Outage],
    quorums: &[ConnectedQuorum],
    length_ns: impl Fn(Outage) -> u64,
) -> Option<QuorumOutage> {
    let during = outages
        .iter()
        .flat_map(|outage| quorums.iter().filter_map(|quorum| Some((outage.within(quorum.window)?, quorum))));
    let (outage, quorum) = during.max_by_key(|(outage, _)| length_ns(*outage))?;
    Some(QuorumOutage { outage, quorum: quorum.clone() })
}

/// The times until `end` in which `size` replicas were connected, separately for each set of replicas.
pub(super) fn connected(
    faults: &[FaultRecord],
    roster: &Roster,
    size: usize,
    end: Time,
) -> Vec<ConnectedQuorum> {
    let troubles: Vec<Trouble> = faults.iter().flat_map(troubles).collect();
    let mut quorums = Vec::new();
    for nodes in sets(&roster.replicas, size) {
        let windows = free(troubles.iter().filter(|trouble| trouble.concerns(&nodes, roster.clients)), end);
        quorums.extend(windows.into_iter().map(|window| ConnectedQuorum { nodes: nodes.clone(), window }));
    }
    quorums
}

fn troubles(fault: &FaultRecord) -> Vec<Trouble> {
    let (from, to) = (fault.begin_ns, fault.end_ns);
    let nodes = |nodes: &BTreeSet<NodeId>| nodes.iter().copied().map(Part::Node).collect();
    let links = |links: &BTreeSet<Link>| links.iter().copied().map(Part::Link).collect();
    let (parts, to): (Vec<Part>, u64) = match &fault.action {
        None => (Vec::new(), to),
        Some(Action::Cut(cut)) => (links(cut), to),
        Some(
            Action::Pause(hit)
            | Action::Kill(hit)
            | Action::Stop(hit)
            | Action::LosePower { nodes: hit, .. }
            | Action::FailDisk { nodes: hit, .. }
            | Action::SetClock { nodes: hit, .. }
            | Action::Freeze { nodes: hit, .. }
            | Action::Limit { nodes: hit, .. },
        ) => (nodes(hit), to),
        Some(Action::Disturb(disturbance)) => (links(&disturbance.links), to + nanos(STRAGGLERS)),
        // After this, the members and the quorum can no longer be derived from the faults.
        Some(Action::Change(_)) => (vec![Part::Everything], u64::MAX),
    };
    parts.into_iter().map(|part| Trouble { part, from, to }).collect()
}

impl Trouble {
    /// Whether it disconnects `nodes` from each other, or any node from the `clients`.
    fn concerns(&self, nodes: &[NodeId], clients: NodeId) -> bool {
        match self.part {
            Part::Everything => true,
            Part::Node(node) => nodes.contains(&node),
            Part::Link(Link { from, to }) if from == clients || to == clients => true,
            Part::Link(Link { from, to }) => nodes.contains(&from) && nodes.contains(&to),
        }
    }
}

/// The times until `end` without any of `troubles`.
fn free<'a>(troubles: impl Iterator<Item = &'a Trouble>, end: Time) -> Vec<Window> {
    let spans: BTreeSet<(u64, u64)> = troubles.map(|trouble| (trouble.from, trouble.to)).collect();
    let (mut windows, mut from) = (Vec::new(), 0);
    for (begin, until) in spans.into_iter().chain([(end.0, end.0)]) {
        let to = begin.min(end.0);
        if from < to {
            windows.push(Window { from: Time(from), to: Time(to) });
        }
        from = until.max(from);
    }
    windows
}

/// All sets of `size` nodes; none if there are too many.
fn sets(nodes: &[NodeId], size: usize) -> Vec<Vec<NodeId>> {
    let mut sets: Vec<Vec<NodeId>> = vec![Vec::new()];
    for (place, &node) in nodes.iter().enumerate() {
        let left = nodes.len() - place - 1;
        let open = sets.iter().filter(|set| set.len() < size);
        let with: Vec<Vec<NodeId>> = open.map(|set| [&set[..], &[node]].concat()).collect();
        // Drop the sets that can no longer reach the size.
        sets.retain(|set| size <= set.len() + left);
        sets.extend(with);
        if SETS_MAX < sets.len() {
            return Vec::new();
        }
    }
    sets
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
        let told = |ConnectedQuorum { nodes, window: Window { from, to } }| {
            let nodes: String = nodes.iter().map(NodeId::as_str).collect();
            format!("{nodes} {}-{}", from.0 / S, to.0 / S)
        };
        connected(faults, &roster(replicas), enough, Time(20 * S)).into_iter().map(told).collect()
    }

    #[test]
    fn every_quorum_counts_separately() {
        assert_eq!(sets(&roster(5).replicas, 3).len(), 10);
        assert_eq!(sets(&roster(1).replicas, 1).len(), 1);
        let expected = ["n1n2 0-20", "n1n3 0-2", "n1n3 5-20", "n2n3 0-2", "n2n3 5-20"];
        assert_eq!(windows(&[fault(2, 5, pause(3))], 3, 2), expected);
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
        assert_eq!(windows(&[cut_off, fault(0, 1, pause(3))], 2, 1), ["n1 0-3", "n2 0-3"]);
    }

    #[test]
    fn faults_that_overlap_end_with_the_last_of_them() {
        let faults = [fault(1, 9, pause(1)), fault(2, 4, pause(1)), fault(8, 12, pause(2))];
        assert_eq!(windows(&faults, 2, 2), ["n1n2 0-1", "n1n2 12-20"]);
    }

    #[test]
    fn an_outage_counts_as_long_as_the_same_nodes_are_connected() {
        let window = |from: u64, to: u64| Window { from: Time(from * S), to: Time(to * S) };
        let quorum = |from, to| ConnectedQuorum { nodes: Vec::new(), window: window(from, to) };
        let outages = [Outage { from: Time(2 * S), to: Time(10 * S) }];
        let longest = longest_outage(&outages, &[quorum(0, 4), quorum(5, 9)], Outage::length_ns);
        assert_eq!(longest.expect("there is one").outage.length_ns(), 4 * S);
        assert_eq!(longest_outage(&outages, &[quorum(0, 2)], Outage::length_ns), None);
    }
}
