//! Clients of a group of replicas with one leader.

mod fixture;
mod leader_finder;
mod reconfiguration;
