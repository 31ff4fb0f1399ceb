//! An operation that has not been synced, and what a power loss can do to it.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use nemesis_policy::disk::{ByteRanges, NameChange};

use crate::file_id::FileId;
use crate::page::PAGE;

/// An unsynced operation. All writes to one page are one operation, with the newest bytes. See also
/// [`Volume::unsynced_in_groups`](crate::Volume::unsynced_in_groups).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operation {
    /// The file that is changed, or that gets or loses a name.
    pub file: FileId,
    /// The name that is created or removed, or else the current path of the file.
    pub path: Arc<str>,
    pub kind: OperationKind,
    /// The value of [`Volume::op_count`](crate::Volume::op_count) just after the newest call that contributed to it.
    pub number: u64,
    /// The indices of the operations that must reach the disk whole if any part of this one does.
    pub requires: Vec<usize>,
    pub(crate) sectors: u8,
}

/// What an [`Operation`] does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OperationKind {
    /// Changes directory entries, atomically.
    Name(NameChange),
    /// Shortens the file.
    Truncate { length: u64 },
    /// Gives a file that was truncated and written again its new, shorter length. If the truncation is lost, the bytes are the old ones.
    Shrink { length: u64 },
    /// Extends the file with zeros, as `ftruncate` and `fallocate` do.
    Extend { length: u64 },
    /// Overwrites a part of one page, or a group of pages.
    Write { range: Range<u64> },
    /// The same beyond the end of the file, which grows to the end of the range.
    Append { range: Range<u64> },
    /// Gives the file the length that its appends have given it. Appends that are lost leave zeros.
    Grow { length: u64 },
    /// Changes the permissions, the owner or extended attributes.
    Attributes,
}

/// How much of an [`Operation`] reaches the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fate {
    Lost,
    Kept,
    /// Bit `n` is set if sector `n` of the page arrives.
    Torn {
        sectors: u8,
    },
}

impl Operation {
    /// One bit for each sector of the page whose bytes it changes. It can be torn if there are at least two.
    pub fn sectors(&self) -> u8 {
        self.sectors
    }

    /// Whether it stands for several pages.
    pub fn is_group(&self) -> bool {
        matches!(&self.kind, OperationKind::Write { range } | OperationKind::Append { range }
            if range.start / PAGE + 1 < range.end.div_ceil(PAGE))
    }

    /// Whether a journaling file system writes it to its journal at once. Data, and the length of appended data, come later.
    pub fn is_metadata(&self) -> bool {
        match self.kind {
            OperationKind::Name(_)
            | OperationKind::Truncate { .. }
            | OperationKind::Extend { .. }
            | OperationKind::Attributes => true,
            OperationKind::Write { .. }
            | OperationKind::Append { .. }
            | OperationKind::Grow { .. }
            | OperationKind::Shrink { .. } => false,
        }
    }
}

impl Fate {
    pub(crate) fn keeps_sector(self, index: usize) -> bool {
        match self {
            Self::Lost => false,
            Self::Kept => true,
            Self::Torn { sectors } => sectors & (1 << index) != 0,
        }
    }
}

impl fmt::Display for Operation {
    /// ``the write of bytes 0-4095 of `db` ``.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match &self.kind {
            OperationKind::Name(change) => f.write_str(&change.describe(path)),
            OperationKind::Truncate { length } => write!(f, "the truncation of `{path}` to length {length}"),
            OperationKind::Shrink { length } => write!(f, "the new length {length} of `{path}`"),
            OperationKind::Extend { length } => write!(f, "the extension of `{path}` to length {length}"),
            OperationKind::Write { range } => {
                write!(f, "the write of {} of `{path}`", ByteRanges::one(range))
            }
            OperationKind::Append { range } => {
                write!(f, "the append of {} to `{path}`", ByteRanges::one(range))
            }
            OperationKind::Grow { length } => write!(f, "the growth of `{path}` to length {length}"),
            OperationKind::Attributes => write!(f, "the change of the attributes of `{path}`"),
        }
    }
}
