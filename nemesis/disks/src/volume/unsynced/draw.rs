//! A random power loss.
//!
//! Independent coin flips would almost never produce the losses that break programs, such as "all renames, but no data". So one pattern is
//! drawn for the metadata, and one for the data of each file.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Choice, Unsynced};
use crate::operation::{Fate, OperationKind};
use crate::volume::FileId;

/// Which operations of a group reach the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Pattern {
    Nothing,
    All,
    /// The oldest ones.
    Prefix,
    /// Each with a probability of one half.
    Subset,
    /// Each overwritten sector, and each appended page, with a probability of one half.
    Sectors,
}

/// A journal is usually ahead of the data, and is written in order.
const METADATA: [Pattern; 8] = {
    use Pattern::{All, Nothing, Prefix, Subset};
    [All, All, All, All, All, Prefix, Subset, Nothing]
};

const DATA: [Pattern; 8] = {
    use Pattern::{All, Nothing, Prefix, Sectors, Subset};
    [Nothing, Nothing, Nothing, All, Prefix, Subset, Sectors, Sectors]
};

/// One file in N gets the length of its appends, whatever happens to their data.
const GROWN_ONE_IN: u32 = 4;

impl Unsynced {
    /// A random choice. It depends only on the operations and on `rng`.
    pub fn draw(&self, rng: &mut ChaCha8Rng) -> Choice {
        let mut metadata = Vec::new();
        let mut data: BTreeMap<FileId, Vec<usize>> = BTreeMap::new();
        let mut choice = self.all_lost();
        for (index, operation) in self.operations.iter().enumerate() {
            if operation.is_metadata() {
                metadata.push(index);
            } else if !matches!(operation.kind, OperationKind::Grow { .. }) {
                data.entry(operation.file).or_default().push(index);
            } else if rng.random_range(0..GROWN_ONE_IN) == 0 {
                self.set(&mut choice, index, Fate::Kept);
            }
        }
        self.draw_group(&mut choice, &metadata, &METADATA, rng);
        for group in data.values() {
            self.draw_group(&mut choice, group, &DATA, rng);
        }
        choice
    }

    fn draw_group(&self, choice: &mut Choice, group: &[usize], patterns: &[Pattern], rng: &mut ChaCha8Rng) {
        let pattern = *patterns.choose(rng).expect("there are patterns");
        let prefix = rng.random_range(0..=group.len());
        for (position, index) in group.iter().copied().enumerate() {
            let is_overwrite = matches!(self.operations[index].kind, OperationKind::Write { .. });
            let fate = match pattern {
                Pattern::All => Fate::Kept,
                Pattern::Prefix if position < prefix => Fate::Kept,
                Pattern::Sectors if is_overwrite => Fate::Torn { sectors: rng.random() },
                Pattern::Subset | Pattern::Sectors if rng.random() => Fate::Kept,
                Pattern::Nothing | Pattern::Prefix | Pattern::Subset | Pattern::Sectors => continue,
            };
            self.set(choice, index, fate);
        }
    }
}
