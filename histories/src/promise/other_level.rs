//! Further levels that Elle has names for. Each lies between two of ours: a history that keeps the upper one is valid, and one that breaks the
//! lower one or shows an anomaly that the level is defined to forbid is invalid. Any other is unknown.

use crate::transactions::Level::{
    Causal, ReadAtomic, ReadCommitted, ReadUncommitted, Serializable, SnapshotIsolation,
    StrongSnapshotIsolation,
};
use crate::transactions::Phenomenon::{Fractured, G0, G1c, GSingle, LostUpdate};
use crate::transactions::{Access, Dependency, Finding, History, Level, Phenomenon, Proof, Reach};

/// A level between two others.
#[derive(Debug, PartialEq, Eq)]
pub struct OtherLevel {
    pub name: &'static str,
    pub lower: Level,
    pub upper: Level,
    /// What it forbids beyond `lower`, with edges up to `reach`.
    forbidden: &'static [Phenomenon],
    reach: Reach,
}

/// The cycles with one rw edge.
const SINGLE: &[Phenomenon] = &[GSingle, LostUpdate, Fractured];

const MONOTONIC_ATOMIC_VIEW: OtherLevel =
    OtherLevel::new("monotonic-atomic-view", [ReadCommitted, ReadAtomic], &[], Reach::Data);

impl OtherLevel {
    /// All of them.
    pub const ALL: &'static [Self] = &[
        MONOTONIC_ATOMIC_VIEW,
        Self::new("monotonic-view", [ReadCommitted, SnapshotIsolation], &[], Reach::Data),
        Self::new("monotonic-snapshot-read", [ReadCommitted, SnapshotIsolation], &[], Reach::Data),
        Self::new("cursor-stability", [ReadCommitted, SnapshotIsolation], &[LostUpdate], Reach::Data),
        Self::new("consistent-view", [ReadCommitted, SnapshotIsolation], SINGLE, Reach::Data),
        Self::new("forward-consistent-view", [ReadCommitted, SnapshotIsolation], SINGLE, Reach::Data),
        Self::new("prefix", [ReadAtomic, SnapshotIsolation], &[], Reach::Data),
        Self::new("parallel-snapshot-isolation", [ReadAtomic, SnapshotIsolation], SINGLE, Reach::Data),
        Self::new("update-serializable", [ReadCommitted, Serializable], SINGLE, Reach::Data),
        Self::new("strong-session-read-uncommitted", [ReadUncommitted, Causal], &[G0], Reach::Sessions),
        Self::new("strong-session-read-committed", [ReadCommitted, Causal], &[G0, G1c], Reach::Sessions),
        Self::new("strong-read-uncommitted", [ReadUncommitted, StrongSnapshotIsolation], &[G0], Reach::Time),
        Self::new("strong-read-committed", [ReadCommitted, StrongSnapshotIsolation], &[G0, G1c], Reach::Time),
    ];

    const fn new(
        name: &'static str,
        [lower, upper]: [Level; 2],
        forbidden: &'static [Phenomenon],
        reach: Reach,
    ) -> Self {
        Self { name, lower, upper, forbidden, reach }
    }

    /// Whether `finding` certainly breaks this level.
    pub(crate) fn forbids(&self, history: &History, finding: &Finding) -> bool {
        self.lower.forbids(finding.phenomenon, finding.reach)
            || self.forbidden.contains(&finding.phenomenon) && finding.reach <= self.reach
            || *self == MONOTONIC_ATOMIC_VIEW && misses_after_seeing(history, finding)
    }
}

/// Whether a transaction saw one write of another one, and missed a second write in a later read.
fn misses_after_seeing(history: &History, finding: &Finding) -> bool {
    let (Fractured, Proof::Cycle(steps)) = (finding.phenomenon, &finding.proof) else { return false };
    let [missed, seen] = steps[..] else { return false };
    let (Dependency::Missed(missed_key, _), Dependency::ReadFrom(seen_key, version)) =
        (missed.because, seen.because)
    else {
        return false;
    };
    let accesses = history.accesses(missed.from);
    let sees = |access: &Access| match *access {
        Access::Read(_, read) => read == version,
        Access::List(key, list) => key == seen_key && history.list(key, list).contains(&version),
        Access::Append(..) | Access::Write(..) => false,
    };
    let reads_missed_key =
        |access: &Access| matches!(*access, Access::Read(key, _) | Access::List(key, _) if key == missed_key);
    match (accesses.iter().position(sees), accesses.iter().position(reads_missed_key)) {
        (Some(seen_at), Some(missed_at)) => seen_at < missed_at,
        _ => false,
    }
}
