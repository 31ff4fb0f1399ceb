//! The choices of what reaches the disk that are tested at a crash point.
//!
//! With few unsynced operations, these are all subsets. Otherwise their number is linear: each operation lost alone and arriving alone, each
//! prefix, each file without its data, and a few random subsets. In addition, each page is torn in two ways.

use std::collections::BTreeSet;

use disks::{Choice, Fate, FileId, Operation, OperationKind, Unsynced};
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// Up to this many unsynced operations, all subsets are tested.
const EXHAUSTIVE_MAX: usize = 5;

/// Number of random subsets, if there are more.
const RANDOM_COUNT: u64 = 8;

/// A way to choose which unsynced operations arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pattern {
    AllLost,
    /// As if the process had been killed.
    AllKept,
    /// Names and lengths arrive, but no data.
    MetadataOnly,
    /// All arrives, except the data of this file.
    FileLost(FileId),
    /// Bit `n` says whether operation `n` arrives.
    Subset(u32),
    OneLost(usize),
    OneKept(usize),
    /// This many of the oldest arrive.
    Prefix(usize),
    /// All arrives, but of this page only these sectors.
    Torn {
        index: usize,
        sectors: u8,
    },
    Random {
        seed: u64,
    },
}

/// The patterns for `operations`. Those that find most bugs come first; within the two groups, `seed` decides the order.
pub(crate) fn patterns(operations: &[Operation], seed: u64) -> Vec<Pattern> {
    let count = operations.len();
    if count == 0 {
        return vec![Pattern::AllKept];
    }
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut first = vec![Pattern::AllLost, Pattern::AllKept, Pattern::MetadataOnly];
    let mut rest: Vec<Pattern> = operations.iter().enumerate().flat_map(tears).collect();
    if count <= EXHAUSTIVE_MAX {
        rest.extend((1..(1 << count) - 1).map(Pattern::Subset));
    } else {
        first.push(Pattern::Prefix(rng.random_range(1..count)));
        first.push(Pattern::Random { seed: rng.random() });
        rest.extend((0..count).flat_map(|index| [Pattern::OneLost(index), Pattern::OneKept(index)]));
        rest.extend((2..count - 1).map(Pattern::Prefix));
        rest.extend((1..RANDOM_COUNT).map(|_| Pattern::Random { seed: rng.random() }));
        let files: BTreeSet<FileId> = operations.iter().map(|operation| operation.file).collect();
        rest.extend(files.into_iter().map(Pattern::FileLost));
    }
    first.shuffle(&mut rng);
    rest.shuffle(&mut rng);
    [first, rest].concat()
}

impl Pattern {
    /// The choice, completed with what its operations depend on.
    pub(crate) fn choice(self, unsynced: &Unsynced) -> Choice {
        let operations = unsynced.operations();
        match self {
            Self::AllLost => unsynced.all_lost(),
            Self::AllKept => unsynced.all_kept(),
            Self::MetadataOnly => losing(unsynced, |index| is_data(&operations[index])),
            Self::FileLost(file) => {
                losing(unsynced, |index| operations[index].file == file && is_data(&operations[index]))
            }
            Self::Subset(arrived) => losing(unsynced, |index| arrived & (1 << index) == 0),
            Self::OneLost(lost) => losing(unsynced, |index| index == lost),
            Self::Prefix(length) => losing(unsynced, |index| length <= index),
            Self::OneKept(index) => with(unsynced, unsynced.all_lost(), index, Fate::Kept),
            Self::Torn { index, sectors } => {
                with(unsynced, unsynced.all_kept(), index, Fate::Torn { sectors })
            }
            Self::Random { seed } => unsynced.draw(&mut ChaCha8Rng::seed_from_u64(seed)),
        }
    }
}

/// The first half of the sectors that a page changes, and the second half.
fn tears((index, operation): (usize, &Operation)) -> Vec<Pattern> {
    let changed = operation.sectors();
    if changed.count_ones() < 2 {
        return Vec::new();
    }
    let mut second = changed;
    for _ in 0..changed.count_ones() / 2 {
        second &= second - 1;
    }
    [changed ^ second, second].map(|sectors| Pattern::Torn { index, sectors }).to_vec()
}

/// Whether it writes bytes, or makes room for appended ones.
fn is_data(operation: &Operation) -> bool {
    matches!(
        operation.kind,
        OperationKind::Write { .. } | OperationKind::Append { .. } | OperationKind::Grow { .. }
    )
}

fn losing(unsynced: &Unsynced, is_lost: impl Fn(usize) -> bool) -> Choice {
    let mut choice = unsynced.all_kept();
    for index in 0..unsynced.operations().len() {
        if is_lost(index) {
            unsynced.set(&mut choice, index, Fate::Lost);
        }
    }
    choice
}

fn with(unsynced: &Unsynced, mut choice: Choice, index: usize, fate: Fate) -> Choice {
    unsynced.set(&mut choice, index, fate);
    choice
}
