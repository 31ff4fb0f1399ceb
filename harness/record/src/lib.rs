//! The files of runs and campaigns (`docs/reference/files.md`): one type for each, with its reading and writing. This crate runs nothing.
//!
//! A [`store`] has a directory for each run. [`results`] has its verdict, and an [`aggregate::shard`] counts the runs of a campaign. The
//! judge fills these types and the reports read them, in memory or from the files of any earlier version.

pub mod aggregate;
pub mod backtrace;
pub mod causality;
pub mod clues;
pub mod crash;
pub mod crash_test;
pub mod exit_code;
pub mod fault;
pub mod features;
pub mod finding;
pub mod message;
pub mod moment;
pub mod results;
pub mod services;
pub mod shrink;
pub mod store;
pub mod story;
pub mod text;

pub use message::Message;
pub use moment::Moment;
pub use results::naming::OperationNaming;
pub use store::node_output::NodeOutput;
pub use story::Story;
pub use text::counted::counted;
