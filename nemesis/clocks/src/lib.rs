//! Separate clocks for any program on Linux, without root.
//!
//! [`spawn`] starts a program with a [`Clock`]. That program and its descendants read the time from it, whatever language they are written
//! in, and the owner can change it while they run. A drift changes the rate of all their clocks and timeouts; a step changes only the time
//! of day.
//!
//! It works for 64-bit programs on x86-64. nemesis/README.md explains how, and nemesis/design.md lists the limits.
#![cfg(target_os = "linux")]
#![cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "no program is traced"))]

mod clock;
mod exit;
mod machine;
mod setting;
mod spawn;
#[cfg(target_arch = "x86_64")]
mod x86_64;

pub use clock::Clock;
pub use exit::exit_like;
pub use machine::{MACHINE_CLOCK, machine_nanos};
pub use spawn::{spawn, spawn_with};
