//! Separate clocks for any program on Linux, without root.
//!
//! [`spawn`] starts a program with a [`Clock`]. That program and its descendants read the time from it, whatever language they are written
//! in, and the owner can change it while they run. A drift changes the rate of all their clocks and timeouts; a step changes only the time
//! of day.
//!
//! It works for 64-bit programs on x86-64. nemesis/README.md explains how, and docs/explanation/clocks.md lists the limits.
#![cfg_attr(
    not(all(feature = "processes", target_arch = "x86_64")),
    expect(dead_code, reason = "no program is traced")
)]

#[cfg(feature = "processes")]
mod clock;
#[cfg(feature = "processes")]
mod compat;
#[cfg(feature = "processes")]
mod exit;
#[cfg(feature = "processes")]
mod machine;
#[cfg(feature = "processes")]
mod setting;
mod shift;

#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod code;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod filter;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod injection;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod memory;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod program;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod reading;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod timeout;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod tracee;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod tracer;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod vdso;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod wait;
#[cfg(all(feature = "processes", target_arch = "x86_64"))]
mod waits;

/// The fallback for unsupported architectures.
#[cfg(all(feature = "processes", not(target_arch = "x86_64")))]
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

#[cfg(feature = "processes")]
pub use clock::Clock;
#[cfg(feature = "processes")]
pub use exit::exit_like;
#[cfg(feature = "processes")]
pub use machine::{MACHINE_CLOCK, machine_nanos};
#[cfg(feature = "processes")]
pub use program::{spawn, spawn_with};
pub use shift::{AHEAD_MAX, Ahead, Drift, Shift};

#[doc(hidden)]
#[cfg(feature = "processes")]
pub use crate::compat::in_root::*;
