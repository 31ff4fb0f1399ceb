//! Faults, and the tools to inject them.
//!
//! The `lab` injects faults on one Linux machine and heals them. The faults, their targets and their schedules are in
//! `nemesis-policy`.

#[cfg(target_os = "linux")]
pub mod lab;
pub mod programs;
