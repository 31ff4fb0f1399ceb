//! Whether a system served the share of all operations that it claims to serve under any fault.

use std::time::Duration;

use contract::observations::Observations;
use histories::history::{Ending, PRECONDITION_FAILED};
use histories::{History, Operation};
use record::results::Cause;
use report::wording::{Excuse, Inconclusive, Violation};

use super::{Check, busy};

/// Judges the operations of the load, of which the system claims to serve this `share`.
pub(super) fn share(share: f64, history: &History, observations: &Observations) -> Option<Check> {
    let is_load = |operation: &Operation<'_>| Duration::from_nanos(operation.call.0) <= observations.load;
    let load = || history.operations().iter().filter(is_load);
    let all = load().count();
    let are_too_many = |unserved: usize| ((all - unserved) as f64) < share * all as f64;
    let unserved: Vec<Operation<'_>> = load().filter(|operation| error(operation).is_some()).collect();
    if !are_too_many(unserved.len()) || observations.was_cut_short() {
        return None;
    }
    let first = *unserved.first()?;
    let violation =
        Violation::TooFewServed { first, error: error(&first)?, unserved: unserved.len(), all, share };
    let anomaly = violation.anomaly(None);
    let excuses: Vec<Excuse> =
        unserved.iter().filter_map(|operation| excuse(operation, observations)).collect();
    if !are_too_many(unserved.len() - excuses.len()) {
        return Some(Check::inconclusive(&Inconclusive::Excused {
            anomaly: &anomaly,
            excuse: *excuses.first()?,
        }));
    }

    Some(Check::found(Cause::Unavailable, [anomaly]))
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

/// A timeout says nothing if processes waited for a CPU during half of it.
fn excuse(operation: &Operation<'_>, observations: &Observations) -> Option<Excuse> {
    let Ending::Info { .. } = operation.ending else { return None };
    let waited = busy::period(operation.call, operation.completed?);
    busy::excuse(&observations.starvations, &waited, waited.end.saturating_sub(waited.start) / 2)
}

#[cfg(test)]
mod tests {
    use histories::{Function, Outcome};
    use serde_json::Value;

    use super::*;
    use crate::fixtures::{failure, history, starvation, timeout};

    /// Of four operations of a second each, the last one times out. Meanwhile a node waited for a CPU.
    fn cause(claimed: f64, waited_ms: u64) -> Option<Cause> {
        let outcomes =
            [Outcome::Ok(Value::Null), Outcome::Ok(Value::Null), failure(PRECONDITION_FAILED), timeout()];
        let row =
            |(at, outcome)| ([at * 1_000, at * 1_000 + 1_000], at, Function::Txn, "k", Value::Null, outcome);
        let load = Duration::from_secs(4);
        let starvations = vec![starvation(3, waited_ms)];
        let observations = Observations { load, starvations, ..Observations::default() };
        share(claimed, &history((0..).zip(outcomes).map(row)), &observations).map(|check| check.cause)
    }

    #[test]
    fn a_system_serves_its_share_unless_the_machine_is_busy() {
        assert_eq!(cause(0.75, 0), None);
        assert_eq!(cause(0.8, 0), Some(Cause::Unavailable));
        assert_eq!(cause(1.0, 900), Some(Cause::BusyMachine));
    }
}
