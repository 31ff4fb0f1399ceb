//! A moment at which the power can fail, and a power loss at that moment.

use std::sync::Arc;

use disks::{
    Choice, Ext4, Fate, Operation, OperationKind, RecordedCall, Recording, Snapshot, Unsynced, Volume,
};

/// A moment between two file operations of the workload, or of a recovery.
#[derive(Debug)]
pub(crate) struct CrashPoint {
    pub(crate) volume: Volume,
    /// All file operations of the program.
    pub(crate) calls: Arc<[RecordedCall]>,
    /// Number of those that have completed.
    pub(crate) completed: usize,
    /// Number of lines that the workload has printed.
    pub(crate) acknowledged: usize,
    /// The power loss from which the program is recovering.
    pub(crate) recovers_from: Option<Arc<PowerCut>>,
}

/// A power loss at a crash point.
#[derive(Debug, Clone)]
pub(crate) struct PowerCut {
    pub(crate) point: Arc<CrashPoint>,
    pub(crate) unsynced: Arc<Unsynced>,
    pub(crate) choice: Choice,
}

impl CrashPoint {
    /// The crash points of a recording. `acknowledged` gives the number of lines before a call, or after the last one.
    pub(crate) fn all(
        recording: Recording,
        recovers_from: Option<&Arc<PowerCut>>,
        acknowledged: impl Fn(Option<&RecordedCall>) -> usize,
    ) -> Vec<Self> {
        let calls: Arc<[RecordedCall]> = recording.calls.into();
        let point = |Snapshot { calls: completed, volume }| Self {
            volume,
            calls: Arc::clone(&calls),
            completed,
            acknowledged: acknowledged(calls.get(completed)),
            recovers_from: recovers_from.cloned(),
        };
        recording.snapshots.into_iter().map(point).collect()
    }

    /// The call that has begun, and has had no effect yet.
    pub(crate) fn in_flight(&self) -> Option<&RecordedCall> {
        self.calls.get(self.completed)
    }

    pub(crate) fn is_in_recovery(&self) -> bool {
        self.recovers_from.is_some()
    }
}

impl PowerCut {
    /// Another choice at the same crash point.
    pub(crate) fn with(&self, choice: Choice) -> Self {
        Self { point: Arc::clone(&self.point), unsynced: Arc::clone(&self.unsynced), choice }
    }

    /// The disk after the next boot.
    pub(crate) fn state(&self) -> Volume {
        self.unsynced.state(&self.choice)
    }

    /// The operations that are lost or torn, with their indices. The growth of a file is not an operation of its own for the program.
    pub(crate) fn lost(&self) -> impl Iterator<Item = (usize, &Operation)> {
        self.unsynced.operations().iter().enumerate().filter(|(index, operation)| {
            self.choice.fates()[*index] != Fate::Kept && !matches!(operation.kind, OperationKind::Grow { .. })
        })
    }

    /// Whether ext4 can produce this power loss, and the one before it.
    pub(crate) fn is_possible_on_ext4(&self) -> bool {
        let earlier = self.point.recovers_from.as_deref();
        self.unsynced.ext4(&self.choice) == Ext4::Possible && earlier.is_none_or(Self::is_possible_on_ext4)
    }
}
