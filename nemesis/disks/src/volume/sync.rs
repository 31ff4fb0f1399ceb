//! What the different kinds of sync make durable.

use std::collections::BTreeSet;
use std::ops::Range;

use nemesis_policy::disk::{Failure, NameChange};
use nix::errno::Errno;

use super::journals::Dirty;
use super::pending::Change;
use super::{Body, FileId, Volume};

/// What a sync has to write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sync {
    /// As `fdatasync`: what is needed to read the file again.
    Data,
    /// As `fsync`.
    Everything,
}

/// What a program asks to be synced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SyncScope {
    /// One file or directory.
    File(FileId, Sync),
    /// A range of a file.
    Range(FileId, Range<u64>),
    /// The whole disk.
    Disk,
}

/// The range of a sync that is not limited.
const WHOLE_FILE: Range<u64> = 0..u64::MAX;

impl Volume {
    /// A program's sync on a disk that has these failures.
    ///
    /// # Errors
    /// `EIO` under [`Failure::FailedSync`], and those of [`Volume::sync`] and [`Volume::sync_part`].
    pub fn try_sync(&mut self, scope: &SyncScope, failures: &[Failure]) -> Result<(), Errno> {
        if failures.contains(&Failure::FailedSync) && self.fail_writes(scope) {
            return Err(Errno::EIO);
        }
        if failures.contains(&Failure::LyingSync) {
            return Ok(());
        }
        match scope {
            SyncScope::File(file, sync) => self.sync(*file, *sync),
            SyncScope::Range(file, range) => self.sync_part(*file, range.start, range.end - range.start),
            SyncScope::Disk => {
                self.sync_all();
                Ok(())
            }
        }
    }

    /// Makes a file, or the entries of a directory, durable.
    pub fn sync(&mut self, id: FileId, sync: Sync) -> Result<(), Errno> {
        let file = self.file(id)?;
        let is_inode_changed = match &file.body {
            Body::File(contents) if sync == Sync::Data => contents.needs_metadata(&WHOLE_FILE),
            // Every write changes the modification time.
            Body::File(contents) => contents.is_unsynced() || file.attributes_synced.is_some(),
            Body::Directory(_) | Body::Link(_) | Body::Special { .. } => true,
        };
        let dirty = match &file.body {
            Body::File(contents) if contents.needs_metadata(&WHOLE_FILE) => Dirty::Inode,
            Body::File(_) if is_inode_changed => Dirty::Attributes { changed_by: file.last_change },
            Body::File(contents) if contents.is_unsynced() => Dirty::Data,
            Body::File(_) | Body::Directory(_) | Body::Link(_) | Body::Special { .. } => Dirty::Nothing,
        };
        self.journal_sync(id, dirty);
        self.sync_contents(id);
        if is_inode_changed || self.is_new(id) {
            self.sync_path(id);
        } else if sync == Sync::Everything {
            self.settle(|change| change.files.contains(&id));
        }
        Ok(())
    }

    /// Makes a range of a file durable, as `msync` and a write with `O_DSYNC` do.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn sync_part(&mut self, file: FileId, offset: u64, length: u64) -> Result<(), Errno> {
        let range = offset..offset.saturating_add(length);
        let contents = self.contents_mut(file)?;
        let is_inode_changed = contents.needs_metadata(&range);
        contents.sync_part(range);
        self.journal_sync(file, if is_inode_changed { Dirty::Inode } else { Dirty::Data });
        if is_inode_changed || self.is_new(file) {
            self.sync_path(file);
        }
        Ok(())
    }

    /// Fails an fsync. The pages of the file are marked clean although they were not written.
    pub fn fail_sync(&mut self, file: FileId) {
        if let Ok(contents) = self.contents_mut(file) {
            contents.fail_sync(WHOLE_FILE);
        }
    }

    /// Makes everything durable, as `sync` does.
    pub fn sync_all(&mut self) {
        self.settle(|_| true);
        for file in self.unsynced_files.clone() {
            self.sync_contents(file);
        }
        self.journals.commit_up_to(self.op_count);
        self.journals.begin_transaction();
    }

    /// Marks the dirty pages of a sync clean without writing them. Returns whether the sync fails: one that finds no dirty page has nothing
    /// to fail at, so its repetition succeeds.
    fn fail_writes(&mut self, scope: &SyncScope) -> bool {
        let (files, range) = match scope {
            SyncScope::File(file, _) if self.directory(*file).is_ok() => return true,
            SyncScope::File(file, _) => (vec![*file], WHOLE_FILE),
            SyncScope::Range(file, range) => (vec![*file], range.clone()),
            SyncScope::Disk => (self.unsynced_files.iter().copied().collect(), WHOLE_FILE),
        };
        let mut has_failed = false;
        for file in files {
            if let Ok(contents) = self.contents_mut(file) {
                has_failed |= contents.has_dirty_pages(&range);
                contents.fail_sync(range.clone());
            }
        }
        has_failed
    }

    fn sync_contents(&mut self, id: FileId) {
        if !self.unsynced_files.contains(&id) {
            return;
        }
        let Ok(file) = self.file_mut(id) else { return };
        file.attributes_synced = None;
        file.renamed = None;
        if let Body::File(contents) = &mut file.body {
            contents.sync();
            if contents.is_unsynced() {
                return;
            }
        }
        self.unsynced_files.remove(&id);
    }

    /// Whether the creation of a file is not durable yet.
    pub(super) fn is_new(&self, file: FileId) -> bool {
        self.pending.iter().any(|change| change.kind == NameChange::Create && change.files.contains(&file))
    }

    /// Makes the names of a file and of the new directories above it durable, and its entries if it is a directory.
    fn sync_path(&mut self, id: FileId) {
        let path: BTreeSet<FileId> =
            self.ancestors(id).filter(|other| *other == id || self.is_new(*other)).collect();
        self.split_moves_into(id);
        self.settle(|change: &Change| {
            change.files.iter().any(|file| path.contains(file))
                || change.slots.iter().any(|slot| slot.directory == id)
        });
    }
}
