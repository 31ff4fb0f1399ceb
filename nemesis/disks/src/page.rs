//! A page of a file, which all copies of a disk share until one changes it.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use nemesis_policy::disk::{PAGE_BYTES, SECTOR_BYTES};

use crate::shared_map::{ContentHash, hash_of};

/// [`PAGE_BYTES`], for offsets in files.
pub(crate) const PAGE: u64 = PAGE_BYTES as u64;

static ZEROS: [u8; PAGE_BYTES] = [0; PAGE_BYTES];

/// A copy-on-write page.
#[derive(Debug, Clone)]
pub(crate) struct Page(Arc<Inner>);

#[derive(Debug, Clone)]
struct Inner {
    bytes: [u8; PAGE_BYTES],
    hash: OnceLock<Option<u64>>,
}

/// A part of a page: the number of the page, and the bytes in it.
#[derive(Debug, Clone)]
pub(crate) struct Piece {
    pub(crate) number: u64,
    pub(crate) bytes: Range<usize>,
}

impl Page {
    pub(crate) fn new(bytes: &[u8; PAGE_BYTES]) -> Self {
        Self(Arc::new(Inner { bytes: *bytes, hash: OnceLock::new() }))
    }

    pub(crate) fn zeros() -> Self {
        Self::new(&ZEROS)
    }

    pub(crate) fn bytes(&self) -> &[u8; PAGE_BYTES] {
        &self.0.bytes
    }

    pub(crate) fn bytes_mut(&mut self) -> &mut [u8; PAGE_BYTES] {
        let inner = Arc::make_mut(&mut self.0);
        inner.hash.take();
        &mut inner.bytes
    }
}

impl ContentHash for Page {
    fn content_hash(&self) -> Option<u64> {
        *self.0.hash.get_or_init(|| (self.0.bytes != ZEROS).then(|| hash_of(&self.0.bytes)))
    }
}

/// The bytes of a page, or of a hole.
pub(crate) fn bytes_of(page: Option<&Page>) -> &[u8; PAGE_BYTES] {
    page.map_or(&ZEROS, Page::bytes)
}

/// The part of the page with this number that lies in a range of its file. It may be empty.
pub(crate) fn within_page(number: u64, range: &Range<u64>) -> Range<usize> {
    let clamp = |offset: u64| offset.saturating_sub(number * PAGE).min(PAGE) as usize;
    clamp(range.start)..clamp(range.end)
}

/// The pieces of pages that a range of a file covers.
pub(crate) fn pieces(range: Range<u64>) -> impl Iterator<Item = Piece> {
    let numbers = if range.is_empty() { 0..0 } else { range.start / PAGE..range.end.div_ceil(PAGE) };
    numbers.map(move |number| Piece { number, bytes: within_page(number, &range) })
}

/// The sectors that a range within one page touches: the index of each in the page, and its part of the range.
pub(crate) fn sectors(range: Range<u64>) -> impl Iterator<Item = (usize, Range<u64>)> {
    let starts = (range.start / PAGE * PAGE..range.end).step_by(SECTOR_BYTES);
    let parts = starts.map(move |start| start.max(range.start)..(start + SECTOR_BYTES as u64).min(range.end));
    parts.enumerate().filter(|(_, part)| !part.is_empty())
}
