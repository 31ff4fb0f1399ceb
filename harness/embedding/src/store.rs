//! The state that the nodes replicate.

use replication::service::kv::{Answer, KeyValue};
use replication::service::{Applied, Machine};
use serde::{Deserialize, Serialize};

use crate::protocol::Request;

/// The number of clients that are remembered. A run has fewer.
const CLIENTS_MAX: usize = 100_000;

/// A key-value store that deduplicates requests. Nodes that apply the same requests in the same order have equal stores.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Store(Machine<KeyValue>);

impl Default for Store {
    fn default() -> Self {
        Self(Machine::new(CLIENTS_MAX))
    }
}

impl Store {
    /// Executes `request`, unless it is a duplicate. Returns the answer, or `None` if the client no longer waits for it.
    pub fn apply(&mut self, request: &Request) -> Option<Answer> {
        match self.0.apply(request.client, request.number, &request.op) {
            Applied::Now(answer) | Applied::Before(answer) => Some(answer),
            Applied::Stale | Applied::Expired => None,
        }
    }

    /// The same values without the deduplication table: what a snapshot that omits it would hold.
    #[must_use]
    pub fn without_clients(&self) -> Self {
        Self(self.0.without_clients())
    }
}
