//! Changes of directory entries that are not durable yet.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};

use super::{Body, DirEntry, FileId, Volume};

/// The most pending changes. Beyond that the oldest becomes durable, like the periodic commit of a real file system.
const PENDING_MAX: usize = 4096;

/// A change of entries, which becomes durable atomically.
#[derive(Debug, Clone)]
pub(super) struct Change {
    pub(super) cause: Cause,
    /// The files that get or lose a name.
    pub(super) files: Vec<FileId>,
    pub(super) slots: Vec<Slot>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// The file was made.
    New,
    Other,
}

/// An entry after a change.
#[derive(Debug, Clone)]
pub(super) struct Slot {
    pub(super) folder: FileId,
    pub(super) name: OsString,
    pub(super) file: Option<FileId>,
}

impl Volume {
    /// Drops a file that is deleted before its creation became durable. Otherwise a program with many short-lived files would exhaust the
    /// memory. Returns whether it was dropped.
    pub(super) fn undo_making(&mut self, place: DirEntry<'_>, file: FileId) -> bool {
        let concerns = |change: &Change| {
            let is_slot =
                |slot: &Slot| slot.folder == file || (slot.folder == place.folder && slot.name == place.name);
            change.files.contains(&file) || change.slots.iter().any(is_slot)
        };
        let mut last = self.pending.iter().enumerate().rev().filter(|(_, change)| concerns(change));
        let Some((index, _)) = last.next().filter(|(_, change)| {
            let [only] = change.slots.as_slice() else { return false };
            change.cause == Cause::New && (only.folder, only.name.as_os_str()) == (place.folder, place.name)
        }) else {
            return false;
        };
        let made = self.pending.remove(index);
        self.enter(&slot(place, None));
        self.forget(&made);
        true
    }

    /// Applies a change that is not durable yet.
    pub(super) fn change(&mut self, change: Change) {
        change.slots.iter().filter_map(|slot| slot.file).for_each(|file| self.hold(file));
        change.slots.iter().for_each(|slot| self.enter(slot));
        self.pending.push(change);
        if PENDING_MAX < self.pending.len() {
            self.settle_first();
        }
    }

    /// Changes a current entry.
    pub(super) fn enter(&mut self, slot: &Slot) {
        if let Some(file) = slot.file {
            self.hold(file);
            if let Some(file) = self.files.get_mut(&file) {
                file.names += 1;
                file.name.clone_from(&slot.name);
                if let Body::Folder(moved) = &mut file.body {
                    moved.parent = Some(slot.folder);
                }
            }
        }
        let Ok(folder) = self.folder_mut(slot.folder) else { return };
        let before = match slot.file {
            Some(file) => folder.entries.insert(slot.name.clone(), file),
            None => folder.entries.remove(&slot.name),
        };
        if let Some(before) = before {
            if let Some(before) = self.files.get_mut(&before) {
                before.names -= 1;
            }
            self.release(before);
        }
    }

    pub(super) fn settle_first(&mut self) {
        let first = self.pending.remove(0);
        self.flush(&first);
    }

    /// Makes the changes that `concerns` selects durable, with all that they depend on.
    pub(super) fn settle(&mut self, concerns: impl Fn(&Change) -> bool) {
        let mut needed = Needed::default();
        let mut due = BTreeSet::new();
        // From newest to oldest, because a change depends only on earlier ones.
        for (index, change) in self.pending.iter().enumerate().rev() {
            if concerns(change) || needed.needs(change) {
                needed.add(change);
                due.insert(index);
            }
        }
        if due.is_empty() {
            return;
        }
        let pending = std::mem::take(&mut self.pending).into_iter().enumerate();
        let (settled, left): (Vec<_>, Vec<_>) = pending.partition(|(index, _)| due.contains(index));
        self.pending = left.into_iter().map(|(_, change)| change).collect();
        settled.iter().for_each(|(_, change)| self.flush(change));
    }

    /// Makes a change durable.
    pub(super) fn flush(&mut self, change: &Change) {
        for Slot { folder, name, file } in &change.slots {
            let Ok(folder) = self.folder_mut(*folder) else { continue };
            let before = match file {
                Some(file) => folder.synced.insert(name.clone(), *file),
                None => folder.synced.remove(name),
            };
            file.iter().for_each(|file| self.hold(*file));
            before.into_iter().for_each(|file| self.release(file));
        }
        self.forget(change);
    }

    pub(super) fn forget(&mut self, change: &Change) {
        change.slots.iter().filter_map(|slot| slot.file).for_each(|file| self.release(file));
    }
}

/// The dependencies of the changes that become durable.
#[derive(Debug, Default)]
struct Needed<'a> {
    slots: BTreeSet<(FileId, &'a OsStr)>,
    /// Files that get a name. An earlier change may have made them, or given them their last name.
    files: BTreeSet<FileId>,
}

impl<'a> Needed<'a> {
    fn add(&mut self, change: &'a Change) {
        for Slot { folder, name, file } in &change.slots {
            self.slots.insert((*folder, name));
            self.files.extend([*folder].into_iter().chain(*file));
        }
    }

    fn needs(&self, change: &Change) -> bool {
        change.slots.iter().any(|slot| self.slots.contains(&(slot.folder, slot.name.as_os_str())))
            || change.files.iter().any(|file| self.files.contains(file))
    }
}

/// The entry at `place`, after it names `file`.
pub(super) fn slot(place: DirEntry<'_>, file: Option<FileId>) -> Slot {
    Slot { folder: place.folder, name: place.name.to_owned(), file }
}
