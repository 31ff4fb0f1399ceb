//! The executors whose nodes are processes, and the roles in which they start this program again.

#[cfg(target_os = "linux")]
pub(crate) mod anomaly_watch;
#[cfg(target_os = "linux")]
mod before_recovery;
pub mod entry;
pub(crate) mod executors;
#[cfg(target_os = "linux")]
mod inside_lab;
pub mod interrupt;
pub mod node_command;
#[cfg(target_os = "linux")]
mod processes;
pub mod progress;
#[cfg(target_os = "linux")]
pub mod real;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod traced;
#[cfg(target_os = "linux")]
mod unfinished_run;

pub use engine::runner::sim;
