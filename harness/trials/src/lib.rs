//! Trials: settings, execution and judgement of a run.
//!
//! A [`Case`] is everything needed to run a trial again, and [`run()`] runs it in either world. The [`interpreter`] draws operations from a
//! [`workload`], writes them to the journal, and applies the [`faults`] of the schedule. [`judge`] turns the journal into a [`Judgement`].

mod anomaly_watch;
pub mod case;
pub mod consistency;
mod course;
pub mod coverage;
pub mod criteria;
pub mod detection;
mod engine;
pub mod entry;
pub mod fail_fast;
pub mod faults;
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
mod limited;
pub mod malformed;
#[cfg(test)]
mod mutations;
pub mod own;
mod primary_watch;
mod process_pool;
pub mod progress;
mod remains;
mod run;
pub mod shrink;
pub mod swarm;
pub mod template;
pub mod test;
pub mod told;
pub mod transactions;
pub mod trial;
pub mod workload;

pub use case::Case;
pub use entry::entry;
pub use foreign::is_manifest;
pub use judgement::Judgement;
pub use nemesis::mistake;
pub use record::{counted, duration, exit_code, failure, files, quantity, quoting, results, store, tidy};
pub use run::{Kept, RunOptions, run};
pub use test::Test;
