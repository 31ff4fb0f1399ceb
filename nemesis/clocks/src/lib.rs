//! Separate clocks for any program on Linux, without root.
//!
//! [`spawn`] starts a program with a [`Clock`]. That program and its descendants read the time from it, whatever language they are written
//! in, and the owner can change it while they run. A drift changes the rate of all their clocks and timeouts; a step changes only the time
//! of day.
//!
//! It works for 64-bit programs on x86-64. nemesis/README.md explains how, and docs/explanation/clocks.md lists the limits.
#![cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "no program is traced"))]

mod clock;
mod compat;
mod exit;
mod machine;
mod setting;

#[cfg(target_arch = "x86_64")]
mod code;
#[cfg(target_arch = "x86_64")]
mod filter;
#[cfg(target_arch = "x86_64")]
mod injection;
#[cfg(target_arch = "x86_64")]
mod memory;
#[cfg(target_arch = "x86_64")]
mod program;
#[cfg(target_arch = "x86_64")]
mod reading;
#[cfg(target_arch = "x86_64")]
mod timeout;
#[cfg(target_arch = "x86_64")]
mod tracee;
#[cfg(target_arch = "x86_64")]
mod tracer;
#[cfg(target_arch = "x86_64")]
mod vdso;
#[cfg(target_arch = "x86_64")]
mod wait;
#[cfg(target_arch = "x86_64")]
mod waits;

/// The fallback for unsupported architectures.
#[cfg(not(target_arch = "x86_64"))]
mod program {
    use std::io;
    use std::process::Command;

    use nix::unistd::Pid;

    use crate::clock::Clock;

    /// Refuses to start a program, because it would read the real time.
    ///
    /// # Errors
    /// Always.
    pub fn spawn(_: &Clock, _: &mut Command) -> io::Result<Pid> {
        let why = "separate clocks are supported only on x86-64";
        Err(io::Error::new(io::ErrorKind::Unsupported, why))
    }
}

pub use clock::Clock;
pub use exit::exit_like;
pub use machine::{MACHINE_CLOCK, machine_nanos};
pub use nemesis_policy::clock::{AHEAD_MAX, Ahead, Drift, Shift};
pub use program::{spawn, spawn_with};

#[doc(hidden)]
pub use crate::compat::in_root::*;
