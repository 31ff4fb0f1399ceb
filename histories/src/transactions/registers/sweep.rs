//! Repairs a guessed commit order from first transaction to last. This is a heuristic: the caller verifies the order that it returns.
//!
//! Where a write falls between another write and its readers, it chooses an order for the two. If neither is possible, it retracts the
//! latest guess in the conflict set and keeps the others (Ginsberg, *Dynamic backtracking*, 1993).

use std::collections::{BTreeMap, BTreeSet};

use crate::transactions::graph::adjacency::Arc;
use crate::transactions::graph::cycle_class::CycleClass;
use crate::transactions::graph::incremental_order::IncrementalOrder;
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::registers::start_commit_graph::{Overwrite, StartCommitGraph};
use crate::transactions::version_order::NONE;

/// The sweep gives up after this many steps, which take a few seconds.
const STEPS_MAX: usize = 200_000_000;

/// How often the deadline is checked.
const STEPS_BETWEEN_CHECKS: usize = 1_000_000;

/// Why a sweep found no order.
#[derive(Debug)]
pub(crate) enum Stuck {
    /// These transactions contradict each other.
    Among(BTreeSet<u32>),
    Unknown,
}

/// A rank for each transaction that leaves no cycle of this class, starting from `ranks`.
pub(crate) fn sweep(
    registers: &Registers<'_>,
    ranks: &[u32],
    class: CycleClass,
    reach: Reach,
    should_continue: &dyn Fn() -> bool,
) -> Result<Vec<u32>, Stuck> {
    let graph = StartCommitGraph::new(registers, class);
    let order = graph.order(ranks, reach).ok_or(Stuck::Unknown)?;
    let writers = vec![Vec::new(); registers.history.key_count()];
    let mut sweep = Sweep { graph, order, passed: 0, writers, choices: BTreeMap::new(), label: 0 };
    while let Some(wrong) = sweep.next_violation() {
        let before = sweep.order.steps / STEPS_BETWEEN_CHECKS;
        sweep.choose(wrong)?;
        if before < sweep.order.steps / STEPS_BETWEEN_CHECKS && !should_continue() {
            return Err(Stuck::Unknown);
        }
    }
    Ok(registers.history.ids().map(|txn| sweep.order.position(txn.0)).collect())
}

struct Sweep<'a> {
    graph: StartCommitGraph<'a>,
    order: IncrementalOrder,
    /// The first this many nodes are consistent.
    passed: u32,
    /// Those among them that wrote each key.
    writers: Vec<Vec<u32>>,
    /// By the label of their arcs.
    choices: BTreeMap<usize, (Overwrite, ConflictSet)>,
    label: usize,
}

/// The guesses and transactions that a conclusion depends on.
#[derive(Debug, Default)]
struct ConflictSet {
    guesses: BTreeSet<usize>,
    txns: BTreeSet<u32>,
}

impl ConflictSet {
    fn and(mut self, other: &Self) -> Self {
        self.guesses.extend(&other.guesses);
        self.txns.extend(&other.txns);
        self
    }
}

impl Sweep<'_> {
    /// Advances to the next write that overwrites a version too early.
    fn next_violation(&mut self) -> Option<Overwrite> {
        loop {
            let new = self.order.at(self.passed)?;
            let mut writes = self.graph.changed(new).map(|key| Overwrite {
                key,
                old: self.writers[key.0 as usize].last().copied().unwrap_or(NONE),
                new,
            });
            if let Some(wrong) = writes.find(|write| 0 < self.backward_distance(*write)) {
                return Some(wrong);
            }
            self.graph.changed(new).for_each(|key| self.writers[key.0 as usize].push(new));
            self.passed += 1;
        }
    }

    fn backward_distance(&self, write: Overwrite) -> u32 {
        self.graph.arcs(write).map(|arc| self.order.backward_distance(arc)).max().unwrap_or(0)
    }

    fn choose(&mut self, one: Overwrite) -> Result<(), Stuck> {
        let other = one.reversed();
        let (write, conflicts) = match (self.conflict(one), self.conflict(other)) {
            (None, None) => {
                let nearest =
                    if self.backward_distance(one) <= self.backward_distance(other) { one } else { other };
                (nearest, ConflictSet { guesses: BTreeSet::from([self.label]), ..ConflictSet::default() })
            }
            (None, Some(conflicts)) => (one, conflicts),
            (Some(conflicts), None) => (other, conflicts),
            (Some(one), Some(other)) => self.backjump(one.and(&other))?,
        };
        self.add(write, conflicts);
        if self.order.steps < STEPS_MAX { Ok(()) } else { Err(Stuck::Unknown) }
    }

    /// Why this order of two writes is impossible, if it is.
    fn conflict(&mut self, write: Overwrite) -> Option<ConflictSet> {
        if write.new == NONE {
            return Some(ConflictSet::default());
        }
        // Without this shortcut, the search for a much later reader would visit everything in between.
        let closed_by = |arc: Arc| self.order.cycle(arc, |node| self.graph.is_call_before(node, arc.from));
        let cycle = self.graph.arcs(write).find_map(closed_by)?;
        let nodes = cycle.iter().map(|hop| hop.node).chain([write.old]);
        let own = ConflictSet {
            txns: nodes.filter_map(|node| self.graph.txn(node)).collect(),
            ..ConflictSet::default()
        };
        let conflicts =
            cycle.iter().filter_map(|hop| hop.label).fold(own, |all, label| all.and(&self.choices[&label].1));
        self.order.steps += 4 * conflicts.txns.len();
        Some(conflicts)
    }

    /// Retracts guesses in `blame`, latest first, until the opposite of one is possible.
    fn backjump(&mut self, mut blame: ConflictSet) -> Result<(Overwrite, ConflictSet), Stuck> {
        while let Some(guess) = blame.guesses.pop_last() {
            let opposite = self.choices[&guess].0.reversed();
            self.retract(guess);
            match self.conflict(opposite) {
                Some(conflicts) => blame = blame.and(&conflicts),
                None => return Ok((opposite, blame)),
            }
        }
        Err(Stuck::Among(blame.txns))
    }

    fn retract(&mut self, guess: usize) {
        self.order.steps += self.choices.range(guess..).count();
        for (label, (write, _)) in
            self.choices.extract_if(guess.., |_, (_, conflicts)| conflicts.guesses.contains(&guess))
        {
            self.graph.arcs(write).for_each(|arc| self.order.remove(arc.from, label));
        }
    }

    fn add(&mut self, write: Overwrite, mut conflicts: ConflictSet) {
        let first = self.graph.arcs(write).map(|arc| self.order.position(arc.to)).min();
        self.go_back_to(first.unwrap_or(self.passed));
        self.graph.arcs(write).for_each(|arc| self.order.add(arc, self.label));
        conflicts.txns.extend(self.graph.txn(write.old));
        self.choices.insert(self.label, (write, conflicts));
        self.label += 1;
    }

    fn go_back_to(&mut self, position: u32) {
        while position < self.passed {
            self.passed -= 1;
            self.order.steps += 1;
            for key in self.order.at(self.passed).into_iter().flat_map(|node| self.graph.changed(node)) {
                self.writers[key.0 as usize].pop();
            }
        }
    }
}
