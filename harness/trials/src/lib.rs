//! Trials: settings, execution and judgement of a run.
//!
//! [`Settings`] say what to run, and the [`Registry`] of the program finds the system that they name. With a seed they give a [`Case`],
//! which is everything needed to run a run again, and [`run()`] runs it in either world.
//!
//! The [`interpreter`] draws operations from a [`workload`], writes them to the journal, and applies the [`interpreter::faults`] of the
//! schedule. [`judge`] turns the journal into an [`AnalyzedRun`].

#[cfg(feature = "builtin")]
mod builtin;
mod compat;
pub mod config;
#[cfg(test)]
mod fixtures;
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
pub use config::registry::{Registry, SystemName};
pub use config::settings::Settings;
pub use config::test::Test;
pub use foreign::is_manifest;
pub use judge::analyzed_run::AnalyzedRun;
pub use nemesis::toml_error;
pub use runner::entry::entry_with;
pub use runner::stored_run::{RunOptions, StoredRun, run};

#[doc(hidden)]
pub use crate::compat::in_root::*;
