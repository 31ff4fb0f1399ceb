//! Runs small programs in simulations.

mod cluster;
mod code;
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
