//! Reduces a failing power loss by delta debugging: lets ever smaller groups of its lost operations arrive, as long as it still fails.
//!
//! The crash point stays the same. A power loss that a file system can produce is reduced only to others that it can produce.
//! A file system loses all that follows a lost operation in its journal, so a second reduction finds the operations that matter among those.

use std::time::Instant;

use disks::Fate;
use nemesis_policy::FileSystem;

use crate::error::Abort;
use crate::point::PowerCut;

/// The result of a reduction.
#[derive(Debug)]
pub(crate) struct Reduced {
    pub(crate) cut: PowerCut,
    /// The part of that loss which the failure needs.
    pub(crate) essential: PowerCut,
    /// Whether the reduction ended before its deadline.
    pub(crate) is_minimal: bool,
}

/// Reduces `cut`, for which `fails` holds.
pub(crate) fn reduce(
    cut: PowerCut,
    tested: FileSystem,
    deadline: Instant,
    mut fails: impl FnMut(&PowerCut) -> Result<bool, Abort>,
) -> Result<Reduced, Abort> {
    let preferred: &[FileSystem] = match tested {
        FileSystem::Posix | FileSystem::Linux => &[FileSystem::Ext4, FileSystem::Linux],
        FileSystem::Ext4 | FileSystem::Xfs | FileSystem::Btrfs => &[tested],
    };
    let Some(&file_system) = preferred.iter().find(|file_system| cut.is_possible_on(**file_system)) else {
        return reduce_within(FileSystem::Posix, cut, deadline, &mut fails);
    };
    let reduced = reduce_within(file_system, cut, deadline, &mut fails)?;
    if reduced.cut.lost().count() < 2 {
        return Ok(reduced);
    }
    let further = reduce_within(FileSystem::Posix, reduced.cut.clone(), deadline, &mut fails)?;
    Ok(Reduced { essential: further.cut, ..reduced })
}

fn reduce_within(
    file_system: FileSystem,
    mut cut: PowerCut,
    deadline: Instant,
    fails: &mut impl FnMut(&PowerCut) -> Result<bool, Abort>,
) -> Result<Reduced, Abort> {
    let mut group_size = usize::MAX;
    loop {
        let lost: Vec<usize> = cut.lost().map(|(index, _)| index).collect();
        group_size = group_size.min(lost.len()).max(1);
        let mut has_shrunk = false;
        for group in lost.chunks(group_size) {
            if deadline < Instant::now() {
                return Ok(Reduced { essential: cut.clone(), cut, is_minimal: false });
            }
            let smaller = with_fate(&cut, group, Fate::Kept);
            if smaller.choice == cut.choice || !smaller.is_possible_on(file_system) {
                continue;
            }
            let still_fails = fails(&smaller)?;
            if still_fails {
                cut = smaller;
                has_shrunk = true;
            }
        }
        if group_size == 1 && !has_shrunk {
            break;
        }
        group_size = group_size.div_ceil(2);
    }
    // A failure that needs no torn page is the stronger finding: some disks write pages atomically.
    let lost: Vec<usize> = cut.lost().map(|(index, _)| index).collect();
    let untorn = with_fate(&cut, &lost, Fate::Lost);
    let is_candidate = untorn.choice != cut.choice
        && untorn.lost().count() == lost.len()
        && untorn.is_possible_on(file_system);
    let needs_no_tear = is_candidate && fails(&untorn)?;
    let cut = if needs_no_tear { untorn } else { cut };
    Ok(Reduced { essential: cut.clone(), cut, is_minimal: true })
}

fn with_fate(cut: &PowerCut, indices: &[usize], fate: Fate) -> PowerCut {
    let mut choice = cut.choice.clone();
    for index in indices {
        cut.unsynced.set(&mut choice, *index, fate);
    }
    cut.with(choice)
}
