//! A random power loss.
//!
//! Independent coin flips would almost never produce the losses that break programs, such as "all renames, but no data". So one pattern is
//! drawn for the metadata, and one for the data of each file.

use std::collections::BTreeMap;

use nemesis_policy::disk::NameChange;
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
    /// Only the newest, like a commit record without its data.
    Newest,
    AllButOne,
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

const DATA: [Pattern; 12] = {
    use Pattern::{All, AllButOne, Newest, Nothing, Prefix, Sectors, Subset};
    [Nothing, Nothing, All, Prefix, Newest, AllButOne, Subset, Subset, Sectors, Sectors, Sectors, Sectors]
};

/// One loss in N keeps all unsynced metadata and no data, which is the usual outcome on ext4 and XFS. It is drawn only if the metadata
/// removes something.
const METADATA_ONLY_ONE_IN: u32 = 2;

/// One file in N gets the length of its appends, whatever happens to their data.
const GROWN_ONE_IN: u32 = 4;

impl Unsynced {
    /// A random choice. It depends only on the operations and on `rng`.
    pub fn draw(&self, rng: &mut ChaCha8Rng) -> Choice {
        let mut choice = self.all_lost();
        let (metadata, others): (Vec<usize>, Vec<usize>) =
            (0..self.operations.len()).partition(|index| self.operations[*index].is_metadata());
        let removes_something = metadata.iter().any(|index| {
            matches!(
                self.operations[*index].kind,
                OperationKind::Truncate { .. }
                    | OperationKind::Name(
                        NameChange::Rename { .. } | NameChange::Exchange { .. } | NameChange::Unlink
                    )
            )
        });
        if removes_something && rng.random_range(0..METADATA_ONLY_ONE_IN) == 0 {
            self.draw_group(&mut choice, &metadata, &[Pattern::All], rng);
            return choice;
        }
        let mut data: BTreeMap<FileId, Vec<usize>> = BTreeMap::new();
        let mut growths = Vec::new();
        for index in others {
            let operation = &self.operations[index];
            if matches!(operation.kind, OperationKind::Grow { .. }) {
                growths.push(index);
            } else {
                data.entry(operation.file).or_default().push(index);
            }
        }
        self.draw_group(&mut choice, &metadata, &METADATA, rng);
        for group in data.values() {
            self.draw_group(&mut choice, group, &DATA, rng);
        }
        for growth in growths {
            if rng.random_range(0..GROWN_ONE_IN) == 0 {
                // The length of the appends survives. Those whose data is lost leave zeros.
                self.set(&mut choice, growth, Fate::Kept);
            }
        }
        choice
    }

    fn draw_group(&self, choice: &mut Choice, group: &[usize], patterns: &[Pattern], rng: &mut ChaCha8Rng) {
        let pattern = *patterns.choose(rng).expect("there are patterns");
        let chosen = rng.random_range(0..group.len().max(1));
        for (position, index) in group.iter().copied().enumerate() {
            let is_overwrite = matches!(self.operations[index].kind, OperationKind::Write { .. });
            let fate = match pattern {
                Pattern::All => Fate::Kept,
                Pattern::Prefix if position <= chosen => Fate::Kept,
                Pattern::Newest if position + 1 == group.len() => Fate::Kept,
                Pattern::AllButOne if position != chosen => Fate::Kept,
                Pattern::Sectors if is_overwrite => Fate::Torn { sectors: rng.random() },
                Pattern::Subset | Pattern::Sectors if rng.random() => Fate::Kept,
                Pattern::Nothing
                | Pattern::Prefix
                | Pattern::Newest
                | Pattern::AllButOne
                | Pattern::Subset
                | Pattern::Sectors => continue,
            };
            self.set(choice, index, fate);
        }
    }
}
