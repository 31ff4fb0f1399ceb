//! Runs from the settings that a user gives, in every world.
//!
//! [`Settings`] say what to run, and the [`Registry`] of the program finds the system that they name. With a seed they give a [`Case`], and
//! [`run()`] hands that to the [`executor`] of its world. All that the executors share is re-exported from `engine`.

#[cfg(feature = "builtin")]
mod builtin;
mod compat;
pub mod config;
pub mod explain;
pub mod finding;
pub mod flaw_search;
pub mod runner;
pub mod search;
pub mod shrink;

#[cfg(feature = "builtin")]
pub use builtin::entry;
pub use config::registry::Registry;
pub use config::settings::Settings;
pub use contract::user_file::is_manifest;
pub use engine::{
    AnalyzedRun, Case, Executor, StoredRun, SystemLookup, SystemName, Test, commands, generator, interpreter,
    judge, workload,
};
pub use nemesis::toml_error;
pub use runner::entry::entry_with;
pub use runner::executors::{RunOptions, check, executor, run};

#[doc(hidden)]
pub use crate::compat::in_root::*;
