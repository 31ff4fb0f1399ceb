//! Puts a protocol of your own on trial, from an ordinary test.
//!
//! A [`Protocol`] is a node that opens no socket and reads no clock: it handles messages, requests of clients and time-outs, and says through
//! [`Io`] what is to be sent and stored. [`Trial::check`] runs clusters of it in simulations with faults, judges what clients saw, and panics
//! with the story of the smallest run that fails. [`run`] makes a program of it that has every command of `tribunal`, with real processes.
//!
//! `docs/tutorial/your-protocol.md` explains a whole protocol with its test.

mod decisions;
mod explanation;
mod hosted;
mod installed;
mod io;
mod protocol;
mod seed;
mod store;
mod system;
mod trial;

use std::marker::PhantomData;
use std::process::ExitCode;

use contract::BuiltinNode;
use worlds::builtin::Builtin;

pub use installed::real;
pub use io::Io;
pub use protocol::{Protocol, Request};
pub use replication::NodeId;
pub use replication::service::kv::{Answer, Op};
pub use store::Store;
pub use trial::Trial;

use system::Embedded;

/// The system whose nodes run `P`, for programs that use the harness as a library.
#[must_use]
pub fn system<P: Protocol>() -> impl BuiltinNode + 'static {
    Builtin(Embedded::<P>(PhantomData))
}

/// The whole program `tribunal` with `P` as one of its systems, called [`Protocol::NAME`]. Call it first in `main`.
#[must_use]
pub fn run<P: Protocol>() -> ExitCode {
    tribunal::main_with(&tribunal::registry().with(system::<P>()))
}
