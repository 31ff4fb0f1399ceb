//! Finds a short cycle of a given class, by a breadth-first search from each edge that such a cycle must contain.

use std::collections::VecDeque;

use crate::transactions::finding::{Dependency, Finding, Proof, Step};
use crate::transactions::graph::components::Components;
use crate::transactions::graph::cycle_class::{CycleClass, phenomenon};
use crate::transactions::graph::dependencies::{Edge, EdgeKind};
use crate::transactions::graph::subgraph::CyclicSubgraph;
use crate::transactions::history::{TxnId, id};
use crate::transactions::phenomenon::Reach;
use crate::transactions::version_order::NONE;

/// After following this many edges, the search settles for the shortest cycle so far.
const STEPS_MAX: usize = 20_000_000;

/// A cycle of this class among the known edges, as a finding.
pub(crate) fn finding(subgraph: &CyclicSubgraph, class: CycleClass, reach: Reach) -> Option<Finding> {
    let components = subgraph.components(class, reach);
    if components.members.is_empty() {
        return None;
    }
    let search = |class| Search::new(subgraph, class, reach);
    let steps = match class {
        CycleClass::G0 => search(class).shortest(&components, |edge| edge.is(Dependency::is_ww))?,
        CycleClass::G1c => search(class).shortest(&components, |edge| edge.is(Dependency::is_wr))?,
        CycleClass::GNonadjacent => {
            let nonadjacent = search(class).shortest(&components, Edge::is_rw)?;
            // A cycle with a single rw edge is easier to understand.
            let components = subgraph.components(CycleClass::G2, reach);
            search(CycleClass::GSingle).shortest(&components, Edge::is_rw).unwrap_or(nonadjacent)
        }
        CycleClass::GSingle | CycleClass::G2 => search(class).shortest(&components, Edge::is_rw)?,
    };
    Some(Finding { phenomenon: phenomenon(&steps), reach, proof: Proof::Cycle(steps) })
}

/// A short cycle of any class.
pub(crate) fn any(subgraph: &CyclicSubgraph) -> Option<Vec<Step>> {
    let components = subgraph.components(CycleClass::G2, Reach::Time);
    Search::new(subgraph, CycleClass::G2, Reach::Time).shortest(&components, |_| true)
}

/// The steps of a cycle, given each of its transactions with the dependency that leaves it.
pub(crate) fn steps_of(cycle: &[(TxnId, Dependency)]) -> Vec<Step> {
    let successors = cycle.iter().cycle().skip(1);
    cycle.iter().zip(successors).map(|(&(from, because), &(to, _))| Step { from, to, because }).collect()
}

/// A series of breadth-first searches that share one table. A *state* is a node, or its second copy if it was entered by an rw edge.
struct Search<'a> {
    subgraph: &'a CyclicSubgraph,
    class: CycleClass,
    reach: Reach,
    /// For each state.
    visits: Vec<Visit>,
    /// The number of the current search. Visits of earlier ones are ignored, so the table is never cleared.
    round: u32,
    steps: usize,
}

#[derive(Debug, Clone, Copy)]
struct Visit {
    round: u32,
    /// The state that the search came from; [`NONE`] for the first.
    parent: u32,
    /// The edge by which it came.
    kind: EdgeKind,
}

impl<'a> Search<'a> {
    fn new(subgraph: &'a CyclicSubgraph, class: CycleClass, reach: Reach) -> Self {
        let visits = vec![Visit { round: 0, parent: NONE, kind: EdgeKind::Auxiliary }; 2 * subgraph.len()];
        Self { subgraph, class, reach, visits, round: 0, steps: 0 }
    }

    /// A short cycle that starts with an edge for which `is_start` holds. `components` are those of the search's class.
    fn shortest(mut self, components: &Components, is_start: impl Fn(&Edge) -> bool) -> Option<Vec<Step>> {
        let subgraph = self.subgraph;
        let count = id(subgraph.len());
        let mut best: Option<Vec<Step>> = None;
        for from in 0..count {
            for start in subgraph.allowed(from, self.class, self.reach).filter(|edge| is_start(edge)) {
                let enters_copy = self.class == CycleClass::GNonadjacent && start.is_rw();
                let to = start.to + if enters_copy { count } else { 0 };
                let component = components.of[from as usize];
                if component == NONE || components.of[to as usize] != component {
                    continue;
                }
                let length_limit = best.as_ref().map_or(usize::MAX, Vec::len);
                best = self.through(from, *start, length_limit).or(best);
                let is_minimal = best.as_ref().is_some_and(|best| best.len() == 2);
                if is_minimal || STEPS_MAX < self.steps {
                    return best;
                }
            }
        }
        best
    }

    /// The shortest cycle that starts with the edge `start` of `from`, if it has fewer than `length_limit` transactions.
    fn through(&mut self, from: u32, start: Edge, length_limit: usize) -> Option<Vec<Step>> {
        self.round += 1;
        let count = id(self.subgraph.len());
        let first = start.to + if start.is_rw() { count } else { 0 };
        self.visits[first as usize] = Visit { round: self.round, parent: NONE, kind: start.kind };
        let mut queue = VecDeque::from([first]);
        while let Some(state) = queue.pop_front() {
            let follows_rw = count <= state;
            for edge in self.subgraph.edges(state % count) {
                self.steps += 1;
                let is_rw = edge.is_rw();
                let is_forbidden = match self.class {
                    CycleClass::GSingle => is_rw && start.is_rw(),
                    CycleClass::GNonadjacent => is_rw && follows_rw,
                    CycleClass::G0 | CycleClass::G1c | CycleClass::G2 => false,
                };
                if is_forbidden || !self.class.allows(self.reach, edge.kind) {
                    continue;
                }
                let enters_copy = is_rw || edge.kind == EdgeKind::Auxiliary && follows_rw;
                let next = edge.to + if enters_copy { count } else { 0 };
                let wraps_to_adjacent_rw =
                    self.class == CycleClass::GNonadjacent && enters_copy && start.is_rw();
                if edge.to == from && !wraps_to_adjacent_rw {
                    let steps = self.trace_back(from, state, edge.kind);
                    return (steps.len() < length_limit).then_some(steps);
                }
                if self.visits[next as usize].round != self.round {
                    self.visits[next as usize] = Visit { round: self.round, parent: state, kind: edge.kind };
                    // A 0-1 search: auxiliary nodes do not make a cycle longer.
                    if self.subgraph.txn(edge.to).is_some() {
                        queue.push_back(next);
                    } else {
                        queue.push_front(next);
                    }
                }
            }
        }
        None
    }

    /// The cycle that ends with an edge of kind `last` from `state` to `from`.
    fn trace_back(&self, from: u32, mut state: u32, last: EdgeKind) -> Vec<Step> {
        let count = id(self.subgraph.len());
        let mut cycle = Vec::new();
        let mut leaves_by = last;
        while state != NONE {
            cycle.extend(self.subgraph.txn(state % count).map(|txn| (txn, leaves_by.dependency())));
            let visit = self.visits[state as usize];
            leaves_by = visit.kind;
            state = visit.parent;
        }
        cycle.extend(self.subgraph.txn(from).map(|txn| (txn, leaves_by.dependency())));
        cycle.reverse();
        steps_of(&cycle)
    }
}
