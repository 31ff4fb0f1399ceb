//! A disk that knows what was synced, for programs that do not know that they are tested.
//!
//! A [`Disk`] covers folders with a FUSE file system. When its power fails, every byte and every name is lost that was not synced, as on a
//! machine whose plug is pulled. It can also be slow, full or read-only, fail or lie.
//!
//! [`Volume`] is the pure part: files, folders, and what of them would survive. It knows neither FUSE nor a clock. All contents are in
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
