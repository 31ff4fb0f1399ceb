//! Operations as JSON, for scripts and for programs that judge a run.

use histories::History;
use histories::history::{Ending, Operation, Time};
use record::OperationNaming;
use serde_json::{Value, json};

pub fn operation_json(history: &History, operation: &Operation<'_>, naming: OperationNaming) -> Value {
    let values = history.values();
    let (kind, answer, error) = match &operation.ending {
        Ending::Ok(answer) => ("ok", values.json(answer), None),
        Ending::Fail { error, .. } => ("fail", Value::Null, Some(*error)),
        Ending::Info { error } => ("info", Value::Null, Some(*error)),
        Ending::Unfinished => ("info", Value::Null, Some("unfinished")),
    };
    let (f, key) = naming.of(operation);
    let ns = |Time(ns): Time| ns;
    json!({
        "operation": operation.index.0,
        "process": operation.process.0,
        "node": operation.node,
        "f": f,
        "key": key,
        "value": values.json(operation.value),
        "called_ns": ns(operation.call),
        "returned_ns": operation.completed.map(ns),
        "type": kind,
        "answer": answer,
        "error": error,
    })
}
