//! The choices of what reaches the disk that are tested at a crash point.
//!
//! With few unsynced operations, these are all subsets. Otherwise their number is linear: each operation lost alone and arriving alone, each
//! prefix, each file without its data, and a few random subsets. In addition, each page is torn in two ways.

use std::collections::BTreeSet;

use disks::{Choice, Fate, FileId, Operation, OperationKind, Unsynced};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// Up to this many unsynced operations, all subsets are tested.
const EXHAUSTIVE_MAX: usize = 5;

/// Number of random subsets, if there are more.
const RANDOM_COUNT: u64 = 8;

/// The patterns that find most bugs, the best first.
pub(crate) const LEADING: [Pattern; 3] = [Pattern::AllLost, Pattern::MetadataOnly, Pattern::AllKept];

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

/// The patterns of a crash point.
#[derive(Debug)]
pub(crate) struct Patterns {
    /// Those that find most bugs.
    first: Vec<Pattern>,
    rest: Vec<Pattern>,
    rng: ChaCha8Rng,
}

impl Patterns {
    pub(crate) fn len(&self) -> usize {
        self.first.len() + self.rest.len()
    }

    /// The pattern at `index`, beginning with [`LEADING`].
    pub(crate) fn nth_leading_first(self, index: usize) -> Pattern {
        self.first.get(index).copied().unwrap_or_else(|| self.nth(index))
    }

    /// The pattern at `index`, in a random order within each of the two groups.
    pub(crate) fn nth(mut self, index: usize) -> Pattern {
        let (group, index) = match index.checked_sub(self.first.len()) {
            None => (&mut self.first, index),
            Some(index) => (&mut self.rest, index),
        };
        // The first steps of a Fisher-Yates shuffle. Later ones would not move these elements.
        for position in 0..=index {
            let other = self.rng.random_range(position..group.len());
            group.swap(position, other);
        }
        group[index]
    }
}

pub(crate) fn patterns(operations: &[Operation], seed: u64) -> Patterns {
    let count = operations.len();
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    if count == 0 {
        return Patterns { first: vec![Pattern::AllKept], rest: Vec::new(), rng };
    }
    let mut first = LEADING.to_vec();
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
    Patterns { first, rest, rng }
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

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::time::SystemTime;

    use disks::{Attributes, DirEntry, NewFile, Owner, ROOT, Volume};
    use nemesis_policy::disk::PAGE_BYTES;

    use super::*;

    /// All choices that are tested after this many pages of a file were overwritten.
    fn choices(pages: usize) -> BTreeSet<Vec<Fate>> {
        let now = SystemTime::UNIX_EPOCH;
        let mut volume = Volume::import(None, 1 << 20).unwrap();
        let attributes = Attributes::new(0o644, Owner::of_this_process(), now);
        let file = volume
            .make(DirEntry { directory: ROOT, name: OsStr::new("db") }, NewFile::File, attributes)
            .unwrap();
        volume.write(file, 0, &vec![1; pages * PAGE_BYTES], now).unwrap();
        volume.sync_all();
        volume.write(file, 0, &vec![2; pages * PAGE_BYTES], now).unwrap();
        let unsynced = volume.unsynced();
        let all = || patterns(unsynced.operations(), 7);
        (0..all().len()).map(|index| all().nth(index).choice(&unsynced).fates().to_vec()).collect()
    }

    #[test]
    fn few_operations_are_tested_in_every_subset_and_with_two_tears_each() {
        assert_eq!(choices(EXHAUSTIVE_MAX).len(), (1 << EXHAUSTIVE_MAX) + 2 * EXHAUSTIVE_MAX);
    }

    #[test]
    fn each_of_many_operations_is_lost_alone_arrives_alone_and_is_torn() {
        let pages = 12;
        let choices = choices(pages);
        let torn = Fate::Torn { sectors: 0x0f };
        for (others, one) in [(Fate::Kept, Fate::Lost), (Fate::Lost, Fate::Kept), (Fate::Kept, torn)] {
            for index in 0..pages {
                let mut fates = vec![others; pages];
                fates[index] = one;
                assert!(choices.contains(&fates), "{fates:?}");
            }
        }
    }
}
