//! The worlds whose nodes are processes.
//!
//! `real` starts them in network namespaces of their own, and `traced` runs them under virtual time. That is re-exported from the
//! crate of this name, and [`sim`] from `simulator`. All offer the interpreter the same [`contract::World`], so that generators, schedules, faults and judges cannot tell them
//! apart.

pub mod builtin;
mod compat;
pub mod host;
pub mod node_args;
#[cfg(target_os = "linux")]
pub mod real;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use ::traced::world as traced;
pub use contract::NotSimulated;
#[cfg(target_os = "linux")]
pub use processes::cluster::DiskState;
pub use simulator::world as sim;

#[doc(hidden)]
pub use crate::compat::in_root::*;
