//! The last node that became primary, and whether the system has to replace it.

use std::time::Duration;

use nemesis_policy::{Action, ClusterState, FaultId};
use replication::NodeId;

/// A write that succeeds within this time after a fault may have been in progress before it.
const UNDER_WAY_MAX: Duration = Duration::from_millis(100);

/// Follows the primary through its events.
#[derive(Debug, Default)]
pub(crate) struct LatestPrimary {
    node: Option<NodeId>,
    /// The active fault that has hit it, and when. `None` once the system has served a write since.
    hit: Option<(FaultId, Duration)>,
    has_changed: bool,
    has_had_fault: bool,
}

impl LatestPrimary {
    /// It may be down by now. `None` if the primary of this system is unknown.
    ///
    /// The `state` counts only before the first fault. If the primary is unknown, every running node counts as one, and a crash of the
    /// others would leave a single one.
    pub(crate) fn node(&mut self, state: &ClusterState) -> Option<NodeId> {
        if self.node.is_none() && !self.has_had_fault && state.primaries.len() == 1 {
            self.node = state.primaries.keys().next().copied();
        }
        self.node
    }

    /// The same, as far as it is known already.
    pub(crate) const fn latest(&self) -> Option<NodeId> {
        self.node
    }

    /// Since when the system has been expected to fail over.
    pub(crate) fn failing_over_since(&self) -> Option<Duration> {
        self.hit.map(|(_, since)| since)
    }

    /// Whether a node has become primary since the last call.
    pub(crate) fn take_change(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }

    pub(crate) fn note_election(&mut self, node: Option<NodeId>) {
        *self = Self { node, hit: None, has_changed: true, ..*self };
    }

    pub(crate) fn note_fault(&mut self, id: FaultId, action: &Action, nodes: &[NodeId], now: Duration) {
        let removes = matches!(
            action,
            Action::Cut(_)
                | Action::Pause(_)
                | Action::Freeze { .. }
                | Action::Kill(_)
                | Action::NewAddress(_)
                | Action::Stop(_)
                | Action::Install { .. }
                | Action::LosePower { .. }
        );
        self.has_had_fault = true;
        if removes && self.node.is_some_and(|node| nodes.contains(&node)) {
            self.hit.get_or_insert((id, now));
        }
    }

    pub(crate) fn note_end(&mut self, id: FaultId) {
        self.hit.take_if(|(fault, _)| *fault == id);
    }

    pub(crate) fn note_write(&mut self, now: Duration) {
        self.hit.take_if(|(_, since)| *since + UNDER_WAY_MAX < now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_primaries(numbers: &[usize]) -> ClusterState {
        let primaries = numbers.iter().map(|number| (NodeId::replica(*number), String::new()));
        ClusterState { primaries: primaries.collect(), ..ClusterState::default() }
    }

    #[test]
    fn the_last_running_peer_is_not_taken_for_the_primary() {
        assert_eq!(LatestPrimary::default().node(&with_primaries(&[2])), Some(NodeId::replica(2)));

        let mut primary = LatestPrimary::default();
        assert_eq!(primary.node(&with_primaries(&[1, 2, 3])), None);
        let killed = [1, 3].map(NodeId::replica);
        primary.note_fault(FaultId(1), &Action::Kill(killed.into()), &killed, Duration::ZERO);
        assert_eq!(primary.node(&with_primaries(&[2])), None);
    }
}
