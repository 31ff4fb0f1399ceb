//! The ways in which a disk can fail while it has power.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A way in which a disk fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Failure {
    /// Each sync takes this much longer.
    SlowSync { ms: u64 },
    /// Each sync blocks until the failure ends.
    StalledSync,
    /// Each fsync that has something to write fails with `EIO`. As on Linux, the pages are then marked clean although they were not
    /// written, so repeating the fsync succeeds.
    FailedSync,
    /// Syncs succeed without writing anything.
    LyingSync,
    /// The disk is full (`ENOSPC`). Allocated pages can still be written, and a write that fits only in part is short.
    Full,
    /// Nothing can be changed (`EROFS`).
    ReadOnly,
    /// Some pages are read with a flipped bit. The seed decides which.
    FlippedBits { seed: u64 },
    /// The disk is rolled back to the state before the failure. Its owner does that at the end, with
    /// `Disk::restore`.
    OldState,
    /// The file that was written last loses its end. The owner of the disk does that at the end, with `Disk::truncate`.
    Truncation { bytes: u64 },
    /// Some stored bits are flipped permanently. The seed decides which. The owner of the disk does that at the end, with
    /// `Disk::flip_stored_bits`.
    BitRot { seed: u64 },
}

/// One page in N is read with a flipped bit.
const FLIPPED_ONE_IN: u64 = 8;

/// Hashes a number, so that adjacent inputs give unrelated results (the finalizer of `splitmix64`).
fn mixed(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

impl Failure {
    /// Whether programs exit because of it, or must be restarted to drop their in-memory state.
    pub fn ends_programs(self) -> bool {
        self.fault().effects().restarts_node()
    }

    /// How much longer a sync takes, once it is not stalled.
    pub fn delay(self) -> Duration {
        match self {
            Self::SlowSync { ms } => Duration::from_millis(ms),
            Self::StalledSync
            | Self::FailedSync
            | Self::LyingSync
            | Self::Full
            | Self::ReadOnly
            | Self::FlippedBits { .. }
            | Self::OldState
            | Self::Truncation { .. }
            | Self::BitRot { .. } => Duration::ZERO,
        }
    }

    /// Corrupts what is read from `offset` of a file.
    pub fn corrupt(self, file: u64, offset: u64, bytes: &mut [u8]) {
        let Self::FlippedBits { seed } = self else { return };
        let page = crate::disk::PAGE_BYTES as u64;
        for (byte, offset) in bytes.iter_mut().zip(offset..) {
            let chance = mixed(seed ^ mixed(file ^ mixed(offset / page)));
            let is_here = chance.is_multiple_of(FLIPPED_ONE_IN) && (chance >> 16) % page == offset % page;
            *byte ^= u8::from(is_here) << ((chance >> 8) % 8);
        }
    }
}

impl fmt::Display for Failure {
    /// `each sync takes 50 ms longer`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SlowSync { ms } => write!(f, "each sync takes {ms} ms longer"),
            Self::StalledSync => f.write_str("each sync blocks"),
            Self::FailedSync => f.write_str("each sync fails"),
            Self::LyingSync => f.write_str("no sync writes anything"),
            Self::Full => f.write_str("the disk is full"),
            Self::ReadOnly => f.write_str("the disk is read-only"),
            Self::FlippedBits { .. } => f.write_str("some pages are read with a wrong bit"),
            Self::OldState => f.write_str("the disk will forget what is written from now on"),
            Self::Truncation { bytes } => write!(f, "the file that is written last will lose {bytes} bytes"),
            Self::BitRot { .. } => f.write_str("some stored bits will be flipped"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flipped_bits_are_the_same_at_every_read() {
        let failure = Failure::FlippedBits { seed: 1 };
        let mut all = vec![0; 64 * crate::disk::PAGE_BYTES];
        failure.corrupt(2, 0, &mut all);
        let flipped: u32 = all.iter().map(|byte| byte.count_ones()).sum();
        assert!((2..=20).contains(&flipped), "{flipped} bits");
        let mut part = vec![0; 3 * crate::disk::PAGE_BYTES];
        failure.corrupt(2, 1000, &mut part);
        assert_eq!(part, all[1000..1000 + part.len()]);
    }
}
