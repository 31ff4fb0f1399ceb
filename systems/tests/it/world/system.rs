//! What the test world needs to know about a system.

use std::collections::BTreeSet;

use replication::{NodeId, Replica, Session};

/// A system: its replicas, its clients' sessions, and an observer of its events.
pub(crate) trait System: Sized + 'static {
    type Replica: Replica;
    type Session: Session<Replica = Self::Replica>;
    /// Follows the events of all nodes.
    type Observer;

    fn nodes(config: &<Self::Replica as Replica>::Config) -> Vec<NodeId>;

    /// An observer that has received no events.
    fn observer(config: &<Self::Replica as Replica>::Config) -> Self::Observer;

    /// Passes `event` of `node` to the observer.
    fn note(observer: &mut Self::Observer, node: NodeId, event: &<Self::Replica as Replica>::Event);

    /// The nodes of `running` of which any one may die now, as the system claims: all, if they need nothing but their disks.
    fn expendable(_: &Self::Observer, running: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        running.clone()
    }

    /// The state of the cluster, in a few words.
    fn shown(observer: &Self::Observer) -> String;
}
