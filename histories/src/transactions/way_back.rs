//! The search for the shortest cycle through an edge.

use std::collections::VecDeque;

use crate::transactions::finding::{Because, Step};
use crate::transactions::graph::{Edge, Kind};
use crate::transactions::history::{TxnId, id};
use crate::transactions::knot::{Knot, Rule, allows};
use crate::transactions::order::NONE;
use crate::transactions::phenomenon::Reach;

/// Its tables serve all searches.
pub(crate) struct Search<'a> {
    knot: &'a Knot,
    rule: Rule,
    reach: Reach,
    /// For each node, and again for each that was entered by missing a write: the search that saw it, where it came from, and by which edge.
    seen: Vec<(u32, u32, Kind)>,
    round: u32,
    pub(crate) steps: usize,
}

impl<'a> Search<'a> {
    pub(crate) fn new(knot: &'a Knot, rule: Rule, reach: Reach) -> Self {
        let seen = vec![(0, NONE, Kind::Continued); 2 * knot.len()];
        Self { knot, rule, reach, seen, round: 0, steps: 0 }
    }

    /// The shortest cycle of fewer than `longest` transactions that begins with the edge `start` of `from`.
    pub(crate) fn back_to(&mut self, from: u32, start: Edge, longest: usize) -> Option<Vec<Step>> {
        self.round += 1;
        let count = id(self.knot.len());
        let first = start.to + if start.misses() { count } else { 0 };
        self.seen[first as usize] = (self.round, NONE, start.kind);
        let mut queue = VecDeque::from([first]);
        while let Some(state) = queue.pop_front() {
            let (node, has_missed) = (state % count, count <= state);
            for edge in self.knot.edges(node) {
                self.steps += 1;
                let misses = edge.misses();
                let is_forbidden = match self.rule {
                    Rule::OneMissed => misses && start.misses(),
                    Rule::NoneAdjacent => misses && has_missed,
                    Rule::Writes | Rule::Information | Rule::Any => false,
                };
                if is_forbidden || !allows(self.rule, self.reach, edge.kind) {
                    continue;
                }
                let is_entered_so = misses || edge.kind == Kind::Continued && has_missed;
                let next = edge.to + if is_entered_so { count } else { 0 };
                if edge.to == from && !(self.rule == Rule::NoneAdjacent && is_entered_so && start.misses()) {
                    let steps = self.steps_to(from, state, edge.kind);
                    return (steps.len() < longest).then_some(steps);
                }
                if self.seen[next as usize].0 != self.round {
                    self.seen[next as usize] = (self.round, state, edge.kind);
                    // An auxiliary node makes no cycle longer.
                    let is_txn = (self.knot.nodes[edge.to as usize] as usize) < self.knot.txns;
                    if is_txn { queue.push_back(next) } else { queue.push_front(next) }
                }
            }
        }
        None
    }

    /// The cycle that ends with an edge from `state` to `from`.
    fn steps_to(&self, from: u32, state: u32, last: Kind) -> Vec<Step> {
        let count = id(self.knot.len());
        // The nodes of the way, the last first, each with the edge that leaves it.
        let mut way = vec![(state, last)];
        while let (_, before, kind) = self.seen[way[way.len() - 1].0 as usize]
            && before != NONE
        {
            way.push((before, kind));
        }
        let start = self.seen[way[way.len() - 1].0 as usize].2;
        way.push((from, start));
        way.reverse();
        let mut steps: Vec<Step> = Vec::new();
        for (state, kind) in way {
            let node = self.knot.nodes[(state % count) as usize];
            if (node as usize) < self.knot.txns {
                if let Some(before) = steps.last_mut() {
                    before.to = TxnId(node);
                }
                let because = match kind {
                    Kind::Data(because) => because,
                    Kind::Session => Because::Session,
                    Kind::Time | Kind::Continued => Because::Time,
                };
                steps.push(Step { from: TxnId(node), to: TxnId(node), because });
            }
        }
        let first = steps[0].from;
        steps.last_mut().expect("a cycle has steps").to = first;
        steps
    }
}
