//! Topological sorting with Kahn's algorithm.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::transactions::graph::adjacency::{Adjacency, Arc};
use crate::transactions::history::id;

/// The position of each node in a topological order. `None` if there is a cycle.
pub(crate) fn positions(node_count: usize, arcs: &[Arc]) -> Option<Vec<u32>> {
    sorted(node_count, arcs).map(|order| positions_in(&order))
}

/// The position of each node in `order`.
pub(crate) fn positions_in(order: &[u32]) -> Vec<u32> {
    let mut positions = vec![0; order.len()];
    (0..).zip(order).for_each(|(position, node)| positions[*node as usize] = position);
    positions
}

/// The nodes in topological order, with ties going to the lower number. `None` if there is a cycle.
pub(crate) fn sorted(node_count: usize, arcs: &[Arc]) -> Option<Vec<u32>> {
    let adjacency = Adjacency::new(node_count, arcs.iter().copied());
    let mut in_degrees = vec![0_u32; node_count];
    arcs.iter().for_each(|arc| in_degrees[arc.to as usize] += 1);
    let mut ready: BinaryHeap<Reverse<u32>> =
        (0..id(node_count)).filter(|node| in_degrees[*node as usize] == 0).map(Reverse).collect();
    let mut order = Vec::with_capacity(node_count);
    while let Some(Reverse(node)) = ready.pop() {
        order.push(node);
        for target in adjacency.successors(node) {
            in_degrees[*target as usize] -= 1;
            if in_degrees[*target as usize] == 0 {
                ready.push(Reverse(*target));
            }
        }
    }
    (order.len() == node_count).then_some(order)
}
