//! What makes two failures the same: the broken promise, and which kinds of operations on which files were lost.

use std::collections::BTreeSet;

use disks::{Operation, OperationKind};
use nemesis_policy::disk::NameChange;
use record::crash_test::FailureKind;
use record::text::without_numbers;

use crate::point::PowerCut;

/// The cause of a failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Cause {
    pub(crate) kind: FailureKind,
    is_in_recovery: bool,
    lost: BTreeSet<OperationClass>,
}

/// Operations that differ only in their offsets, and in the numbers in their file's name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct OperationClass {
    name: &'static str,
    path: String,
}

impl Cause {
    pub(crate) fn of(cut: &PowerCut, kind: FailureKind) -> Self {
        let lost = OperationClass::all(cut.lost().map(|(_, operation)| operation));
        Self { kind, is_in_recovery: cut.point.is_in_recovery(), lost }
    }

    /// Whether a failure that has not been reduced may be this one: it has lost at least the same.
    pub(crate) fn explains(&self, other: &Self) -> bool {
        self.kind == other.kind
            && self.is_in_recovery == other.is_in_recovery
            && self.lost.is_subset(&other.lost)
            && self.lost.is_empty() == other.lost.is_empty()
    }
}

impl OperationClass {
    pub(crate) fn all<'a>(operations: impl Iterator<Item = &'a Operation>) -> BTreeSet<Self> {
        let distinct: BTreeSet<(&str, &str)> =
            operations.map(|operation| (name(&operation.kind), &*operation.path)).collect();
        distinct.into_iter().map(|(name, path)| Self::new(name, path)).collect()
    }

    pub(crate) fn new(name: &'static str, path: &str) -> Self {
        Self { name, path: without_numbers(path) }
    }
}

const fn name(kind: &OperationKind) -> &'static str {
    match kind {
        OperationKind::Name(NameChange::Create | NameChange::Link) => "create",
        OperationKind::Name(NameChange::Rename { .. } | NameChange::Exchange { .. }) => "rename",
        OperationKind::Name(NameChange::Unlink) => "unlink",
        OperationKind::Truncate { .. } | OperationKind::Shrink { .. } | OperationKind::Extend { .. } => {
            "truncate"
        }
        OperationKind::Write { .. } | OperationKind::Append { .. } | OperationKind::Grow { .. } => "write",
        OperationKind::Attributes => "setattr",
    }
}
