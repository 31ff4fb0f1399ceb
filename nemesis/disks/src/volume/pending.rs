//! Changes of directory entries that are not durable yet.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::sync::Arc;

use nemesis_policy::disk::NameChange;

use super::{DirEntry, FileId, Volume};
use crate::operation::{Operation, OperationKind};

/// The most pending changes. Beyond that the oldest becomes durable, like the periodic commit of a real file system.
const PENDING_MAX: usize = 4096;

/// A change of entries, which becomes durable atomically.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) number: u64,
    pub(super) kind: NameChange,
    /// The path of the last slot, at the time of the change. `None` if it is hidden.
    path: Option<Arc<str>>,
    /// The files that are created, moved or removed. A file that a rename replaces is not among them.
    pub(super) files: Vec<FileId>,
    pub(super) slots: Vec<Slot>,
    /// Whether it is the first half of a move that was split. It gives its file another name, whatever the earlier ones were.
    is_split_link: bool,
}

/// An entry, before and after a change.
#[derive(Debug, Clone)]
pub(super) struct Slot {
    pub(super) directory: FileId,
    name: OsString,
    pub(super) before: Option<FileId>,
    pub(super) file: Option<FileId>,
}

impl Change {
    /// The files that get or lose a name.
    pub(super) fn concerned(&self) -> impl Iterator<Item = FileId> {
        self.slots.iter().flat_map(|slot| [slot.before, slot.file]).flatten()
    }
}

impl Slot {
    fn entry(&self) -> DirEntry<'_> {
        DirEntry { directory: self.directory, name: &self.name }
    }
}

impl Volume {
    /// The entry at `entry`, now and after it names `file`.
    pub(super) fn slot(&self, entry: DirEntry<'_>, file: Option<FileId>) -> Slot {
        Slot { directory: entry.directory, name: entry.name.to_owned(), before: self.find(entry).ok(), file }
    }

    /// Applies a change that is not durable yet.
    pub(super) fn change(&mut self, kind: NameChange, files: Vec<FileId>, slots: Vec<Slot>) {
        self.op_count += 1;
        let path = slots.last().and_then(|slot| self.entry_path(slot.entry())).map(Arc::from);
        let change = Change { number: self.op_count, kind, path, files, slots, is_split_link: false };
        change.concerned().for_each(|file| self.add_reference(file));
        change.slots.iter().for_each(|slot| self.enter(slot.entry(), slot.file));
        self.journal_change(&change);
        self.pending.push(Arc::new(change));
        if PENDING_MAX < self.pending.len() {
            let oldest = self.pending.remove(0);
            self.flush(&oldest);
        }
    }

    /// Drops a file that is deleted before its creation became durable. Otherwise a program with many short-lived files would exhaust the
    /// memory. Returns whether it was dropped.
    pub(super) fn undo_creation(&mut self, entry: DirEntry<'_>, file: FileId) -> bool {
        let concerns = |change: &Arc<Change>| {
            change.concerned().any(|other| other == file)
                || change.slots.iter().any(|slot| slot.directory == file)
        };
        let Some(index) = self.pending.iter().rposition(concerns) else { return false };
        let last = &self.pending[index];
        if last.kind != NameChange::Create || last.slots[0].entry() != entry {
            return false;
        }
        self.op_count += 1;
        let made = self.pending.remove(index);
        self.enter(entry, None);
        self.forget(&made);
        true
    }

    /// Makes the changes that `concerns` selects durable, with all that they depend on.
    pub(super) fn settle(&mut self, concerns: impl Fn(&Change) -> bool) {
        let mut is_due: Vec<bool> = self.pending.iter().map(|change| concerns(change)).collect();
        let Some(last_due) = is_due.iter().rposition(|is_due| *is_due) else { return };
        // From newest to oldest, because a change depends only on earlier ones.
        for (index, required) in self.dependencies(&self.pending[..=last_due]).into_iter().enumerate().rev() {
            if is_due[index] {
                required.into_iter().for_each(|required| is_due[required] = true);
            }
        }
        for (change, is_due) in std::mem::take(&mut self.pending).into_iter().zip(is_due) {
            if is_due {
                self.flush(&change);
            } else {
                self.pending.push(change);
            }
        }
    }

    /// Turns each move of a file into `directory` into a link and an unlink, if btrfs would persist only the link with that directory.
    pub(super) fn split_moves_into(&mut self, directory: FileId) {
        for index in (0..self.pending.len()).rev() {
            let change = Arc::clone(&self.pending[index]);
            let (NameChange::Rename { from }, [old, new]) = (&change.kind, &change.slots[..]) else {
                continue;
            };
            let file = change.files[0];
            let is_move_of_file =
                new.directory == directory && old.directory != directory && self.directory(file).is_err();
            if !is_move_of_file
                || self.journals.is_logged(&change)
                || self.is_new(file)
                || change.path.is_none()
            {
                continue;
            }
            let part = |kind, path, slot: &Slot| {
                Arc::new(Change {
                    number: change.number,
                    is_split_link: kind == NameChange::Link,
                    kind,
                    path,
                    files: vec![file],
                    slots: vec![slot.clone()],
                })
            };
            self.pending[index] = part(NameChange::Unlink, Some(from.as_str().into()), old);
            self.pending.insert(index, part(NameChange::Link, change.path.clone(), new));
        }
    }

    /// The pending changes that are not hidden, as operations.
    pub(super) fn name_operations(&self) -> Vec<Operation> {
        let mut operations = Vec::new();
        let mut indices: Vec<Option<usize>> = Vec::new();
        for (change, required) in self.pending.iter().zip(self.dependencies(&self.pending)) {
            let Some(path) = &change.path else {
                indices.push(None);
                continue;
            };
            indices.push(Some(operations.len()));
            operations.push(Operation {
                file: change.files[0],
                path: Arc::clone(path),
                kind: OperationKind::Name(change.kind.clone()),
                number: change.number,
                requires: required.into_iter().filter_map(|required| indices[required]).collect(),
                sectors: 0,
            });
        }
        operations
    }

    /// Makes the changes with these numbers durable, and undoes all others.
    pub(super) fn revert_names(&mut self, kept: &BTreeSet<u64>) {
        let (kept, lost): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.pending).into_iter().partition(|change| kept.contains(&change.number));
        kept.iter().for_each(|change| self.flush(change));
        for change in lost.iter().rev() {
            change.slots.iter().rev().for_each(|slot| self.enter(slot.entry(), slot.before));
            self.forget(change);
        }
    }

    /// For each of the `oldest` pending changes, the indices of the earlier ones that must be durable before it. These are:
    ///
    /// * the last change of each of its entries;
    /// * the last change of a name of each of its files, so that a file never loses its old name before it has a new one;
    ///   a split link needs none of its own file, so the next change needs both the link and the change before it;
    /// * the same for its directories, if they are new;
    /// * if it removes a directory, the changes that emptied it;
    /// * if it moves a directory, the last move of any directory, so that none becomes its own ancestor.
    fn dependencies(&self, oldest: &[Arc<Change>]) -> Vec<BTreeSet<usize>> {
        let mut last_of_entry: BTreeMap<FileId, BTreeMap<&OsStr, usize>> = BTreeMap::new();
        let mut last_of_file: BTreeMap<FileId, usize> = BTreeMap::new();
        let mut passed_over: BTreeMap<FileId, Vec<usize>> = BTreeMap::new();
        let mut last_directory_move = None;
        let mut created = BTreeSet::new();
        let mut dependencies = Vec::new();
        for (index, change) in oldest.iter().enumerate() {
            let mut required = BTreeSet::new();
            for slot in &change.slots {
                required.extend(last_of_entry.entry(slot.directory).or_default().insert(&slot.name, index));
                if created.contains(&slot.directory) {
                    required.extend(last_of_file.get(&slot.directory));
                }
            }
            if change.kind == NameChange::Create {
                created.insert(change.files[0]);
            }
            for file in change.concerned() {
                let last = last_of_file.insert(file, index);
                if change.is_split_link && file == change.files[0] {
                    passed_over.entry(file).or_default().extend(last);
                } else {
                    required.extend(last.into_iter().chain(passed_over.remove(&file).unwrap_or_default()));
                }
                let is_removed = change.slots.iter().all(|slot| slot.file != Some(file));
                if is_removed && let Some(entries) = last_of_entry.get(&file) {
                    required.extend(entries.values());
                }
            }
            let is_move = matches!(change.kind, NameChange::Rename { .. } | NameChange::Exchange { .. });
            if is_move && change.files.iter().any(|file| self.directory(*file).is_ok()) {
                required.extend(last_directory_move.replace(index));
            }
            required.remove(&index);
            dependencies.push(required);
        }
        dependencies
    }

    /// Changes a current entry.
    fn enter(&mut self, entry: DirEntry<'_>, id: Option<FileId>) {
        if let Some(id) = id
            && let Ok(file) = self.file_mut(id)
        {
            file.references += 1;
            file.names += 1;
            entry.name.clone_into(&mut file.name);
            file.parent = Some(entry.directory);
        }
        let is_directory = |file: Option<FileId>| file.is_some_and(|file| self.directory(file).is_ok());
        let added = u32::from(is_directory(id));
        let removed = u32::from(is_directory(self.find(entry).ok()));
        let Ok(directory) = self.directory_mut(entry.directory) else { return };
        directory.subdirectories = directory.subdirectories + added - removed;
        let before = directory.set(entry.name, id);
        if let Some(before) = before {
            self.drop_name(before, entry);
        }
    }

    fn drop_name(&mut self, id: FileId, entry: DirEntry<'_>) {
        let Ok(file) = self.file_mut(id) else { return };
        file.names -= 1;
        let needs_another_name =
            0 < file.names && file.parent == Some(entry.directory) && file.name == entry.name;
        if needs_another_name
            && let Some((directory, name)) = self.any_entry_of(id)
            && let Ok(file) = self.file_mut(id)
        {
            file.parent = Some(directory);
            file.name = name;
        }
        self.drop_reference(id);
    }

    /// Searches all directories for a name of a file.
    fn any_entry_of(&self, file: FileId) -> Option<(FileId, OsString)> {
        self.files.iter().find_map(|(id, _)| {
            let (name, _) =
                self.directory(FileId(id)).ok()?.entries().into_iter().find(|(_, other)| *other == file)?;
            Some((FileId(id), name.clone()))
        })
    }

    /// Makes a change durable.
    fn flush(&mut self, change: &Change) {
        // Each durable entry counts as a reference.
        change.slots.iter().filter_map(|slot| slot.file).for_each(|file| self.add_reference(file));
        change.slots.iter().filter_map(|slot| slot.before).for_each(|file| self.drop_reference(file));
        self.forget(change);
        if change.path.is_some() {
            self.journals.commit_up_to(change.number);
        }
    }

    fn forget(&mut self, change: &Change) {
        self.journals.forget(change);
        change.concerned().for_each(|file| self.drop_reference(file));
    }
}
