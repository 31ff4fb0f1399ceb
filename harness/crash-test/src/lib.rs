//! `tribunal crash`: tests a storage engine at every crash point (`docs/tutorial/crash-safety.md`).
//!
//! The workload runs once, on a disk that records a snapshot before each file operation. At each of these crash points, `choices` lists
//! which unsynced operations may have arrived, and the disk model of `disks` turns a choice into a state. The `checker` mounts each distinct
//! state in a `sandbox`, runs the check command, and judges what it prints by the `acknowledgements`. The `search` does so on all CPUs
//! until its budget is spent, reduces failures, and groups them by `cause`. Before that, the `baseline` shows that the check passes
//! without a crash, and that it can fail.
//!
//! This crate does not decide what a power loss can do to a disk; only `disks` does.
#![cfg(target_os = "linux")]
#![expect(clippy::disallowed_methods, reason = "it runs real programs on all CPUs, within a time budget")]

mod acknowledgements;
mod advice;
mod baseline;
mod cause;
mod checker;
mod choices;
mod engine;
mod error;
mod error_message;
mod evidence;
mod findings;
mod heap;
mod investigation;
mod junit;
mod point;
mod printed;
mod queue;
mod reduction;
mod runner;
mod sandbox;
mod search;
mod settings;
mod trace;
mod workload;

pub use junit::junit;
pub use runner::{Finished, entry, run};
pub use settings::{BUDGET_DEFAULT, Settings, SettingsError};
