//! Divides the dirty pages of a large write into groups, each of which reaches the disk as a whole or not at all.
//!
//! The number of groups is bounded, and so is the cost of a state. Formats keep their headers and commit records at the ends of a file, or
//! write them last, so those pages are groups of their own.

use super::{Contents, Old};
use crate::page::PAGE;

/// A file with more unsynced pages than this is large.
const UNGROUPED_PAGES_MAX: usize = 1024;

/// This many pages at each end of the dirty ones stay alone.
const END_PAGES: usize = 16;

/// The others form up to about this many groups.
const GROUPS: usize = 64;

/// What an operation on the data of a large file stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Granularity {
    Pages,
    Groups,
}

/// Dirty pages that are adjacent among the dirty ones.
#[derive(Debug, Clone, Copy)]
pub(super) struct Group<'a> {
    pub(super) first: DirtyPage<'a>,
    pub(super) last: DirtyPage<'a>,
    /// The newest write.
    pub(super) op_number: u64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct DirtyPage<'a> {
    pub(super) number: u64,
    pub(super) old: &'a Old,
}

impl Contents {
    /// Whether [`Granularity::Groups`] makes a difference.
    pub(crate) fn is_large_write(&self) -> bool {
        UNGROUPED_PAGES_MAX < self.unsynced.len()
    }

    /// The dirty pages, in the order of the file.
    pub(super) fn groups(&self, granularity: Granularity) -> Vec<Group<'_>> {
        let dirty = self.unsynced.iter().filter(|(_, old)| old.is_dirty());
        let pages: Vec<DirtyPage<'_>> =
            dirty.map(|(number, old)| DirtyPage { number: *number, old }).collect();
        if granularity == Granularity::Pages || pages.len() <= UNGROUPED_PAGES_MAX {
            return pages.chunks(1).map(Group::of).collect();
        }
        let inner = pages[END_PAGES].number..pages[pages.len() - END_PAGES].number;
        let newest = pages.iter().max_by_key(|page| page.old.op_number).expect("there are pages").number;
        // The pages on the two sides of a truncation or an extension have different dependencies.
        let boundaries = [self.length_min() / PAGE, self.length_set() / PAGE, newest];
        let belong_together = |one: &DirtyPage<'_>, next: &DirtyPage<'_>| {
            inner.contains(&one.number)
                && inner.contains(&next.number)
                && boundaries.iter().all(|boundary| *boundary < one.number || next.number < *boundary)
        };
        let size = (pages.len() / GROUPS).next_power_of_two();
        pages.chunk_by(belong_together).flat_map(|run| split(run, size)).collect()
    }
}

/// Splits a run into groups of at least `size` pages, except for the last. They end at multiples of `size`, so a state can share whole
/// subtrees of the pages.
fn split<'a>(run: &[DirtyPage<'a>], size: usize) -> Vec<Group<'a>> {
    let mut groups = Vec::new();
    let mut start = 0;
    let mut end = 0;
    for block in run.chunk_by(|one, next| one.number / size as u64 == next.number / size as u64) {
        end += block.len();
        if size <= end - start || end == run.len() {
            groups.push(Group::of(&run[start..end]));
            start = end;
        }
    }
    groups
}

impl<'a> Group<'a> {
    fn of(pages: &[DirtyPage<'a>]) -> Self {
        let op_number = pages.iter().map(|page| page.old.op_number).max().expect("a group is not empty");
        Self { first: pages[0], last: pages[pages.len() - 1], op_number }
    }
}
