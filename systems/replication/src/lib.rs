//! What a replication protocol is written against. This crate contains no protocol.
//!
//! Every protocol is a [`Replica`]: all input goes into [`Replica::step`], which returns an ordered list of effects ([`Outbox`]). The
//! client's part is a [`Session`] of the same form. Time and random seeds are parameters, so the same code runs as a real process
//! (`replica_server`) and in a simulation.
//!
//! This crate does not know faults, histories or checkers. It uses no sockets, clocks or threads.

pub mod claims;
pub mod codec;
mod event_line;
pub mod flaw;
pub mod group;
pub mod node_id;
pub mod quorum;
pub mod reads;
pub mod replica;
pub mod service;
pub mod session;
pub mod time;

pub use event_line::EventLine;
pub use node_id::NodeId;
pub use replica::{Boot, ClientId, Effect, Incarnation, Input, Outbox, Replica};
pub use session::{Conclusion, Session, SessionEffect, SessionInput, SessionOutbox};
pub use time::Time;
