//! A fault of a schedule file that is repeated: `every = "0.8s"`. Schedules hold each repetition as a fault of its own, so a recorded
//! schedule has none.

use std::time::Duration;

use super::Problem;
use crate::episode::{Episode, FaultId, Triggers};
use crate::span::Span;

/// Distance between the seeds of two repetitions. Faults that are repeated side by side then choose independently, because most seeds are
/// smaller: by default they are ids.
const SEED_STEP: u64 = 1_000;

/// The most that a seed can be in a file.
const SEED_MAX: u64 = i64::MAX.unsigned_abs();

/// When a fault is repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Repetition {
    /// Time between two beginnings.
    every: Duration,
    /// How long each repetition lasts.
    lasts: Duration,
}

impl Repetition {
    /// By default a fault lasts half of the time until the next.
    pub(super) fn new(every: Duration, lasts: Option<Duration>) -> Result<Self, Problem> {
        let lasts = lasts.unwrap_or(every / 2);
        if lasts.is_zero() {
            return Err(Problem::Unfit("a repeated fault must last longer than 0s".to_owned()));
        }
        if every < lasts {
            let every = Span(every);
            let lasts = Span(lasts);
            return Err(Problem::Unfit(format!("it lasts {lasts}, but is repeated every {every}")));
        }
        Ok(Self { every, lasts })
    }

    /// Every repetition of `episode`, from its beginning to its end. The first has its id, the others get `ids`.
    pub(super) fn of(
        self,
        episode: &Episode,
        ids: &mut impl Iterator<Item = FaultId>,
    ) -> Result<Vec<Episode>, Problem> {
        let span = episode.until.saturating_sub(episode.from);
        let count = span.as_nanos().div_ceil(self.every.as_nanos());
        if count <= 1 {
            let span = Span(span);
            let every = Span(self.every);
            return Err(Problem::Unfit(format!("it has {span}, too little to be repeated every {every}")));
        }
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        if Episode::COUNT_MAX < count as usize {
            return Err(Problem::TooMany);
        }
        let ids = std::iter::once(episode.id).chain(ids);
        Ok((0..count).zip(ids).map(|(number, id)| self.one(episode, number, id)).collect())
    }

    /// A repetition that waits for an event waits until the next one begins.
    fn one(self, episode: &Episode, number: u32, id: FaultId) -> Episode {
        let from = episode.from + self.every * number;
        let waits = episode.triggers.on.is_some();
        let longest = if waits { self.every } else { self.lasts };
        let lasts = waits.then_some(self.lasts);
        Episode {
            id,
            from,
            until: episode.until.min(from + longest),
            seed: episode.seed.wrapping_add(SEED_STEP * u64::from(number)) & SEED_MAX,
            triggers: Triggers { lasts, ..episode.triggers.clone() },
            ..episode.clone()
        }
    }
}
