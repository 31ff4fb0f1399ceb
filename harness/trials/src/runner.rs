//! The executors whose nodes are processes, and the roles in which they start this program again.

pub(crate) mod anomaly_watch;
mod before_recovery;
pub mod entry;
pub(crate) mod executors;
mod inside_lab;
pub mod interrupt;
pub mod node_command;
mod processes;
pub mod progress;
pub mod real;
pub mod traced;

pub use engine::runner::sim;
