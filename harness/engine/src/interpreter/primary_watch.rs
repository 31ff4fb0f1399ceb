//! Notices when another node becomes primary. Then every second client is replaced by a new one, which reads at once.
//!
//! Clients begin with different nodes, so every node is asked, also the old primary. If it still answers, clients see a stale value.
//!
//! The best moment for that is when the new primary has acknowledged a write, and the old one has not stepped down yet. It may last only
//! milliseconds, so the client that has written then asks the old primary for the same key.

use std::collections::BTreeSet;
use std::time::Duration;

use contract::World;
use replication::NodeId;

/// Time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The primaries, and the clients that have not yet been replaced since they changed.
#[derive(Debug, Default)]
pub(crate) struct PrimaryWatch {
    /// When to check next; `None` before the first check.
    due: Option<Duration>,
    primaries: BTreeSet<NodeId>,
    /// By client index.
    to_replace: BTreeSet<u64>,
    /// A primary that has a successor, until it is asked or steps down.
    deposed: Option<NodeId>,
}

impl PrimaryWatch {
    /// Checks who is primary, if a check is due. There are `clients` at a time.
    pub(crate) fn look(&mut self, world: &mut dyn World, clients: u64) {
        let now = world.now();
        if now < self.due.unwrap_or(CHECK_INTERVAL) {
            return;
        }
        self.due = Some(now + CHECK_INTERVAL);
        self.note(world.cluster().cluster_state().primaries.into_keys().collect(), clients);
    }

    /// Makes the next check due, because a node has just become primary.
    pub(crate) fn check_now(&mut self) {
        self.due = Some(Duration::ZERO);
    }

    fn note(&mut self, primaries: BTreeSet<NodeId>, clients: u64) {
        let is_new = !primaries.is_subset(&self.primaries);
        if is_new && !self.primaries.is_empty() {
            self.to_replace = (1..clients).step_by(2).collect();
        }
        if is_new && self.primaries.len() == 1 {
            self.deposed = self.primaries.first().copied();
        }
        self.deposed.take_if(|node| !primaries.contains(node));
        if !primaries.is_empty() {
            self.primaries = primaries;
        }
    }

    /// The deposed primary to ask, now that `server` has acknowledged a write.
    pub(crate) fn take_deposed(&mut self, server: Option<NodeId>) -> Option<NodeId> {
        self.deposed.take_if(|node| Some(*node) != server)
    }

    /// Whether the client at `client_index` is to be replaced now.
    pub(crate) fn replaces(&mut self, client_index: u64) -> bool {
        self.to_replace.remove(&client_index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_second_client_is_replaced_once_when_another_node_becomes_primary() {
        let mut watch = PrimaryWatch::default();
        let mut check = |primaries: &[usize], replaced: &[u64]| {
            watch.note(primaries.iter().map(|number| NodeId::replica(*number)).collect(), 6);
            let client_indexes: Vec<u64> =
                (0..6).filter(|client_index| watch.replaces(*client_index)).collect();
            assert_eq!(client_indexes, replaced, "{primaries:?}");
        };
        check(&[1], &[]);
        check(&[], &[]);
        check(&[1, 2], &[1, 3, 5]);
        check(&[2], &[]);
        check(&[3], &[1, 3, 5]);
    }

    #[test]
    fn a_deposed_primary_is_asked_once_after_a_write_of_another_node() {
        let [old, new] = [1, 2].map(NodeId::replica);
        let mut watch = PrimaryWatch::default();
        watch.note([old].into(), 6);
        assert_eq!(watch.take_deposed(Some(new)), None);
        watch.note([old, new].into(), 6);
        assert_eq!([old, new, new].map(|server| watch.take_deposed(Some(server))), [None, Some(old), None]);
    }

    #[test]
    fn a_primary_that_has_stepped_down_is_not_asked() {
        let [old, new] = [1, 2].map(NodeId::replica);
        let mut watch = PrimaryWatch::default();
        watch.note([old].into(), 6);
        watch.note([old, new].into(), 6);
        watch.note([new].into(), 6);
        assert_eq!(watch.take_deposed(Some(new)), None);
    }
}
