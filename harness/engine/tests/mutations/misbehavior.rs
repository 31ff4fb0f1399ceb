//! The ways in which the store misbehaves.

use std::fmt;

use serde_json::{Value, json};
use strum::{Display, VariantArray};

use super::store::Kind;
use super::wire::Protocol;

/// No workload sends this number.
const INVENTED: u64 = 999_999;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub(super) enum Misbehavior {
    IgnoresPrecondition,
    /// It answers as usual, and changes nothing.
    Drops,
    /// It applies the operation again a little later, as after a retry.
    AppliesTwice,
    /// It answers from the state that it had early in the run.
    Stale,
    Invents,
    Refuses,
    Null,
    /// The result has another JSON type.
    WrongType,
    /// The result is in another field of the reply.
    WrongField,
    /// The message has another `type`.
    WrongMessage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    AllNodes,
    OneNode,
}

/// One lie about one kind of operation.
#[derive(Debug, Clone)]
pub(super) struct Mutation {
    pub(super) operation: String,
    pub(super) lie: Misbehavior,
    pub(super) scope: Scope,
}

impl Mutation {
    /// Every misbehavior that applies to each of `operations`.
    pub(super) fn all(operations: &[String], protocol: Protocol) -> Vec<Self> {
        let mut all = Vec::new();
        for operation in operations {
            for &misbehavior in Misbehavior::VARIANTS
                .iter()
                .filter(|misbehavior| misbehavior.applies_to(Kind::of(operation), protocol))
            {
                let mutation = |scope| Self { operation: operation.clone(), lie: misbehavior, scope };
                all.extend([Scope::AllNodes, Scope::OneNode].map(mutation));
            }
        }
        all
    }
}

impl Misbehavior {
    fn applies_to(self, kind: Kind, protocol: Protocol) -> bool {
        match self {
            Self::IgnoresPrecondition => kind.is_conditional,
            Self::Drops | Self::AppliesTwice => kind.changes,
            Self::Stale => kind.has_result || kind.is_conditional,
            Self::Invents | Self::Null | Self::WrongType => kind.has_result,
            Self::Refuses => true,
            Self::WrongField => kind.has_result || protocol == Protocol::Client,
            Self::WrongMessage => protocol == Protocol::Maelstrom,
        }
    }
}

/// The `result` of `operation` with something in it that nobody wrote.
pub(super) fn invented(operation: &str, result: Value) -> Value {
    match (operation, result) {
        ("txn", Value::Array(accesses)) => accesses.into_iter().map(invented_read).collect(),
        ("poll" | "send", Value::Array(accesses)) if accesses.first().is_some_and(|it| it[0].is_string()) => {
            accesses.into_iter().map(invented_read).collect()
        }
        ("poll", Value::Array(mut entries)) => {
            entries.push(json!([INVENTED, INVENTED]));
            Value::Array(entries)
        }
        (_, Value::Object(fields)) => {
            fields.into_iter().map(|(name, field)| (name, invented(operation, field))).collect()
        }
        (_, Value::Array(mut items)) => {
            items.push(json!(INVENTED));
            Value::Array(items)
        }
        (_, Value::String(text)) => json!(format!("{text}{INVENTED}")),
        (_, number) => json!(number.as_i64().unwrap_or(0) + INVENTED.cast_signed()),
    }
}

fn invented_read(mut access: Value) -> Value {
    if access[0] == "r" && !access[2].is_null() {
        access[2] = invented("read", access[2].take());
    } else if access[0] == "poll" {
        access[1] = invented("poll", access[1].take());
    } else if access[0] == "send" {
        access[2][0] = invented("send", access[2][0].take());
    }
    access
}

/// A value of another type than `result`.
pub(super) fn of_wrong_type(result: &Value) -> Value {
    if result.is_string() { json!([result]) } else { json!("banana") }
}

impl fmt::Display for Mutation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scope = if self.scope == Scope::OneNode { " on one node" } else { "" };
        write!(f, "{} {}{scope}", self.operation, self.lie)
    }
}
