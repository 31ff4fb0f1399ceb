//! A disk that tracks what has been synced, for unmodified programs.
//!
//! A [`Disk`] mounts a FUSE file system over directories. When it loses power, any of its [`Unsynced`] operations may be lost, and a
//! [`PowerLoss`] describes which. It can also be slow, full or read-only, fail an fsync, or ignore one.
//!
//! [`Volume`] is the pure part: files, directories, and what of them would survive. It knows neither FUSE nor a clock. All contents are in
//! memory while the disk is mounted, so nothing waits for the real disk.
#![cfg(target_os = "linux")]

mod attributes;
mod contents;
mod disk;
mod file_event;
mod file_id;
mod forwarder;
mod fsync_cause;
mod fuse;
mod import_export;
mod mount;
mod mounted;
mod operation;
mod page;
mod ranges;
mod recording;
mod shared_map;
mod state;
mod volume;

pub use attributes::{Attributes, Owner, Times};
pub use disk::{Disk, Evidence, PowerCut, can_mount};
pub use file_event::{FileEvent, Filter};
pub use file_id::FileId;
pub use forwarder::CallForwarder;
pub use mounted::Mounted;
pub use operation::{Fate, Operation, OperationKind};
pub use recording::{
    CallKind, Output, RECORDED_BYTES_MAX, RECORDED_CALLS_MAX, RecordedCall, Recording, Snapshot,
};
pub use volume::{
    Choice, Difference, DifferenceKind, DirEntry, FlippedByte, NewFile, ROOT, RenameMode, Sync, SyncScope,
    Unsynced, Volume,
};
