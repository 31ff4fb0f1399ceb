//! Runs from the settings that a user gives, in every world.
//!
//! [`Settings`] say what to run, and the [`Registry`] of the program finds the system that they name. With a seed they give a [`engine::Case`], and
//! [`run()`] hands that to the [`executor`] of its world. All that the executors share is in `engine`.

#[cfg(feature = "builtin")]
mod builtin;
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
pub use runner::entry::entry_with;
pub use runner::executors::{RunOptions, check, executor, run};
