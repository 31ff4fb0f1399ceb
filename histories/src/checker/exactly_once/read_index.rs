//! Answers questions about the reads that are prefixes of the longest one, each in logarithmic time.

use crate::checker::tokens::{Added, AppendIndex, Read};
use crate::history::FOREVER;

#[derive(Debug)]
pub(super) struct ReadIndex {
    /// For each number of tokens, the append among these first ones that was called last.
    latest_call: Vec<Option<Added>>,
    /// For each position, the append from there on that was acknowledged first.
    earliest_acknowledged: Vec<Option<Added>>,
    /// For each return of a read, in time order, the longest read that had returned by then.
    longest: Vec<LongestRead>,
}

/// The longest read among those that had returned by `ret`.
#[derive(Debug, Clone, Copy)]
struct LongestRead {
    ret: u32,
    read: usize,
}

impl ReadIndex {
    pub(super) fn of(appends: &AppendIndex<'_>) -> Self {
        Self {
            latest_call: latest_call(appends),
            earliest_acknowledged: earliest_acknowledged(appends),
            longest: longest(appends),
        }
    }

    /// The longest read that returned before `read` was called, if it is longer.
    pub(super) fn longer_before<'a>(&self, appends: &AppendIndex<'a>, read: Read<'a>) -> Option<Read<'a>> {
        let after = self.longest.partition_point(|longest| longest.ret < read.call);
        let index = self.longest[..after].last()?.read;
        Some(appends.reads[index]).filter(|before| before.tokens.len() > read.tokens.len())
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

fn latest_call(appends: &AppendIndex<'_>) -> Vec<Option<Added>> {
    let mut latest: Option<Added> = None;
    let mut all = vec![None];
    for &token in appends.order() {
        latest = latest.into_iter().chain(appends.add(token)).max_by_key(|append| append.call);
        all.push(latest);
    }
    all
}

fn earliest_acknowledged(appends: &AppendIndex<'_>) -> Vec<Option<Added>> {
    let mut earliest: Option<Added> = None;
    let mut all = vec![None];
    for &token in appends.order().iter().rev() {
        let acknowledged = appends.add(token).filter(|append| append.ret != FOREVER);
        earliest = earliest.into_iter().chain(acknowledged).min_by_key(|append| append.ret);
        all.push(earliest);
    }
    all.reverse();
    all
}

fn longest(appends: &AppendIndex<'_>) -> Vec<LongestRead> {
    let is_prefix = |&index: &usize| appends.order().starts_with(appends.reads[index].tokens);
    let mut indexes: Vec<usize> = (0..appends.reads.len()).filter(is_prefix).collect();
    indexes.sort_by_key(|&index| appends.reads[index].ret);
    let mut longest: Option<usize> = None;
    let longer = |index: usize| appends.reads[index].tokens.len();
    let mut all = Vec::with_capacity(indexes.len());
    for index in indexes {
        let best = longest.filter(|&longest| longer(longest) >= longer(index)).unwrap_or(index);
        longest = Some(best);
        all.push(LongestRead { ret: appends.reads[index].ret, read: best });
    }
    all
}
