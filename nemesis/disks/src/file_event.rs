//! What programs are about to do to files, for an owner who waits for it.
//!
//! The program is held until the owner has seen the notice. So a fault can begin at that very moment.

use std::fmt;

/// What a program is about to do to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileOp {
    Write,
    Sync,
    /// The file gets another name.
    Rename,
}

/// A program is about to do something to a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileEvent {
    /// Counts the notices of a disk.
    pub number: u64,
    pub deed: FileOp,
    /// The last part of the file's path; the new one for a rename.
    pub name: String,
}

/// Selects what is noticed.
pub trait Filter: fmt::Debug + Send {
    /// Whether it is noticed when a program does this to a file with this name.
    fn selects(&self, op: FileOp, name: &str) -> bool;
}

/// The notices of a disk.
#[derive(Debug, Default)]
pub(crate) struct FileEvents {
    filter: Option<Box<dyn Filter>>,
    fresh: Vec<FileEvent>,
    last: u64,
    /// The programs go on with everything up to this number.
    passed: u64,
}

impl FileEvents {
    /// Replaces the filter.
    pub(crate) fn watch(&mut self, filter: Option<Box<dyn Filter>>) {
        self.filter = filter;
    }

    /// The number of the notice, if there is one.
    pub(crate) fn add(&mut self, op: FileOp, name: &str) -> Option<u64> {
        self.filter.as_ref()?.selects(op, name).then(|| {
            self.last += 1;
            self.fresh.push(FileEvent { number: self.last, deed: op, name: name.to_owned() });
            self.last
        })
    }

    /// The notices since the last call.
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
