//! The real world: it starts nodes as processes, in network namespaces of their own.
//!
//! It offers the interpreter the same [`contract::World`] as `traced` and `simulator`, so that generators, schedules, faults and judges
//! cannot tell them apart.

pub mod builtin;
pub mod host;
pub mod node_args;
#[cfg(target_os = "linux")]
pub mod world;
