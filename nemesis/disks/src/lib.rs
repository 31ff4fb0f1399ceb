//! A disk that tracks what has been synced, for unmodified programs.
//!
//! A [`Disk`] mounts a FUSE file system over directories. When it loses power, any of its [`Unsynced`] operations may be lost, and a
//! [`PowerLoss`] describes which. It can also be slow, full or read-only, fail an fsync, or ignore one.
//!
//! [`Volume`] is the pure part: files, directories, and what of them would survive. It knows neither FUSE nor a clock. All contents are in
//! memory while the disk is mounted, so nothing waits for the real disk.
#![cfg_attr(not(feature = "processes"), expect(dead_code, reason = "there is no disk"))]

#[cfg(feature = "processes")]
mod attributes;
#[cfg(feature = "processes")]
mod compat;
#[cfg(feature = "processes")]
mod contents;
#[cfg(feature = "processes")]
mod disk;
mod failure;
mod file_event;
mod file_id;
#[cfg(feature = "processes")]
mod forwarder;
#[cfg(feature = "processes")]
mod fsync_cause;
#[cfg(feature = "processes")]
mod fuse;
#[cfg(feature = "processes")]
mod import_export;
mod loss;
#[cfg(feature = "processes")]
mod mount;
#[cfg(feature = "processes")]
mod mounted;
mod operation;
mod page;
mod power_loss;
#[cfg(feature = "processes")]
mod ranges;
#[cfg(feature = "processes")]
mod recording;
mod shared_map;
#[cfg(feature = "processes")]
mod state;
#[cfg(feature = "processes")]
mod volume;

#[cfg(feature = "processes")]
pub use attributes::{Attributes, Owner, Times};
#[cfg(feature = "processes")]
pub use disk::{Disk, Evidence, PowerCut, can_mount};
pub use failure::Failure;
pub use file_event::{FileEvent, FileOp, Filter};
pub use file_id::FileId;
#[cfg(feature = "processes")]
pub use forwarder::CallForwarder;
pub use loss::Loss;
#[cfg(feature = "processes")]
pub use mounted::Mounted;
pub use operation::{Fate, NameChange, Operation, OperationKind};
pub use page::{PAGE_BYTES, SECTOR_BYTES};
pub use power_loss::{Call, Ext4, FileLoss, NameLoss, PowerLoss, Truncation};
#[cfg(feature = "processes")]
pub use recording::{
    CallKind, Output, RECORDED_BYTES_MAX, RECORDED_CALLS_MAX, RecordedCall, Recording, Snapshot,
};
#[cfg(feature = "processes")]
pub use volume::{
    Choice, Difference, DifferenceKind, DirEntry, NewFile, ROOT, RenameMode, Sync, SyncScope, Unsynced,
    Volume,
};

#[doc(hidden)]
#[cfg(feature = "processes")]
pub use crate::compat::in_root::*;
