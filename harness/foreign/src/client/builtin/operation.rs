//! An invocation, with its argument parsed.

use contract::Object;
use histories::{Function, Invocation};
use serde_json::Value;

use crate::manifest::Encoding;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Operation<'a> {
    /// Only opens a connection, to warm up for a custom workload.
    Connect,
    Read,
    Write(&'a Value),
    Cas {
        old: &'a Value,
        new: &'a Value,
    },
    /// Adds an item to a list.
    Append(&'a Value),
    /// Adds to the end of a text.
    Concatenate(&'a str),
    Add(&'a Value),
    Inc(i64),
    Enqueue(&'a Value),
    Dequeue,
    /// `instead_of` is the fencing token of the holder that may be replaced.
    Acquire {
        client: &'a Value,
        instead_of: Option<i64>,
    },
    Release {
        client: &'a Value,
        fence: Option<i64>,
    },
    Txn(&'a [Value]),
    /// An operation of a custom workload.
    Custom {
        name: &'a str,
        value: &'a Value,
    },
    Unknown,
}

impl<'a> Operation<'a> {
    pub(super) fn of(Invocation { f, key, value, .. }: &'a Invocation, object: Object) -> Self {
        if object == Object::Own {
            return Self::Custom { name: &key.0, value };
        }
        let client = value.get("client").unwrap_or(value);
        match f {
            Function::Read | Function::Get => Self::Read,
            Function::Write | Function::Put => Self::Write(value),
            Function::Cas => Self::Cas { old: &value[0], new: &value[1] },
            Function::Append if object == Object::Text => {
                value.as_str().map_or(Self::Unknown, Self::Concatenate)
            }
            Function::Append => Self::Append(value),
            Function::Add => Self::Add(value),
            Function::Inc => value.as_i64().map_or(Self::Unknown, Self::Inc),
            Function::Enqueue => Self::Enqueue(value),
            Function::Dequeue => Self::Dequeue,
            Function::Acquire => Self::Acquire { client, instead_of: value["instead-of"].as_i64() },
            Function::Release => Self::Release { client, fence: value["fence"].as_i64() },
            Function::Txn => value.as_array().map_or(Self::Unknown, |steps| Self::Txn(steps)),
            Function::Remove | Function::Contains | Function::Push | Function::Pop | Function::Drain => {
                Self::Unknown
            }
        }
    }
}

/// A string without its quotes, and anything else as JSON.
pub(super) fn text(value: &Value) -> String {
    Encoding::Text.of(value)
}

/// The value that a server has stored as JSON. If it is damaged it becomes a string, so that the checker sees it.
pub(super) fn stored(bytes: &[u8]) -> Value {
    contract::json::parse(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes).into())
}
