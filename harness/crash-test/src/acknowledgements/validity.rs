//! For which numbers of acknowledged lines an output of the check keeps the promise. That is much smaller than the output.

use std::ops::Range;

use record::crash_test::FailureKind;

/// Any number of acknowledged lines.
pub(super) const ALWAYS: Range<usize> = 0..usize::MAX;

/// When an output of the check keeps the promise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Validity {
    /// The output has something that was never acknowledged.
    Never,
    While(Counts),
}

/// Whether a deletion or a repeated value may be seen right after the previous line for its key was printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextCommit {
    MayHaveBegun,
    NotBegun,
}

/// Numbers of acknowledged lines for each [`NextCommit`], as ascending ranges that do not overlap.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    may_have_begun: Vec<Range<usize>>,
    not_begun: Vec<Range<usize>>,
}

/// The intersection of many lists of ranges, most of which have only one.
#[derive(Debug)]
pub(super) struct Intersection {
    bounds: Range<usize>,
    ranges: Vec<Range<usize>>,
}

impl Validity {
    pub(super) fn always() -> Self {
        Self::While(Counts::new(vec![ALWAYS], vec![ALWAYS]))
    }

    /// How the output breaks the promise when `count` lines were acknowledged.
    pub(crate) fn failure(&self, count: usize, next: NextCommit) -> Option<FailureKind> {
        match self {
            Self::Never => Some(FailureKind::UnexpectedData),
            Self::While(counts) if contains(counts.ranges(next), count) => None,
            Self::While(_) => Some(FailureKind::LostWrite),
        }
    }
}

impl Counts {
    pub(super) const fn new(may_have_begun: Vec<Range<usize>>, not_begun: Vec<Range<usize>>) -> Self {
        Self { may_have_begun, not_begun }
    }

    pub(super) fn ranges(&self, next: NextCommit) -> &[Range<usize>] {
        match next {
            NextCommit::MayHaveBegun => &self.may_have_begun,
            NextCommit::NotBegun => &self.not_begun,
        }
    }

    /// Adds a range, which ends after all others.
    pub(super) fn push(&mut self, next: NextCommit, mut range: Range<usize>) {
        let ranges = match next {
            NextCommit::MayHaveBegun => &mut self.may_have_begun,
            NextCommit::NotBegun => &mut self.not_begun,
        };
        while let Some(last) = ranges.pop_if(|last| range.start <= last.end) {
            range.start = range.start.min(last.start);
        }
        ranges.push(range);
    }
}

impl Intersection {
    pub(super) fn new() -> Self {
        Self { bounds: ALWAYS, ranges: vec![ALWAYS] }
    }

    pub(super) fn add(&mut self, ranges: &[Range<usize>]) {
        match ranges {
            [only] => self.bounds = overlap(&self.bounds, only),
            _ => self.ranges = intersect(&self.ranges, ranges),
        }
    }

    pub(super) fn finish(self) -> Vec<Range<usize>> {
        intersect(&self.ranges, &[self.bounds])
    }
}

/// Whether one of these ascending ranges has `count`.
pub(super) fn contains(ranges: &[Range<usize>], count: usize) -> bool {
    ranges.get(ranges.partition_point(|range| range.end <= count)).is_some_and(|range| range.start <= count)
}

fn intersect(mut some: &[Range<usize>], mut others: &[Range<usize>]) -> Vec<Range<usize>> {
    let mut common = Vec::new();
    while let (Some(one), Some(other)) = (some.first(), others.first()) {
        let both = overlap(one, other);
        if !both.is_empty() {
            common.push(both);
        }
        if one.end < other.end {
            some = &some[1..];
        } else {
            others = &others[1..];
        }
    }
    common
}

fn overlap(one: &Range<usize>, other: &Range<usize>) -> Range<usize> {
    one.start.max(other.start)..one.end.min(other.end)
}
