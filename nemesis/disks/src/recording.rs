//! Records the calls that change a disk, with a snapshot of the disk before each: the crash points of a program.
//!
//! A snapshot and the length of the program's output are taken under the lock of the disk. So whatever the program had printed by then
//! refers only to calls that the snapshot includes, however many threads and processes it has.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::ops::Range;

use nemesis_policy::disk::ByteRanges;

use crate::state::State;
use crate::volume::{DirEntry, FileId, ROOT, Sync, SyncScope, Volume};

/// The most calls of one recording.
pub const RECORDED_CALLS_MAX: usize = 1_000_000;

/// The most bytes that the calls of one recording write. Its snapshots keep them in memory.
pub const RECORDED_BYTES_MAX: u64 = 4 << 30;

/// The most snapshots of one recording. Beyond that, it keeps a sample.
const SNAPSHOTS_MAX: usize = 20_000;

/// The most [weight](Volume::weight) of all snapshots together, which bounds their memory.
const WEIGHT_MAX: u64 = 4_000_000;

/// In a sample, the snapshot before a sync or after output is two to the power of this more likely to stay: most can be lost there.
const RANK_BONUS: u32 = 2;

/// What a program did to a disk.
#[derive(Debug)]
pub struct Recording {
    /// In the order in which the disk served them.
    pub calls: Vec<RecordedCall>,
    /// The disk before each call and after the last one. Of a long recording only a sample is kept, which includes the last.
    pub snapshots: Vec<Snapshot>,
    /// Whether the program exceeded [`RECORDED_CALLS_MAX`] or [`RECORDED_BYTES_MAX`]. The later calls are missing.
    pub is_truncated: bool,
}

/// A call that changes or syncs a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordedCall {
    pub kind: CallKind,
    /// The path of the file at that time.
    pub path: String,
    /// How many bytes the program had printed before the call.
    pub output_bytes: usize,
    /// [`Volume::op_count`] before the call.
    pub op_count: u64,
}

/// What a recorded call does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallKind {
    /// Creates a file, a directory or a link.
    Create,
    Rename {
        to: String,
    },
    /// Removes a file or a directory.
    Unlink,
    Write {
        file: FileId,
        range: Range<u64>,
    },
    Truncate {
        length: u64,
    },
    Allocate {
        range: Range<u64>,
    },
    /// Changes permissions, the owner or extended attributes.
    SetAttributes,
    Fsync,
    Fdatasync,
    /// `msync`, or the second half of a write with `O_DSYNC`.
    SyncRange {
        range: Range<u64>,
    },
    /// `sync` or `syncfs`.
    SyncAll,
}

/// The disk between two calls.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// Number of calls that it includes.
    pub calls: usize,
    pub volume: Volume,
}

/// The output of the recorded program.
pub trait Output: fmt::Debug + Send {
    /// How many bytes the program has printed so far. It is called by a thread that has no descriptors of this process.
    ///
    /// # Errors
    /// When that cannot be found out. The recording fails then.
    fn length(&self) -> io::Result<usize>;
}

/// What a call is about.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Subject<'a> {
    File(FileId),
    Entry(DirEntry<'a>),
}

/// A recording in progress.
#[derive(Debug)]
pub(crate) struct Recorder {
    output: Box<dyn Output>,
    recording: Recording,
    /// Only snapshots of at least this rank are kept. Each rank halves the sample.
    rank_min: u32,
    weight: u64,
    bytes_written: u64,
    error: Option<io::Error>,
}

impl CallKind {
    /// Whether it makes something durable.
    pub const fn is_sync(&self) -> bool {
        matches!(self, Self::Fsync | Self::Fdatasync | Self::SyncRange { .. } | Self::SyncAll)
    }

    /// The name of the system call.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Rename { .. } => "rename",
            Self::Unlink => "unlink",
            Self::Write { .. } => "write",
            Self::Truncate { .. } => "truncate",
            Self::Allocate { .. } => "fallocate",
            Self::SetAttributes => "setattr",
            Self::Fsync => "fsync",
            Self::Fdatasync => "fdatasync",
            Self::SyncRange { .. } | Self::SyncAll => "sync",
        }
    }
}

impl fmt::Display for RecordedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.kind.name();
        let path = &self.path;
        match &self.kind {
            CallKind::Rename { to } => write!(f, "{name} `{path}` to `{to}`"),
            CallKind::Write { range, .. } | CallKind::Allocate { range } | CallKind::SyncRange { range } => {
                write!(f, "{name} `{path}`, {}", ByteRanges::one(range))
            }
            CallKind::Truncate { length } => write!(f, "{name} `{path}` to {length} bytes"),
            CallKind::SyncAll => f.write_str(name),
            CallKind::Create
            | CallKind::Unlink
            | CallKind::SetAttributes
            | CallKind::Fsync
            | CallKind::Fdatasync => write!(f, "{name} `{path}`"),
        }
    }
}

impl Subject<'_> {
    pub(crate) fn path(self, volume: &Volume) -> String {
        match self {
            Self::File(file) => match volume.path(file) {
                Some(path) if path.is_empty() => ".".to_owned(),
                Some(path) => path,
                None => "(deleted)".to_owned(),
            },
            Self::Entry(DirEntry { directory, name }) => match Self::File(directory).path(volume).as_str() {
                "." => name.to_string_lossy().into_owned(),
                directory => format!("{directory}/{}", name.to_string_lossy()),
            },
        }
    }
}

impl State {
    /// Records a call before it takes effect, if calls are recorded.
    pub(crate) fn record(&mut self, subject: Subject<'_>, kind: CallKind) {
        if let Some(recorder) = &mut self.recorder {
            recorder.add(&self.volume, subject, kind);
        }
    }

    pub(crate) fn record_rename(&mut self, from: DirEntry<'_>, to: DirEntry<'_>) {
        if self.recorder.is_some() {
            self.record(Subject::Entry(from), CallKind::Rename { to: Subject::Entry(to).path(&self.volume) });
        }
    }

    pub(crate) fn record_sync(&mut self, scope: &SyncScope) {
        let (file, kind) = match scope {
            SyncScope::File(file, Sync::Everything) => (*file, CallKind::Fsync),
            SyncScope::File(file, Sync::Data) => (*file, CallKind::Fdatasync),
            SyncScope::Range(file, range) => (*file, CallKind::SyncRange { range: range.clone() }),
            SyncScope::Disk => (ROOT, CallKind::SyncAll),
        };
        self.record(Subject::File(file), kind);
    }
}

impl Recorder {
    pub(crate) fn new(output: Box<dyn Output>) -> Self {
        let recording = Recording { calls: Vec::new(), snapshots: Vec::new(), is_truncated: false };
        Self { output, recording, rank_min: 0, weight: 0, bytes_written: 0, error: None }
    }

    /// Records a call that is about to change `volume`.
    pub(crate) fn add(&mut self, volume: &Volume, subject: Subject<'_>, kind: CallKind) {
        let number = self.recording.calls.len();
        if let CallKind::Write { range, .. } = &kind {
            self.bytes_written += range.end - range.start;
        }
        if RECORDED_CALLS_MAX <= number || RECORDED_BYTES_MAX < self.bytes_written {
            self.recording.is_truncated = true;
            return;
        }
        let output_bytes = match self.output.length() {
            Ok(length) => length,
            Err(error) => return self.error = Some(error),
        };
        let call =
            RecordedCall { kind, path: subject.path(volume), output_bytes, op_count: volume.op_count() };
        self.recording.calls.push(call);
        if self.rank_min <= rank(&self.recording.calls, number) {
            self.weight += volume.weight();
            self.recording.snapshots.push(Snapshot { calls: number, volume: volume.clone() });
        }
        while SNAPSHOTS_MAX < self.recording.snapshots.len() || WEIGHT_MAX < self.weight {
            self.halve_sample();
        }
    }

    /// Ends the recording. `volume` is the disk after the last call.
    pub(crate) fn finish(mut self, volume: Volume) -> io::Result<Recording> {
        self.recording.snapshots.push(Snapshot { calls: self.recording.calls.len(), volume });
        self.error.map_or(Ok(self.recording), Err)
    }

    fn halve_sample(&mut self) {
        self.rank_min += 1;
        let Recording { calls, snapshots, .. } = &mut self.recording;
        snapshots.retain(|snapshot| self.rank_min <= rank(calls, snapshot.calls));
        self.weight = snapshots.iter().map(|snapshot| snapshot.volume.weight()).sum();
    }
}

/// A pseudorandom number that is `n` or more for one call in two to the power of `n`. A fixed stride could miss a call of a loop every time.
fn rank(calls: &[RecordedCall], number: usize) -> u32 {
    let mut hasher = DefaultHasher::new();
    number.hash(&mut hasher);
    let call = &calls[number];
    let follows_output =
        calls[..number].last().is_some_and(|previous| previous.output_bytes < call.output_bytes);
    let bonus = if call.kind.is_sync() || follows_output { RANK_BONUS } else { 0 };
    hasher.finish().trailing_zeros() + bonus
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::attributes::{Attributes, Owner};

    #[derive(Debug)]
    struct Silent;

    impl Output for Silent {
        fn length(&self) -> io::Result<usize> {
            Ok(0)
        }
    }

    #[test]
    fn a_long_recording_keeps_every_call_and_a_sample_of_snapshots_from_start_to_end() {
        let volume = Volume::new(Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH), 0);
        let mut recorder = Recorder::new(Box::new(Silent));
        let count = SNAPSHOTS_MAX + 1_000;
        for _ in 0..count {
            recorder.add(&volume, Subject::File(ROOT), CallKind::SetAttributes);
        }
        let Recording { calls, snapshots, .. } = recorder.finish(volume).unwrap();
        assert_eq!(calls.len(), count);
        assert!((count * 2 / 5..count * 3 / 5).contains(&snapshots.len()), "{}", snapshots.len());
        assert!(snapshots.windows(2).all(|pair| pair[1].calls - pair[0].calls < 40));
        assert_eq!(snapshots.last().map(|last| last.calls), Some(count));
    }
}
