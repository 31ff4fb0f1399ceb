//! Which of ext4, XFS and btrfs can produce a power loss with their default options.
//!
//! Each keeps what its [journal](crate::volume::journals) has persisted. The remaining metadata reaches the disk in order, and a new page
//! becomes visible only when it is complete. They differ in this:
//!
//! * On ext4, a file can have the length of its appends without their data, because pages are allocated as unwritten extents. A rename
//!   that replaces a file first allocates the data of the new one (`auto_da_alloc`).
//! * XFS and btrfs set the length only after they have written the last page.
//! * Btrfs overwrites nothing in place. So no page is torn, and an overwrite needs a commit as metadata does. With a new name, it
//!   logs the length of a file, but not its data.

use std::collections::{BTreeMap, BTreeSet};

use nemesis_policy::disk::{Ext4, LinuxFileSystem};

use super::{Choice, Unsynced};
use crate::operation::{Fate, Operation, OperationKind};
use crate::page::PAGE;
use crate::volume::{Body, FileId};

impl Unsynced {
    /// Whether ext4 with its default options can do this.
    pub fn ext4(&self, choice: &Choice) -> Ext4 {
        self.objection(LinuxFileSystem::Ext4, choice)
            .map_or(Ext4::Possible, |reason| Ext4::PosixOnly { reason })
    }

    /// The file systems that can do this.
    pub fn file_systems(&self, choice: &Choice) -> Vec<LinuxFileSystem> {
        LinuxFileSystem::ALL
            .into_iter()
            .filter(|file_system| self.is_possible_on(*file_system, choice))
            .collect()
    }

    pub fn is_possible_on(&self, file_system: LinuxFileSystem, choice: &Choice) -> bool {
        self.objection(file_system, choice).is_none()
    }

    /// `choice` if the model of the volume allows it, and otherwise the most similar choice that the model allows.
    pub(crate) fn within_model(&self, choice: Choice) -> Choice {
        let Some(members) = self.volume.file_system.members() else { return choice };
        if members.iter().any(|member| self.is_possible_on(*member, &choice)) {
            return choice;
        }
        let distance =
            |other: &Choice| other.0.iter().zip(&choice.0).filter(|(one, other)| one != other).count();
        let nearest = members.iter().flat_map(|member| self.nearest_on(*member, &choice));
        nearest.min_by_key(distance).unwrap_or_else(|| self.all_kept())
    }

    /// Why `file_system` cannot do this.
    fn objection(&self, file_system: LinuxFileSystem, choice: &Choice) -> Option<String> {
        let gone = self.files_without_a_name(choice);
        let is_visible = |operation: &Operation| {
            matches!(operation.kind, OperationKind::Name(_)) || !gone.contains(&operation.file)
        };
        let visible: Vec<(&Operation, Fate)> =
            self.with_fates(choice).filter(|(operation, _)| is_visible(operation)).collect();
        out_of_order(file_system, &self.persisted(file_system), &visible)
            .or_else(|| torn_atomic_page(file_system, &visible))
            .or_else(|| match file_system {
                LinuxFileSystem::Ext4 => self.replacement_too_short(choice, &visible),
                LinuxFileSystem::Xfs | LinuxFileSystem::Btrfs => {
                    let growth = self
                        .growths_without_data(choice)
                        .map(|index| &self.operations[index])
                        .find(|it| is_visible(it))?;
                    Some(format!("it writes the data before {growth}"))
                }
            })
    }

    /// The choices nearest to `choice` that `file_system` can produce. Where its journal would be out of order, one has the earlier
    /// operations arrive and another loses the later ones.
    pub fn nearest_on(&self, file_system: LinuxFileSystem, choice: &Choice) -> Vec<Choice> {
        let persisted = self.persisted(file_system);
        let arrived = self
            .with_fates(choice)
            .filter(|(operation, fate)| is_journaled(file_system, operation) && *fate != Fate::Lost);
        let newest = arrived.map(|(operation, _)| operation.number).max().unwrap_or(0);
        let mut nearest = Vec::new();
        // The length of a file that has replaced another may be that of a later write, and then needs all of the journal.
        for journal_end in [newest, 0, u64::MAX] {
            if journal_end == u64::MAX && !nearest.is_empty() {
                break;
            }
            let is_durable = |number| number <= journal_end || persisted.contains(&number);
            let ordered = self.with_journal_in_order(file_system, choice, is_durable);
            for page_fate in [Fate::Lost, Fate::Kept] {
                let mut candidate = ordered.clone();
                for (index, (operation, fate)) in self.with_fates(&ordered).enumerate() {
                    if is_torn_atomic_page(file_system, operation, fate) {
                        self.set(&mut candidate, index, page_fate);
                    }
                }
                self.correct_lengths(file_system, &mut candidate);
                if !nearest.contains(&candidate) && self.is_possible_on(file_system, &candidate) {
                    nearest.push(candidate);
                }
            }
        }
        nearest
    }

    /// The numbers of the operations on metadata that `file_system` has persisted already.
    fn persisted(&self, file_system: LinuxFileSystem) -> BTreeSet<u64> {
        let journals = &self.volume.journals;
        let mut durable = self.all_lost();
        for (index, operation) in self.operations.iter().enumerate() {
            let is_in_journal = match file_system {
                LinuxFileSystem::Ext4 => operation.number <= journals.ext4,
                LinuxFileSystem::Xfs => operation.number <= journals.xfs,
                LinuxFileSystem::Btrfs => journals.btrfs.contains(&operation.number),
            };
            if is_in_journal && operation.is_metadata() {
                self.set(&mut durable, index, Fate::Kept);
            }
        }
        self.with_fates(&durable)
            .filter(|(_, fate)| *fate == Fate::Kept)
            .map(|(operation, _)| operation.number)
            .collect()
    }

    /// Keeps the metadata whose number `is_durable`. After the first that is lost then, the journal has nothing else.
    fn with_journal_in_order(
        &self,
        file_system: LinuxFileSystem,
        choice: &Choice,
        is_durable: impl Fn(u64) -> bool,
    ) -> Choice {
        let mut ordered = choice.clone();
        let mut has_ended = false;
        for (index, operation) in self.operations.iter().enumerate() {
            if operation.is_metadata() && is_durable(operation.number) {
                self.set(&mut ordered, index, Fate::Kept);
            } else if has_ended && is_journaled(file_system, operation) {
                self.set(&mut ordered, index, Fate::Lost);
            }
            has_ended |= operation.is_metadata() && ordered.0[index] == Fate::Lost;
        }
        ordered
    }

    fn correct_lengths(&self, file_system: LinuxFileSystem, choice: &mut Choice) {
        match file_system {
            LinuxFileSystem::Ext4 => self.allocate_replacements(choice),
            LinuxFileSystem::Xfs | LinuxFileSystem::Btrfs => {
                for index in Vec::from_iter(self.growths_without_data(choice)) {
                    self.set(choice, index, Fate::Lost);
                }
            }
        }
    }

    /// The indices of the growths that arrive without the last page of their file.
    fn growths_without_data<'a>(&'a self, choice: &'a Choice) -> impl Iterator<Item = usize> {
        let mut lost_ends = BTreeSet::new();
        for (operation, fate) in self.with_fates(choice) {
            if let (OperationKind::Append { range }, Fate::Lost) = (&operation.kind, fate) {
                lost_ends.insert((operation.file, range.end));
            }
        }
        self.with_fates(choice).enumerate().filter_map(move |(index, (operation, fate))| {
            let OperationKind::Grow { length } = operation.kind else { return None };
            (fate == Fate::Kept && lost_ends.contains(&(operation.file, length))).then_some(index)
        })
    }

    /// Gives each file that has replaced another the length that it had then. Data that is lost reads as zeros.
    fn allocate_replacements(&self, choice: &mut Choice) {
        for (index, operation) in self.operations.iter().enumerate() {
            let renamed = self.volume.file(operation.file).ok().and_then(|file| file.renamed.as_ref());
            let has_replaced = renamed.is_some_and(|renamed| {
                renamed.has_replaced && self.keeps_name_change(choice, renamed.op_number)
            });
            if has_replaced && matches!(operation.kind, OperationKind::Grow { .. }) {
                self.set(choice, index, Fate::Kept);
            }
        }
    }

    /// The files that do not survive, among those that get or lose a name.
    fn files_without_a_name(&self, choice: &Choice) -> BTreeSet<FileId> {
        let mut names: BTreeMap<FileId, i64> = BTreeMap::new();
        for change in &self.volume.pending {
            let undone = i64::from(!self.keeps_name_change(choice, change.number));
            for slot in &change.slots {
                for (file, difference) in [(slot.before, undone), (slot.file, -undone)] {
                    let Some(file) = file else { continue };
                    let current = self.volume.file(file).map_or(0, |file| i64::from(file.names));
                    *names.entry(file).or_insert(current) += difference;
                }
            }
        }
        names.into_iter().filter(|(_, names)| *names <= 0).map(|(file, _)| file).collect()
    }

    fn replacement_too_short(&self, choice: &Choice, operations: &[(&Operation, Fate)]) -> Option<String> {
        let mut lengths: BTreeMap<FileId, u64> = BTreeMap::new();
        for (operation, fate) in operations {
            let end = match &operation.kind {
                OperationKind::Append { range } => range.end,
                OperationKind::Grow { length } => *length,
                OperationKind::Name(_)
                | OperationKind::Truncate { .. }
                | OperationKind::Shrink { .. }
                | OperationKind::Extend { .. }
                | OperationKind::Write { .. }
                | OperationKind::Attributes => continue,
            };
            let length = lengths.entry(operation.file).or_default();
            if *fate != Fate::Lost {
                *length = end.max(*length);
            }
        }
        lengths.into_iter().find_map(|(id, appended_to)| {
            let file = self.volume.file(id).ok()?;
            let renamed = file.renamed.as_ref()?;
            let Body::File(contents) = &file.body else { return None };
            let is_too_short = appended_to.max(contents.length_set()) < renamed.length.min(contents.length());
            if !(renamed.has_replaced && is_too_short && self.keeps_name_change(choice, renamed.op_number)) {
                return None;
            }
            let from = &renamed.from;
            Some(format!("it allocates the data of `{from}` before a rename replaces another file with it"))
        })
    }
}

fn out_of_order(
    file_system: LinuxFileSystem,
    persisted: &BTreeSet<u64>,
    operations: &[(&Operation, Fate)],
) -> Option<String> {
    let mut all_lost =
        operations.iter().filter(|(operation, fate)| operation.is_metadata() && *fate == Fate::Lost);
    if let Some((lost, _)) = all_lost.clone().find(|(lost, _)| persisted.contains(&lost.number)) {
        return Some(format!("a later sync would have committed its journal, including {lost}"));
    }
    let (lost, _) = all_lost.next()?;
    let (kept, _) = operations.iter().find(|(operation, fate)| {
        let needs_commit = is_journaled(file_system, operation) && !persisted.contains(&operation.number);
        lost.number < operation.number && *fate != Fate::Lost && needs_commit
    })?;
    Some(format!("its journal has {lost} before {kept}"))
}

fn torn_atomic_page(file_system: LinuxFileSystem, operations: &[(&Operation, Fate)]) -> Option<String> {
    let (torn, _) =
        operations.iter().find(|(operation, fate)| is_torn_atomic_page(file_system, operation, *fate))?;
    Some(format!("a new page becomes visible only when it is complete, so {torn} cannot be torn"))
}

fn is_torn_atomic_page(file_system: LinuxFileSystem, operation: &Operation, fate: Fate) -> bool {
    let is_new_page = matches!(&operation.kind, OperationKind::Append { range } if range.start % PAGE == 0);
    matches!(fate, Fate::Torn { .. }) && (is_new_page || file_system == LinuxFileSystem::Btrfs)
}

/// Whether it can arrive only with a commit of the journal. An overwrite in place needs none.
fn is_journaled(file_system: LinuxFileSystem, operation: &Operation) -> bool {
    match operation.kind {
        OperationKind::Write { .. } => file_system == LinuxFileSystem::Btrfs,
        OperationKind::Shrink { .. } => false,
        _ => true,
    }
}
