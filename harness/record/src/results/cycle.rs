//! A dependency cycle: each transaction must precede the next, and the last must precede the first.

use serde::{Deserialize, Serialize};

/// A cycle, in the words of the judge.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Cycle {
    /// The kind of anomaly, and what it is.
    pub headline: String,
    /// What is assumed, if nobody knows which of two writes was first. The next cycle then assumes the opposite.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub given: Option<String>,
    pub transactions: Vec<Transaction>,
}

/// A transaction of a cycle.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Transaction {
    pub name: String,
    /// Where the history has it.
    pub place: String,
    pub operations: Vec<MicroOp>,
    /// Number of its other operations.
    pub hidden: usize,
    /// Why it comes before the next one.
    pub reason: String,
}

/// A micro-operation of a transaction: a read, a write or an append.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MicroOp {
    pub text: String,
    /// Whether it is a part of the proof.
    pub proof: bool,
}
