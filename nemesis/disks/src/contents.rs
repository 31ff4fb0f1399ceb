//! The contents of a file, and which parts of them are durable.
//!
//! A file consists of pages. The first change to a page after an fsync saves the old page. An fsync discards the saved pages, and a power
//! loss restores them. Pages that were never written are holes.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

/// The unit in which the kernel writes to a disk.
pub const PAGE_BYTES: usize = 4096;

/// The unit that a disk writes atomically, even when it loses power.
pub const SECTOR_BYTES: usize = 512;

type Page = Arc<[u8; PAGE_BYTES]>;

/// The contents of a file, and which parts of them are durable.
#[derive(Debug, Clone, Default)]
pub(crate) struct Contents {
    length: u64,
    pages: BTreeMap<u64, Page>,
    /// The durable versions of the dirty pages.
    unsynced: BTreeMap<u64, Old>,
    length_synced: u64,
    /// The shortest length since the last fsync: everything beyond it has been truncated once.
    length_min: u64,
}

/// The durable version of a page.
#[derive(Debug, Clone)]
struct Old {
    page: Option<Page>,
    state: PageState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PageState {
    /// The next sync writes it.
    Dirty,
    /// A failed fsync has marked it clean. No fsync writes it until it changes again.
    Forgotten,
}

/// A part of a page: the number of the page, and the first and last byte in it.
#[derive(Debug, Clone, Copy)]
struct Piece {
    number: u64,
    from: usize,
    to: usize,
}

impl Contents {
    pub(crate) fn length(&self) -> u64 {
        self.length
    }

    /// How much memory or disk it takes.
    pub(crate) fn page_count(&self) -> u64 {
        self.pages.len() as u64
    }

    /// All pages that are not holes, with their offsets.
    pub(crate) fn pages(&self) -> impl Iterator<Item = (u64, &[u8; PAGE_BYTES])> {
        self.pages.iter().map(|(number, page)| (number * PAGE_BYTES as u64, &**page))
    }

    /// The bytes from `offset` on, fewer than `length` at the end of the file.
    pub(crate) fn read(&self, offset: u64, length: usize) -> Vec<u8> {
        let left = usize::try_from(self.length.saturating_sub(offset)).unwrap_or(usize::MAX);
        let mut bytes = Vec::with_capacity(length.min(left));
        for Piece { number, from, to } in pieces(offset, length.min(left) as u64) {
            match self.pages.get(&number) {
                Some(page) => bytes.extend_from_slice(&page[from..to]),
                None => bytes.resize(bytes.len() + to - from, 0),
            }
        }
        bytes
    }

    pub(crate) fn write(&mut self, offset: u64, bytes: &[u8]) {
        let mut rest = bytes;
        for Piece { number, from, to } in pieces(offset, bytes.len() as u64) {
            let (now, later) = rest.split_at(to - from);
            rest = later;
            match whole_page(now) {
                Some(page) => self.replace(number, Some(page)),
                None => self.page_to_change(number)[from..to].copy_from_slice(now),
            }
        }
        self.length = self.length.max(offset + bytes.len() as u64);
    }

    /// Truncates the file, or extends it with zeros.
    pub(crate) fn set_length(&mut self, length: u64) {
        if length < self.length {
            // The last page is dropped as a whole.
            self.clear(length, self.length.next_multiple_of(PAGE_BYTES as u64) - length);
        }
        self.length = length;
        self.length_min = self.length_min.min(length);
    }

    /// Writes zeros, as a hole where that is possible.
    pub(crate) fn clear(&mut self, offset: u64, length: u64) {
        let end = offset.saturating_add(length);
        let first = offset / PAGE_BYTES as u64;
        let last = end / PAGE_BYTES as u64;
        let touched: Vec<u64> = self.pages.range(first..=last).map(|(number, _)| *number).collect();
        for number in touched {
            let start = number * PAGE_BYTES as u64;
            let from = within_page(offset.saturating_sub(start));
            let to = within_page(end.saturating_sub(start));
            match (from, to) {
                (0, PAGE_BYTES) => self.replace(number, None),
                (from, to) if from < to => self.page_to_change(number)[from..to].fill(0),
                _ => {}
            }
        }
    }

    /// Makes everything durable, except for pages that a failed fsync has marked clean.
    pub(crate) fn sync(&mut self) {
        self.unsynced.retain(|_, old| old.state == PageState::Forgotten);
        (self.length_synced, self.length_min) = (self.length, self.length);
    }

    /// Makes the pages of this range durable, as after a write with `O_DSYNC`.
    pub(crate) fn sync_part(&mut self, offset: u64, length: u64) {
        if self.length_min < self.length_synced {
            // The file system commits its journal, which includes the truncation.
            return self.sync();
        }
        for Piece { number, .. } in pieces(offset, length) {
            self.unsynced.remove(&number);
        }
        let end = (offset + length).next_multiple_of(PAGE_BYTES as u64);
        self.length_synced = self.length_synced.max(end.min(self.length));
        self.length_min = self.length;
    }

    /// An fsync fails. As on Linux, the pages are marked clean although they were not written.
    pub(crate) fn fail_sync(&mut self) {
        self.unsynced.values_mut().for_each(|old| old.state = PageState::Forgotten);
    }

    /// Loses everything that is not durable. With a `tear`, a random part survives: some overwritten sectors, and a prefix of the appended
    /// data. Ext4 and XFS extend a file only after its new pages are written.
    pub(crate) fn lose(&mut self, mut tear: Option<&mut ChaCha8Rng>) {
        if self.length_min < self.length_synced {
            tear = None;
        }
        let length = tear.as_deref_mut().map_or(self.length_synced, |rng| self.draw_length(rng));
        for (number, old) in std::mem::take(&mut self.unsynced) {
            let written = self.pages.remove(&number);
            let start = number * PAGE_BYTES as u64;
            let is_appended = self.length_synced < length.min(start + PAGE_BYTES as u64);
            let page = match (tear.as_deref_mut(), written) {
                (Some(_), written) if is_appended => written,
                (Some(rng), Some(written)) if start < self.length_synced => {
                    Some(mixed(old.page, &written, rng))
                }
                _ => old.page,
            };
            self.pages.extend(page.map(|page| (number, page)));
        }
        // The last overwritten sector may extend beyond the end of the file.
        self.set_length(length);
        self.unsynced.clear();
        (self.length_synced, self.length_min) = (length, length);
    }

    /// How much of what was appended has reached the disk: whole pages.
    fn draw_length(&self, rng: &mut ChaCha8Rng) -> u64 {
        let page = PAGE_BYTES as u64;
        let first = self.length_synced / page;
        match rng.random_range(first..=self.length.div_ceil(page).max(first)) {
            end if end == first => self.length_synced,
            end => (end * page).min(self.length),
        }
    }

    /// Whether everything is durable.
    #[cfg(test)]
    fn is_synced(&self) -> bool {
        self.unsynced.is_empty() && self.length == self.length_synced
    }

    fn replace(&mut self, number: u64, page: Option<Page>) {
        let before = match page {
            Some(page) => self.pages.insert(number, page),
            None => self.pages.remove(&number),
        };
        self.keep(number, || before);
    }

    /// The page, to be changed in place.
    fn page_to_change(&mut self, number: u64) -> &mut [u8; PAGE_BYTES] {
        let before = self.pages.get(&number).cloned();
        self.keep(number, || before);
        let page = self.pages.entry(number).or_insert_with(|| Arc::new([0; PAGE_BYTES]));
        Arc::make_mut(page)
    }

    /// Saves the durable version of a page, unless it has been saved since the last fsync.
    fn keep(&mut self, number: u64, before: impl FnOnce() -> Option<Page>) {
        match self.unsynced.entry(number) {
            Entry::Occupied(mut old) => old.get_mut().state = PageState::Dirty,
            Entry::Vacant(none) => drop(none.insert(Old { page: before(), state: PageState::Dirty })),
        }
    }
}

/// A copy of `bytes`, if they fill a page.
fn whole_page(bytes: &[u8]) -> Option<Page> {
    // `Arc::new` would copy them twice.
    (bytes.len() == PAGE_BYTES).then(|| Arc::<[u8]>::from(bytes).try_into().ok()).flatten()
}

/// The page `old`, with some sectors of `written`.
fn mixed(old: Option<Page>, written: &Page, rng: &mut ChaCha8Rng) -> Page {
    let mut page = old.unwrap_or_else(|| Arc::new([0; PAGE_BYTES]));
    for from in (0..PAGE_BYTES).step_by(SECTOR_BYTES) {
        if rng.random_range(0..2) == 0 {
            let to = from + SECTOR_BYTES;
            Arc::make_mut(&mut page)[from..to].copy_from_slice(&written[from..to]);
        }
    }
    page
}

fn within_page(distance: u64) -> usize {
    usize::try_from(distance).map_or(PAGE_BYTES, |distance| distance.min(PAGE_BYTES))
}

/// The pieces of pages from `offset` on.
fn pieces(offset: u64, length: u64) -> impl Iterator<Item = Piece> {
    let page = PAGE_BYTES as u64;
    let end = offset + length;
    let last = end.div_ceil(page);
    (offset / page..last.max(offset / page)).filter(move |_| 0 < length).map(move |number| {
        let start = number * page;
        let from = within_page(offset.saturating_sub(start));
        let to = within_page(end - start);
        Piece { number, from, to }
    })
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    fn text(contents: &Contents) -> String {
        String::from_utf8(contents.read(0, 1 << 20)).unwrap().replace('\0', ".")
    }

    fn written(bytes: &str) -> Contents {
        let mut contents = Contents::default();
        contents.write(0, bytes.as_bytes());
        contents.sync();
        contents
    }

    #[test]
    fn only_synced_bytes_survive() {
        let mut contents = written("synced");
        contents.write(2, b"N");
        contents.write(6, b" and not");
        assert_eq!(text(&contents), "syNced and not");
        contents.lose(None);
        assert_eq!(text(&contents), "synced");
        assert!(contents.is_synced());
    }

    #[test]
    fn what_was_cut_off_comes_back_and_does_not_shine_through() {
        let mut contents = written("0123456789");
        contents.set_length(3);
        contents.set_length(6);
        assert_eq!(text(&contents), "012...");
        contents.lose(None);
        assert_eq!(text(&contents), "0123456789");
        contents.write(PAGE_BYTES as u64, b"more");
        contents.set_length(0);
        assert_eq!(contents.page_count(), 0);
        contents.sync();
        contents.set_length(4);
        contents.lose(None);
        assert_eq!(text(&contents), "");
    }

    /// The bytes of a file, and those of its last sync, as two plain lists.
    #[derive(Clone, Default)]
    struct Lists {
        now: Vec<u8>,
        synced: Vec<u8>,
    }

    /// Does something random to both.
    fn step(contents: &mut Contents, lists: &mut Lists, rng: &mut fastrand::Rng) {
        let from = rng.usize(..3 * PAGE_BYTES);
        let length = rng.usize(1..2 * PAGE_BYTES);
        match rng.u8(..8) {
            0 => {
                contents.sync();
                lists.synced.clone_from(&lists.now);
            }
            1 => {
                contents.set_length(from as u64);
                lists.now.resize(from, 0);
            }
            2 => {
                contents.clear(from as u64, length as u64);
                lists.now.iter_mut().skip(from).take(length).for_each(|byte| *byte = 0);
            }
            3 => {
                contents.lose(None);
                lists.now.clone_from(&lists.synced);
            }
            byte => {
                contents.write(from as u64, &vec![byte; length]);
                lists.now.resize(lists.now.len().max(from + length), 0);
                lists.now[from..from + length].fill(byte);
            }
        }
    }

    #[test]
    fn a_file_is_like_a_list_of_bytes_whatever_is_done_to_it() {
        for seed in 0..200 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let mut contents = Contents::default();
            let mut lists = Lists::default();
            for number in 0..40 {
                step(&mut contents, &mut lists, &mut rng);
                assert!(contents.read(0, 1 << 20) == lists.now, "seed {seed}, step {number}");
                let pages = lists.now.len().div_ceil(PAGE_BYTES) as u64;
                assert!(contents.page_count() <= pages, "seed {seed}, step {number}: pages behind the end");
            }
        }
    }

    #[test]
    fn a_sync_after_a_failed_one_writes_only_what_has_changed_since() {
        let mut contents = written(&"a".repeat(2 * PAGE_BYTES));
        contents.write(0, b"bb");
        contents.write(PAGE_BYTES as u64, b"cc");
        contents.fail_sync();
        contents.write(0, b"d");
        contents.sync();
        assert_eq!(contents.read(0, 3), b"dba", "programs still read what they wrote");
        contents.lose(None);
        assert_eq!(contents.read(0, 3), b"dba");
        assert_eq!(contents.read(PAGE_BYTES as u64, 3), b"aaa", "this page was never written");
    }

    #[test]
    fn a_synced_write_takes_its_pages_along_and_no_others() {
        let mut contents = Contents::default();
        contents.write(0, b"early");
        contents.write(2 * PAGE_BYTES as u64, b"synced");
        contents.sync_part(2 * PAGE_BYTES as u64, 6);
        contents.lose(None);
        assert_eq!(contents.read(0, 5), [0; 5]);
        assert_eq!(contents.read(2 * PAGE_BYTES as u64, 9), b"synced");
    }

    #[test]
    fn a_torn_write_keeps_whole_sectors_of_old_and_new_and_a_beginning_of_what_was_appended() {
        let mut lengths = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut contents = written(&"o".repeat(2 * PAGE_BYTES + 5));
            contents.write(0, "n".repeat(4 * PAGE_BYTES + 5).as_bytes());
            contents.lose(Some(&mut ChaCha8Rng::seed_from_u64(seed)));
            let found = text(&contents);
            let (torn, appended) = found.split_at(2 * PAGE_BYTES);
            let is_whole = |sector: &[u8]| sector.iter().all(|byte| *byte == sector[0]);
            assert!(torn.as_bytes().chunks(SECTOR_BYTES).all(is_whole), "seed {seed}");
            assert!(torn.contains("on") && torn.contains("no"), "seed {seed}");
            assert!(appended == "ooooo" || !appended.contains('o'), "seed {seed}");
            lengths.insert(found.len());
        }
        let pages = [2 * PAGE_BYTES + 5, 3 * PAGE_BYTES, 4 * PAGE_BYTES, 4 * PAGE_BYTES + 5];
        assert!(lengths.into_iter().eq(pages));
    }

    #[test]
    fn a_hole_is_read_as_zeros_and_takes_no_room() {
        let mut contents = written(&"x".repeat(3 * PAGE_BYTES));
        contents.clear(10, 2 * PAGE_BYTES as u64);
        assert_eq!(contents.page_count(), 2);
        assert_eq!(contents.read(9, 3), [b'x', 0, 0]);
        assert_eq!(contents.read(2 * PAGE_BYTES as u64 + 9, 2), [0, b'x']);
        contents.lose(None);
        assert_eq!(text(&contents), "x".repeat(3 * PAGE_BYTES));
    }
}
