//! Runs small programs in simulations.

mod cluster;
mod disks;
mod echo;
mod linux;
mod network;
mod obstacles;
