//! Programs written for Maelstrom: nodes that read and write messages as JSON lines, and know nothing of sockets.
//!
//! On each node a [`relay`] runs such a program and carries its messages to the other nodes, over connections that the nemesis can cut.
//! The [`router`] does the same for the clients and for the [`services`] that Maelstrom offers to programs. [`translation`] says how the
//! operations of a workload are called in messages.
//!
//! Programs rely on behaviour that Maelstrom's protocol does not specify, so we keep it: nodes are numbered from `n0`, a client stays with
//! its node, and partitions spare the clients.
#![cfg_attr(
    not(feature = "maelstrom"),
    expect(dead_code, reason = "manifests and workloads need only parts of the remaining modules")
)]
#![cfg_attr(
    feature = "maelstrom",
    expect(
        clippy::disallowed_methods,
        reason = "the programs are real processes, which answer whenever they want"
    )
)]

#[cfg(feature = "maelstrom")]
mod client;
#[cfg(feature = "maelstrom")]
mod connection;
#[cfg(feature = "maelstrom")]
pub(crate) mod console;
#[cfg(feature = "maelstrom")]
pub(crate) mod counter;
#[cfg(feature = "maelstrom")]
mod inbox;
pub mod message;
mod names;
#[cfg(feature = "maelstrom")]
mod net_log;
#[cfg(feature = "maelstrom")]
pub(crate) mod relay;
#[cfg(feature = "maelstrom")]
mod router;
pub mod schema;
#[cfg(feature = "maelstrom")]
mod sender;
#[cfg(feature = "maelstrom")]
mod services;
mod settings;
#[cfg(feature = "maelstrom")]
mod store;
mod topology;
pub mod translation;

#[cfg(feature = "maelstrom")]
pub(crate) use client::MaelstromClients;
pub use names::{NameError, check_names};
#[cfg(feature = "maelstrom")]
pub(crate) use router::Router;
pub use settings::{Distribution, Settings};
pub use topology::Topology;
