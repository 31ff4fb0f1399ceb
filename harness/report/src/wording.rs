//! The findings of the judge of a run as data, and the sentences for them. The judge decides what is wrong; this module says it.

mod divergence;
mod gap;
mod inconclusive;
mod note;
mod violation;

use histories::history::Time;
use replication::NodeId;

pub use divergence::ReplicaValue;
pub use gap::CoverageGap;
pub use inconclusive::{CpuContention, Excuse, Inconclusive};
pub use note::Note;
pub use violation::{Phase, Violation};

fn seconds(Time(ns): Time) -> f64 {
    ns as f64 / 1e9
}

/// `n1, n2`.
fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ")
}
