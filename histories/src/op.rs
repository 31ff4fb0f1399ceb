//! The operations of clients and their outcomes.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A logical client with one operation at a time. It calls no further operations after an [`Outcome::Info`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Process(pub u64);

/// The name of an object. Objects are independent of each other.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Key(pub Arc<str>);

/// The kind of an operation. `docs/reference/files.md` describes the values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Function {
    /// Returns the whole value: null, a scalar, or a list of tokens.
    Read,
    Write,
    /// `[old, new]`: replaces the value if it is `old`.
    Cas,
    /// Adds a token at the end of a list, or a string at the end of a string.
    Append,
    Acquire,
    Release,
    Enqueue,
    Dequeue,
    Add,
    Remove,
    /// Whether a set contains a value.
    Contains,
    /// Adds to a counter.
    Inc,
    /// Replaces a string.
    Put,
    /// Returns the whole string.
    Get,
    Push,
    Pop,
    /// Dequeues all values.
    Drain,
    /// A list of reads and writes of several registers, such as `[["r", "x", null], ["w", "y", 2]]`.
    Txn,
}

/// A client calls an operation.
#[derive(Debug, Clone, PartialEq)]
pub struct Invocation {
    pub process: Process,
    pub f: Function,
    pub key: Key,
    /// The argument; null for a read.
    pub value: Value,
}

/// The outcome of an operation.
#[derive(Debug, Clone, PartialEq)]
pub enum Outcome {
    /// It took effect between its call and its return. The value is the answer, or the argument if there is
    /// no answer.
    Ok(Value),
    /// It had no effect and never will.
    Fail {
        /// `precondition-failed`, `no-primary`, ...
        error: String,
        /// The value that a failed compare-and-set saw, if it reports that.
        saw: Option<Value>,
    },
    /// Unknown: it may have taken effect, and may still do so at any later time.
    Info {
        /// `timeout`, `connection-lost`, ...
        error: String,
    },
}

/// A client learns the outcome of its operation.
#[derive(Debug, Clone, PartialEq)]
pub struct Completion {
    pub process: Process,
    pub outcome: Outcome,
    /// The node that answered, if one did and the client knows it.
    pub node: Option<Arc<str>>,
}

impl Function {
    /// All functions.
    pub const ALL: [Self; 18] = [
        Self::Read,
        Self::Write,
        Self::Cas,
        Self::Append,
        Self::Acquire,
        Self::Release,
        Self::Enqueue,
        Self::Dequeue,
        Self::Add,
        Self::Remove,
        Self::Contains,
        Self::Inc,
        Self::Put,
        Self::Get,
        Self::Push,
        Self::Pop,
        Self::Drain,
        Self::Txn,
    ];

    /// The function with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::of(name.as_bytes())
    }

    /// The same. Every event of a file has such a name.
    #[inline]
    pub(crate) fn of(name: &[u8]) -> Option<Self> {
        Some(match name {
            b"read" => Self::Read,
            b"write" => Self::Write,
            b"cas" => Self::Cas,
            b"append" => Self::Append,
            b"acquire" => Self::Acquire,
            b"release" => Self::Release,
            b"enqueue" => Self::Enqueue,
            b"dequeue" => Self::Dequeue,
            b"add" => Self::Add,
            b"remove" => Self::Remove,
            b"contains" => Self::Contains,
            b"inc" => Self::Inc,
            b"put" => Self::Put,
            b"get" => Self::Get,
            b"push" => Self::Push,
            b"pop" => Self::Pop,
            b"drain" => Self::Drain,
            b"txn" => Self::Txn,
            _ => return None,
        })
    }

    /// The name in files and on screens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Cas => "cas",
            Self::Append => "append",
            Self::Acquire => "acquire",
            Self::Release => "release",
            Self::Enqueue => "enqueue",
            Self::Dequeue => "dequeue",
            Self::Add => "add",
            Self::Remove => "remove",
            Self::Contains => "contains",
            Self::Inc => "inc",
            Self::Put => "put",
            Self::Get => "get",
            Self::Push => "push",
            Self::Pop => "pop",
            Self::Drain => "drain",
            Self::Txn => "txn",
        }
    }

    /// Whether its argument is one value, which the client may also choose itself.
    pub(crate) const fn takes_value(self) -> bool {
        matches!(
            self,
            Self::Write
                | Self::Append
                | Self::Add
                | Self::Remove
                | Self::Contains
                | Self::Enqueue
                | Self::Push
                | Self::Put
                | Self::Inc
        )
    }

    /// Whether it has no argument of its own.
    pub(crate) const fn takes_no_argument(self) -> bool {
        matches!(self, Self::Read | Self::Get | Self::Dequeue | Self::Pop | Self::Drain)
    }

    /// Whether the answer contains information that the argument does not.
    #[must_use]
    pub const fn has_answer(self) -> bool {
        matches!(
            self,
            Self::Read | Self::Get | Self::Dequeue | Self::Contains | Self::Pop | Self::Drain | Self::Txn
        )
    }
}

impl From<&str> for Key {
    fn from(name: &str) -> Self {
        Self(name.into())
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_function_is_found_by_its_name() {
        for f in Function::ALL {
            assert_eq!(Function::named(f.name()), Some(f));
        }
        assert_eq!(Function::named("reed"), None);
    }
}
