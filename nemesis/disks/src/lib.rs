//! A disk that tracks what has been synced, for unmodified programs.
//!
//! A [`Disk`] mounts a FUSE file system over directories. When it loses power, all unsynced data and directory entries are lost. It can
//! also be slow, full or read-only, fail an fsync, or ignore one.
//!
//! [`Volume`] is the pure part: files, directories, and what of them would survive. It knows neither FUSE nor a clock. All contents are in
//! memory while the disk is mounted, so nothing waits for the real disk.

mod attributes;
mod compat;
mod contents;
mod disk;
mod failure;
mod file_event;
mod fuse;
mod import_export;
mod mount;
mod state;
mod volume;

pub use attributes::{Attributes, Owner, Times};
pub use contents::{PAGE_BYTES, SECTOR_BYTES};
pub use disk::{Disk, Evidence, Loss, can_mount};
pub use failure::Failure;
pub use file_event::{FileEvent, FileOp, Filter};
pub use volume::{DirEntry, FileId, NewFile, ROOT, RenameMode, Sync, Volume};

#[doc(hidden)]
pub use crate::compat::in_root::*;
