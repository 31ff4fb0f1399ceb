//! Tests your own replication protocol from an ordinary Rust test.
//!
//! A [`Protocol`] is a sans-IO node: it opens no socket and reads no clock. It handles messages, client requests and timeouts, and sends
//! and stores through [`Io`]. [`Trial::check`] runs simulated clusters of it under faults, checks what clients saw, and panics with a
//! report of the smallest failing run. [`run`] turns it into a program that has every command of `tribunal`, with real processes.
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
