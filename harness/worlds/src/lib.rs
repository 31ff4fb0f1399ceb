//! The worlds in which a run can take place.
//!
//! [`real`] starts processes in network namespaces of their own; [`sim`] runs the same protocol code in one thread under virtual time;
//! [`traced`] runs unmodified programs under virtual time. All offer the interpreter the same [`contract::World`], so that generators,
//! schedules, faults and judges cannot tell them apart.

mod active_faults;
pub mod builtin;
mod cluster;
mod compat;
mod disk_states;
mod member_changes;
pub mod node_args;
pub mod real;
pub mod sim;
pub mod traced;
mod trigger_watch;

pub use disk_states::DiskState;

#[doc(hidden)]
pub use crate::compat::in_root::*;
