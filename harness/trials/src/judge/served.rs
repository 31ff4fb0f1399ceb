//! Whether a system served the share of all operations that it claims to serve under any fault.

use std::time::Duration;

use contract::testimony::Testimony;
use histories::history::{Ending, PRECONDITION_FAILED};
use histories::{Anomaly, AnomalyKind, History, Operation, plain};
use record::results::Cause;

use super::{Check, anomaly, busy, seconds};

/// Judges the operations of the load, of which the system claims to serve this `share`.
pub(super) fn share(share: f64, history: &History, testimony: &Testimony) -> Option<Check> {
    let is_load = |operation: &Operation<'_>| Duration::from_nanos(operation.call.0) <= testimony.load;
    let load = || history.operations().iter().filter(is_load);
    let all = load().count();
    let are_too_many = |unserved: usize| ((all - unserved) as f64) < share * all as f64;
    let unserved: Vec<Operation<'_>> = load().filter(|operation| error(operation).is_some()).collect();
    let first = unserved.first().filter(|_| are_too_many(unserved.len()) && !testimony.was_cut_short())?;
    let sentence = sentence(first, unserved.len(), all, share);
    let excuses: Vec<String> = unserved.iter().filter_map(|operation| excuse(operation, testimony)).collect();
    if !are_too_many(unserved.len() - excuses.len()) {
        return Some(busy::undecided(&sentence, excuses.first()?));
    }
    let found = Anomaly { ops: vec![first.index], ..anomaly(AnomalyKind::Unavailable, sentence) };
    Some(Check::found(Cause::Unavailable, [found]))
}

/// Why `operation` was not served. A compare-and-set that finds another value is served.
fn error<'a>(operation: &Operation<'a>) -> Option<&'a str> {
    match operation.ending {
        Ending::Ok(_) => None,
        Ending::Fail { error, .. } => (error != PRECONDITION_FAILED).then_some(error),
        Ending::Info { error } => Some(error),
        Ending::Unfinished => Some("unfinished"),
    }
}

/// A time-out says nothing if processes waited for a processor during half of it.
fn excuse(operation: &Operation<'_>, testimony: &Testimony) -> Option<String> {
    let end = operation.completed.filter(|_| matches!(operation.ending, Ending::Info { .. }))?;
    let [from, to] = busy::moments(operation.call, end);
    busy::excuse(&testimony.starvations, [from, to], to.saturating_sub(from) / 2)
}

fn sentence(first: &Operation<'_>, unserved: usize, all: usize, share: f64) -> String {
    format!(
        "{unserved} of {all} operations were not served, first that of process {} at {:.3} s ({}); the system claims to serve {} % under any fault",
        first.process,
        seconds(first.call),
        plain(error(first).unwrap_or_default()),
        (share * 1e6).round() / 1e4
    )
}

#[cfg(test)]
mod tests {
    use histories::{Function, Outcome};
    use serde_json::Value;

    use super::*;
    use crate::fixtures::{failure, history, starvation, timeout};

    /// Of four operations of a second each, the last one times out. Meanwhile a node waited for a processor.
    fn cause(claimed: f64, waited_ms: u64) -> Option<Cause> {
        let outcomes =
            [Outcome::Ok(Value::Null), Outcome::Ok(Value::Null), failure(PRECONDITION_FAILED), timeout()];
        let row =
            |(at, outcome)| ([at * 1_000, at * 1_000 + 1_000], at, Function::Txn, "k", Value::Null, outcome);
        let (load, starvations) = (Duration::from_secs(4), vec![starvation(3, waited_ms)]);
        let testimony = Testimony { load, starvations, ..Testimony::default() };
        share(claimed, &history((0..).zip(outcomes).map(row)), &testimony).map(|check| check.cause)
    }

    #[test]
    fn a_system_serves_its_share_unless_the_machine_is_busy() {
        assert_eq!(cause(0.75, 0), None);
        assert_eq!(cause(0.8, 0), Some(Cause::Unavailable));
        assert_eq!(cause(1.0, 900), Some(Cause::BusyMachine));
    }
}
