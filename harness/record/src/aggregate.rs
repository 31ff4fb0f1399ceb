//! Summaries of many runs: the outcome of each, the failures grouped by signature, and the overall verdict.

pub mod failure;
pub mod history;
pub mod identity;
pub mod outcome;
pub mod run_queue;
pub mod shard;
pub mod signature;
pub mod symptoms;
pub mod tally;
pub mod time_use;
