//! What the syncs so far would have persisted on ext4, XFS and btrfs, beyond what every disk keeps.
//!
//! * Ext4 has one journal. A sync commits all of it if the file's inode has changed, and always for a directory (`ext4_sync_file`).
//! * XFS has one log. A sync forces it if the inode has a change there, which includes a new name (`xfs_file_fsync`, `xfs_dir_fsync`).
//! * Btrfs copies only the synced inode to its tree log, with the parents in which it has lost a name (`btrfs_log_inode_parent`). Later
//!   changes of the names of a logged inode, and removals from a logged directory, go to the log too (`btrfs_log_new_name`,
//!   `btrfs_del_dir_entries_in_log`). The next sync that logs anything persists them.

use std::collections::BTreeSet;

use super::pending::Change;
use super::{FileId, Volume};

#[derive(Debug, Clone, Default)]
pub(super) struct Journals {
    /// Ext4 and XFS have persisted the metadata of all operations up to these numbers.
    pub(super) ext4: u64,
    pub(super) xfs: u64,
    /// The number of the current transaction of btrfs. Only a sync of the whole disk, or a power loss, begins another.
    transaction: u64,
    /// The numbers of the pending changes that are in the tree log, and of those among them that it has persisted.
    logged: BTreeSet<u64>,
    pub(super) btrfs: BTreeSet<u64>,
}

/// What a sync has to write of a file, apart from its names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dirty {
    Nothing,
    /// Pages that exist on the disk already.
    Data,
    /// The times or other attributes, which the operation with this number has put into the journal.
    Attributes {
        changed_by: u64,
    },
    Inode,
}

impl Dirty {
    /// Whether a journal has to commit, if it has `persisted` the operations up to this number.
    const fn needs_commit(self, persisted: u64) -> bool {
        match self {
            Self::Nothing | Self::Data => false,
            Self::Attributes { changed_by } => persisted < changed_by,
            Self::Inode => true,
        }
    }
}

impl Journals {
    /// The change with this `number` is durable. A journal cannot persist it without the earlier ones.
    pub(super) fn commit_up_to(&mut self, number: u64) {
        self.ext4 = self.ext4.max(number);
        self.xfs = self.xfs.max(number);
    }

    pub(super) fn begin_transaction(&mut self) {
        self.transaction += 1;
    }

    pub(super) fn is_logged(&self, change: &Change) -> bool {
        self.logged.contains(&change.number)
    }

    pub(super) fn forget(&mut self, change: &Change) {
        self.logged.remove(&change.number);
        self.btrfs.remove(&change.number);
    }
}

impl Volume {
    pub(super) fn journal_change(&mut self, change: &Change) {
        let old_parents = change.slots.iter().filter(|slot| slot.file.is_none()).map(|slot| slot.directory);
        let is_logged =
            |id| self.file(id).is_ok_and(|file| file.logged_in == Some(self.journals.transaction));
        if change.files.iter().copied().chain(old_parents).any(is_logged) {
            self.journals.logged.insert(change.number);
        }
    }

    /// Call this before the sync of `id` makes any name durable.
    pub(super) fn journal_sync(&mut self, id: FileId, dirty: Dirty) {
        if self.path(id).is_none() {
            return;
        }
        let is_own = |change: &Change| {
            change.files.contains(&id) || change.slots.iter().any(|slot| slot.directory == id)
        };
        let last_own = self.pending.iter().rfind(|change| is_own(change)).map(|change| change.number);
        if dirty.needs_commit(self.journals.ext4) || self.directory(id).is_ok() || self.is_new(id) {
            self.journals.ext4 = self.op_count;
        }
        if dirty.needs_commit(self.journals.xfs) || last_own.is_some_and(|number| self.journals.xfs < number)
        {
            self.journals.xfs = self.op_count;
        }
        if dirty != Dirty::Nothing || last_own.is_some() {
            self.sync_tree_log(id);
        }
    }

    fn sync_tree_log(&mut self, id: FileId) {
        let transaction = self.journals.transaction;
        let Ok(file) = self.file_mut(id) else { return };
        file.logged_in = Some(transaction);
        let own_slots =
            self.pending.iter().filter(|change| change.files.contains(&id)).flat_map(|change| &change.slots);
        let mut old_parents =
            BTreeSet::from_iter(own_slots.filter(|slot| slot.file.is_none()).map(|slot| slot.directory));
        if self.is_new(id) || self.directory(id).is_ok() {
            old_parents.clear();
        }
        for change in &self.pending {
            if change.files.contains(&id)
                || change.slots.iter().all(|slot| old_parents.contains(&slot.directory))
            {
                self.journals.logged.insert(change.number);
            }
        }
        self.journals.btrfs.clone_from(&self.journals.logged);
    }
}
