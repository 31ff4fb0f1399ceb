//! The operations that may change what a read returns. A rule about reads holds trivially if none of them has an effect.

use histories::History;
use record::counted;
use record::results::Gap;

use crate::workload::custom::File;
use crate::workload::custom::answered::{OkOperation, name};

/// Fewer changes than this may cancel out, or do nothing by chance.
const CHANGES_MIN: u64 = 10;

/// All operations of a workload other than the read. The file does not say which of them change something.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Changes {
    /// The workload has none that must succeed.
    None,
    /// So many succeeded between the first and the last read.
    Succeeded(u64),
}

impl Changes {
    /// `reads` are the answers of the operation `f`.
    pub(super) fn between(reads: &[OkOperation<'_>], f: &str, file: &File, history: &History) -> Self {
        let is_change = |name: &str| name != f && !file.is_optional(name);
        let mut drawn = history.operations().iter().map(|operation| name(&operation));
        let is_drawn = |name: &str| file.before.iter().chain(&file.last).all(|step| step.f != name);
        let has_changes = file.operations.keys().any(|name| is_change(name))
            || drawn.any(|name| is_change(name) && is_drawn(name));
        let (true, Some(first), Some(last)) = (has_changes, reads.first(), reads.last()) else {
            return Self::None;
        };
        let succeeded = history.operations().iter().filter(|operation| {
            let is_between =
                Some(first.operation.call) < operation.completed && operation.call < last.completed;
            is_between && name(operation) != f && operation.answer().is_some()
        });
        Self::Succeeded(succeeded.count() as u64)
    }

    /// What is missing if all answers of `f` were the same.
    pub(super) fn without_effect(self, f: &str) -> Option<Gap> {
        let Self::Succeeded(changes) = self else { return None };
        Some(Gap {
            situation: format!("an answer of `{f}` that shows a change"),
            detail: Some(format!("all were equal after {}", counted(changes, "other operation"))),
            essential: CHANGES_MIN <= changes,
        })
    }
}
