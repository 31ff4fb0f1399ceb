//! Contradictions to the rule that a lock has one holder at a time, and the sentences about them.

use super::{CriticalSection, SpanIndex};
use crate::checker::narrator::{Narrator, Proof};
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::lock::LockOp;
use crate::verdict::{Anomaly, AnomalyKind};

#[derive(Debug, Clone, Copy)]
pub(super) enum Conflict {
    /// Two acquires of one holder without a release in between.
    Twice(SpanIndex, SpanIndex),
    /// A release by a client that did not have the lock; its release before, if there is one.
    NotHeld(Option<SpanIndex>, SpanIndex),
    /// An acquire, and a refused release of the same holder.
    Lost(SpanIndex, SpanIndex),
    /// An acquire, that of another holder after it, and then a refused release of the first one.
    Taken { held: SpanIndex, taken: SpanIndex, refused: SpanIndex },
    /// Two holders at the same time.
    Both(CriticalSection, CriticalSection),
    /// The fence of the second is not greater than that of the first.
    Fence(CriticalSection, CriticalSection),
    /// An acquire was refused between two holds, though the lock was free. The second one shows that no acquire of unknown outcome explains
    /// it.
    Free { before: Option<CriticalSection>, refused: SpanIndex, after: Option<CriticalSection> },
    /// A holder has more than one operation open.
    NotApplicable,
}

impl CriticalSection {
    fn ops(self) -> impl Iterator<Item = SpanIndex> {
        std::iter::once(self.acquire).chain(self.release)
    }
}

impl Conflict {
    pub(super) fn explain(self, spans: &[Span<LockOp>], narrator: Narrator<'_>) -> Anomaly {
        let ids: Vec<OperationId> = self.ops().into_iter().map(|index| spans[index].id).collect();
        narrator.anomaly(Proof { kind: self.kind(), ops: &ids }, self.sentence(spans, narrator))
    }

    const fn kind(self) -> AnomalyKind {
        match self {
            Self::Twice(..)
            | Self::NotHeld(..)
            | Self::Taken { .. }
            | Self::Both(..)
            | Self::NotApplicable => AnomalyKind::MutualExclusion,
            Self::Lost(..) => AnomalyKind::LostLock,
            Self::Fence(..) => AnomalyKind::Fencing,
            Self::Free { .. } => AnomalyKind::Starved,
        }
    }

    /// The operations that prove it.
    pub(super) fn ops(self) -> Vec<SpanIndex> {
        match self {
            Self::Twice(first, second) | Self::Lost(first, second) => vec![first, second],
            Self::Taken { held, taken, refused } => vec![held, taken, refused],
            Self::NotHeld(before, release) => before.into_iter().chain([release]).collect(),
            Self::Both(first, second) | Self::Fence(first, second) => {
                first.ops().chain(second.ops()).collect()
            }
            Self::Free { before, refused, after } => {
                before.into_iter().chain(after).flat_map(CriticalSection::ops).chain([refused]).collect()
            }
            Self::NotApplicable => Vec::new(),
        }
    }

    fn sentence(self, spans: &[Span<LockOp>], narrator: Narrator<'_>) -> String {
        let describe = |index: SpanIndex| narrator.briefly(spans[index].id);
        match self {
            Self::Twice(first, second) => {
                format!(
                    "{} and {} both succeeded, without a release in between",
                    describe(first),
                    describe(second)
                )
            }
            Self::NotHeld(_, release) => {
                format!("{} succeeded, but its holder did not have the lock", describe(release))
            }
            Self::Lost(acquire, release) => {
                format!(
                    "{} gave its holder the lock, but {} found that it did not have it",
                    describe(acquire),
                    describe(release)
                )
            }
            Self::Taken { held, taken, refused } => format!(
                "{} and {} both succeeded, but the first holder tried to release the lock only at {}",
                describe(held),
                describe(taken),
                narrator.called(spans[refused].id)
            ),
            Self::Both(first, second) => format!(
                "{} and {} both succeeded, but {}",
                describe(first.acquire),
                describe(second.acquire),
                first_release(spans, narrator, first, second)
            ),
            Self::Fence(first, second) => {
                let fence = |section: CriticalSection| {
                    let answer = narrator.operation(spans[section.acquire].id).answer().copied();
                    answer.map_or_else(|| "?".to_owned(), |fence| narrator.datum(fence))
                };
                format!(
                    "{} got the fencing token {}, although {} had already got {}",
                    describe(second.acquire),
                    fence(second),
                    describe(first.acquire),
                    fence(first)
                )
            }
            Self::Free { before, refused, after } => {
                let release = before.and_then(|before| before.release);
                let free = match (release, after) {
                    (None, None) => "no client had acquired it".to_owned(),
                    (None, Some(after)) => format!("no client had it before {}", describe(after.acquire)),
                    (Some(release), None) => format!("no client had it after {}", describe(release)),
                    (Some(release), Some(after)) => {
                        format!(
                            "no client had it between {} and {}",
                            describe(release),
                            describe(after.acquire)
                        )
                    }
                };
                format!("{} found the lock held, but {free}", describe(refused))
            }
            Self::NotApplicable => String::new(),
        }
    }
}

fn first_release(
    spans: &[Span<LockOp>],
    narrator: Narrator<'_>,
    first: CriticalSection,
    second: CriticalSection,
) -> String {
    let earlier = if first.until <= second.until { first } else { second };
    match earlier.release {
        Some(release) => {
            format!("the first release was called only at {}", narrator.called(spans[release].id))
        }
        None => "neither holder released the lock".to_owned(),
    }
}
