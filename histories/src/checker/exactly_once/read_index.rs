//! Answers questions about the reads that are prefixes of the longest one, each in logarithmic time.

use crate::checker::tokens::{Added, AppendIndex, Read};
use crate::history::FOREVER;

#[derive(Debug)]
pub(super) struct ReadIndex {
    /// For each number of tokens, the append among these first ones that was called last.
    latest_call: Vec<Option<Added>>,
    /// For each position, the append from there on that was acknowledged first.
    earliest_acknowledged: Vec<Option<Added>>,
    /// For each return of a read, in the order of time, the longest read that had returned by then.
    longest: Vec<(u32, usize)>,
}

impl ReadIndex {
    pub(super) fn of(book: &AppendIndex<'_>) -> Self {
        Self {
            latest_call: latest_call(book),
            earliest_acknowledged: earliest_acknowledged(book),
            longest: longest(book),
        }
    }

    /// The longest read that returned before `read` was called, if it is longer.
    pub(super) fn longer_before<'a>(&self, book: &AppendIndex<'a>, read: Read<'a>) -> Option<Read<'a>> {
        let after = self.longest.partition_point(|&(ret, _)| ret < read.call);
        let (_, place) = *self.longest[..after].last()?;
        Some(book.reads[place]).filter(|before| before.tokens.len() > read.tokens.len())
    }

    /// The first acknowledged append that `read` lacks, if it was acknowledged before `read` was called.
    pub(super) fn acknowledged_before(&self, read: Read<'_>) -> Option<Added> {
        self.earliest_acknowledged[read.tokens.len()].filter(|append| append.ret < read.call)
    }

    /// The last called append that `read` contains, if it was called after `read` returned.
    pub(super) fn called_after(&self, read: Read<'_>) -> Option<Added> {
        self.latest_call[read.tokens.len()].filter(|append| append.call > read.ret)
    }
}

fn latest_call(book: &AppendIndex<'_>) -> Vec<Option<Added>> {
    let mut latest: Option<Added> = None;
    let mut all = vec![None];
    for &token in book.order() {
        latest = latest.into_iter().chain(book.add(token)).max_by_key(|append| append.call);
        all.push(latest);
    }
    all
}

fn earliest_acknowledged(book: &AppendIndex<'_>) -> Vec<Option<Added>> {
    let mut earliest: Option<Added> = None;
    let mut all = vec![None];
    for &token in book.order().iter().rev() {
        let acknowledged = book.add(token).filter(|append| append.ret != FOREVER);
        earliest = earliest.into_iter().chain(acknowledged).min_by_key(|append| append.ret);
        all.push(earliest);
    }
    all.reverse();
    all
}

fn longest(book: &AppendIndex<'_>) -> Vec<(u32, usize)> {
    let is_beginning = |&place: &usize| book.order().starts_with(book.reads[place].tokens);
    let mut places: Vec<usize> = (0..book.reads.len()).filter(is_beginning).collect();
    places.sort_by_key(|&place| book.reads[place].ret);
    let mut longest: Option<usize> = None;
    let longer = |place: usize| book.reads[place].tokens.len();
    let mut all = Vec::with_capacity(places.len());
    for place in places {
        let best = longest.filter(|&longest| longer(longest) >= longer(place)).unwrap_or(place);
        longest = Some(best);
        all.push((book.reads[place].ret, best));
    }
    all
}
