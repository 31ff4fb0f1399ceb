//! Which features of a system have not yet met which faults. A search tries those pairs before it repeats
//! any.
//!
//! A failure can hide a second one. So a nemesis that has run only in failing sets counts as untried in every
//! smaller set: after `membership,kill,power` has failed, `membership,kill` is untried.
//!
//! A crash after an action counts like a nemesis of its own, so `action,kill` is still untried after `action` and after `kill`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use engine::workload::Workload;
use engine::workload::custom::WorkloadChoice;
use record::aggregate::shard::Shard;
use serde::{Deserialize, Serialize};

use super::Subject;
use super::usage::Usage;
use crate::plan::Cell;

/// A cell gets up to this many runs if none has had a verdict, and a failure may hide what it would show.
const RUNS_WITHOUT_VERDICT_MAX: u64 = 3;

/// The part of a system that a workload uses. Workloads of one feature find nearly the same bugs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Feature {
    Keys,
    Transactions,
    /// Only the workload of this name uses it.
    Other(String),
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

/// The pairs of a feature and a nemesis with which a run has begun.
#[derive(Debug)]
pub(super) struct TriedPairs<'a>(BTreeMap<(&'a Feature, Subject<'a>), Tried>);

impl Feature {
    /// A mix is a feature of its own, unless all its workloads use plain keys, as in `set+counter`.
    pub(super) fn of(workload: &WorkloadChoice) -> Self {
        use Workload::{
            Append, Counter, Kv, Lock, Log, LogHigh, LogLow, Own, Queue, Register, Set, Txn, TxnRegister,
            TxnShort,
        };
        if let Some(mix) = workload.mix()
            && mix.parts().iter().all(|part| Self::of(&part.workload()) == Self::Keys)
        {
            return Self::Keys;
        }
        match workload.kind() {
            Append | Counter | Kv | Log | LogHigh | LogLow | Register | Set => Self::Keys,
            Txn | TxnRegister | TxnShort => Self::Transactions,
            Lock | Queue | Own => Self::Other(workload.to_string()),
        }
    }
}

impl<'a> TriedPairs<'a> {
    /// The pairs after the runs of the cells with these `usages`.
    pub(super) fn after(usages: &[Usage<'a>], shard: &Shard) -> Self {
        let mut pairs = BTreeMap::new();
        for &Usage { cell, index, begun, invalid, .. } in usages.iter().filter(|usage| usage.begun > 0) {
            let tried = if invalid > 0 {
                Tried::InFailingSet(Reverse(cell.faults.members().len()))
            } else if shard.cells[index].unknown == begun && begun < RUNS_WITHOUT_VERDICT_MAX {
                Tried::WithoutVerdict
            } else {
                Tried::WithoutFailure
            };
            for faults in faults_of(cell) {
                let best = pairs.entry((&cell.feature, faults)).or_insert(tried);
                *best = tried.max(*best);
            }
        }
        Self(pairs)
    }

    /// Whether `cell` would try a pair for the first time, or with fewer faults than any run that has failed.
    pub(super) fn lacks_any_of(&self, cell: &'a Cell) -> bool {
        faults_of(cell).any(|faults| match self.0.get(&(&cell.feature, faults)) {
            None => true,
            Some(Tried::InFailingSet(Reverse(size))) => cell.faults.members().len() < *size,
            Some(Tried::WithoutVerdict | Tried::WithoutFailure) => false,
        })
    }
}

fn faults_of(cell: &Cell) -> impl Iterator<Item = Subject<'_>> {
    Subject::all_of(cell).filter(|subject| !matches!(subject, Subject::Workload(_)))
}
