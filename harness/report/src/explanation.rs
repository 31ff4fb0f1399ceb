//! Finds the longest linearizable prefix of an object's history, its linearization, and the first response that no linearization explains.

use histories::history::{Ending, History, Operation, OperationId, Time};
use histories::op::{Function, Outcome};
use histories::values::Datum;
use histories::{Limits, Linearizable, ModelName, Verdict};

/// The linearization of the longest prefix of an object's history that has one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Explanation {
    /// The operations in the order in which they can have taken effect.
    pub order: Vec<OperationId>,
    /// The first operation whose answer no order explains.
    pub stuck: Option<OperationId>,
}

/// The call or the return of an operation. They are ordered by time, calls before returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Edge {
    at: Time,
    is_return: bool,
    id: OperationId,
}

impl Explanation {
    /// How far the answers about `key` can be explained; `None` when the judge cannot say within `limits`.
    pub(crate) fn of(history: &History, model: ModelName, key: &str, limits: &Limits<'_>) -> Option<Self> {
        let edges = edges(history, key);
        // Linearizability is prefix-closed, so a binary search works.
        let mut good = 0;
        let mut bad = edges.len() + 1;
        let mut order = Vec::new();
        while good + 1 < bad {
            if !(limits.may_go_on)() {
                return None;
            }
            let middle = usize::midpoint(good, bad);
            match explain(history, model, key, &edges[..middle], limits)? {
                Some(found) => (good, order) = (middle, found),
                None => bad = middle,
            }
        }
        Some(Self { order, stuck: edges.get(good).map(|edge| edge.id) })
    }
}

/// The edges of all operations on `key`, in their order.
fn edges(history: &History, key: &str) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (id, operation) in (0..).map(OperationId).zip(history.operations()) {
        if operation.key.is_some_and(|this| *this.0 == *key) {
            edges.push(Edge { at: operation.call, is_return: false, id });
            edges.extend(operation.completed.map(|at| Edge { at, is_return: true, id }));
        }
    }
    edges.sort_unstable();
    edges
}

/// An order that explains these events; `Some(None)` when there is none, `None` when that could not be decided.
fn explain(
    history: &History,
    model: ModelName,
    key: &str,
    edges: &[Edge],
    limits: &Limits<'_>,
) -> Option<Option<Vec<OperationId>>> {
    let mut builder = History::builder();
    let mut ids = Vec::new();
    for &Edge { at, is_return, id } in edges {
        let operation = history.operation(id);
        let Operation { process, f, .. } = operation;
        if is_return {
            builder.complete_with(at, process.0, outcome(history, &operation)?).ok()?;
        } else {
            let asks = matches!(f, Function::Read | Function::Get | Function::Dequeue);
            let value = history.values().json(if asks { Datum::NULL } else { operation.value });
            builder.invoke_with(at, process.0, f, key, value).ok()?;
            ids.push(id);
        }
    }
    let report = Linearizable::new(model).judge(&builder.finish(), limits).ok()?;
    match report.verdict {
        Verdict::Invalid(_) => Some(None),
        Verdict::Unknown(_) => None,
        Verdict::Valid => {
            let order = report.certificates.into_iter().flat_map(|certificate| certificate.order);
            Some(Some(order.filter_map(|id| ids.get(id.0 as usize).copied()).collect()))
        }
    }
}

fn outcome(history: &History, operation: &Operation<'_>) -> Option<Outcome> {
    let json = |datum: Datum<'_>| history.values().json(datum);
    match operation.ending {
        Ending::Ok(answer) => Some(Outcome::Ok(json(answer))),
        Ending::Fail { error, saw } => Some(Outcome::Fail { error: error.to_owned(), saw: saw.map(json) }),
        Ending::Info { error } => Some(Outcome::Info { error: error.to_owned() }),
        Ending::Unfinished => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_that_no_order_explains_is_found() {
        let journal = r#"{"t":1,"type":"invoke","process":0,"f":"write","key":"k","value":1}
{"t":2,"type":"ok","process":0,"f":"write","key":"k","value":1}
{"t":3,"type":"invoke","process":1,"f":"read","key":"k","value":null}
{"t":4,"type":"ok","process":1,"f":"read","key":"k","value":1}
{"t":5,"type":"invoke","process":2,"f":"read","key":"k","value":null}
{"t":6,"type":"ok","process":2,"f":"read","key":"k","value":null}
{"t":7,"type":"invoke","process":1,"f":"read","key":"k","value":null}
{"t":8,"type":"ok","process":1,"f":"read","key":"k","value":1}
"#;
        let history = History::parse(journal.as_bytes(), "journal").unwrap().history;
        let explained = Explanation::of(&history, ModelName::Register, "k", &Limits::default()).unwrap();
        let [write, read, stale] = [0, 1, 2].map(OperationId);
        assert_eq!(explained.stuck, Some(stale));
        assert!(explained.order.starts_with(&[write, read]), "{:?}", explained.order);
        let exhausted = Limits { may_go_on: &|| false, ..Limits::default() };
        assert_eq!(Explanation::of(&history, ModelName::Register, "k", &exhausted), None);
    }
}
