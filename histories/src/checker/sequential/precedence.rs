//! Which operations come before which others in every possible order.
//!
//! The operations of a client form a chain. So for each operation it is enough to know how many operations of each client come before it.

use std::collections::{BTreeMap, VecDeque};

use super::memory_budget::MemoryBudget;
use super::{Obstacle, Violation};
use crate::history::{History, OperationId};
use crate::op::Process;

/// One operation that comes before another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) before: OperationId,
    pub(super) after: OperationId,
}

/// The position of an operation among those of its client.
#[derive(Debug, Clone, Copy)]
pub(super) struct Position {
    pub(super) client: usize,
    /// Counted from 1.
    pub(super) number: u32,
}

#[derive(Debug)]
pub(super) struct Precedence {
    positions: Vec<Position>,
    /// The operations of each client.
    chains: Vec<Vec<OperationId>>,
    /// The operations of other clients that must come later.
    later: Vec<Vec<OperationId>>,
    /// For each operation and client, the number of the last operation of that client that is it or comes before it.
    known: Vec<u32>,
}

impl Precedence {
    /// The order that follows from the order of each client, and from `pairs`.
    pub(super) fn new(
        history: &History,
        pairs: &[Pair],
        memory_budget: &MemoryBudget,
    ) -> Result<Self, Obstacle> {
        let mut clients: BTreeMap<Process, usize> = BTreeMap::new();
        let mut chains = Vec::new();
        let mut positions = Vec::new();
        for (id, operation) in (0..).map(OperationId).zip(history.operations()) {
            let client = *clients.entry(operation.process).or_insert_with(|| {
                chains.push(Vec::new());
                chains.len() - 1
            });
            chains[client].push(id);
            let number = u32::try_from(chains[client].len()).expect("events are limited to EVENTS_MAX");
            positions.push(Position { client, number });
        }
        let cells = positions.len() * chains.len();
        memory_budget.take::<u32>(cells)?;
        let later = vec![Vec::new(); positions.len()];
        let mut precedence = Self { positions, chains, later, known: vec![0; cells] };
        precedence.add(pairs)?;
        Ok(precedence)
    }

    /// Adds pairs, and all that follows from them.
    pub(super) fn add(&mut self, pairs: &[Pair]) -> Result<(), Violation> {
        for pair in pairs {
            self.later[pair.before.0 as usize].push(pair.after);
        }
        let mut waits = self.waits();
        let mut ready: Vec<OperationId> = self.ids().filter(|id| waits[id.0 as usize] == 0).collect();
        let mut settled = 0;
        self.known.fill(0);
        while let Some(id) = ready.pop() {
            settled += 1;
            let Position { client, number } = self.position(id);
            let row = id.0 as usize * self.chains.len();
            self.known[row + client] = number;
            for next in self.next(id).collect::<Vec<_>>() {
                self.inherit(row, next);
                waits[next.0 as usize] -= 1;
                if waits[next.0 as usize] == 0 {
                    ready.push(next);
                }
            }
        }
        if settled == self.positions.len() { Ok(()) } else { Err(Violation::Cycle(self.cycle(&waits))) }
    }

    /// What comes before the operation of `row` also comes before `next`.
    fn inherit(&mut self, row: usize, next: OperationId) {
        let to = next.0 as usize * self.chains.len();
        for client in 0..self.chains.len() {
            self.known[to + client] = self.known[to + client].max(self.known[row + client]);
        }
    }

    /// For each operation, the number of those that must directly precede it.
    pub(super) fn waits(&self) -> Vec<u32> {
        let mut waits = vec![0; self.positions.len()];
        for next in self.ids().flat_map(|id| self.next(id)) {
            waits[next.0 as usize] += 1;
        }
        waits
    }

    /// The operations that must directly follow `id`.
    pub(super) fn next(&self, id: OperationId) -> impl Iterator<Item = OperationId> {
        let Position { client, number } = self.position(id);
        self.chains[client].get(number as usize).into_iter().chain(&self.later[id.0 as usize]).copied()
    }

    /// The operations of each client, in their order.
    pub(super) fn chains(&self) -> &[Vec<OperationId>] {
        &self.chains
    }

    pub(super) fn position(&self, id: OperationId) -> Position {
        self.positions[id.0 as usize]
    }

    /// Whether `before` comes before `after` in every order. No operation comes before itself.
    pub(super) fn holds(&self, before: OperationId, after: OperationId) -> bool {
        let Position { client, number } = self.position(before);
        before != after && number <= self.last_before(client, after)
    }

    /// The number of the last operation of `client` that comes before `id`, or is `id`.
    pub(super) fn last_before(&self, client: usize, id: OperationId) -> u32 {
        self.known[id.0 as usize * self.chains.len() + client]
    }

    /// The operations between `from` and `to` on a shortest path. It can be the same operation.
    pub(super) fn between(&self, from: OperationId, to: OperationId) -> Vec<OperationId> {
        let mut came_from: BTreeMap<OperationId, OperationId> = BTreeMap::new();
        let mut queue = VecDeque::from([from]);
        while let Some(id) = queue.pop_front() {
            for next in self.next(id) {
                if next == to {
                    let back = std::iter::successors(Some(id), |id| came_from.get(id).copied());
                    let mut between: Vec<OperationId> = back.take_while(|id| *id != from).collect();
                    between.reverse();
                    return between;
                }
                if next != from && !came_from.contains_key(&next) {
                    came_from.insert(next, id);
                    queue.push_back(next);
                }
            }
        }
        Vec::new()
    }

    /// A cycle among the operations that still wait.
    fn cycle(&self, waits: &[u32]) -> Vec<OperationId> {
        let is_left = |id: &OperationId| 0 < waits[id.0 as usize];
        let mut earlier: BTreeMap<OperationId, OperationId> = BTreeMap::new();
        for id in self.ids().filter(is_left) {
            earlier.extend(self.next(id).map(|next| (next, id)));
        }
        // Each of them waits for another one, so following predecessors enters a cycle within this number of steps.
        let start = self.ids().find(is_left).expect("some operation waits");
        let inside = (0..=waits.len()).fold(start, |id, _| earlier[&id]);
        std::iter::once(inside).chain(self.between(inside, inside)).collect()
    }

    fn ids(&self) -> impl Iterator<Item = OperationId> + use<> {
        (0..).map(OperationId).take(self.positions.len())
    }
}
