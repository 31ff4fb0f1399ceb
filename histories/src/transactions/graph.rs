//! Dependency graphs and the algorithms on them, shared by lists and registers.

pub(crate) mod components;
pub(crate) mod dependencies;
pub(crate) mod incremental_order;
pub(crate) mod polygraph;
pub(crate) mod shortest_cycle;
pub(crate) mod solver;
pub(crate) mod subgraph;
