//! The contents of a file, and which parts of them are durable.
//!
//! A file consists of pages. The first change to a page after an fsync saves the old page. An fsync discards the saved pages, and a power
//! loss chooses between them and the current ones. Pages that were never written are holes.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use nemesis_policy::disk::PAGE_BYTES;

use crate::page::{PAGE, Page, Piece, bytes_of, pieces, within_page};
use crate::ranges::Ranges;
use crate::shared_map::{SharedMap, hash_of};

mod groups;
mod unsynced;

pub(crate) use groups::Granularity;
pub(crate) use unsynced::DurablePages;

/// The contents of a file, and which parts of them are durable.
#[derive(Debug, Clone, Default)]
pub(crate) struct Contents {
    length: u64,
    pages: SharedMap<Page>,
    /// The numbers of the pages that `fallocate` has reserved.
    reserved: Ranges,
    /// The durable versions of the pages that have changed.
    unsynced: Arc<BTreeMap<u64, Old>>,
    length_synced: u64,
    /// The deepest unsynced truncation below the durable length.
    truncation: Option<Resize>,
    /// The length that was set explicitly after that, if it is greater.
    extension: Option<Resize>,
}

/// An unsynced change of the length.
#[derive(Debug, Clone, Copy)]
struct Resize {
    length: u64,
    op_number: u64,
}

/// The durable version of a page.
#[derive(Debug, Clone)]
struct Old {
    page: Option<Page>,
    /// Covers the bytes that were written since. It is empty if the page was only truncated.
    written: Range<usize>,
    /// The newest write.
    op_number: u64,
    state: PageState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PageState {
    /// The next sync writes it.
    Dirty,
    /// A failed fsync has marked it clean. No fsync writes it until it changes again.
    Forgotten,
}

impl Contents {
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// How much memory or disk it takes.
    pub(crate) fn page_count(&self) -> u64 {
        self.pages.len()
    }

    /// The number of entries that a change copies if a snapshot shares the file.
    pub(crate) fn weight(&self) -> u64 {
        self.unsynced.len() as u64
    }

    /// All pages that are not holes, with their offsets.
    pub(crate) fn pages(&self) -> impl Iterator<Item = (u64, &[u8; PAGE_BYTES])> {
        self.pages.iter().map(|(number, page)| (number * PAGE, page.bytes()))
    }

    /// The bytes from `offset` on, fewer than `length` at the end of the file.
    pub(crate) fn read(&self, offset: u64, length: usize) -> Vec<u8> {
        let end = offset.saturating_add(length as u64).min(self.length);
        let mut read = Vec::with_capacity(end.saturating_sub(offset) as usize);
        for Piece { number, bytes } in pieces(offset..end) {
            read.extend_from_slice(&bytes_of(self.pages.get(number))[bytes]);
        }
        read
    }

    /// How many bytes at the start of a range can be written without allocating a page.
    pub(crate) fn allocated_bytes(&self, range: Range<u64>) -> u64 {
        let is_allocated = |number: u64| self.pages.get(number).is_some() || self.reserved.contains(number);
        pieces(range)
            .take_while(|piece| is_allocated(piece.number))
            .map(|piece| piece.bytes.len() as u64)
            .sum()
    }

    /// Whether the file differs from its durable version.
    pub(crate) fn is_unsynced(&self) -> bool {
        !self.unsynced.is_empty() || self.is_resized()
    }

    /// Whether a sync of this range would write a page.
    pub(crate) fn has_dirty_pages(&self, range: &Range<u64>) -> bool {
        self.unsynced.range(range.start / PAGE..range.end.div_ceil(PAGE)).any(|(_, old)| old.is_dirty())
    }

    /// Whether a sync of this range has to write metadata: a new length, or the place of a new page.
    pub(crate) fn needs_metadata(&self, range: &Range<u64>) -> bool {
        let mut changed = self.unsynced.range(range.start / PAGE..range.end.div_ceil(PAGE));
        let is_allocated_or_freed = |(number, old): (&u64, &Old)| {
            old.is_dirty() && old.page.is_some() != self.pages.get(*number).is_some()
        };
        self.truncation.is_some()
            || self.length_synced < self.length.min(range.end)
            || changed.any(is_allocated_or_freed)
    }

    pub(crate) fn content_hash(&self) -> u64 {
        hash_of(&(self.length, self.pages.content_hash()))
    }

    /// The ranges in which two files differ, in whole pages. What only one of them has counts as different.
    pub(crate) fn differences(&self, other: &Self) -> Vec<Range<u64>> {
        let longer = self.length.max(other.length);
        let mut ranges = Ranges::default();
        for number in self.pages.unshared_keys(&other.pages) {
            if bytes_of(self.pages.get(number)) != bytes_of(other.pages.get(number)) {
                ranges.insert(number * PAGE..longer.min((number + 1) * PAGE));
            }
        }
        ranges.insert(self.length.min(other.length)..longer);
        ranges.to_vec()
    }

    pub(crate) fn write(&mut self, offset: u64, data: &[u8], op_number: u64) {
        let end = offset + data.len() as u64;
        let mut rest = data;
        for piece in pieces(offset..end) {
            let (now, later) = rest.split_at(piece.bytes.len());
            rest = later;
            self.note_write(&piece, op_number);
            match now.try_into() {
                Ok(whole) => drop(self.pages.set(piece.number, Some(Page::new(whole)))),
                Err(_) => self.page_mut(piece.number)[piece.bytes].copy_from_slice(now),
            }
            self.length = self.length.max(end);
        }
    }

    /// Truncates the file, or extends it with zeros.
    pub(crate) fn set_length(&mut self, length: u64, op_number: u64) {
        let resize = Resize { length, op_number };
        if length < self.length {
            self.cut_off(length);
            if length < self.length_min() {
                self.truncation = Some(resize);
            }
            if length < self.length_set() {
                self.extension = (self.length_min() < length).then_some(resize);
            }
        } else if self.length < length {
            self.extension = Some(resize);
        }
        self.length = length;
    }

    /// Writes zeros, as a hole where that is possible.
    pub(crate) fn clear(&mut self, range: Range<u64>, op_number: u64) {
        let range = range.start..range.end.min(self.length);
        self.reserved.remove(range.start.div_ceil(PAGE)..range.end / PAGE);
        for piece in self.stored_pieces(&range) {
            self.note_write(&piece, op_number);
            self.zero(piece);
        }
    }

    /// Allocates a range, so that it can be written on a full disk.
    pub(crate) fn reserve(&mut self, range: Range<u64>) {
        self.reserved.insert(range.start / PAGE..range.end.div_ceil(PAGE));
    }

    /// Makes everything durable, except for pages that a failed fsync has marked clean.
    pub(crate) fn sync(&mut self) {
        Arc::make_mut(&mut self.unsynced).retain(|_, old| old.state == PageState::Forgotten);
        self.sync_resizes();
        self.length_synced = self.length;
    }

    /// Makes the pages of this range durable, with the length that is needed to read them.
    pub(crate) fn sync_part(&mut self, range: Range<u64>) {
        if range.is_empty() {
            return;
        }
        self.sync_resizes();
        let numbers = range.start / PAGE..range.end.div_ceil(PAGE);
        for number in self.dirty_pages(numbers.clone()) {
            Arc::make_mut(&mut self.unsynced).remove(&number);
        }
        self.length_synced = self.length_synced.max(numbers.end.saturating_mul(PAGE).min(self.length));
    }

    /// A sync of this range fails. As on Linux, the pages are marked clean although they were not written.
    pub(crate) fn fail_sync(&mut self, range: Range<u64>) {
        for (_, old) in
            Arc::make_mut(&mut self.unsynced).range_mut(range.start / PAGE..range.end.div_ceil(PAGE))
        {
            if old.is_dirty() {
                old.state = PageState::Forgotten;
            }
        }
    }

    fn dirty_pages(&self, numbers: Range<u64>) -> Vec<u64> {
        self.unsynced.range(numbers).filter(|(_, old)| old.is_dirty()).map(|(number, _)| *number).collect()
    }

    fn is_resized(&self) -> bool {
        self.truncation.is_some() || self.length != self.length_synced
    }

    /// How much of the durable file has never been truncated.
    fn length_min(&self) -> u64 {
        self.truncation.map_or(self.length_synced, |truncation| truncation.length)
    }

    /// The length without what writes have appended.
    pub(crate) fn length_set(&self) -> u64 {
        self.extension.map_or(self.length_min(), |extension| extension.length)
    }

    /// Makes the truncation and the extension durable, but no data.
    fn sync_resizes(&mut self) {
        self.length_synced = self.length_set();
        self.extension = None;
        let Some(Resize { length, .. }) = self.truncation.take() else { return };
        Arc::make_mut(&mut self.unsynced).retain(|_, old| !old.written.is_empty());
        for (number, old) in Arc::make_mut(&mut self.unsynced).range_mut(length / PAGE..) {
            old.page = truncated(old.page.take(), *number, length);
        }
    }

    /// Removes everything beyond `length`.
    fn cut_off(&mut self, length: u64) {
        let beyond = length..u64::MAX;
        self.reserved.remove(length.div_ceil(PAGE)..u64::MAX);
        for piece in self.stored_pieces(&beyond) {
            self.old_version(piece.number);
            self.zero(piece);
        }
        let mut never_durable = Vec::new();
        for (number, old) in Arc::make_mut(&mut self.unsynced).range_mut(length / PAGE..) {
            old.written.end = old.written.end.min(within_page(*number, &beyond).start);
            if old.written.is_empty() {
                old.state = PageState::Dirty;
                if old.page.is_none() && self.pages.get(*number).is_none() {
                    never_durable.push(*number);
                }
            }
        }
        for number in never_durable {
            Arc::make_mut(&mut self.unsynced).remove(&number);
        }
    }

    /// The pieces of a range that are not holes.
    fn stored_pieces(&self, range: &Range<u64>) -> Vec<Piece> {
        if range.is_empty() {
            return Vec::new();
        }
        let pages = self.pages.range(range.start / PAGE..=(range.end - 1) / PAGE);
        pages.map(|(number, _)| Piece { number, bytes: within_page(number, range) }).collect()
    }

    fn zero(&mut self, Piece { number, bytes }: Piece) {
        if bytes.len() == PAGE_BYTES {
            self.pages.set(number, None);
        } else {
            self.page_mut(number)[bytes].fill(0);
        }
    }

    fn page_mut(&mut self, number: u64) -> &mut [u8; PAGE_BYTES] {
        if self.pages.get(number).is_none() {
            self.pages.set(number, Some(Page::zeros()));
        }
        self.pages.get_mut(number).expect("it was inserted above").bytes_mut()
    }

    /// Must be called before the page changes.
    fn note_write(&mut self, Piece { number, bytes }: &Piece, op_number: u64) {
        let old = self.old_version(*number);
        old.written = if old.written.is_empty() {
            bytes.clone()
        } else {
            old.written.start.min(bytes.start)..old.written.end.max(bytes.end)
        };
        old.op_number = op_number;
        old.state = PageState::Dirty;
    }

    /// Saves the durable version of a page, unless it has been saved since the last fsync.
    fn old_version(&mut self, number: u64) -> &mut Old {
        Arc::make_mut(&mut self.unsynced).entry(number).or_insert_with(|| Old {
            page: self.pages.get(number).cloned(),
            written: 0..0,
            op_number: 0,
            state: PageState::Dirty,
        })
    }
}

impl Old {
    fn is_dirty(&self) -> bool {
        self.state == PageState::Dirty && !self.written.is_empty()
    }
}

/// The page with this number, after its file was truncated to `length`.
fn truncated(page: Option<Page>, number: u64, length: u64) -> Option<Page> {
    let beyond = within_page(number, &(length..u64::MAX));
    if beyond.start == 0 {
        return None;
    }
    let mut page = page?;
    if !beyond.is_empty() {
        page.bytes_mut()[beyond].fill(0);
    }
    Some(page)
}
