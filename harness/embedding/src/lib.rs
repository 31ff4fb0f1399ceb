//! Tests your own replication protocol from an ordinary Rust test.
//!
//! A [`Protocol`] is a sans-IO node: it opens no socket and reads no clock. It handles messages, client requests and timeouts, and sends
//! and stores through [`Io`]. [`Trial::check`] runs simulated clusters of it under faults, checks what clients saw, and panics with a
//! report of the smallest failing run. [`run`] turns it into a program that has every command of `tribunal`, with real processes.
//!
//! `docs/tutorial/your-protocol.md` explains a whole protocol with its test.

mod client_table;
mod clients;
mod connections;
mod decisions;
mod draw;
mod event;
mod excerpt;
mod explanation;
mod hosted;
mod inspector;
mod installed;
mod io;
mod log_capture;
mod model_workload;
mod observer;
mod operation;
mod panics;
mod plan;
mod protocol;
mod search;
mod series;
mod setup;
mod store;
mod system;
mod transcript;
mod trial;
mod wire;
mod workload;

use std::process::ExitCode;

use worlds::builtin::Builtin;

pub use client_table::ClientTable;
pub use contract::BuiltinNode;
pub use draw::Draw;
pub use histories::{self, Effect, Model};
pub use installed::real;
pub use io::Io;
pub use nemesis::Family;
pub use operation::Operation;
pub use plan::{Faults, TestPlan};
pub use protocol::{Links, Nodes, Protocol, Request};
pub use record::results::{Results, VerdictKind};
pub use replication::service::RequestNumber;
pub use replication::service::kv::{Access, Answer, Op, Rule};
pub use replication::service::lock;
pub use replication::{ClientId, NodeId, Time};
pub use store::Store;
pub use trial::Trial;
pub use trials::config::consistency::Consistency;
pub use trials::workload::Workload as BuiltinWorkload;
pub use workload::Workload;

use setup::Setup;
use system::Embedded;

/// The system whose nodes run `P`, for programs that use the harness as a library.
#[must_use]
pub fn system<P: Protocol>() -> impl BuiltinNode + 'static {
    system_of::<P, Op>()
}

/// The whole program `tribunal` with `P` as one of its systems, called [`Protocol::NAME`]. Call it first in `main`.
#[must_use]
pub fn run<P: Protocol>() -> ExitCode {
    run_service::<P, Op>()
}

/// Like [`run`], for a protocol with operations of its own. Its workloads are [files](Workload::of_file).
#[must_use]
pub fn run_service<P: Protocol<O>, O: Operation>() -> ExitCode {
    tribunal::main_with(&tribunal::registry().with(system_of::<P, O>()))
}

fn system_of<P: Protocol<O>, O: Operation>() -> impl BuiltinNode + 'static {
    Builtin(Embedded(Setup::<P, O>::new(P::start)))
}
