//! Disk faults: the disk of a node is slow, full or broken.
//!
//! Programs usually end when their disk fails, and that is right. So at the end of every fault but a slow or stalled sync, the node loses power and
//! starts again with what the disk has. A program that has outlived the errors first runs for a while on a disk that works.

use std::ops::RangeInclusive;

use rand::RngExt;
use rand::seq::IndexedRandom;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::disk::Failure;
use crate::target::{Choice, ChoiceContext, Pool, Target, list, minority};
use crate::trigger::Visibility;

/// How the disk of a node fails.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum DiskFault {
    /// Each sync of a file takes much longer.
    SlowSync,
    /// Each sync of a file blocks until the fault ends.
    StalledSync,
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
    /// At the end, a few stored bits are flipped permanently, always in the same minority of the nodes.
    BitRot,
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
            Self::StalledSync | Self::FailedSync | Self::DiskFull | Self::ReadOnly => &[&[One, Primaries]],
            Self::LyingSync | Self::FlippedBits | Self::OldState | Self::Truncation | Self::BitRot => &[],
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
        let Choice { nodes, words } = match (self, target) {
            (Self::BitRot, Target::One) => fixed_minority(now)?.one(now.rng),
            (Self::BitRot, Target::Minority) => fixed_minority(now)?,
            _ => target.choose(Pool::Replicas, now)?,
        };
        let nodes: std::collections::BTreeSet<_> = nodes.into_iter().collect();
        let failure = match self {
            Self::SlowSync => {
                Failure::SlowSync { ms: *SLOW_MS.choose(now.rng).expect("there are times to choose from") }
            }
            Self::StalledSync => Failure::StalledSync,
            Self::FailedSync => Failure::FailedSync,
            Self::DiskFull => Failure::Full,
            Self::ReadOnly => Failure::ReadOnly,
            Self::LyingSync => Failure::LyingSync,
            Self::FlippedBits => Failure::FlippedBits { seed: now.rng.random() },
            Self::OldState => Failure::OldState,
            Self::Truncation => Failure::Truncation { bytes: now.rng.random_range(TRUNCATED_BYTES) },
            Self::BitRot => Failure::BitRot { seed: now.rng.random() },
        };
        Ok(Plan {
            action: Action::FailDisk { nodes: nodes.clone(), failure },
            nodes,
            words: format!("{words}: {failure}"),
            impact: None,
        })
    }
}

/// The last replicas of the roster, as many as the system can lose. Corruption outlasts its fault, so nodes that were drawn anew for each
/// fault would add up to a majority.
fn fixed_minority(now: &ChoiceContext<'_>) -> Result<Choice, String> {
    let members = now.replicas();
    let replicas = &now.roster.replicas;
    let count = minority(replicas.len()).min(now.roster.spares);
    let mut nodes = replicas[replicas.len() - count..].to_vec();
    nodes.retain(|node| members.contains(node));
    if nodes.is_empty() {
        return Err("the system cannot spare a node with corrupt data".to_owned());
    }
    Ok(Choice { words: format!("the minority {}", list(&nodes)), nodes })
}
