//! When an acknowledged write disappeared. The read that proves its loss may come much later, after many other faults.

use std::collections::BTreeMap;

use histories::history::Operation;
use histories::values::{Datum, Symbol};
use histories::{Anomaly, AnomalyKind, Function};
use record::Moment;

use super::suspects::is_disruptive;
use crate::run::Run;

/// The time in which a write disappeared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Loss {
    /// When the write was called.
    pub called: Moment,
    /// When it was acknowledged.
    pub acknowledged: Moment,
    /// The call of the last read that still showed it, or else its own call.
    pub from: Moment,
    /// The end of the first read that showed it gone.
    pub until: Moment,
}

/// The successful reads of some keys, in the order of their calls.
pub(super) struct Reads<'a> {
    run: &'a Run,
    by_key: BTreeMap<&'a str, Vec<Operation<'a>>>,
}

impl Loss {
    /// The loss that transactions prove, or the operations of a log. The first of them wrote or saw what the last one lacks.
    fn across(proof: &[Operation<'_>]) -> Option<Self> {
        let first = proof.iter().min_by_key(|operation| operation.call)?;
        let until = proof.iter().filter_map(|operation| operation.completed).max()?;
        let called = first.call.into();
        Some(Self { called, acknowledged: first.completed?.into(), from: called, until: until.into() })
    }
}

impl<'a> Reads<'a> {
    /// The reads of the keys on which `run` has a read that lacks a write.
    pub(super) fn of(run: &'a Run) -> Self {
        let anomalies = run.results.anomalies.iter().filter(|anomaly| lacks_a_write(anomaly.kind));
        let mut by_key: BTreeMap<_, _> =
            anomalies.filter_map(|anomaly| Some((anomaly.key.as_deref()?, Vec::new()))).collect();
        if !by_key.is_empty() {
            for read in run.history.operations().iter().filter(is_read) {
                if let Some(reads) = read.key.and_then(|key| by_key.get_mut(&*key.0)) {
                    reads.push(read);
                }
            }
        }
        Self { run, by_key }
    }

    /// The loss that `anomaly` proves. `None` unless its proof has an acknowledged write, and a later read without it.
    pub(super) fn loss(&self, anomaly: &Anomaly) -> Option<Loss> {
        if !lacks_a_write(anomaly.kind) {
            return None;
        }
        let proof = || anomaly.ops.iter().filter_map(|index| self.run.operation(*index));
        if is_permanent(anomaly.kind) && proof().all(|operation| operation.f == Function::Txn) {
            return Loss::across(&Vec::from_iter(proof()));
        }
        let reads = self.by_key.get(anomaly.key.as_deref()?)?;
        let last = proof().filter(is_read).max_by_key(|read| read.call)?;
        let writes =
            proof().filter(|write| write.precedes(&last)).filter_map(|write| Some((write, written(&write)?)));
        let (write, value) =
            writes.filter(|(_, value)| !shows(&last, *value)).min_by_key(|(write, _)| write.call)?;
        let earlier = &reads[..reads.partition_point(|read| read.call <= last.call)];
        let seen = earlier.iter().rfind(|read| shows(read, value));
        let from = seen.map_or(write.call, |read| read.call.max(write.call));
        // Under weak consistency, a replica may lack the write before anything has been lost.
        let fault = self.first_disruption(from.into(), last.call.into());
        let is_miss = |read: &&Operation<'_>| {
            from < read.call
                && write.precedes(read)
                && lacks_like(read, &last, value)
                && fault.is_none_or(|begin| begin <= read.call.into())
        };
        let until = earlier.iter().filter(is_miss).chain([&last]).filter_map(|read| read.completed).min()?;
        let called = write.call.into();
        let acknowledged = write.completed?.into();
        Some(Loss { called, acknowledged, from: from.into(), until: until.into() })
    }

    /// When the first fault began that can lose data and was in effect between the two moments.
    fn first_disruption(&self, from: Moment, until: Moment) -> Option<Moment> {
        let faults = self.run.results.applied_faults().filter(|fault| is_disruptive(fault));
        faults.filter(|fault| from <= fault.end() && fault.begin() <= until).map(|fault| fault.begin()).min()
    }
}

/// Whether a read lacks a write permanently, and not only for a while.
pub(super) const fn is_permanent(kind: AnomalyKind) -> bool {
    matches!(kind, AnomalyKind::LostAppend | AnomalyKind::LostElement)
}

const fn lacks_a_write(kind: AnomalyKind) -> bool {
    is_permanent(kind) || matches!(kind, AnomalyKind::StaleRead)
}

fn is_read(operation: &Operation<'_>) -> bool {
    operation.f == Function::Read && operation.answer().is_some()
}

/// The value that `operation` wrote or added, if it was acknowledged.
fn written(operation: &Operation<'_>) -> Option<Symbol> {
    operation.answer()?;
    match (operation.f, operation.value) {
        (Function::Write | Function::Append | Function::Add, Datum::One(new))
        | (Function::Cas, Datum::Many(&[_, new])) => Some(new),
        _ => None,
    }
}

fn shows(read: &Operation<'_>, value: Symbol) -> bool {
    match read.answer() {
        Some(Datum::One(answer)) => *answer == value,
        Some(Datum::Many(elements)) => elements.contains(&value),
        None => false,
    }
}

/// Whether `read` lacks `value` as the `wrong` read does. A register that holds a third value may just have been overwritten.
fn lacks_like(read: &Operation<'_>, wrong: &Operation<'_>, value: Symbol) -> bool {
    match read.answer() {
        Some(Datum::Many(_) | Datum::One(Symbol::NULL)) => !shows(read, value),
        answer => answer == wrong.answer(),
    }
}
