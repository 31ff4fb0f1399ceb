//! Finds the replies that do not fit their requests: another type, a missing field, or other accesses than the transaction had.
//!
//! The outcome of such an operation is unknown, so no checker looks at it.

use contract::MALFORMED_REPLY;
use histories::history::Ending;
use histories::{Anomaly, History, Operation};
use record::story::FINDINGS_PER_KIND_MAX;
use report::wording::Violation;

/// One anomaly for each malformed reply in `history`.
pub fn replies(history: &History) -> Vec<Anomaly> {
    history
        .operations()
        .iter()
        .filter_map(|operation| anomaly(&operation))
        .take(FINDINGS_PER_KIND_MAX)
        .collect()
}

fn anomaly(operation: &Operation<'_>) -> Option<Anomaly> {
    let Ending::Info { error } = operation.ending else { return None };
    let difference = error.strip_prefix(MALFORMED_REPLY)?;
    Some(Violation::MalformedReply { operation: *operation, difference }.anomaly(None))
}
