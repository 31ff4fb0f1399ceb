//! How a file is read, where the file itself may not show it.

use super::{Format, Options, Pairs};

/// Everything that a caller can say about a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ReadOptions {
    pub format: Format,
    pub pairs: Pairs,
    pub ties: Ties,
    pub answers: Answers,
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

impl From<Options> for ReadOptions {
    fn from(Options { format, pairs }: Options) -> Self {
        Self { format, pairs, ..Self::default() }
    }
}
