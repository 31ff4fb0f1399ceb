//! Transactions on registers. Reads do not reveal the version order, so the strong levels need a search for one.

pub(crate) mod accesses;
pub(crate) mod check;
pub(crate) mod commit_order;
pub(crate) mod guess;
pub(crate) mod start_commit_graph;
pub(crate) mod sweep;
pub(crate) mod vector_clocks;
pub(crate) mod weak_levels;
