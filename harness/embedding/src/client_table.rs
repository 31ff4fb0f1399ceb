//! Deduplication of requests for a user's own service.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use replication::ClientId;
use replication::service::RequestNumber;
use serde::{Deserialize, Serialize};

use crate::protocol::Request;

/// The last request of each client, with its answer of type `A`. Clients retry, so it belongs in the replicated state of every service
/// whose operations must not run twice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientTable<A>(BTreeMap<ClientId, (RequestNumber, A)>);

impl<A> Default for ClientTable<A> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<A: Clone> ClientTable<A> {
    /// Calls `execute`, unless `request` is a duplicate. Returns the answer, or `None` if the client no longer waits for it.
    pub fn apply<O>(&mut self, request: &Request<O>, execute: impl FnOnce(&O) -> A) -> Option<A> {
        if let Some((last, answer)) = self.0.get(&request.client) {
            match request.number.cmp(last) {
                Ordering::Less => return None,
                Ordering::Equal => return Some(answer.clone()),
                Ordering::Greater => {}
            }
        }
        let answer = execute(&request.op);
        self.0.insert(request.client, (request.number, answer.clone()));
        Some(answer)
    }
}
