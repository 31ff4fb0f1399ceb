//! The whole program `tribunal` with a user's protocol as one of its systems.

use std::process::ExitCode;

use contract::BuiltinNode;
use real_world::builtin::Builtin;
use replication::service::kv::Op;

use crate::operation::Operation;
use crate::protocol::Protocol;
use crate::setup::Setup;
use crate::system::Embedded;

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

/// Like [`run`], for a protocol with operations of its own. Its workloads are [files](crate::Workload::of_file).
#[must_use]
pub fn run_service<P: Protocol<O>, O: Operation>() -> ExitCode {
    tribunal::main_with(&tribunal::registry().with(system_of::<P, O>()))
}

fn system_of<P: Protocol<O>, O: Operation>() -> impl BuiltinNode + 'static {
    Builtin(Embedded(Setup::<P, O>::new(P::start)))
}
