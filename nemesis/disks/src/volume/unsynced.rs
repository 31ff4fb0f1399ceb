//! What a power loss can leave: the unsynced operations of a volume, a choice of their fates, and the resulting state.
//!
//! Any choice is possible that respects the dependencies of the operations. Those are the ones that every real file system keeps, so that a
//! rename is atomic, no file is orphaned, and data never appears in a part of a file that does not exist yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use nemesis_policy::disk::NameChange;

use super::{Body, FileId, Volume};
use crate::contents::{DurablePages, Granularity};
use crate::operation::{Fate, Operation, OperationKind};

mod describe;
mod draw;
mod file_systems;

/// The unsynced operations of a volume at one moment.
#[derive(Debug, Clone)]
pub struct Unsynced {
    volume: Volume,
    operations: Vec<Operation>,
    /// For each operation, those that require it.
    required_by: Vec<Vec<usize>>,
    /// The durable pages of the files with large writes, which all states share.
    durable: BTreeMap<FileId, DurablePages>,
}

/// A fate for each operation of an [`Unsynced`]. It always respects their dependencies.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Choice(Vec<Fate>);

impl Choice {
    /// The fates, in the order of [`Unsynced::operations`].
    pub fn fates(&self) -> &[Fate] {
        &self.0
    }
}

impl Volume {
    /// The operations that a power loss could lose now. The cost does not depend on the amount of synced data.
    pub fn unsynced(&self) -> Unsynced {
        self.list_unsynced(Granularity::Pages)
    }

    /// Like [`Volume::unsynced`], but if a file has more than 1,024 dirty pages, most of its operations stand for a group of pages. The
    /// cost of a [state](Unsynced::state) then does not depend on the size of a write.
    pub fn unsynced_in_groups(&self) -> Unsynced {
        self.list_unsynced(Granularity::Groups)
    }

    fn list_unsynced(&self, granularity: Granularity) -> Unsynced {
        let mut operations = self.name_operations();
        let mut durable = BTreeMap::new();
        let losing_a_name: BTreeSet<FileId> =
            self.pending.iter().flat_map(|change| change.concerned()).collect();
        for id in &self.unsynced_files {
            let Ok(file) = self.file(*id) else { continue };
            if let Body::File(contents) = &file.body
                && contents.is_large_write()
            {
                durable.insert(*id, contents.durable_pages());
            }
            let Some(path) = self.path(*id) else { continue };
            if file.names == 0 && !losing_a_name.contains(id) {
                continue;
            }
            let path = Arc::from(path);
            if let Body::File(contents) = &file.body {
                contents.list_operations(*id, &path, granularity, &mut operations);
                operations.extend(self.logged_length(*id, &path));
            }
            if let Some(synced) = &file.attributes_synced {
                let kind = OperationKind::Attributes;
                let number = synced.op_number;
                operations.push(Operation {
                    file: *id,
                    path,
                    kind,
                    number,
                    requires: Vec::new(),
                    sectors: 0,
                });
            }
        }
        let operations = oldest_first(operations);
        let mut required_by = vec![Vec::new(); operations.len()];
        for (index, operation) in operations.iter().enumerate() {
            for required in &operation.requires {
                required_by[*required].push(index);
            }
        }
        Unsynced { volume: self.clone(), operations, required_by, durable }
    }

    /// When btrfs persists the new name of a file, it logs the length of the file, but not its data (`logged_inode_size`).
    fn logged_length(&self, id: FileId, path: &Arc<str>) -> Option<Operation> {
        let renamed = self.file(id).ok()?.renamed.as_ref()?;
        let is_pending = self
            .pending
            .iter()
            .any(|change| change.number == renamed.op_number && change.kind != NameChange::Unlink);
        (!is_pending && self.contents(id).ok()?.was_rewritten_shorter(renamed.op_number, renamed.length))
            .then(|| Operation {
                file: id,
                path: Arc::clone(path),
                kind: OperationKind::Shrink { length: renamed.length },
                number: renamed.op_number,
                requires: Vec::new(),
                sectors: 0,
            })
    }
}

impl Unsynced {
    /// The operations, oldest first.
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Whether listing the operations has taken time in proportion to the size of a large write.
    pub fn has_large_write(&self) -> bool {
        !self.durable.is_empty()
    }

    /// The choice in which only what was synced survives.
    pub fn all_lost(&self) -> Choice {
        Choice(vec![Fate::Lost; self.operations.len()])
    }

    /// The choice in which every operation reaches the disk.
    pub fn all_kept(&self) -> Choice {
        Choice(vec![Fate::Kept; self.operations.len()])
    }

    /// Sets the fate of one operation. If any of it arrives, what it requires is kept. Unless all of it arrives, what requires it is lost.
    /// A tear that includes all or none of its [sectors](Operation::sectors) keeps or loses it.
    ///
    /// # Panics
    /// If there is no such operation.
    pub fn set(&self, choice: &mut Choice, index: usize, fate: Fate) {
        let changed = self.operations[index].sectors;
        let fate = match fate {
            Fate::Torn { sectors } if sectors & changed == 0 => Fate::Lost,
            Fate::Torn { sectors } if sectors & changed == changed => Fate::Kept,
            Fate::Torn { sectors } => Fate::Torn { sectors: sectors & changed },
            Fate::Lost | Fate::Kept => fate,
        };
        choice.0[index] = fate;
        if fate != Fate::Lost {
            spread(choice, index, Fate::Kept, |index| &self.operations[index].requires);
        }
        if fate != Fate::Kept {
            spread(choice, index, Fate::Lost, |index| &self.required_by[index]);
        }
    }

    /// The volume after this power loss. All of it is durable, and no file is open. It shares all untouched data with the original.
    pub fn state(&self, choice: &Choice) -> Volume {
        let mut volume = self.volume.clone();
        let mut names = BTreeSet::new();
        let mut arrived: BTreeMap<FileId, Vec<(&OperationKind, Fate)>> = BTreeMap::new();
        for (operation, fate) in self.with_fates(choice).filter(|(_, fate)| *fate != Fate::Lost) {
            if let OperationKind::Name(_) = operation.kind {
                names.insert(operation.number);
            } else {
                arrived.entry(operation.file).or_default().push((&operation.kind, fate));
            }
        }
        for file in std::mem::take(&mut volume.unsynced_files) {
            volume.revert_file(file, self.durable.get(&file), arrived.get(&file).map_or(&[], Vec::as_slice));
        }
        volume.revert_names(&names);
        volume.close_all();
        volume.journals.begin_transaction();
        volume
    }

    fn with_fates<'a>(&'a self, choice: &'a Choice) -> impl Iterator<Item = (&'a Operation, Fate)> {
        assert_eq!(choice.0.len(), self.operations.len(), "the choice is for other operations");
        self.operations.iter().zip(choice.0.iter().copied())
    }

    /// Whether the change of a name with this number is durable or reaches the disk.
    fn keeps_name_change(&self, choice: &Choice, number: u64) -> bool {
        let first = self.operations.partition_point(|operation| operation.number < number);
        self.operations
            .get(first)
            .filter(|operation| matches!(operation.kind, OperationKind::Name(_)))
            .is_none_or(|operation| operation.number != number || choice.0[first] == Fate::Kept)
    }
}

/// Gives `fate` to all operations that can be reached from `start`.
fn spread<'a>(choice: &mut Choice, start: usize, fate: Fate, neighbours: impl Fn(usize) -> &'a Vec<usize>) {
    let mut open = neighbours(start).clone();
    while let Some(index) = open.pop() {
        if choice.0[index] != fate {
            choice.0[index] = fate;
            open.extend(neighbours(index));
        }
    }
}

/// Sorts operations by their numbers, and adjusts their dependencies.
fn oldest_first(operations: Vec<Operation>) -> Vec<Operation> {
    let mut sorted: Vec<(usize, Operation)> = operations.into_iter().enumerate().collect();
    sorted.sort_by_key(|(_, operation)| operation.number);
    let mut new_indices = vec![0; sorted.len()];
    for (new_index, (old_index, _)) in sorted.iter().enumerate() {
        new_indices[*old_index] = new_index;
    }
    let mut operations: Vec<Operation> = sorted.into_iter().map(|(_, operation)| operation).collect();
    for required in operations.iter_mut().flat_map(|operation| &mut operation.requires) {
        *required = new_indices[*required];
    }
    operations
}
