//! The evidence for an anomaly: a few transactions and the dependencies between them.

use std::collections::{BTreeMap, BTreeSet};

use crate::transactions::history::{Access, Clock, History, Key, TxnId, Version};
use crate::transactions::phenomenon::{Phenomenon, Reach};

/// An anomaly with its proof.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub phenomenon: Phenomenon,
    pub reach: Reach,
    pub proof: Proof,
}

/// What proves an anomaly.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof {
    /// A cycle of dependencies.
    Cycle(Vec<Step>),
    /// Two transactions wrote the same key in an unknown order, and each order leads to a cycle.
    Either([Vec<Step>; 2]),
    /// No order of these transactions explains what they read.
    NoOrder(Vec<TxnId>),
    /// What one transaction read of a key, and the transaction that it got it from or that contradicts it.
    Read { reader: TxnId, key: Key, version: Version, other: Option<TxnId> },
}

/// An element that one transaction read, and that was gone when a later one read the same list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Loss {
    pub element: Version,
    pub earlier: TxnId,
    pub later: TxnId,
}

/// An edge of a cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Step {
    pub from: TxnId,
    pub to: TxnId,
    pub because: Dependency,
}

/// Why one transaction must precede another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dependency {
    /// ww: the second transaction overwrote the first with this version.
    Overwritten(Key, Version),
    /// wr: the second transaction read this version of the first.
    ReadFrom(Key, Version),
    /// rw, an anti-dependency: the first transaction read a version that precedes this one of the second.
    Missed(Key, Version),
    /// An inferred ww: the first transaction's write was visible to this reader, which nevertheless read the second's.
    Earlier(Key, TxnId),
    /// Session order.
    Session,
    /// Real-time order: the first completed before the second was invoked.
    Time,
}

impl Dependency {
    pub(crate) const fn is_ww(self) -> bool {
        matches!(self, Self::Overwritten(..))
    }

    pub(crate) const fn is_wr(self) -> bool {
        matches!(self, Self::ReadFrom(..))
    }

    pub(crate) const fn is_rw(self) -> bool {
        matches!(self, Self::Missed(..))
    }

    /// The key that shows it.
    pub(crate) const fn key(self) -> Option<Key> {
        match self {
            Self::Overwritten(key, _)
            | Self::ReadFrom(key, _)
            | Self::Missed(key, _)
            | Self::Earlier(key, _) => Some(key),
            Self::Session | Self::Time => None,
        }
    }
}

impl Finding {
    /// The loss that makes two reads of a list disagree, if that is the reason.
    #[must_use]
    pub fn loss(&self, history: &History) -> Option<Loss> {
        let Proof::Read { reader, key, other: Some(other), .. } = self.proof else { return None };
        let earlier = reader.min(other);
        let later = reader.max(other);
        let is_later = history.clock() == Clock::Time && history.span(earlier).end < history.span(later).call;
        if self.phenomenon != Phenomenon::IncompatibleOrder || !is_later {
            return None;
        }
        let kept: BTreeSet<Version> = elements(history, later, key).collect();
        let element = elements(history, earlier, key).find(|element| !kept.contains(element))?;
        Some(Loss { element, earlier, later })
    }

    /// The transactions of the proof, each once.
    #[must_use]
    pub fn transactions(&self) -> Vec<TxnId> {
        match &self.proof {
            Proof::Cycle(steps) => steps.iter().map(|step| step.from).collect(),
            Proof::Either(cycles) => {
                let mut txns: Vec<TxnId> = cycles.iter().flatten().map(|step| step.from).collect();
                txns.sort_unstable();
                txns.dedup();
                txns
            }
            Proof::NoOrder(txns) => txns.clone(),
            Proof::Read { reader, other, .. } => {
                other.iter().copied().filter(|other| other != reader).chain([*reader]).collect()
            }
        }
    }
}

/// The elements that `txn` read of the list `key`.
fn elements(history: &History, txn: TxnId, key: Key) -> impl Iterator<Item = Version> {
    let lists = history.accesses(txn).iter().filter_map(move |access| match *access {
        Access::List(read, list) if read == key => Some(history.list(key, list)),
        Access::List(..) | Access::Read(..) | Access::Append(..) | Access::Write(..) => None,
    });
    lists.flatten().copied()
}

/// The findings about single reads. A broken history can have one for each read, so only the first ones of each kind are kept.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadFindings {
    pub(crate) all: Vec<Finding>,
    counts: BTreeMap<Phenomenon, usize>,
}

/// The number of findings that are kept per kind.
const OF_ONE_KIND_MAX: usize = 100;

impl ReadFindings {
    pub(crate) fn add(&mut self, phenomenon: Phenomenon, proof: Proof) {
        let count = self.counts.entry(phenomenon).or_default();
        if *count < OF_ONE_KIND_MAX {
            *count += 1;
            self.all.push(Finding { phenomenon, reach: Reach::Data, proof });
        }
    }
}
