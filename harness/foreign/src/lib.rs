//! External systems: any server that a shell command starts, and any program that can be its client.
//!
//! A [`Manifest`] of about ten lines contains the commands that start a node and a client. A [`Package`] is a manifest with the files that
//! it names, so that a run can be repeated from its directory. [`ExternalSystem`] makes a [`contract::System`] of them.
//!
//! [`node`] runs on each node. It starts the server and writes an event log about it: whether it is ready, whether it is the primary, and
//! which of its log lines are alarms. So the nemesis reads from a file which node is primary, as with the built-in systems, even while the
//! network is cut.
//!
//! The event log also has the values that the manifest names ([`report`]) and the program's own assertions ([`antithesis`]). They are judged
//! after the run.
//!
//! Clients are programs that answer requests in JSON, one line each, or built in for common protocols ([`client`]). Programs written for
//! Maelstrom need none ([`maelstrom`]).
#![cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, unused_imports, reason = "manifests can be read, but not run")
)]

pub mod antithesis;
pub mod client;
pub mod compose;
mod container;
pub mod crash;
pub mod event;
mod http;
pub mod image;
mod log_checker;
pub mod maelstrom;
pub mod manifest;
#[cfg(target_os = "linux")]
pub mod node;
pub mod observer;
pub mod package;
mod printed;
mod reply;
pub mod report;
pub mod scaffold;
pub mod shipped;
mod state_file;
pub mod system;
mod template;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use manifest::Manifest;
pub use package::Package;
pub use system::ExternalSystem;

/// Whether this process runs inside a simulation.
fn is_simulated() -> bool {
    std::env::var_os(contract::system::SIMULATED_VARIABLE).is_some()
}

/// Locks `mutex`, also after a panic of another thread.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
