//! Runs small programs in simulations.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod buffered;
mod cluster;
mod code;
mod deadlines;
mod debug;
mod disks;
mod echo;
mod generated;
mod idle_loops;
mod linux;
mod native;
mod network;
mod obstacles;
mod snapshots;
mod sockets;
