//! Exact algorithms for the histories that workloads produce: unique values, locks with named holders, counters with increments of one.
//! Each takes O(n log n), while the search may take exponential time.

pub(super) mod bags;
mod counter_bounds;
pub(super) mod counters;
mod earliest;
pub(super) mod lists;
pub(super) mod locks;
pub(super) mod queues;
pub(super) mod registers;
pub(super) mod sets;
pub(super) mod strings;

use crate::history::OperationId;
use crate::verdict::Anomaly;

/// The answer of a specialised algorithm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Special {
    /// Linearizable, in this order.
    Order(Vec<OperationId>),
    /// Not linearizable, with the proof.
    Broken(Anomaly),
    /// The history does not meet the algorithm's conditions.
    NotApplicable,
}
