//! The runners of the three worlds, and the roles in which they start this program again.

#[cfg(target_os = "linux")]
mod anomaly_watch;
pub mod entry;
pub(crate) mod executors;
mod in_process;
#[cfg(target_os = "linux")]
mod inside_lab;
pub mod node_command;
#[cfg(target_os = "linux")]
pub mod real;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod traced;
