//! The unsynced operations on one file, and the file that results if some of them reach the disk.

use std::ops::Range;
use std::sync::Arc;

use super::groups::Group;
use super::{Contents, Granularity, Old, PageState, Resize, truncated};
use crate::operation::{Fate, Operation, OperationKind};
use crate::page::{PAGE, Page, bytes_of, sectors, within_page};
use crate::ranges::Ranges;
use crate::shared_map::SharedMap;
use crate::volume::FileId;

/// The pages that a file has on the disk.
#[derive(Debug, Clone)]
pub(crate) struct DurablePages(SharedMap<Page>);

impl Contents {
    /// Adds the unsynced operations on this file to a list. Their dependencies are indices in that list.
    pub(crate) fn list_operations(
        &self,
        file: FileId,
        path: &Arc<str>,
        granularity: Granularity,
        list: &mut Vec<Operation>,
    ) {
        let mut push = |kind: OperationKind, number: u64, sectors: u8, requires: &[Option<usize>]| {
            let requires = requires.iter().flatten().copied().collect();
            list.push(Operation { file, path: Arc::clone(path), kind, number, requires, sectors });
            Some(list.len() - 1)
        };
        let mut resize = None;
        if let Some(Resize { length, op_number }) = self.truncation {
            resize = push(OperationKind::Truncate { length }, op_number, 0, &[]);
        }
        if let Some(Resize { length, op_number }) = self.extension {
            resize = push(OperationKind::Extend { length }, op_number, 0, &[resize]);
        }
        let mut last_append = 0;
        for Group { first, last, op_number } in self.groups(granularity) {
            let written =
                written_range(first.number, first.old).start..written_range(last.number, last.old).end;
            let overwritten = written.start..written.end.min(self.length_set());
            let appended = written.start.max(self.length_set())..written.end;
            let is_one_page = first.number == last.number;
            // A group cannot be torn.
            let sectors_of = |range| if is_one_page { self.changed_sectors(first.old, range) } else { 0 };
            let changed = sectors_of(&overwritten);
            let mut overwrite = None;
            if changed != 0 || (!is_one_page && !overwritten.is_empty()) {
                let requires = if self.length_min() < overwritten.end { resize } else { None };
                overwrite = push(
                    OperationKind::Write { range: overwritten.clone() },
                    op_number,
                    changed,
                    &[requires],
                );
            }
            if !appended.is_empty() {
                let changed = sectors_of(&appended);
                push(OperationKind::Append { range: appended }, op_number, changed, &[resize, overwrite]);
                last_append = last_append.max(op_number);
            }
        }
        if self.length_set() < self.length {
            let newest = self.unsynced.last_key_value().map_or(0, |(_, old)| old.op_number);
            push(OperationKind::Grow { length: self.length }, last_append.max(newest), 0, &[resize]);
        }
    }

    /// Whether the file was truncated before the operation `op_number`, and has had a shorter `length` then than it has on the disk.
    pub(crate) fn was_rewritten_shorter(&self, op_number: u64, length: u64) -> bool {
        self.truncation.is_some_and(|truncation| {
            truncation.op_number < op_number && (truncation.length + 1..self.length_synced).contains(&length)
        })
    }

    /// The written ranges that no sync will write, because one has failed.
    pub(crate) fn forgotten(&self) -> impl Iterator<Item = Range<u64>> {
        let forgotten = self.unsynced.iter().filter(|(_, old)| old.state == PageState::Forgotten);
        forgotten.map(|(number, old)| written_range(*number, old))
    }

    pub(crate) fn durable_pages(&self) -> DurablePages {
        let mut pages = self.pages.clone();
        let end = self.length_synced.div_ceil(PAGE);
        pages.splice(&(end..=u64::MAX), &SharedMap::default());
        for (number, old) in self.unsynced.range(..end) {
            pages.set(*number, old.page.clone());
        }
        DurablePages(pages)
    }

    /// Loses everything that is not durable, except for these operations. `durable` is the result of [`Contents::durable_pages`].
    pub(crate) fn lose_power(&mut self, durable: DurablePages, arrived: &[(&OperationKind, Fate)]) {
        let written = std::mem::replace(&mut self.pages, durable.0);
        let unsynced = std::mem::take(&mut self.unsynced);
        let truncation = self.truncation.take();
        let is_truncated = arrived.iter().any(|(kind, _)| matches!(kind, OperationKind::Truncate { .. }));
        self.length = match truncation {
            Some(truncation) if is_truncated => truncation.length,
            _ => shrunk_length(arrived).unwrap_or(self.length_synced),
        };
        self.pages.splice(&(self.length.div_ceil(PAGE)..=u64::MAX), &SharedMap::default());
        let last = self.length / PAGE;
        if let Some(old) = unsynced.get(&last) {
            self.pages.set(last, truncated(old.page.clone(), last, self.length));
        }
        let mut whole_pages = Ranges::default();
        for (kind, fate) in arrived {
            match kind {
                OperationKind::Extend { length } | OperationKind::Grow { length } => {
                    self.length = self.length.max(*length);
                }
                OperationKind::Write { range } | OperationKind::Append { range } => {
                    let numbers = range.start / PAGE..range.end.div_ceil(PAGE);
                    let is_group = numbers.start + 1 < numbers.end;
                    if *fate == Fate::Kept && (is_group || range.end - range.start == PAGE) {
                        whole_pages.insert(numbers);
                    } else {
                        self.copy_sectors(written.get(numbers.start), range, *fate);
                    }
                    self.length = self.length.max(range.end);
                }
                OperationKind::Name(_)
                | OperationKind::Truncate { .. }
                | OperationKind::Shrink { .. }
                | OperationKind::Attributes => {}
            }
        }
        for numbers in whole_pages.to_vec() {
            self.pages.splice(&(numbers.start..=numbers.end - 1), &written);
        }
        self.extension = None;
        self.length_synced = self.length;
    }

    fn copy_sectors(&mut self, from: Option<&Page>, range: &Range<u64>, fate: Fate) {
        let number = range.start / PAGE;
        for (_, part) in sectors(range.clone()).filter(|(index, _)| fate.keeps_sector(*index)) {
            let bytes = within_page(number, &part);
            self.page_mut(number)[bytes.clone()].copy_from_slice(&bytes_of(from)[bytes]);
        }
    }

    /// One bit for each sector in which a range of one page differs from what the disk would have without the write.
    fn changed_sectors(&self, old: &Old, range: &Range<u64>) -> u8 {
        let number = range.start / PAGE;
        let before = truncated(old.page.clone(), number, self.length_min());
        let before = bytes_of(before.as_ref());
        let after = bytes_of(self.pages.get(number));
        let mut changed = 0;
        for (index, part) in sectors(range.clone()) {
            let bytes = within_page(number, &part);
            if before[bytes.clone()] != after[bytes] {
                changed |= 1 << index;
            }
        }
        changed
    }
}

fn shrunk_length(arrived: &[(&OperationKind, Fate)]) -> Option<u64> {
    arrived
        .iter()
        .find_map(|(kind, _)| if let OperationKind::Shrink { length } = kind { Some(*length) } else { None })
}

fn written_range(number: u64, old: &Old) -> Range<u64> {
    number * PAGE + old.written.start as u64..number * PAGE + old.written.end as u64
}
