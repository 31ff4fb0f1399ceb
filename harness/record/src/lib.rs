//! The files of runs and campaigns (`docs/reference/files.md`): one type for each, with its reading and writing. This crate runs nothing.
//!
//! A [`store`] has a folder for each run. [`results`] is its judgement, and a [`shard`] counts the runs of a campaign. The judge fills these
//! types and the reports read them, in memory or from the files of any earlier version.

pub mod copies;
mod counted;
pub mod crash;
pub mod cycle;
pub mod duration;
pub mod exit_code;
pub mod failure;
pub mod fault;
pub mod files;
pub mod latency;
pub mod layout;
pub mod message;
pub mod moment;
mod naming;
pub mod net;
pub mod outcome;
pub mod quantity;
pub mod quoting;
pub mod results;
pub mod shard;
pub mod signature;
pub mod stable_latency;
pub mod store;
pub mod story;
pub mod tally;
pub mod tidy;
pub mod traces;
pub mod written;

pub use counted::counted;
pub use message::Message;
pub use moment::Moment;
pub use naming::Naming;
pub use replication::NodeId;
pub use story::Story;
pub use traces::Traces;
