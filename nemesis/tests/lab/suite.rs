//! Tests of the lab with real processes, real packets and real kills.
//!
//! This binary has every role: the test runner, the outer process, the engine and the servers on the nodes. Its first argument says
//! which. Tests that this machine cannot run are reported as ignored, with the reason.
#![expect(clippy::disallowed_methods, reason = "tests of a mechanism wait for real processes, with a limit")]
#![expect(clippy::unwrap_used, reason = "a test that cannot continue has failed")]

mod chain;
mod clocks;
mod engine;
mod faults;
mod limits;
mod machine;
mod marks;
mod nodes;
mod runner;
mod servers;

use std::process::ExitCode;

use nemesis::lab::{self, EngineCommand};
use nix::unistd::alarm;

/// The first arguments that select the role of this binary.
pub(crate) const OUTER: &str = "test-outer";
pub(crate) const ENGINE: &str = "test-engine";
pub(crate) const SERVER: &str = "test-server";
pub(crate) const DOCTOR: &str = "test-doctor";

/// Kills the outer process of a test, and everything inside, after this many seconds.
const LIMIT_S: u32 = 600;

pub(crate) fn main() -> ExitCode {
    if let Some(code) = lab::entry() {
        return code;
    }
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args[..] {
        [OUTER, scenario] => outer(scenario),
        [ENGINE, scenario] => engine::run(scenario),
        [SERVER, server] => servers::run(server),
        [DOCTOR] => doctor(),
        _ => runner::run(),
    }
}

fn doctor() -> ExitCode {
    if let Err(error) = lab::check_namespaces() {
        eprintln!("{error}");
    }
    ExitCode::SUCCESS
}

fn outer(scenario: &str) -> ExitCode {
    alarm::set(LIMIT_S);
    let args = [ENGINE, scenario].map(Into::into).to_vec();
    // A shell may leave descriptors open. This one is inherited too, unless the lab prevents it.
    let _stray = nix::unistd::dup(std::io::stderr()).expect("a descriptor is free");
    match lab::confine(&EngineCommand { args, env: Vec::new() }) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(254)
        }
    }
}
