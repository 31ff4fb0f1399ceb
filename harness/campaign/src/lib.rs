//! Fault campaigns: thousands of runs within a budget, on all CPUs and on any number of machines.
//!
//! A [`file`] says what to run. It is turned into a [`plan`], which never changes. Each shard of the plan is worked on separately
//! ([`work`]). Its results are written every few seconds, so that it can be continued after its process was killed. A [`summary`] merges
//! the shards and gives the verdict.
//!
//! The runs are done by worker processes. A [`series`] is a campaign of one cell whose plan and shard stay in memory. A
//! search is a campaign whose cells are generated, and get their time by what they have shown.

pub mod base;
pub mod buckets;
pub mod canary;
mod cause;
pub mod directory;
pub mod event;
mod excuse;
pub mod file;
pub mod findings;
mod flaw_stats;
pub mod format;
pub mod history;
mod job;
pub mod known;
mod lease;
mod part;
pub mod plan;
pub mod pool;
pub mod progress;
pub mod regressions;
mod search;
mod seed;
pub mod series;
pub mod summary;
mod table;
mod unreached;
pub mod work;
pub mod worker_main;

pub use directory::CampaignDirectory;
pub use plan::Plan;
pub use search::policy::Policy;
pub use summary::Summary;
