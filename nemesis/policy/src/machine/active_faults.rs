//! The active faults. A link is cut, and a node is down or paused, as long as at least one fault demands it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::NodeId;

use crate::NodeState;
use crate::{Action, Disturbance, Failure, Fate, FaultId, Limits, Link, Shift};

/// After a fault a node may need this long to reconnect. Until then it is not expected to take over.
const SOUND_AFTER: Duration = Duration::from_millis(1_500);

/// Whether messages pass a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkState {
    Open,
    Cut,
}

/// What the active faults do. The state of each link and node follows from that.
#[derive(Debug, Default)]
pub struct ActiveFaults {
    actions: BTreeMap<FaultId, Action>,
    /// The disk faults among them whose disks work again.
    repaired: BTreeSet<FaultId>,
    /// The nodes whose stored data is corrupt. That outlasts the fault.
    corrupt: BTreeSet<NodeId>,
    /// When the last fault that affected a node ended.
    healed: BTreeMap<NodeId, Duration>,
    /// The nodes of an external system that are no members, and so do not run.
    pub(super) absent: BTreeSet<NodeId>,
}

impl ActiveFaults {
    /// Fault `id` begins.
    pub fn add(&mut self, id: FaultId, action: &Action) {
        self.actions.insert(id, action.clone());
        if let Action::FailDisk { nodes, failure: Failure::BitRot { .. } } = action {
            self.corrupt.extend(nodes);
        }
    }

    /// The disks of fault `id` work again, although it has not ended.
    pub(super) fn repair(&mut self, id: FaultId) {
        self.repaired.insert(id);
    }

    /// Fault `id` ends at `now`.
    pub fn remove(&mut self, now: Duration, id: FaultId) {
        let Some(action) = self.actions.remove(&id) else { return };
        self.repaired.remove(&id);
        let ends = links_of(&action).flat_map(|link| [link.from, link.to]);
        let affected = nodes_of(&action).cloned().unwrap_or_else(|| ends.collect());
        self.healed.extend(affected.into_iter().map(|node| (node, now)));
    }

    /// Whether `node` is healthy: no fault affects it, or has done so recently. Cuts between a node and the `clients` do not count, because
    /// the nodes still reach each other.
    pub(super) fn is_sound(&self, node: NodeId, now: Duration, clients: NodeId) -> bool {
        let between_nodes = |link: &Link| link.from != clients && link.to != clients;
        let mut links = self.actions.values().flat_map(links_of).filter(between_nodes);
        let recently = self.healed.get(&node).is_some_and(|healed| now < *healed + SOUND_AFTER);
        let is_affected = links.any(|link| link.from == node || link.to == node);
        let is_failing = self.corrupt.contains(&node)
            || self.on(node).any(|action| matches!(action, Action::FailDisk { .. }));
        let is_stalled = self
            .actions
            .values()
            .any(|action| matches!(action, Action::Stall { node: other, .. } if *other == node));
        let is_right = self.clock(node) == Shift::None && self.limits(node) == Limits::default();
        !recently
            && !is_affected
            && !is_failing
            && !is_stalled
            && is_right
            && self.node_state(node) == NodeState::Running
    }

    pub fn disk_failures(&self, node: NodeId) -> Vec<Failure> {
        let failure = |(id, action): (&FaultId, &Action)| match action {
            Action::FailDisk { nodes, failure } if nodes.contains(&node) && !self.repaired.contains(id) => {
                Some(*failure)
            }
            _ => None,
        };
        self.actions.iter().filter_map(failure).collect()
    }

    /// Whether the program of `node` may end because of its disk. It may notice an error only after the disk works again, and
    /// corrupt data at any later time.
    pub fn may_lack_disk(&self, node: NodeId) -> bool {
        self.corrupt.contains(&node)
            || self
                .on(node)
                .any(|action| matches!(action, Action::FailDisk { failure, .. } if failure.ends_programs()))
    }

    /// How the clock of `node` is set: by the last of the faults.
    pub fn clock(&self, node: NodeId) -> Shift {
        let shift = |action| if let &Action::SetClock { shift, .. } = action { Some(shift) } else { None };
        self.on(node).filter_map(shift).last().unwrap_or_default()
    }

    /// The resource limits of `node`.
    pub fn limits(&self, node: NodeId) -> Limits {
        let limit = |action| if let &Action::Limit { limit, .. } = action { Some(limit) } else { None };
        self.on(node).filter_map(limit).collect()
    }

    /// What disturbances do to the messages on `link`.
    pub fn fates(&self, link: Link) -> impl Iterator<Item = Fate> {
        let fate =
            |action| if let &Action::Disturb(Disturbance { fate, .. }) = action { Some(fate) } else { None };
        self.on_link(link).filter_map(fate)
    }

    /// The state that the faults demand of `link`.
    pub fn link_state(&self, link: Link) -> LinkState {
        let cuts = |action: &Action| matches!(action, Action::Cut(_) | Action::Freeze { .. });
        if self.on_link(link).any(cuts) { LinkState::Cut } else { LinkState::Open }
    }

    /// The state that the faults demand of `node`: a kill outweighs a pause.
    pub fn node_state(&self, node: NodeId) -> NodeState {
        let ends_node = |action: &Action| {
            matches!(
                action,
                Action::Kill(_)
                    | Action::NewAddress(_)
                    | Action::Stop(_)
                    | Action::LosePower { .. }
                    | Action::Install { .. }
            )
        };
        if self.absent.contains(&node) || self.on(node).any(ends_node) {
            NodeState::Down
        } else if self.on(node).any(|it| matches!(it, Action::Pause(_) | Action::Freeze { .. })) {
            NodeState::Paused
        } else {
            NodeState::Running
        }
    }

    fn on(&self, node: NodeId) -> impl Iterator<Item = &Action> {
        self.actions
            .values()
            .filter(move |action| nodes_of(action).is_some_and(|nodes| nodes.contains(&node)))
    }

    fn on_link(&self, link: Link) -> impl Iterator<Item = &Action> {
        self.actions.values().filter(move |action| links_of(action).any(|other| other == link))
    }
}

/// The nodes that `action` harms, unless it is aimed at links alone. Joining or leaving the group does not harm a node, and a stall
/// leaves nothing to recover from.
const fn nodes_of(action: &Action) -> Option<&BTreeSet<NodeId>> {
    match action {
        Action::Pause(nodes)
        | Action::Kill(nodes)
        | Action::NewAddress(nodes)
        | Action::Stop(nodes)
        | Action::LosePower { nodes, .. }
        | Action::FailDisk { nodes, .. }
        | Action::SetClock { nodes, .. }
        | Action::Freeze { nodes, .. }
        | Action::Limit { nodes, .. }
        | Action::Install { nodes, .. } => Some(nodes),
        Action::Cut(_)
        | Action::Disturb(_)
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. }
        | Action::Stall { .. } => None,
    }
}

/// The links that `action` cuts or disturbs.
fn links_of(action: &Action) -> impl Iterator<Item = Link> {
    let links = match action {
        Action::Cut(links) | Action::Freeze { links, .. } | Action::Disturb(Disturbance { links, .. }) => {
            Some(links)
        }
        Action::Pause(_)
        | Action::Kill(_)
        | Action::NewAddress(_)
        | Action::Stop(_)
        | Action::LosePower { .. }
        | Action::FailDisk { .. }
        | Action::SetClock { .. }
        | Action::Limit { .. }
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. }
        | Action::Stall { .. }
        | Action::Install { .. } => None,
    };
    links.into_iter().flatten().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_runs_again_only_after_every_fault_that_stopped_it_has_ended() {
        let node = NodeId::replica(1);
        let nodes = BTreeSet::from([node]);
        let mut faults = ActiveFaults::default();
        faults.add(FaultId(1), &Action::Kill(nodes.clone()));
        faults.add(FaultId(2), &Action::Pause(nodes.clone()));
        faults.add(FaultId(3), &Action::Kill(nodes));
        assert_eq!(faults.node_state(node), NodeState::Down);
        for (ended, state) in [(1, NodeState::Down), (3, NodeState::Paused), (2, NodeState::Running)] {
            faults.remove(Duration::ZERO, FaultId(ended));
            assert_eq!(faults.node_state(node), state);
        }
    }

    #[test]
    fn a_node_with_corrupt_data_may_end_at_any_later_time() {
        let node = NodeId::replica(1);
        let mut faults = ActiveFaults::default();
        for (failure, is_lasting) in [(Failure::Full, false), (Failure::BitRot { seed: 1 }, true)] {
            faults.add(FaultId(1), &Action::FailDisk { nodes: BTreeSet::from([node]), failure });
            faults.remove(Duration::ZERO, FaultId(1));
            assert_eq!(faults.may_lack_disk(node), is_lasting);
            assert_eq!(faults.is_sound(node, SOUND_AFTER, NodeId::replica(2)), !is_lasting);
        }
    }

    #[test]
    fn a_node_is_sound_again_some_time_after_its_last_fault() {
        let [n1, n2, clients] = [NodeId::replica(1), NodeId::replica(2), "clients".parse().unwrap()];
        let cut = |from, to| Action::Cut(BTreeSet::from([Link { from, to }]));
        let mut faults = ActiveFaults::default();
        faults.add(FaultId(1), &cut(clients, n1));
        assert!(faults.is_sound(n1, Duration::ZERO, clients), "it is cut off from clients only");
        faults.add(FaultId(2), &cut(n1, n2));
        assert!([n1, n2].iter().all(|node| !faults.is_sound(*node, Duration::ZERO, clients)));
        let healed = Duration::from_secs(1);
        faults.remove(healed, FaultId(2));
        assert!(!faults.is_sound(n2, healed, clients));
        assert!(faults.is_sound(n2, healed + SOUND_AFTER, clients));
    }
}
