//! Disk faults: the disk of a node is slow, full or broken.
//!
//! Programs usually end when their disk fails, and that is right. So at the end of every fault but a slow disk, the node loses power and
//! starts again with what the disk has. A program that has outlived the errors first runs for a while on a disk that works.

use std::ops::RangeInclusive;

use rand::RngExt;
use rand::seq::IndexedRandom;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::disk::Failure;
use crate::target::{Choice, ChoiceContext, Pool, Target};
use crate::trigger::Visibility;

/// How the disk of a node fails.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum DiskFault {
    /// Each sync of a file takes much longer.
    SlowSync,
    /// Syncs fail (EIO), and what they should have written is lost.
    FailedSync,
    /// Nothing can be written, because the disk is full (ENOSPC).
    DiskFull,
    /// Nothing can be changed (EROFS).
    ReadOnly,
    /// Syncs succeed without writing anything, and at the end the node loses power.
    LyingSync,
    /// Some pages are read with a flipped bit.
    FlippedBits,
    /// At the end, the node finds its data as it was when the fault began.
    OldState,
    /// At the end, the file that the node wrote last loses its last bytes.
    Truncation,
}

/// How much longer a slow sync takes, in milliseconds; one is drawn. A failure detector's timeout lies somewhere between them.
const SLOW_MS: [u64; 4] = [10, 50, 200, 800];

/// How much a truncated file loses.
const TRUNCATED_BYTES: RangeInclusive<u64> = 2..=4096;

impl DiskFault {
    /// No system survives that the disks of several nodes lie or forget, so random schedules draw the others only.
    pub(super) fn spec(self) -> Spec {
        use Target::{All, Backups, Majority, Minority, One, Primaries, Services};
        let drawn: &[&[Target]] = match self {
            Self::SlowSync => &[&[One, Primaries, All], &[Primaries]],
            Self::FailedSync | Self::DiskFull | Self::ReadOnly => &[&[One, Primaries]],
            Self::LyingSync | Self::FlippedBits | Self::OldState | Self::Truncation => &[],
        };
        Spec {
            targets: &[One, Primaries, Backups, Services, Minority, Majority, All],
            drawn,
            ..Spec::UNBOUND
        }
    }

    /// Whether the random schedules of its family draw it in a world with this `visibility`. In simulated runs the later faults happen only if
    /// they are named, so that old seeds draw the same faults.
    pub(super) fn is_usual_at(self, visibility: Visibility) -> bool {
        visibility == Visibility::BlackBox || self == Self::SlowSync
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let Choice { nodes, words } = target.choose(Pool::Replicas, now)?;
        let nodes: std::collections::BTreeSet<_> = nodes.into_iter().collect();
        let failure = match self {
            Self::SlowSync => {
                Failure::SlowSync { ms: *SLOW_MS.choose(now.rng).expect("there are times to choose from") }
            }
            Self::FailedSync => Failure::FailedSync,
            Self::DiskFull => Failure::Full,
            Self::ReadOnly => Failure::ReadOnly,
            Self::LyingSync => Failure::LyingSync,
            Self::FlippedBits => Failure::FlippedBits { seed: now.rng.random() },
            Self::OldState => Failure::OldState,
            Self::Truncation => Failure::Truncation { bytes: now.rng.random_range(TRUNCATED_BYTES) },
        };
        Ok(Plan {
            action: Action::FailDisk { nodes: nodes.clone(), failure },
            nodes,
            words: format!("{words}: {failure}"),
            impact: None,
        })
    }
}
