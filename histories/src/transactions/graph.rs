//! Dependency graphs and the algorithms on them, shared by lists and registers.
//!
//! An *edge* is a dependency between transactions, with its type. An *arc* is a bare pair of nodes, for the algorithms that need no more.

pub(crate) mod adjacency;
pub(crate) mod components;
pub(crate) mod cycle_class;
pub(crate) mod dependencies;
pub(crate) mod incremental_order;
pub(crate) mod polygraph;
pub(crate) mod postorder;
pub(crate) mod shortest_cycle;
pub(crate) mod solver;
pub(crate) mod subgraph;
pub(crate) mod topological;
