//! The state that the nodes replicate.

use replication::service::kv::{Answer, KeyValue};
use replication::service::{Applied, Machine};
use serde::{Deserialize, Serialize};

use crate::protocol::Request;

/// So many clients are remembered. A run has fewer.
const CLIENTS_MAX: usize = 100_000;

/// A key-value store that knows which requests it has carried out. Nodes that apply the same requests in the same order are equal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Store(Machine<KeyValue>);

impl Default for Store {
    fn default() -> Self {
        Self(Machine::new(CLIENTS_MAX))
    }
}

impl Store {
    /// Carries `request` out, unless that was done before. Returns the answer, or nothing if the client no longer waits for it.
    pub fn apply(&mut self, request: &Request) -> Option<Answer> {
        match self.0.apply(request.client, request.number, &request.op) {
            Applied::Now(answer) | Applied::Before(answer) => Some(answer),
            Applied::Stale | Applied::Expired => None,
        }
    }

    /// The same values without the memory of requests: what a snapshot that forgets them would hold.
    #[must_use]
    pub fn without_clients(&self) -> Self {
        Self(self.0.without_clients())
    }
}
