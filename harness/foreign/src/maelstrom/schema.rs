//! What the replies in Maelstrom's workloads must contain.
//!
//! Further fields are allowed, because many programs add some. Null is an empty list or map, because Go writes these so.

use serde_json::Value;

use super::message::Body;
use crate::reply::{integer, shown};

/// A reply that carries a result.
struct Reply {
    workload: &'static str,
    request: &'static str,
    field: &'static str,
    shape: Shape,
}

#[derive(Debug, Clone, Copy)]
enum Shape {
    Any,
    NotNull,
    Integer,
    List,
    /// An offset for each key.
    Offsets,
    /// Pairs of an offset and a message for each key.
    Messages,
}

const REPLIES: [Reply; 9] = [
    Reply { workload: "broadcast", request: "read", field: "messages", shape: Shape::List },
    Reply { workload: "echo", request: "echo", field: "echo", shape: Shape::Any },
    Reply { workload: "g-counter", request: "read", field: "value", shape: Shape::Integer },
    Reply { workload: "g-set", request: "read", field: "value", shape: Shape::List },
    Reply { workload: "kafka", request: "send", field: "offset", shape: Shape::Integer },
    Reply { workload: "kafka", request: "poll", field: "msgs", shape: Shape::Messages },
    Reply { workload: "kafka", request: "list_committed_offsets", field: "offsets", shape: Shape::Offsets },
    Reply { workload: "pn-counter", request: "read", field: "value", shape: Shape::Integer },
    Reply { workload: "unique-ids", request: "generate", field: "id", shape: Shape::NotNull },
];

/// The result in the `reply` to a `request` of `workload`. `None` if that workload expects none. `Err` says how the reply differs from
/// the schema.
pub(super) fn result(workload: &str, request: &str, reply: &Body) -> Option<Result<Value, String>> {
    let expected = REPLIES.iter().find(|it| it.workload == workload && it.request == request)?;
    Some(field(reply, expected.field).and_then(|value| {
        if expected.shape.fits(value) {
            return Ok(value.clone());
        }
        let field = expected.field;
        let shape = expected.shape.description();
        Err(format!("has {} in the field `{field}`, which must be {shape}", shown(value)))
    }))
}

/// The field of a `reply` that must have it.
pub(super) fn field<'a>(reply: &'a Body, name: &str) -> Result<&'a Value, String> {
    reply.get(name).ok_or_else(|| format!("has no field `{name}`: {}", shown(&Value::Object(reply.clone()))))
}

impl Shape {
    fn fits(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Any, _) | (Self::List | Self::Offsets | Self::Messages, Value::Null) => true,
            (Self::NotNull, value) => !value.is_null(),
            (Self::Integer, value) => is_integer(value),
            (Self::List, value) => value.is_array(),
            (Self::Offsets, Value::Object(offsets)) => offsets.values().all(is_integer),
            (Self::Messages, Value::Object(logs)) => logs.values().all(is_log),
            (Self::Offsets | Self::Messages, _) => false,
        }
    }

    const fn description(self) -> &'static str {
        match self {
            Self::Any => "any value",
            Self::NotNull => "a value other than null",
            Self::Integer => "an integer",
            Self::List => "a list",
            Self::Offsets => "a map from keys to integer offsets, such as {\"k\": 2}",
            Self::Messages => "a map from keys to lists of [offset, message], such as {\"k\": [[2, 9]]}",
        }
    }
}

fn is_log(log: &Value) -> bool {
    let is_entry = |entry: &Value| matches!(entry.as_array().map(Vec::as_slice), Some([offset, _]) if is_integer(offset));
    log.is_null() || log.as_array().is_some_and(|entries| entries.iter().all(is_entry))
}

/// Integers of more than 64 bits arrive as strings of digits.
fn is_integer(value: &Value) -> bool {
    match integer(value.clone()) {
        Value::Number(number) => !number.is_f64(),
        Value::String(text) => {
            let digits = text.strip_prefix('-').unwrap_or(&text);
            !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
        }
        Value::Null | Value::Bool(_) | Value::Array(_) | Value::Object(_) => false,
    }
}
