//! Which features of a system have not yet met which faults. A search tries those pairs before it repeats others.
//!
//! A failure can hide a second one. So a nemesis that has run only in failing sets counts as untried in every smaller set.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use trials::workload::{Workload, mix};

use super::fault_set::Member;
use crate::plan::Cell;

/// A cell is repeated up to so many runs, if none has had a verdict and a failure may hide what the cell would show.
const RUNS_WITHOUT_VERDICT_MAX: u64 = 3;

/// The part of a system that a workload uses. Workloads of one feature find nearly the same bugs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Feature<'a> {
    Keys,
    Transactions,
    /// Only the workload of this name uses it.
    Other(&'a str),
}

impl<'a> Feature<'a> {
    pub(super) fn of(cell: &'a Cell) -> Self {
        Self::of_workload(&cell.workload)
    }

    /// A mix is a feature of its own, unless all its workloads use plain keys.
    pub(super) fn of_workload(name: &'a str) -> Self {
        let uses_only_keys = mix::names_in(name).all(|part| Self::of_single(part) == Self::Keys);
        if uses_only_keys { Self::Keys } else { Self::of_single(name) }
    }

    fn of_single(name: &'a str) -> Self {
        use Workload::{
            Append, Counter, Kv, Lock, Log, LogHigh, LogLow, Own, Queue, Register, Set, Txn, TxnRegister,
            TxnShort,
        };
        match Workload::ALL.iter().find(|workload| workload.name() == name) {
            Some(Append | Counter | Kv | Log | LogHigh | LogLow | Register | Set) => Self::Keys,
            Some(Txn | TxnRegister | TxnShort) => Self::Transactions,
            Some(Lock | Queue | Own) | None => Self::Other(name),
        }
    }
}

/// How a nemesis has run with a feature. The order is that of increasing knowledge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tried {
    /// Only in a few runs without a verdict.
    WithoutVerdict,
    /// Only in sets that have failed, the smallest of which has this size.
    InFailingSet(Reverse<usize>),
    WithoutFailure,
}

/// The runs of a cell that have begun, and how those that were not valid have ended.
#[derive(Debug, Clone, Copy)]
pub(super) struct Runs {
    pub(super) begun: u64,
    pub(super) invalid: u64,
    pub(super) unknown: u64,
}

/// The pairs of a feature and a nemesis with which a run has begun.
#[derive(Debug, Default)]
pub(super) struct TriedPairs<'a>(BTreeMap<(Feature<'a>, Member), Tried>);

impl<'a> TriedPairs<'a> {
    pub(super) fn add(&mut self, cell: &'a Cell, runs: Runs) {
        let tried = if 0 < runs.invalid {
            Tried::InFailingSet(Reverse(cell.faults.members().len()))
        } else if runs.unknown == runs.begun && runs.begun < RUNS_WITHOUT_VERDICT_MAX {
            Tried::WithoutVerdict
        } else {
            Tried::WithoutFailure
        };
        for nemesis in cell.faults.members() {
            let best = self.0.entry((Feature::of(cell), nemesis)).or_insert(tried);
            *best = tried.max(*best);
        }
    }

    /// Whether a run of `cell` would try a pair for the first time, or with fewer other faults than any run that has failed.
    pub(super) fn lacks_any_of(&self, cell: &Cell) -> bool {
        let feature = Feature::of(cell);
        cell.faults.members().any(|nemesis| match self.0.get(&(feature, nemesis)) {
            None => true,
            Some(Tried::InFailingSet(Reverse(size))) => cell.faults.members().len() < *size,
            Some(Tried::WithoutVerdict | Tried::WithoutFailure) => false,
        })
    }
}
