//! One run, in any world: its test, its workload, its faults, its verdict, and shrinking it.
//!
//! A [`Case`] is everything needed to repeat a run, and an [`Executor`] runs it. Every executor goes through the steps of
//! [`runner::execute`]: the [`interpreter`] draws operations from a [`workload`], writes them to the journal, and applies the
//! [`interpreter::faults`] of the schedule. [`judge`] turns the journal into an [`AnalyzedRun`].
//!
//! This crate starts no node as a process. The executors that do are in `trials`.

mod backoff;
pub mod bisection;
pub mod commands;
pub mod config;
mod executor;
#[cfg(test)]
mod fixtures;
pub mod future;
pub mod generator;
pub mod interpreter;
pub mod judge;
pub mod runner;
pub mod shrink;
pub mod workload;

pub use config::case::Case;
pub use config::system_name::{SystemLookup, SystemName};
pub use config::test::Test;
pub use executor::{Executor, StoredRun};
pub use judge::analyzed_run::AnalyzedRun;
