//! The search for the shortest cycle through an edge.

use std::collections::VecDeque;

use crate::transactions::finding::{Dependency, Step};
use crate::transactions::graph::dependencies::{Edge, EdgeKind};
use crate::transactions::graph::subgraph::{CycleClass, CyclicSubgraph, allows};
use crate::transactions::history::{TxnId, id};
use crate::transactions::phenomenon::Reach;
use crate::transactions::version_order::NONE;

/// Its tables serve all searches.
pub(crate) struct Search<'a> {
    subgraph: &'a CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    /// For each node, and again for each that was entered by missing a write: the search that saw it, where it came from, and by which edge.
    seen: Vec<(u32, u32, EdgeKind)>,
    round: u32,
    pub(crate) steps: usize,
}

impl<'a> Search<'a> {
    pub(crate) fn new(subgraph: &'a CyclicSubgraph, class: CycleClass, reach: Reach) -> Self {
        let seen = vec![(0, NONE, EdgeKind::Auxiliary); 2 * subgraph.len()];
        Self { subgraph, class, reach, seen, round: 0, steps: 0 }
    }

    /// The shortest cycle of fewer than `longest` transactions that begins with the edge `start` of `from`.
    pub(crate) fn back_to(&mut self, from: u32, start: Edge, longest: usize) -> Option<Vec<Step>> {
        self.round += 1;
        let count = id(self.subgraph.len());
        let first = start.to + if start.is_rw() { count } else { 0 };
        self.seen[first as usize] = (self.round, NONE, start.kind);
        let mut queue = VecDeque::from([first]);
        while let Some(state) = queue.pop_front() {
            let (node, follows_rw) = (state % count, count <= state);
            for edge in self.subgraph.edges(node) {
                self.steps += 1;
                let misses = edge.is_rw();
                let is_forbidden = match self.class {
                    CycleClass::GSingle => misses && start.is_rw(),
                    CycleClass::GNonadjacent => misses && follows_rw,
                    CycleClass::G0 | CycleClass::G1c | CycleClass::G2 => false,
                };
                if is_forbidden || !allows(self.class, self.reach, edge.kind) {
                    continue;
                }
                let is_entered_so = misses || edge.kind == EdgeKind::Auxiliary && follows_rw;
                let next = edge.to + if is_entered_so { count } else { 0 };
                if edge.to == from
                    && !(self.class == CycleClass::GNonadjacent && is_entered_so && start.is_rw())
                {
                    let steps = self.steps_to(from, state, edge.kind);
                    return (steps.len() < longest).then_some(steps);
                }
                if self.seen[next as usize].0 != self.round {
                    self.seen[next as usize] = (self.round, state, edge.kind);
                    // An auxiliary node makes no cycle longer.
                    let is_txn = (self.subgraph.nodes[edge.to as usize] as usize) < self.subgraph.txns;
                    if is_txn { queue.push_back(next) } else { queue.push_front(next) }
                }
            }
        }
        None
    }

    /// The cycle that ends with an edge from `state` to `from`.
    fn steps_to(&self, from: u32, state: u32, last: EdgeKind) -> Vec<Step> {
        let count = id(self.subgraph.len());
        // The nodes of the way, the last first, each with the edge that leaves it.
        let mut path = vec![(state, last)];
        while let (_, before, kind) = self.seen[path[path.len() - 1].0 as usize]
            && before != NONE
        {
            path.push((before, kind));
        }
        let start = self.seen[path[path.len() - 1].0 as usize].2;
        path.push((from, start));
        path.reverse();
        let mut steps: Vec<Step> = Vec::new();
        for (state, kind) in path {
            let node = self.subgraph.nodes[(state % count) as usize];
            if (node as usize) < self.subgraph.txns {
                if let Some(before) = steps.last_mut() {
                    before.to = TxnId(node);
                }
                let because = match kind {
                    EdgeKind::Data(because) => because,
                    EdgeKind::Session => Dependency::Session,
                    EdgeKind::Time | EdgeKind::Auxiliary => Dependency::Time,
                };
                steps.push(Step { from: TxnId(node), to: TxnId(node), because });
            }
        }
        let first = steps[0].from;
        steps.last_mut().expect("a cycle has steps").to = first;
        steps
    }
}
