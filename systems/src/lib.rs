//! The built-in systems, as deterministic state machines that do not know they are tested.
//!
//! Every protocol is a [`replication::Replica`], and its client a [`replication::Session`]. These traits and the replicated services are in the crate `replication`.
//!
//! This crate does not know faults, histories or checkers, and uses no sockets, clocks or threads.

pub mod claims;
pub mod flaw;
mod flawed;
pub mod paxos;
pub mod pb;
pub mod rsm;
pub mod slot;
pub mod state_transfer;
pub mod vr;

pub use slot::Slot;
