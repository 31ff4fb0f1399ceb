//! Simulated processes: unmodified programs that [`procsim`] traces, in virtual time. Only for Linux on x86-64.
//!
//! * [`world`] is the cluster and its clients, as the interpreter sees them.
//! * `run` simulates one case, and leaves the same files as a real run, with what a replay is compared with.
//! * `snapshots` keeps a started cluster, and `branches` continues copies of a run. Both fork, through `children`.
//! * `search` chooses the branches of a series, and `futures` those of `explain`.
//! * `comparison` finds where two builds begin to differ.
//! * [`debug`] replays a run up to a moment.
//!
//! The rest of the program uses them through [`Tracer`].
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod branches;
mod children;
mod comparison;
pub mod debug;
mod explore;
mod futures;
mod run;
mod snapshots;
mod stored_cases;
mod tracer;
pub mod world;

pub use run::{LoggedCalls, Recorded, Replay};
pub use tracer::Tracer;
