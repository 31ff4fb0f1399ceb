//! Whether ext4 with its default options can produce a power loss.
//!
//! Ext4 is stricter than POSIX in three ways. It has one journal, so metadata reaches the disk in order, and a sync that commits the journal
//! takes all earlier metadata along. A new page becomes visible only when it is written completely. And a rename that replaces a file first
//! allocates the data of the new one (`auto_da_alloc`).
//!
//! Appends can leave zeros, even after such a rename: pages are allocated as unwritten extents, and converted after they are written.

use std::collections::{BTreeMap, BTreeSet};

use super::{Choice, Unsynced};
use crate::Ext4;
use crate::operation::{Fate, Operation, OperationKind};
use crate::page::PAGE;
use crate::volume::{Body, FileId};

impl Unsynced {
    /// Whether ext4 with its default options can do this.
    pub fn ext4(&self, choice: &Choice) -> Ext4 {
        let gone = self.files_without_a_name(choice);
        let is_visible = |operation: &Operation| {
            matches!(operation.kind, OperationKind::Name(_)) || !gone.contains(&operation.file)
        };
        let visible: Vec<(&Operation, Fate)> =
            self.with_fates(choice).filter(|(operation, _)| is_visible(operation)).collect();
        let reason = self
            .journal_out_of_order(&visible)
            .or_else(|| torn_new_page(&visible))
            .or_else(|| self.replacement_too_short(choice, &visible));
        reason.map_or(Ext4::Possible, |reason| Ext4::PosixOnly { reason })
    }

    /// The choices nearest to `choice` that ext4 can produce. Where its journal would be out of order, one has the earlier operations
    /// arrive and another loses the later ones.
    pub fn nearest_on_ext4(&self, choice: &Choice) -> Vec<Choice> {
        let committed = self.volume.journal_committed;
        let arrived = self
            .with_fates(choice)
            .filter(|(operation, fate)| is_journaled(operation) && *fate != Fate::Lost);
        let newest = arrived.map(|(operation, _)| operation.number).fold(committed, u64::max);
        let mut nearest = Vec::new();
        for journal_end in [newest, committed] {
            let mut ordered = self.with_journal_in_order(choice, journal_end);
            self.allocate_replacements(&mut ordered);
            for page_fate in [Fate::Lost, Fate::Kept] {
                let mut candidate = ordered.clone();
                for (index, (operation, fate)) in self.with_fates(&ordered).enumerate() {
                    if is_torn_new_page(operation, fate) {
                        self.set(&mut candidate, index, page_fate);
                    }
                }
                if !nearest.contains(&candidate) && self.ext4(&candidate) == Ext4::Possible {
                    nearest.push(candidate);
                }
            }
        }
        nearest
    }

    /// Keeps all metadata up to the operation with the number `journal_end`. After the first that is lost then, the journal has nothing.
    fn with_journal_in_order(&self, choice: &Choice, journal_end: u64) -> Choice {
        let mut ordered = choice.clone();
        let mut has_ended = false;
        for (index, operation) in self.operations.iter().enumerate() {
            if operation.is_metadata() && operation.number <= journal_end {
                self.set(&mut ordered, index, Fate::Kept);
            } else if has_ended && is_journaled(operation) {
                self.set(&mut ordered, index, Fate::Lost);
            }
            has_ended |= operation.is_metadata() && ordered.0[index] == Fate::Lost;
        }
        ordered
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

    fn journal_out_of_order(&self, operations: &[(&Operation, Fate)]) -> Option<String> {
        let (lost, _) =
            operations.iter().find(|(operation, fate)| operation.is_metadata() && *fate == Fate::Lost)?;
        if lost.number <= self.volume.journal_committed {
            return Some(format!("a later sync would have committed its journal, including {lost}"));
        }
        let (kept, _) = operations.iter().find(|(operation, fate)| {
            lost.number < operation.number && *fate != Fate::Lost && is_journaled(operation)
        })?;
        Some(format!("its journal has {lost} before {kept}"))
    }

    fn replacement_too_short(&self, choice: &Choice, operations: &[(&Operation, Fate)]) -> Option<String> {
        let mut lengths: BTreeMap<FileId, u64> = BTreeMap::new();
        for (operation, fate) in operations {
            let end = match &operation.kind {
                OperationKind::Append { range } => range.end,
                OperationKind::Grow { length } => *length,
                OperationKind::Name(_)
                | OperationKind::Truncate { .. }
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

fn torn_new_page(operations: &[(&Operation, Fate)]) -> Option<String> {
    let (torn, _) = operations.iter().find(|(operation, fate)| is_torn_new_page(operation, *fate))?;
    Some(format!("a new page becomes visible only when it is complete, so {torn} cannot be torn"))
}

fn is_torn_new_page(operation: &Operation, fate: Fate) -> bool {
    matches!(fate, Fate::Torn { .. })
        && matches!(&operation.kind, OperationKind::Append { range } if range.start % PAGE == 0)
}

/// Whether it can arrive only with a commit of the journal. An overwrite needs none.
fn is_journaled(operation: &Operation) -> bool {
    !matches!(operation.kind, OperationKind::Write { .. })
}
