//! The [`server`] that runs a replication protocol as a process, with sockets and a log file. The traits of a protocol are re-exported from
//! `replication-core`.

pub mod server;

pub use replication_core::*;
