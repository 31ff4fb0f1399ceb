//! The settings on which the operations of a workload depend.

use std::time::Duration;

use super::custom::CustomWorkload;

/// Provides the parameters of a generator. A test does, so workloads need not know tests.
pub trait WorkloadSettings {
    /// The parameters of the generator.
    fn params(&self) -> Params;
}

/// The parameters of a generator.
#[derive(Debug, Clone)]
pub struct Params {
    pub seed: u64,
    /// Number of clients at a time.
    pub clients: u64,
    /// Number of keys in use at a time.
    pub keys: u64,
    /// Operations on a key before a fresh one replaces it.
    pub ops_per_key: u64,
    pub max_txn_length: Option<usize>,
    /// Time after which clients take over a lock.
    pub lease: Option<Duration>,
    /// How long clients hold a lock.
    pub hold: Option<Duration>,
    /// Whether the system offers compare-and-set.
    pub offers_cas: bool,
    pub custom: Option<CustomWorkload>,
}

impl WorkloadSettings for Params {
    fn params(&self) -> Params {
        self.clone()
    }
}
