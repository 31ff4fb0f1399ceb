//! What Jepsen's events say about an operation beyond its argument and its outcome.

use serde_json::{Map, Value};

use super::{History, Operation};

/// The rest of the invocation and the completion of an operation of a custom workload.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Annotations {
    /// The fields that a test has added, such as `seek-to-beginning?`. Those of the completion replace those of the invocation.
    pub fields: Map<String, Value>,
    /// The value of a completion of the type `fail` or `info`, if it differs from the argument.
    pub partial_answer: Option<Value>,
}

impl History {
    /// Whether a file in one of Jepsen's formats was read as the history of a custom workload. Each operation is then a `txn`, whose key is
    /// its name.
    #[must_use]
    pub fn was_read_as_custom(&self) -> bool {
        self.origin.is_custom
    }

    /// The annotations of `operation`. Only a history that [was read as custom](Self::was_read_as_custom) has any.
    #[must_use]
    pub fn annotations(&self, operation: &Operation<'_>) -> Option<&Annotations> {
        self.origin.annotations.get(&operation.index)
    }

    /// Whether some operations are marked with `:final? true`.
    #[must_use]
    pub fn marks_final_operations(&self) -> bool {
        !self.origin.finals.is_empty()
    }

    /// Whether `operation` is marked with `:final? true`: it was called after the system had time to recover.
    #[must_use]
    pub fn is_final(&self, operation: &Operation<'_>) -> bool {
        self.origin.finals.contains(&operation.index)
    }

    /// Whether it was read from one of Jepsen's formats.
    #[must_use]
    pub fn is_jepsens(&self) -> bool {
        self.origin.is_jepsens
    }

    pub(crate) fn has_versions(&self) -> bool {
        !self.origin.versions.is_empty()
    }

    /// The version of its register that `operation` wrote or read.
    pub(crate) fn version(&self, operation: &Operation<'_>) -> Option<i64> {
        self.origin.versions.get(&operation.index).copied()
    }
}
