//! Points out that a violation may be the fault of the client program, if it depends on an operation that the client called failed.
//!
//! Many clients report every error as a failure, although the operation may have taken effect. A read then returns a value that no
//! successful operation wrote.

use histories::history::Ending;
use histories::values::Datum;
use histories::{Anomaly, Function, History, Operation, Verdict};
use report::wording::Note;

use super::Check;

/// Errors after which an operation surely had no effect.
const CERTAIN: [&str; 3] = ["precondition-failed", "not-offered", "connection-refused"];

/// Adds a hint to each violation that depends on a failed operation having had no effect: the client may be wrong.
pub(super) fn suspect(history: &History, checks: &mut [Check]) {
    let anomalies = checks.iter_mut().filter_map(|check| match &mut check.verdict {
        Verdict::Invalid(anomalies) => Some(anomalies),
        Verdict::Valid | Verdict::Unknown(_) => None,
    });
    for anomaly in anomalies.flatten() {
        if let Some(error) = suspect_failure(history, anomaly) {
            Note::SuspectClient { error }.attach_to(anomaly);
        }
    }
}

/// Finds a failed operation whose effect a read in `anomaly` returned, and returns its error.
fn suspect_failure<'a>(history: &'a History, anomaly: &Anomaly) -> Option<&'a str> {
    let operations = || history.operations().iter();
    let reads: Vec<Operation<'_>> =
        operations().filter(|operation| anomaly.ops.contains(&operation.index)).collect();
    operations().find_map(|operation| match operation.ending {
        Ending::Fail { error, .. } if !CERTAIN.contains(&error) => {
            let was_read = |read: &Operation<'_>| read.key == operation.key && returned(read, &operation);
            reads.iter().any(was_read).then_some(error)
        }
        _ => None,
    })
}

/// Whether `read` returned the value that `change` would write or add.
fn returned(read: &Operation<'_>, change: &Operation<'_>) -> bool {
    let new = match (change.f, change.value) {
        (Function::Write | Function::Append | Function::Add | Function::Enqueue, Datum::One(new))
        | (Function::Cas, Datum::Many(&[_, new])) => new,
        _ => return false,
    };
    match read.answer() {
        Some(Datum::One(value)) => read.f != change.f && *value == new,
        Some(Datum::Many(values)) => values.contains(&new),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use histories::{Checker, Limits, Linearizable, ModelName, Outcome};
    use record::results::Cause;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{failure, history};

    /// The sentence for a read that returned a value whose write failed with `error`.
    fn sentence(error: &str) -> String {
        let write = ([1, 2], 0, Function::Write, "k", json!(7), failure(error));
        let history = history([write, ([3, 4], 1, Function::Read, "k", json!(null), Outcome::Ok(json!(7)))]);
        let verdict = Linearizable::new(ModelName::CasRegister).check(&history, &Limits::default()).verdict;
        let mut checks = [Check { verdict, cause: Cause::Violation }];
        suspect(&history, &mut checks);
        crate::judge::reason(&checks[0].verdict).expect("it is invalid")
    }

    #[test]
    fn a_read_of_a_failed_write_points_to_the_client_program() {
        let hint = "suspect the client first: it answered `fail` (read timed out)";
        assert!(sentence("read timed out").contains(hint));
        assert!(!sentence("precondition-failed").contains("suspect"));
    }
}
