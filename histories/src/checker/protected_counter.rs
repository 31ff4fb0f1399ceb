//! Checks the counters that clients increment while they have a lock.
//!
//! Whatever a lock protects lies outside the lock service. Here it is a counter: each client reads it after its `acquire`, and writes a value that
//! is higher by one before its `release`, which names that value as `counter`. If two releases name the same value, two critical sections have
//! overlapped, and an increment is lost.
//!
//! The counter remembers the greatest fence it has seen, and refuses clients with smaller ones. A release after a refused write names no value.
//! So this also holds when a client takes over the lock of a slow one, as long as fences grow.

use std::collections::BTreeMap;

use super::deadline::Deadline;
use super::narrator::{Narrator, Proof};
use super::{Checker, Limits, Report};
use crate::history::{History, OperationId};
use crate::op::Function;
use crate::values::Datum;
use crate::verdict::{AnomalyKind, Verdict};

/// The checker.
#[derive(Debug, Clone, Copy, Default)]
pub struct ProtectedCounter;

impl Checker for ProtectedCounter {
    fn name(&self) -> &'static str {
        "protected-counter"
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let deadline = Deadline::of(limits);
        deadline.check();
        let objects = history.by_key();
        let verdicts = objects.values().map(|ids| find_lost_update(history, ids, (limits, &deadline)));
        Report::of_objects(self.name(), verdicts.collect())
    }
}

/// Looks for a value that two releases of one lock name. Only the first one is reported: all later values follow from it.
fn find_lost_update(
    history: &History,
    ids: &[OperationId],
    (limits, deadline): (&Limits<'_>, &Deadline<'_>),
) -> Verdict {
    let mut writers = BTreeMap::new();
    for &id in deadline.limit(ids) {
        let Some(value) = written(history, id) else { continue };
        if let Err(reason) = limits.allow::<(u64, OperationId)>(writers.len()) {
            return Verdict::Unknown(reason);
        }
        let Some(first) = writers.insert(value, id) else { continue };
        let narrator = Narrator::new(history);
        let sentence = format!(
            "{} and {} both wrote {value} into the counter that the lock protects, so one increment is lost",
            narrator.briefly(first),
            narrator.briefly(id)
        );
        let proof = Proof { kind: AnomalyKind::LostUpdate, ops: &[first, id] };
        return Verdict::Invalid(vec![narrator.anomaly(proof, sentence)]);
    }
    if deadline.has_passed() {
        return Verdict::Unknown("time ran out before all counters were checked".to_owned());
    }
    Verdict::Valid
}

/// The value that a client wrote into the counter before this release.
fn written(history: &History, id: OperationId) -> Option<u64> {
    let operation = history.operation(id);
    match operation.value {
        Datum::One(value) if operation.f == Function::Release => {
            history.values().get(value).get("counter")?.as_u64()
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::ProtectedCounter;
    use crate::checker::{Checker, Limits};
    use crate::history::History;
    use crate::verdict::Verdict;

    /// The verdict on releases after which the counter of a lock had these values.
    fn verdict(counters: [Option<u64>; 3]) -> Verdict {
        let mut journal = "{\"format\":1,\"seed\":7,\"test\":{}}\n".to_owned();
        for (index, counter) in counters.into_iter().enumerate() {
            let counter = counter.map_or_else(String::new, |counter| format!(",\"counter\":{counter}"));
            for (kind, i) in [("invoke", 2 * index), ("ok", 2 * index + 1)] {
                let t = i * 1_000_000;
                journal += &format!(
                    "{{\"i\":{i},\"t\":{t},\"type\":\"{kind}\",\"process\":{index},\"f\":\"release\",\"key\":\"a\",\
                     \"value\":{{\"client\":\"p{index}\",\"fence\":{index}{counter}}},\"error\":null}}\n"
                );
            }
        }
        let history = History::parse(journal.as_bytes(), "journal.jsonl").unwrap().history;
        ProtectedCounter.check(&history, &Limits::default()).verdict
    }

    #[test]
    fn each_increment_of_a_protected_counter_counts() {
        assert_eq!(verdict([Some(1), None, Some(2)]), Verdict::Valid, "the second write was refused");
        let Verdict::Invalid(anomalies) = verdict([Some(1), Some(2), Some(2)]) else {
            panic!("an increment is lost")
        };
        assert_eq!((anomalies[0].kind.name(), anomalies[0].ops.len()), ("lost-update", 2));
        let sentence = &anomalies[0].sentence;
        assert!(
            sentence
                .ends_with("both wrote 2 into the counter that the lock protects, so one increment is lost")
        );
    }
}
