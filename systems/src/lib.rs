//! The built-in systems, as deterministic state machines that do not know they are tested.
//!
//! Every protocol is a [`Replica`], and its client a [`Session`]. These traits, the replicated services and the server are in the crate
//! `replication`, which this crate re-exports.
//!
//! This crate does not know faults, histories or checkers, and uses no sockets, clocks or threads.

pub mod claims;
mod compat;
pub mod flaw;
mod flawed;
pub mod paxos;
pub mod pb;
pub mod rsm;
pub mod slot;
pub mod state_transfer;
pub mod vr;

pub use compat::*;
pub use replication::{
    Boot, ClientId, Conclusion, Effect, Incarnation, Input, NodeId, Outbox, Replica, Session, SessionEffect,
    SessionInput, SessionOutbox, Time,
};
pub use replication::{codec, group, node_id, quorum, reads, replica, server, service, session, time};
pub use slot::Slot;
