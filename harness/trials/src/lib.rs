//! Trials: settings, execution and judgement of a run.
//!
//! [`Settings`] say what to run, and the [`Registry`] of the program finds the system that they name. With a seed they give a [`Case`],
//! which is everything needed to run a run again, and [`run()`] runs it in either world.
//!
//! The [`interpreter`] draws operations from a [`workload`], writes them to the journal, and applies the [`interpreter::faults`] of the
//! schedule. [`judge`] turns the journal into an [`AnalyzedRun`].
#![cfg_attr(
    not(feature = "processes"),
    expect(dead_code, reason = "some of it is only for runs of processes")
)]

#[cfg(feature = "builtin")]
mod builtin;
#[cfg(feature = "processes")]
mod compat;
pub mod config;
#[cfg(test)]
mod fixtures;
#[cfg(feature = "processes")]
pub mod flaw_search;
pub mod generator;
pub mod interpreter;
pub mod judge;
#[cfg(test)]
mod mutations;
pub mod runner;
pub mod shrink;
pub mod workload;

#[cfg(feature = "builtin")]
pub use builtin::entry;
pub use config::case::Case;
#[cfg(feature = "processes")]
pub use config::registry::Registry;
#[cfg(feature = "processes")]
pub use config::settings::Settings;
pub use config::system_name::SystemName;
pub use config::test::Test;
pub use contract::user_file::is_manifest;
pub use judge::analyzed_run::AnalyzedRun;
pub use nemesis::toml_error;
#[cfg(feature = "processes")]
pub use runner::entry::entry_with;
#[cfg(feature = "processes")]
pub use runner::stored_run::{RunOptions, StoredRun, run};

#[doc(hidden)]
#[cfg(feature = "processes")]
pub use crate::compat::in_root::*;
