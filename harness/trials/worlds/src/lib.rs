//! The worlds in which a run can take place.
//!
//! [`real`] starts processes in network namespaces of their own; [`sim`] runs the same protocol code in one thread under virtual time;
//! [`traced`] runs unmodified programs under virtual time. All offer the interpreter the same [`contract::World`], so that generators,
//! schedules, faults and judges cannot tell them apart.
#![cfg_attr(
    not(feature = "processes"),
    expect(dead_code, reason = "some of it is only for the other worlds")
)]

mod active_faults;
pub mod builtin;
mod cluster;
mod compat;
#[cfg(feature = "processes")]
mod disk_states;
mod member_changes;
#[cfg(feature = "processes")]
pub mod node_args;
mod not_simulated;
#[cfg(feature = "processes")]
pub mod real;
pub mod sim;
#[cfg(feature = "processes")]
pub mod traced;
mod trigger_watch;

#[cfg(feature = "processes")]
pub use disk_states::DiskState;
pub use not_simulated::NotSimulated;

#[doc(hidden)]
pub use crate::compat::in_root::*;
