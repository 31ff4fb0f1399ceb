//! Runs small programs in simulations.

mod cluster;
mod code;
// The library has no test binary, because that would compile all of it again.
#[path = "../../src/sys/cpuid.rs"]
mod cpuid;
mod deadlines;
mod debug;
mod disks;
mod echo;
mod generated;
mod linux;
mod native;
mod network;
mod obstacles;
mod snapshots;
mod sockets;
