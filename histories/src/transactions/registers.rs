//! Transactions on registers. Reads do not reveal the version order, so the strong levels need a search for one.

pub(crate) mod accesses;
pub(crate) mod check;
mod commit_order;
mod guess;
mod lost_update;
mod start_commit_graph;
mod sweep;
mod vector_clocks;
mod weak_levels;
