//! Finds the replies that do not fit their requests: another type, a missing field, or other accesses than the transaction had.
//!
//! The outcome of such an operation is unknown, so no checker looks at it.

use contract::MALFORMED_REPLY;
use histories::history::Ending;
use histories::{Anomaly, AnomalyKind, History, Operation, plain};
use record::story::FINDINGS_PER_KIND_MAX;

/// One anomaly for each malformed reply in `history`.
#[must_use]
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
    let difference = plain(error.strip_prefix(MALFORMED_REPLY)?);
    let node = operation.node.map_or_else(String::new, |node| format!(" from {}", plain(node)));
    let seconds = operation.call.0 as f64 / 1e9;
    Some(Anomaly {
        kind: AnomalyKind::MalformedReply,
        key: None,
        ops: vec![operation.index],
        sentence: format!("the reply{node} to process {} at {seconds:.3} s {difference}", operation.process),
        at_ns: None,
    })
}
