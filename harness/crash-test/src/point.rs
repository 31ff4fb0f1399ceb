//! A moment at which the power can fail, and a power loss at that moment.

use std::sync::{Arc, OnceLock};

use disks::{Choice, Fate, Operation, OperationKind, RecordedCall, Recording, Snapshot, Unsynced, Volume};
use nemesis_policy::disk::FileSystem;

/// A moment between two file operations of the workload, or of a recovery.
#[derive(Debug)]
pub(crate) struct CrashPoint {
    pub(crate) volume: Volume,
    /// Kept only if listing them is expensive.
    unsynced: OnceLock<Arc<Unsynced>>,
    /// All file operations of the program.
    pub(crate) calls: Arc<[RecordedCall]>,
    /// Number of those that have completed.
    pub(crate) completed: usize,
    /// Number of lines that the workload has printed.
    pub(crate) acknowledged: usize,
    /// Whether it has printed a line since its last file operation.
    pub(crate) follows_line: bool,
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
    ) -> Vec<Arc<Self>> {
        let calls: Arc<[RecordedCall]> = recording.calls.into();
        let point = |Snapshot { calls: completed, volume }| {
            let count = acknowledged(calls.get(completed));
            Self {
                volume,
                unsynced: OnceLock::new(),
                calls: Arc::clone(&calls),
                completed,
                acknowledged: count,
                follows_line: calls[..completed].last().is_some_and(|last| acknowledged(Some(last)) < count),
                recovers_from: recovers_from.cloned(),
            }
        };
        recording.snapshots.into_iter().map(point).map(Arc::new).collect()
    }

    /// The operations that a power loss can lose here.
    pub(crate) fn unsynced(&self) -> Arc<Unsynced> {
        if let Some(unsynced) = self.unsynced.get() {
            return Arc::clone(unsynced);
        }
        let unsynced = Arc::new(self.volume.unsynced_in_groups());
        if unsynced.has_large_write() {
            // Another thread may have stored the same.
            let _ = self.unsynced.set(Arc::clone(&unsynced));
        }
        unsynced
    }

    /// The disk if the program is killed here, and all that it has written arrives.
    pub(crate) fn all_kept(&self) -> Volume {
        let unsynced = self.unsynced();
        unsynced.state(&unsynced.all_kept())
    }

    /// The disk if only what was synced survives.
    pub(crate) fn all_lost(&self) -> Volume {
        let unsynced = self.unsynced();
        unsynced.state(&unsynced.all_lost())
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

    /// The same crash point without any loss, as if the program had been killed.
    pub(crate) fn without_loss(&self) -> Self {
        self.with(self.unsynced.all_kept())
    }

    /// Whether the workload has ended, and nothing is lost.
    pub(crate) fn is_clean_exit(&self) -> bool {
        self.point.in_flight().is_none()
            && !self.point.is_in_recovery()
            && self.choice == self.unsynced.all_kept()
    }

    /// The most similar power losses that `file_system` can produce.
    pub(crate) fn nearest_on(&self, file_system: FileSystem) -> Vec<Self> {
        let members = file_system.members().unwrap_or_default().iter();
        let nearest = members.flat_map(|member| self.unsynced.nearest_on(*member, &self.choice));
        nearest.map(|choice| self.with(choice)).filter(|cut| cut.is_possible_on(file_system)).collect()
    }

    /// The disk after the next boot.
    pub(crate) fn state(&self) -> Volume {
        self.unsynced.state(&self.choice)
    }

    /// The operations that are lost or torn, with their indices. The length that writes give a file is not an operation of its own for the program.
    pub(crate) fn lost(&self) -> impl Iterator<Item = (usize, &Operation)> {
        self.unsynced.operations().iter().enumerate().filter(|(index, operation)| {
            self.choice.fates()[*index] != Fate::Kept
                && !matches!(operation.kind, OperationKind::Grow { .. } | OperationKind::Shrink { .. })
        })
    }

    /// Whether `file_system` can produce this power loss, and the one before it.
    pub(crate) fn is_possible_on(&self, file_system: FileSystem) -> bool {
        let cuts = || std::iter::successors(Some(self), |cut| cut.point.recovers_from.as_deref());
        file_system.members().is_none_or(|members| {
            members.iter().any(|member| cuts().all(|cut| cut.unsynced.is_possible_on(*member, &cut.choice)))
        })
    }
}
