//! The replicated object: a deterministic [`Service`], wrapped into a [`Machine`] that applies each client's request at most once.
//!
//! Duplicates are recognised here and not in the transport, because a retry may arrive over another connection, at another node, or after a
//! view change. So the record of answered requests is part of the replicated state. It changes in the same step as the service itself, and
//! is part of every snapshot.
//!
//! This module knows neither replicas nor time.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::replica::ClientId;

pub mod client_table;
pub mod digest;
pub mod kv;
pub mod lock;
pub mod machine;

pub use client_table::{ClientTable, RequestNumber};
pub use digest::Digest;
pub use machine::{Applied, Machine, Outcome};

/// Maximum number of clients whose last answer is remembered.
pub const CLIENTS_MAX: usize = 4096;

/// A deterministic service: the same operations in the same order give the same answers and the same state, on any node.
pub trait Service: Clone + Debug + Default + Serialize + DeserializeOwned + 'static {
    /// Its operations.
    type Op: Clone + Debug + Serialize + DeserializeOwned;
    /// Its answers.
    type Answer: Clone + Debug + PartialEq + Serialize + DeserializeOwned;

    /// The answer to an operation that is invalid in every state. Such an operation never reaches [`Service::apply`].
    fn refuse(op: &Self::Op) -> Option<Self::Answer>;

    /// Whether `op` may change the state.
    fn footprint(op: &Self::Op) -> Footprint;

    /// Executes `op`. Never panics, for any operation.
    fn apply(&mut self, op: &Self::Op) -> Self::Answer;

    /// Messages for other clients after the last operation. The replica that answers sends each of them once, and they may get lost.
    fn notices(&self) -> &[(ClientId, Self::Answer)] {
        &[]
    }
}

/// Whether an operation may change the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Footprint {
    /// It only reads. Executing it twice has no effect, and no record of it is kept.
    Reads,
    /// It may change the state, so it is executed at most once.
    Writes,
}
