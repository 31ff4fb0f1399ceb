//! Reports file operations to the owner of the disk before they happen.
//!
//! The program blocks until the owner has handled the event, so a fault can begin at exactly that point.

use std::fmt;

use nemesis_policy::disk::FileOp;

/// A file operation that is about to happen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileEvent {
    /// The sequence number of the event on its disk.
    pub number: u64,
    pub op: FileOp,
    /// The last part of the file's path; the new one for a rename.
    pub name: String,
}

/// Selects the operations to report.
pub trait Filter: fmt::Debug + Send {
    /// Whether this operation on a file with this name is reported.
    fn selects(&self, op: FileOp, name: &str) -> bool;
}

/// The file events of a disk.
#[derive(Debug, Default)]
pub(crate) struct FileEvents {
    filter: Option<Box<dyn Filter>>,
    fresh: Vec<FileEvent>,
    last: u64,
    /// The operations of all events up to this number are unblocked.
    passed: u64,
}

impl FileEvents {
    /// Replaces the filter.
    pub(crate) fn watch(&mut self, filter: Option<Box<dyn Filter>>) {
        self.filter = filter;
    }

    /// The number of the new event, if the filter selects the operation.
    pub(crate) fn add(&mut self, op: FileOp, name: &str) -> Option<u64> {
        self.filter.as_ref()?.selects(op, name).then(|| {
            self.last += 1;
            self.fresh.push(FileEvent { number: self.last, op, name: name.to_owned() });
            self.last
        })
    }

    /// The events since the last call.
    pub(crate) fn take(&mut self) -> Vec<FileEvent> {
        std::mem::take(&mut self.fresh)
    }

    pub(crate) fn pass(&mut self, number: u64) {
        self.passed = self.passed.max(number);
    }

    pub(crate) fn has_passed(&self, number: u64) -> bool {
        number <= self.passed
    }
}
