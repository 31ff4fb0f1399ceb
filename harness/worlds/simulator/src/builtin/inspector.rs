//! A view into the nodes of a simulated run, which their event logs do not give.

use std::collections::VecDeque;

use contract::oracle::Findings;
use replication::{Effect, NodeId, Replica};

/// Sees what simulated nodes do, and their memory. It cannot change the run. Times are those of the event logs.
pub trait Inspector<R: Replica> {
    /// Whether [`Self::note`] is to be called.
    fn wants_activity(&self) -> bool;

    /// Receives what `node` does at time `t`.
    fn note(&mut self, t: u64, node: NodeId, activity: Activity<'_, R>);

    /// Called when `node` has performed all effects of a step. `replicas` lists the running nodes that have no effects outstanding, so
    /// whatever they have persisted is durable.
    fn check<'a>(&mut self, t: u64, node: NodeId, replicas: &dyn Fn() -> Vec<(NodeId, &'a R)>)
    where
        R: 'a;

    /// The violations that it has found.
    fn findings(&self) -> &Findings;
}

/// What a simulated node does.
#[derive(Debug)]
pub enum Activity<'a, R: Replica> {
    /// It is about to handle an input.
    Steps,
    /// It performs an effect other than a write.
    Performs(&'a Effect<R>),
    /// It begins to write a record.
    Appends(&'a R::Record),
    /// It begins to replace all records.
    Replaces(&'a [R::Record]),
    /// It will crash before this effect leaves it, although its writes still reach the disk.
    Withholds(&'a Effect<R>),
    /// It crashes.
    Crashes {
        /// The effects that it has not performed any more.
        pending: &'a VecDeque<Effect<R>>,
        /// How many of its last writes are lost.
        lost_writes: usize,
    },
}
