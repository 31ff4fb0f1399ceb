//! Trials: settings, execution and judgement of a run.
//!
//! [`Settings`] say what to run, and the [`Registry`] of the program finds the system that they name. With a seed they give a [`Case`], which
//! is everything needed to run a trial again, and [`run()`] runs it in either world.
//!
//! The [`interpreter`] draws operations from a
//! [`workload`], writes them to the journal, and applies the [`faults`] of the schedule. [`judge`] turns the journal into a [`Judgement`].

mod anomaly_watch;
#[cfg(feature = "builtin")]
mod builtin;
pub mod case;
pub mod consistency;
mod course;
pub mod coverage;
pub mod criteria;
pub mod detection;
mod displaced;
mod engine;
pub mod entry;
pub mod fail_fast;
pub mod faults;
mod fields;
mod final_answers;
#[cfg(test)]
mod fixtures;
pub mod generator;
mod hits;
pub mod interpreter;
pub mod interrupt;
pub mod judge;
pub mod judgement;
pub mod lab;
mod last_reads;
mod latest_primary;
mod limited;
pub mod malformed;
#[cfg(test)]
mod mutations;
pub mod node_command;
pub mod own;
mod primary_watch;
mod process_pool;
pub mod progress;
mod registry;
mod remains;
mod run;
pub mod run_log;
pub mod settings;
pub mod shrink;
pub mod swarm;
pub mod template;
pub mod test;
pub mod test_file;
pub mod told;
pub mod transactions;
pub mod trial;
pub mod workload;

#[cfg(feature = "builtin")]
pub use builtin::entry;
pub use case::Case;
pub use entry::entry_with;
pub use foreign::is_manifest;
pub use judgement::Judgement;
pub use nemesis::mistake;
pub use record::{counted, duration, exit_code, failure, files, quantity, quoting, results, store, tidy};
pub use registry::{Registry, SystemName};
pub use run::{Kept, RunOptions, run};
pub use settings::Settings;
pub use test::Test;
