//! How a file is read, where the file itself may not show it.

use std::collections::{BTreeMap, BTreeSet};

use super::{Format, Pairs};

/// Everything that a caller can say about a file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReadOptions {
    pub format: Format,
    /// What `[3 5]` means in Jepsen's formats.
    pub pairs: Pairs,
    pub ties: Ties,
    pub answers: Answers,
    /// The names of operations that are left out of a file in one of Jepsen's formats.
    pub skipped: BTreeSet<String>,
    /// The names that operations get in place of those in such a file.
    pub renamed: BTreeMap<String, String>,
    pub vocabulary: Vocabulary,
}

/// What the names of operations refer to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum Vocabulary {
    /// Each is a [`Function`](crate::Function) of an object.
    #[default]
    Objects,
    /// They belong to a custom workload. Each operation becomes a `txn` whose key is its name, and each keyword a string.
    Custom,
    /// Custom if the first operation other than a read has one of these names, or is a transaction that begins with one. Otherwise objects.
    CustomIfAny(BTreeSet<String>),
}

/// What events of the same time are in Jepsen's formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Ties {
    /// Concurrent if this crate wrote the file, and otherwise ordered.
    #[default]
    Recognised,
    /// In the order of their lines.
    Ordered,
    /// Concurrent, as in journals.
    Concurrent,
}

/// What the answer of a write or an addition is, if it differs from the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Answers {
    /// Decided by the whole history.
    #[default]
    Recognised,
    /// The value that was written, or the amount that was added.
    Values,
    /// Something else, such as a version, a count or `true`.
    Replies,
}
