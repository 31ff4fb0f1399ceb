//! Clients of a group of replicas with one leader.

mod leader_finder;
mod reconfiguration;
mod scene;
