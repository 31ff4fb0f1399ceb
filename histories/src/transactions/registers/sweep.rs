//! Corrects a guessed order of transactions from its beginning to its end. It decides nothing: the caller tries the order that it finds.
//!
//! Where a write comes between another write and its readers, it chooses an order of the two. Where neither order is possible, it takes back
//! the latest guess that is to blame, and keeps the others (Ginsberg, *Dynamic backtracking*, 1993).

use std::collections::{BTreeMap, BTreeSet};

use crate::transactions::graph::incremental_order::IncrementalOrder;
use crate::transactions::graph::solver::Arc;
use crate::transactions::graph::subgraph::CycleClass;
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::accesses::Registers;
use crate::transactions::registers::start_commit_graph::{Overwrite, StartCommitGraph};
use crate::transactions::version_order::NONE;

/// It gives up after so many steps: a few seconds.
const STEPS_MAX: usize = 200_000_000;

/// After so many steps it asks whether it may go on.
const STEPS_UNASKED: usize = 1_000_000;

/// Why a sweep found no order.
#[derive(Debug)]
pub(crate) enum Stuck {
    /// These transactions contradict each other.
    Among(BTreeSet<u32>),
    Unknown,
}

/// A rank for each transaction, so that no cycle breaks `class`. It begins with `ranks`.
pub(crate) fn sweep(
    registers: &Registers<'_>,
    ranks: &[u32],
    class: CycleClass,
    reach: Reach,
    may_go_on: &dyn Fn() -> bool,
) -> Result<Vec<u32>, Stuck> {
    let graph = StartCommitGraph::new(registers, class);
    let order = graph.order(ranks, reach).ok_or(Stuck::Unknown)?;
    let writers = vec![Vec::new(); registers.history.key_count()];
    let mut sweep = Sweep { graph, order, passed: 0, writers, choices: BTreeMap::new(), label: 0 };
    while let Some(wrong) = sweep.next_violation() {
        let before = sweep.order.steps / STEPS_UNASKED;
        sweep.choose(wrong)?;
        if before < sweep.order.steps / STEPS_UNASKED && !may_go_on() {
            return Err(Stuck::Unknown);
        }
    }
    Ok(registers.history.ids().map(|txn| sweep.order.position(txn.0)).collect())
}

struct Sweep<'a> {
    graph: StartCommitGraph<'a>,
    order: IncrementalOrder,
    /// So many moments are in order.
    passed: u32,
    /// Those of them that changed each key.
    writers: Vec<Vec<u32>>,
    /// By the label of their arcs.
    choices: BTreeMap<usize, (Overwrite, ConflictSet)>,
    label: usize,
}

/// What something follows from.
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
    /// Goes on to the next write that comes too early.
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
        let (write, conflicts) = match (self.against(one), self.against(other)) {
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
    fn against(&mut self, write: Overwrite) -> Option<ConflictSet> {
        if write.new == NONE {
            return Some(ConflictSet::default());
        }
        // Otherwise the way to a much later reader would visit everything that happened between.
        let closed_by = |arc: Arc| self.order.cycle(arc, |node| self.graph.is_call_before(node, arc.0));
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

    /// Takes back guesses that are to `blame`, until the opposite of one is possible.
    fn backjump(&mut self, mut blame: ConflictSet) -> Result<(Overwrite, ConflictSet), Stuck> {
        while let Some(guess) = blame.guesses.pop_last() {
            let opposite = self.choices[&guess].0.reversed();
            self.retract(guess);
            match self.against(opposite) {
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
            self.graph.arcs(write).for_each(|(from, _)| self.order.remove(from, label));
        }
    }

    fn add(&mut self, write: Overwrite, mut conflicts: ConflictSet) {
        let first = self.graph.arcs(write).map(|(_, to)| self.order.position(to)).min();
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
