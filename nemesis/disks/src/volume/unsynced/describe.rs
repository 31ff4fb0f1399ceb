//! Turns a choice into the description of a power loss.

use std::collections::BTreeMap;
use std::ops::Range;

use nemesis_policy::disk::{FileLoss, NameChange, NameLoss, PowerLoss, Truncation};

use super::{Choice, Unsynced};
use crate::operation::{Fate, Operation, OperationKind};
use crate::page::sectors;
use crate::ranges::Ranges;
use crate::volume::{FileId, Volume};

/// The most files, names, and ranges of one list that a description holds. It counts the others.
const LISTED_MAX: usize = 64;

impl Unsynced {
    /// Describes this power loss. The calls in flight are left for the caller to add.
    pub fn describe(&self, choice: &Choice) -> PowerLoss {
        let state = self.state(choice);
        let mut names = Vec::new();
        let mut by_file: BTreeMap<FileId, Vec<(&Operation, Fate)>> =
            self.volume.unsynced_files.iter().map(|file| (*file, Vec::new())).collect();
        for (operation, fate) in self.with_fates(choice) {
            match &operation.kind {
                OperationKind::Name(NameChange::Create | NameChange::Link) if fate == Fate::Kept => {}
                OperationKind::Name(change) => names.push(NameLoss {
                    path: operation.path.to_string(),
                    change: change.clone(),
                    is_kept: fate == Fate::Kept,
                }),
                _ => by_file.entry(operation.file).or_default().push((operation, fate)),
            }
        }
        let mut files: Vec<FileLoss> = by_file
            .iter()
            .filter_map(|(file, operations)| self.describe_file(*file, operations, choice, &state))
            .filter(|file| !file.is_intact() || file.truncation.is_some())
            .collect();
        // What was lost matters more than what arrived.
        let excess = names.len().saturating_sub(LISTED_MAX);
        let kept_omitted = names.extract_if(.., |name| name.is_kept).take(excess).count() as u64;
        let omitted = kept_omitted + keep_last(&mut files) + keep_last(&mut names);
        let unsynced_operations = self.operations.len() as u64;
        PowerLoss {
            in_flight: Vec::new(),
            files,
            names,
            omitted,
            unsynced_operations,
            ext4: self.ext4(choice),
            file_systems: Some(self.file_systems(choice)),
        }
    }

    /// `None` if the file does not survive.
    fn describe_file(
        &self,
        id: FileId,
        operations: &[(&Operation, Fate)],
        choice: &Choice,
        state: &Volume,
    ) -> Option<FileLoss> {
        let renamed = self.volume.file(id).ok()?.renamed.as_ref();
        let renamed = renamed.filter(|renamed| self.keeps_name_change(choice, renamed.op_number));
        let mut loss = FileLoss {
            path: state.path(id)?,
            renamed_from: renamed.map(|renamed| renamed.from.clone()),
            length_before: self.volume.length(id).unwrap_or(0),
            length_after: state.length(id).unwrap_or(0),
            ..FileLoss::default()
        };
        let mut damage = Damage::default();
        for range in self.volume.contents(id).into_iter().flat_map(|contents| contents.forgotten()) {
            damage.lost.insert(range.clone());
            damage.after_failed_sync.insert(range);
        }
        for (operation, fate) in operations {
            match &operation.kind {
                OperationKind::Truncate { length } => {
                    loss.truncation = Some(Truncation { length: *length, is_kept: *fate == Fate::Kept });
                }
                OperationKind::Attributes => loss.lost_attributes = *fate == Fate::Lost,
                OperationKind::Write { range } | OperationKind::Append { range } => {
                    damage.add(operation, range, *fate);
                }
                OperationKind::Name(_)
                | OperationKind::Extend { .. }
                | OperationKind::Grow { .. }
                | OperationKind::Shrink { .. } => {}
            }
        }
        // After a lost truncation, the old bytes are in the place of the appended ones.
        let has_old_bytes = loss.truncation.is_some_and(|truncation| !truncation.is_kept);
        damage.zeros.remove(if has_old_bytes { 0 } else { loss.length_after }..u64::MAX);
        loss.lost = damage.lost.to_vec();
        loss.torn = damage.torn.to_vec();
        loss.zeros = damage.zeros.to_vec();
        loss.after_failed_sync = damage.after_failed_sync.to_vec();
        let lists = [&mut loss.lost, &mut loss.torn, &mut loss.zeros, &mut loss.after_failed_sync];
        loss.ranges_omitted = lists.into_iter().map(keep_last).sum();
        Some(loss)
    }
}

/// The ranges of a [`FileLoss`], while they are collected.
#[derive(Debug, Default)]
struct Damage {
    lost: Ranges,
    torn: Ranges,
    zeros: Ranges,
    after_failed_sync: Ranges,
}

impl Damage {
    fn add(&mut self, operation: &Operation, range: &Range<u64>, fate: Fate) {
        match fate {
            Fate::Kept => {}
            Fate::Lost => self.lose(operation, range.clone()),
            Fate::Torn { sectors: arrived } => {
                self.torn.insert(range.clone());
                let missing = operation.sectors & !arrived;
                for (_, part) in sectors(range.clone()).filter(|(index, _)| missing & (1 << index) != 0) {
                    self.lose(operation, part);
                }
            }
        }
    }

    fn lose(&mut self, operation: &Operation, range: Range<u64>) {
        if matches!(operation.kind, OperationKind::Append { .. }) {
            self.zeros.insert(range.clone());
        }
        self.lost.insert(range);
    }
}

/// Shortens a list to its newest entries, and returns how many were removed.
fn keep_last<T>(list: &mut Vec<T>) -> u64 {
    list.drain(..list.len().saturating_sub(LISTED_MAX)).count() as u64
}
