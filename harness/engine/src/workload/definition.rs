//! Everything that differs between workloads.

use std::time::Duration;

use contract::Object;
use histories::promise::Consistency;
use histories::{Checker, Function, ModelName};
use rand_chacha::ChaCha12Rng;
use serde_json::{Value, json};

use crate::generator::Generator;
use crate::workload::WorkloadSettings;
use crate::workload::checkers::for_consistency;
use crate::workload::coverage::Situation;
use crate::workload::criteria::Criteria;

/// What the clients of a workload do, and how its history is judged.
#[derive(Debug, Clone, Copy)]
pub struct Definition {
    /// What it does, in one line.
    pub description: &'static str,
    /// The kind of object behind each key.
    pub object: Object,
    pub model: ModelName,
    /// The operations that a system must offer.
    pub functions: &'static [Function],
    /// What a run must reach, besides a success of each of these operations.
    pub situations: &'static [Situation],
    /// Whether its history can be judged for a consistency.
    pub can_show: fn(Consistency) -> bool,
    pub checkers: fn(&Criteria) -> Vec<Box<dyn Checker>>,
    pub generator: fn(&dyn WorkloadSettings, ChaCha12Rng) -> Box<dyn Generator>,
    /// The write that the system has to accept after the last fault.
    pub last_write: Option<Attempt>,
    /// When a system counts as recovered after everything was healed.
    pub recovered: Recovered,
    /// Approximate size of an operation in a system's log, in bytes.
    pub operation_bytes: u64,
    pub defaults: Defaults,
}

/// Defaults of settings that the user did not give.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Defaults {
    /// Number of replicas. By default the system decides.
    pub nodes: Option<usize>,
    pub clients_per_node: u64,
    /// Operations per second, of all clients together.
    pub rate: f64,
    pub time_limit: Duration,
}

/// When a system counts as recovered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recovered {
    /// This operation has succeeded on every key. Queues are emptied, and locks are released.
    Answers(Function),
    /// Every key can be read, and all nodes have applied the same number of log positions.
    Level,
    /// Every client has done the last operations of a custom workload.
    Settled,
}

/// A write that is tried until it succeeds.
#[derive(Debug, Clone, Copy)]
pub struct Attempt {
    pub f: Function,
    /// Its value, given the key and the number of the attempt. No two attempts have the same.
    pub value: fn(&str, u64) -> Value,
}

impl Attempt {
    pub(super) const fn number(f: Function) -> Option<Self> {
        Some(Self { f, value: |_, tried| json!(tried) })
    }

    pub(super) const fn text(f: Function) -> Option<Self> {
        Some(Self { f, value: |_, tried| json!(format!("w{tried}")) })
    }
}

/// The checkers of the model for the consistency of `criteria`. Linearizable objects are `also` checked for more.
pub(super) fn of_model(criteria: &Criteria, also: Option<Box<dyn Checker>>) -> Vec<Box<dyn Checker>> {
    let second = match criteria.consistency {
        // Alone, it would allow a system to hide acknowledged writes forever from clients that have not seen them.
        Consistency::Sequential => Some(for_consistency(Consistency::Eventual, criteria.model())),
        Consistency::Linearizable => also,
        Consistency::Eventual | Consistency::Isolation(_) | Consistency::Between(_) => None,
    };
    [for_consistency(criteria.consistency, criteria.model())].into_iter().chain(second).collect()
}
