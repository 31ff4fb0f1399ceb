//! The cycles that prove a finding, as pages draw them.

use super::{Narrator, TRANSACTIONS_MAX};
use crate::transactions::finding::{Finding, Proof, Step};
use crate::transactions::history::{Access, History, Key, TxnId};

/// Transactions of which each comes before the next, and the last before the first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drawing {
    /// What is assumed, if it is unknown which of two writes was first.
    pub given: Option<String>,
    pub parties: Vec<DrawnTxn>,
}

/// A transaction of a cycle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrawnTxn {
    /// `T1`.
    pub name: String,
    /// `event 43 of client 17`.
    pub place: String,
    /// What it did.
    pub accesses: Vec<DrawnAccess>,
    /// Number of its other accesses.
    pub hidden: usize,
    /// Why it comes before the next one.
    pub reason: String,
}

/// An access of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrawnAccess {
    pub text: String,
    pub part: Relevance,
}

/// Whether an access is a part of the proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relevance {
    Proof,
    Around,
}

impl Drawing {
    /// The cycles of `finding`. There are none if something else proves it, or they are too long to be drawn.
    #[must_use]
    pub fn all(history: &History, finding: &Finding) -> Vec<Self> {
        let mut narrator = Narrator::new(history, finding);
        // A drawing has only the transactions of its cycle, so others are named by their events.
        let drawn_count = finding.transactions().len();
        narrator.numbers.retain(|_, number| *number <= drawn_count);
        let drawn = |given: Option<String>, steps: &[Step]| {
            (steps.len() <= TRANSACTIONS_MAX).then(|| narrator.drawing(given, steps))
        };
        match &finding.proof {
            Proof::Cycle(steps) => drawn(None, steps).into_iter().collect(),
            Proof::Either(cycles) => {
                let given = |steps: &[Step]| steps.first().map(|step| format!("If {}", narrator.step(step)));
                cycles.iter().filter_map(|steps| drawn(given(steps), steps)).collect()
            }
            Proof::NoOrder(_) | Proof::Read { .. } => Vec::new(),
        }
    }
}

impl Narrator<'_> {
    fn drawing(&self, given: Option<String>, steps: &[Step]) -> Drawing {
        let before = steps.iter().cycle().skip(steps.len().saturating_sub(1));
        let party = |(step, before): (&Step, &Step)| {
            let keys: Vec<Key> = [step, before].iter().filter_map(|step| step.because.key()).collect();
            let (accesses, hidden) = self.shown(step.from, &keys);
            let name = self.name(step.from);
            let place = self.location(step.from);
            DrawnTxn { name, place, accesses, hidden, reason: self.step(step) }
        };
        Drawing { given, parties: steps.iter().zip(before).map(party).collect() }
    }

    /// The accesses that there is room for, of which those to `keys` are the proof, and the number of the others.
    fn shown(&self, txn: TxnId, keys: &[Key]) -> (Vec<DrawnAccess>, usize) {
        let (accesses, hidden) = self.selected(txn);
        let shown = |access: Access| {
            let part = if keys.contains(&access.key()) { Relevance::Proof } else { Relevance::Around };
            DrawnAccess { text: self.access(access), part }
        };
        (accesses.into_iter().map(shown).collect(), hidden)
    }
}
