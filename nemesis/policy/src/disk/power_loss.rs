//! The description of a power loss: what was lost or torn, and what reached the disk without a sync.

use std::fmt;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::LinuxFileSystem;
use crate::disk::{FileOp, NameChange};

/// A sentence lists this many ranges, and counts the others.
const RANGES_SHOWN_MAX: usize = 4;

/// What a power loss did to a disk.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PowerLoss {
    /// The calls that had begun and not returned, as far as the disk knows them.
    pub in_flight: Vec<Call>,
    /// The surviving files that are not as programs last saw them, or that keep an unsynced truncation.
    pub files: Vec<FileLoss>,
    /// The unsynced changes of names that were lost, and the renames and removals that were not. Oldest first.
    pub names: Vec<NameLoss>,
    /// How many more files and names there are than a description holds.
    pub omitted: u64,
    /// How many operations were not synced, whether or not they reached the disk.
    pub unsynced_operations: u64,
    pub ext4: Ext4,
    /// The file systems that can lose data in this way. Older runs do not say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file_systems: Option<Vec<LinuxFileSystem>>,
}

/// A call on a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    pub op: FileOp,
    /// The new path, for a rename.
    pub path: String,
    /// The bytes of a write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<Range<u64>>,
}

/// What a power loss did to one file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FileLoss {
    /// Its path after the power loss.
    pub path: String,
    /// Its earlier path, if it was renamed before its data was synced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renamed_from: Option<String>,
    /// The length that programs last saw.
    pub length_before: u64,
    pub length_after: u64,
    /// The bytes that were written and did not reach the disk.
    pub lost: Vec<Range<u64>>,
    /// The writes of which only some sectors reached the disk. The others are in `lost`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub torn: Vec<Range<u64>>,
    /// The part of `lost` that was appended, and now reads as zeros.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub zeros: Vec<Range<u64>>,
    /// The part of `lost` that a failed fsync had marked clean.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub after_failed_sync: Vec<Range<u64>>,
    /// How many ranges are missing from these lists, because they were too long.
    pub ranges_omitted: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub truncation: Option<Truncation>,
    /// Whether a change of its permissions, owner or extended attributes was lost.
    pub lost_attributes: bool,
}

/// An unsynced truncation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Truncation {
    pub length: u64,
    /// Whether it reached the disk.
    pub is_kept: bool,
}

/// What a power loss did to an unsynced change of a name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameLoss {
    pub path: String,
    #[serde(flatten)]
    pub change: NameChange,
    /// Whether it reached the disk.
    pub is_kept: bool,
}

/// Whether ext4 with its default options (`data=ordered`, `delalloc`, `auto_da_alloc`) can lose data in this way.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ext4 {
    #[default]
    Possible,
    /// POSIX allows it, but ext4 prevents it.
    PosixOnly { reason: String },
}

impl PowerLoss {
    /// Whether nothing was lost: everything that programs had done reached the disk, and no unsynced truncation took old data away before
    /// new data was written.
    pub fn is_empty(&self) -> bool {
        self.omitted == 0
            && self.names.iter().all(|name| name.is_kept)
            && self.files.iter().all(|file| file.is_intact() && !file.ends_at_truncation())
    }

    /// The description as plain text, with paths in backticks.
    pub fn sentences(&self) -> Vec<String> {
        let calls = self.in_flight.iter().map(|call| format!("The power failed during {call}"));
        let files = self.files.iter().map(FileLoss::to_string);
        let names = self.names.iter().map(NameLoss::to_string);
        let mut sentences = each_once(calls.chain(files).chain(names));
        if 0 < self.omitted {
            sentences.push(format!("{} more files and names were affected.", self.omitted));
        }
        if self.files.is_empty() && self.names.is_empty() {
            sentences.push("Nothing was lost.".to_owned());
        } else {
            sentences.push(format!("{}.", self.where_possible()));
        }
        sentences
    }

    /// The sentence about file systems, without its full stop.
    pub fn where_possible(&self) -> String {
        let Some(file_systems) = &self.file_systems else { return self.ext4.to_string() };
        match &self.ext4 {
            Ext4::PosixOnly { reason } if file_systems.is_empty() => {
                format!("POSIX allows this, but ext4, XFS and btrfs do not do it. On ext4, {reason}")
            }
            Ext4::PosixOnly { .. } | Ext4::Possible => {
                format!("This can happen on {} with default options", crate::listed(file_systems))
            }
        }
    }
}

impl FileLoss {
    /// Whether the file is as programs last saw it.
    pub fn is_intact(&self) -> bool {
        self.lost.is_empty()
            && self.length_before == self.length_after
            && !self.lost_attributes
            && self.truncation.is_none_or(|truncation| truncation.is_kept)
    }

    fn ends_at_truncation(&self) -> bool {
        self.truncation.is_some_and(|truncation| truncation.length == self.length_after)
    }

    /// What follows the path in its sentence.
    fn clauses(&self) -> Vec<String> {
        let mut clauses = Vec::new();
        let is_all_lost = matches!(self.lost.as_slice(), [only] if *only == (0..self.length_before));
        match &self.renamed_from {
            Some(from) if is_all_lost => {
                let verb = if self.length_before == 1 { "was" } else { "were" };
                clauses.push(format!(
                    "was renamed from `{from}`, whose {} {verb} never synced",
                    bytes(self.length_before)
                ));
            }
            Some(from) => clauses.push(format!("was renamed from `{from}` before its data was synced")),
            None => {}
        }
        match self.truncation {
            Some(Truncation { length, is_kept: true }) => {
                clauses.push(format!(
                    "was truncated to {}, which reached the disk without a sync",
                    bytes(length)
                ));
            }
            Some(Truncation { length, is_kept: false }) => {
                clauses.push(format!("lost its truncation to {}", bytes(length)));
            }
            None => {}
        }
        let is_told = is_all_lost && self.renamed_from.is_some();
        if !self.lost.is_empty() && !is_told {
            clauses.push(format!("lost {}", ByteRanges(&self.lost)));
        }
        if !self.after_failed_sync.is_empty() {
            clauses
                .push(format!("had {} marked clean by a failed fsync", ByteRanges(&self.after_failed_sync)));
        }
        if !self.torn.is_empty() {
            clauses.push(format!("has a torn write in {}", ByteRanges(&self.torn)));
        }
        if !self.zeros.is_empty() {
            clauses.push(format!("now has zeros in {}", ByteRanges(&self.zeros)));
        }
        if self.lost_attributes {
            clauses.push("lost a change of its attributes".to_owned());
        }
        if self.length_after == 0 && (0 < self.length_before || self.truncation.is_some()) {
            clauses.push("is now empty".to_owned());
        } else if self.length_after != self.length_before {
            clauses.push(format!("now has {} instead of {}", bytes(self.length_after), self.length_before));
        }
        clauses
    }
}

impl fmt::Display for FileLoss {
    /// `` `log` lost bytes 10-19; it now has 10 bytes instead of 20 ``.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` {}", self.path, self.clauses().join("; it "))?;
        if 0 < self.ranges_omitted {
            write!(f, " ({} further ranges are not listed)", self.ranges_omitted)?;
        }
        Ok(())
    }
}

impl fmt::Display for NameLoss {
    /// ``The rename of `a` to `b` was lost``.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let change = self.change.describe(&self.path).replacen("the", "The", 1);
        let fate = if self.is_kept { "reached the disk without a sync" } else { "was lost" };
        write!(f, "{change} {fate}")
    }
}

impl fmt::Display for Call {
    /// ``an fsync of `log` ``.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match (self.op, &self.range) {
            (FileOp::Write, Some(range)) if !range.is_empty() => {
                write!(f, "a write of {} of `{path}`", ByteRanges::one(range))
            }
            (FileOp::Write, _) => write!(f, "a write to `{path}`"),
            (FileOp::Sync, _) => write!(f, "an fsync of `{path}`"),
            (FileOp::Rename, _) => write!(f, "a rename to `{path}`"),
        }
    }
}

impl fmt::Display for Ext4 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Possible => f.write_str("This can happen on ext4 with its default options"),
            Self::PosixOnly { reason } => {
                write!(f, "POSIX allows this, but ext4 with its default options does not do it: {reason}")
            }
        }
    }
}

/// Ranges that are not empty, shown with their first and last byte: `bytes 0-511 and 1024-1535`.
#[derive(Debug)]
pub struct ByteRanges<'a>(&'a [Range<u64>]);

impl<'a> ByteRanges<'a> {
    /// A single range.
    pub fn one(range: &'a Range<u64>) -> Self {
        Self(std::slice::from_ref(range))
    }
}

impl fmt::Display for ByteRanges<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = if self.0.len() <= RANGES_SHOWN_MAX + 1 { self.0.len() } else { RANGES_SHOWN_MAX };
        let mut parts: Vec<String> = self.0[..shown]
            .iter()
            .map(|range| format!("{}-{}", range.start, range.end.saturating_sub(1)))
            .collect();
        if shown < self.0.len() {
            parts.push(format!("{} more ranges", self.0.len() - shown));
        }
        match parts.split_last() {
            None => f.write_str("no bytes"),
            Some((only, [])) => write!(f, "bytes {only}"),
            Some((last, others)) => write!(f, "bytes {} and {last}", others.join(", ")),
        }
    }
}

fn bytes(count: u64) -> String {
    if count == 1 { "1 byte".to_owned() } else { format!("{count} bytes") }
}

/// Each of the `statements` as one sentence, with its count if it is repeated.
fn each_once(statements: impl Iterator<Item = String>) -> Vec<String> {
    let mut counts: Vec<(String, usize)> = Vec::new();
    for statement in statements {
        match counts.iter_mut().find(|(known, _)| *known == statement) {
            Some((_, count)) => *count += 1,
            None => counts.push((statement, 1)),
        }
    }
    let sentence = |(statement, count)| match count {
        1 => format!("{statement}."),
        _ => format!("{statement} ({count} times)."),
    };
    counts.into_iter().map(sentence).collect()
}
