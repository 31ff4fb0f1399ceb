//! Programs written for Maelstrom: nodes that read and write messages as JSON lines, and know nothing of sockets.
//!
//! On each node a [`carrier`] runs such a program and carries its messages to the other nodes, over connections that the nemesis can cut.
//! The [`hub`] does the same for the clients and for the [`services`] that Maelstrom offers to programs. [`vocabulary`] says how the
//! operations of a workload are called in messages.
#![expect(
    clippy::disallowed_methods,
    reason = "the programs are real processes, which answer whenever they want"
)]

pub(crate) mod carrier;
mod client;
mod connection;
pub(crate) mod console;
pub(crate) mod counter;
mod hub;
mod inbox;
pub mod message;
mod names;
mod net_log;
pub mod schema;
mod sender;
mod services;
mod settings;
mod store;
mod topology;
pub mod vocabulary;

pub(crate) use client::MaelstromClients;
pub(crate) use hub::Hub;
pub use names::check_names;
pub use settings::{Distribution, Settings};
pub use topology::Topology;
