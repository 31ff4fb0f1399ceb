//! Corrects a guessed order of transactions from its beginning to its end. It decides nothing: the caller tries the order that it finds.
//!
//! Where a write comes between another write and its readers, it chooses an order of the two. Where neither order is possible, it takes back
//! the latest guess that is to blame, and keeps the others (Ginsberg, *Dynamic backtracking*, 1993).

use std::collections::{BTreeMap, BTreeSet};

use crate::transactions::knot::Rule;
use crate::transactions::lineup::Lineup;
use crate::transactions::moments::{Moments, Overwrite};
use crate::transactions::order::NONE;
use crate::transactions::phenomenon::Reach;
use crate::transactions::registers::Registers;
use crate::transactions::solver::Arc;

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

/// A rank for each transaction, so that no cycle breaks `rule`. It begins with `ranks`.
pub(crate) fn sweep(
    registers: &Registers<'_>,
    ranks: &[u32],
    rule: Rule,
    reach: Reach,
    may_go_on: &dyn Fn() -> bool,
) -> Result<Vec<u32>, Stuck> {
    let moments = Moments::new(registers, rule);
    let lineup = moments.lineup(ranks, reach).ok_or(Stuck::Unknown)?;
    let writers = vec![Vec::new(); registers.history.key_count()];
    let mut sweep = Sweep { moments, lineup, passed: 0, writers, choices: BTreeMap::new(), label: 0 };
    while let Some(wrong) = sweep.next_wrong() {
        let before = sweep.lineup.steps / STEPS_UNASKED;
        sweep.choose(wrong)?;
        if before < sweep.lineup.steps / STEPS_UNASKED && !may_go_on() {
            return Err(Stuck::Unknown);
        }
    }
    Ok(registers.history.ids().map(|txn| sweep.lineup.place(txn.0)).collect())
}

struct Sweep<'a> {
    moments: Moments<'a>,
    lineup: Lineup,
    /// So many moments are in order.
    passed: u32,
    /// Those of them that changed each key.
    writers: Vec<Vec<u32>>,
    /// By the label of their arcs.
    choices: BTreeMap<usize, (Overwrite, Grounds)>,
    label: usize,
}

/// What something follows from.
#[derive(Debug, Default)]
struct Grounds {
    guesses: BTreeSet<usize>,
    txns: BTreeSet<u32>,
}

impl Grounds {
    fn and(mut self, other: &Self) -> Self {
        self.guesses.extend(&other.guesses);
        self.txns.extend(&other.txns);
        self
    }
}

impl Sweep<'_> {
    /// Goes on to the next write that comes too early.
    fn next_wrong(&mut self) -> Option<Overwrite> {
        loop {
            let new = self.lineup.at(self.passed)?;
            let mut writes = self.moments.changed(new).map(|key| Overwrite {
                key,
                old: self.writers[key.0 as usize].last().copied().unwrap_or(NONE),
                new,
            });
            if let Some(wrong) = writes.find(|write| 0 < self.strain(*write)) {
                return Some(wrong);
            }
            self.moments.changed(new).for_each(|key| self.writers[key.0 as usize].push(new));
            self.passed += 1;
        }
    }

    fn strain(&self, write: Overwrite) -> u32 {
        self.moments.arcs(write).map(|arc| self.lineup.strain(arc)).max().unwrap_or(0)
    }

    fn choose(&mut self, one: Overwrite) -> Result<(), Stuck> {
        let other = one.reversed();
        let (write, grounds) = match (self.against(one), self.against(other)) {
            (None, None) => {
                let nearest = if self.strain(one) <= self.strain(other) { one } else { other };
                (nearest, Grounds { guesses: BTreeSet::from([self.label]), ..Grounds::default() })
            }
            (None, Some(grounds)) => (one, grounds),
            (Some(grounds), None) => (other, grounds),
            (Some(one), Some(other)) => self.way_out(one.and(&other))?,
        };
        self.add(write, grounds);
        if self.lineup.steps < STEPS_MAX { Ok(()) } else { Err(Stuck::Unknown) }
    }

    /// Why this order of two writes is impossible, if it is.
    fn against(&mut self, write: Overwrite) -> Option<Grounds> {
        if write.new == NONE {
            return Some(Grounds::default());
        }
        // Otherwise the way to a much later reader would visit everything that happened between.
        let closed_by = |arc: Arc| self.lineup.cycle(arc, |node| self.moments.is_call_before(node, arc.0));
        let cycle = self.moments.arcs(write).find_map(closed_by)?;
        let nodes = cycle.iter().map(|hop| hop.node).chain([write.old]);
        let own =
            Grounds { txns: nodes.filter_map(|node| self.moments.txn(node)).collect(), ..Grounds::default() };
        let grounds =
            cycle.iter().filter_map(|hop| hop.label).fold(own, |all, label| all.and(&self.choices[&label].1));
        self.lineup.steps += 4 * grounds.txns.len();
        Some(grounds)
    }

    /// Takes back guesses that are to `blame`, until the opposite of one is possible.
    fn way_out(&mut self, mut blame: Grounds) -> Result<(Overwrite, Grounds), Stuck> {
        while let Some(guess) = blame.guesses.pop_last() {
            let opposite = self.choices[&guess].0.reversed();
            self.take_back(guess);
            match self.against(opposite) {
                Some(grounds) => blame = blame.and(&grounds),
                None => return Ok((opposite, blame)),
            }
        }
        Err(Stuck::Among(blame.txns))
    }

    fn take_back(&mut self, guess: usize) {
        self.lineup.steps += self.choices.range(guess..).count();
        for (label, (write, _)) in
            self.choices.extract_if(guess.., |_, (_, grounds)| grounds.guesses.contains(&guess))
        {
            self.moments.arcs(write).for_each(|(from, _)| self.lineup.remove(from, label));
        }
    }

    fn add(&mut self, write: Overwrite, mut grounds: Grounds) {
        let first = self.moments.arcs(write).map(|(_, to)| self.lineup.place(to)).min();
        self.go_back_to(first.unwrap_or(self.passed));
        self.moments.arcs(write).for_each(|arc| self.lineup.add(arc, self.label));
        grounds.txns.extend(self.moments.txn(write.old));
        self.choices.insert(self.label, (write, grounds));
        self.label += 1;
    }

    fn go_back_to(&mut self, place: u32) {
        while place < self.passed {
            self.passed -= 1;
            self.lineup.steps += 1;
            for key in self.lineup.at(self.passed).into_iter().flat_map(|node| self.moments.changed(node)) {
                self.writers[key.0 as usize].pop();
            }
        }
    }
}
