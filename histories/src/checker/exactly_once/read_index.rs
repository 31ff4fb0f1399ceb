//! Answers questions about the reads that are prefixes of the longest one, each in logarithmic time.

use crate::checker::tokens::{Added, AppendIndex, Read};
use crate::history::FOREVER;
use crate::values::Symbol;

#[derive(Debug)]
pub(super) struct ReadIndex {
    /// For each number of tokens, the append among these first ones that was called last.
    latest_call: Vec<Option<Added>>,
    /// For each position, the append that was acknowledged first among those that no earlier position has.
    earliest_acknowledged: Vec<Option<Added>>,
    /// For each position, the next one whose token is not a duplicate.
    next_new: Vec<Option<usize>>,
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
            next_new: next_new(appends),
            longest: longest(appends),
        }
    }

    /// The longest read that returned before `read` was called, and its first token that `read` lacks. `None` if there is no such token.
    pub(super) fn longer_before<'a>(
        &self,
        appends: &AppendIndex<'a>,
        read: Read<'a>,
    ) -> Option<(Read<'a>, Symbol)> {
        let after = self.longest.partition_point(|longest| longest.ret < read.call);
        let index = self.longest[..after].last()?.read;
        let before = appends.reads[index];
        Some((before, *before.tokens.get(self.next_new[read.tokens.len()]?)?))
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
    for position in (0..appends.order().len()).rev() {
        let append = appends.new_token_at(position).and_then(|token| appends.add(token));
        let acknowledged = append.filter(|append| append.ret != FOREVER);
        earliest = earliest.into_iter().chain(acknowledged).min_by_key(|append| append.ret);
        all.push(earliest);
    }
    all.reverse();
    all
}

fn next_new(appends: &AppendIndex<'_>) -> Vec<Option<usize>> {
    let mut all = vec![None; appends.order().len() + 1];
    for position in (0..appends.order().len()).rev() {
        all[position] =
            if appends.new_token_at(position).is_some() { Some(position) } else { all[position + 1] };
    }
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
