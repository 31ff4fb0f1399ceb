//! Checks the versions of registers, which each write increases by one. The values themselves are left to the checker of linearizability.
//!
//! A version belongs to one write and one value, and versions follow real time. Each object takes *O(n log n)*.

use std::collections::BTreeMap;

use super::narrator::{Narrator, Proof};
use crate::history::{Ending, History, Operation, OperationId};
use crate::op::Function;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind, Verdict};

/// An operation that returned a version.
#[derive(Debug, Clone, Copy)]
struct Versioned<'a> {
    id: OperationId,
    operation: Operation<'a>,
    version: i64,
    /// The value of the register at that version.
    value: Symbol,
}

/// Two operations whose versions contradict each other.
struct Conflict<'a> {
    earlier: Versioned<'a>,
    later: Versioned<'a>,
    /// What is wrong, after both have been named.
    reason: &'static str,
}

/// The verdict on the versions that `history` has recorded.
pub(crate) fn judge(history: &History) -> Verdict {
    let objects = history.objects();
    let verdict = |number| {
        let ids = objects.ids(number);
        let versioned: Vec<Versioned<'_>> = ids.iter().filter_map(|id| Versioned::of(history, *id)).collect();
        match ambiguity(&versioned).or_else(|| regression(&versioned)) {
            Some(conflict) => {
                let key = objects.key(number).map(ToString::to_string);
                Verdict::Invalid(vec![Anomaly { key, ..conflict.anomaly(history) }])
            }
            None => gap(history, ids, &versioned).map_or(Verdict::Valid, Verdict::Unknown),
        }
    };
    super::verdict_of((0..objects.len()).map(verdict).collect())
}

/// A version that has two writes or two values.
fn ambiguity<'a>(versioned: &[Versioned<'a>]) -> Option<Conflict<'a>> {
    let mut by_version: BTreeMap<i64, Versioned<'_>> = BTreeMap::new();
    for &later in versioned {
        match by_version.get(&later.version) {
            Some(&earlier) if earlier.is_write() && later.is_write() => {
                return Some(Conflict { earlier, later, reason: "both wrote the same version" });
            }
            Some(&earlier) if earlier.value != later.value => {
                return Some(Conflict { earlier, later, reason: "one version has two values" });
            }
            Some(earlier) if earlier.is_write() => {}
            Some(_) | None => drop(by_version.insert(later.version, later)),
        }
    }
    versioned.iter().find_map(|&later| {
        let (Function::Cas, Datum::Many(&[expected, _])) = (later.operation.f, later.operation.value) else {
            return None;
        };
        let earlier = *by_version.get(&later.version.checked_sub(1)?)?;
        let reason = "the second replaced a value that it did not expect";
        (earlier.value != expected).then_some(Conflict { earlier, later, reason })
    })
}

/// An operation that found an older version than one that had been returned before it was called.
fn regression<'a>(versioned: &[Versioned<'a>]) -> Option<Conflict<'a>> {
    let mut by_return = versioned.to_vec();
    by_return.sort_unstable_by_key(|it| it.operation.order.ret);
    let mut returned = by_return.into_iter().peekable();
    let mut newest: Option<Versioned<'_>> = None;
    for &later in versioned {
        while let Some(earlier) = returned.next_if(|earlier| earlier.operation.precedes(&later.operation)) {
            newest = newest.into_iter().chain([earlier]).max_by_key(|it| it.version);
        }
        let found = later.version.saturating_sub(i64::from(later.is_write()));
        if let Some(earlier) = newest.filter(|earlier| found < earlier.version) {
            return Some(Conflict {
                earlier,
                later,
                reason: "the second was called after the first had returned",
            });
        }
    }
    None
}

/// Why the versions are not counts of writes, if one is higher than the writes until then allow.
fn gap(history: &History, ids: &[OperationId], versioned: &[Versioned<'_>]) -> Option<String> {
    let may_write = |it: &Operation<'_>| it.f != Function::Read && !matches!(it.ending, Ending::Fail { .. });
    let calls: Vec<u32> =
        ids.iter().map(|id| history.operation(*id)).filter(may_write).map(|it| it.order.call).collect();
    versioned.iter().find_map(|it| {
        let writes = calls.partition_point(|call| *call < it.operation.order.ret);
        let is_too_high = usize::try_from(it.version).is_ok_and(|version| writes < version);
        is_too_high.then(|| {
            format!(
                "{}, but the number of writes until then is at most {writes}; that is a violation if the register started empty and its versions count writes, as in etcd",
                it.describe(history)
            )
        })
    })
}

impl<'a> Versioned<'a> {
    fn of(history: &'a History, id: OperationId) -> Option<Self> {
        let operation = history.operation(id);
        let version = history.version(&operation)?;
        let (Datum::One(value) | Datum::Many(&[_, value])) = *operation.answer()? else { return None };
        Some(Self { id, operation, version, value })
    }

    fn is_write(&self) -> bool {
        self.operation.f != Function::Read
    }

    fn describe(&self, history: &History) -> String {
        let narrator = Narrator::new(history);
        let Operation { f, process, .. } = self.operation;
        let called = narrator.called(self.id);
        let value = narrator.value(self.value);
        format!(
            "the {f} of process {process} at {called} returned version {} with the value {value}",
            self.version
        )
    }
}

impl Conflict<'_> {
    fn anomaly(&self, history: &History) -> Anomaly {
        let Self { earlier, later, reason } = self;
        let sentence = format!("{}, and {}: {reason}", earlier.describe(history), later.describe(history));
        let proof = Proof { kind: AnomalyKind::NotLinearizable, ops: &[earlier.id, later.id] };
        Narrator::new(history).anomaly(proof, sentence)
    }
}
