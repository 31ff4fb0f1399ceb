//! Searches that fit into a test. The nightly workflow runs larger ones.

mod flaws;
mod questions;
mod right;

use explorer::{Bounds, Past, Plan, Question};

/// A search of three nodes that have just started, in which nothing goes wrong.
const CALM: Plan<'static> = Plan {
    nodes: 3,
    operations: 1,
    flaw: None,
    past: Past::Started,
    late: None,
    question: Question::Safety,
    bounds: Bounds { timeouts: 0, crashes: 0, resends: 0, copies: 0, states: 1_000_000 },
};
