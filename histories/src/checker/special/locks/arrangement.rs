//! Gives every operation an instant between its call and its return, so that the lock is free as briefly as possible. Then a refused
//! acquire finds it held if there is any order in which it does.
//!
//! A release takes effect when the next holder calls its acquire, and that acquire at once after it; if the release returned before, the
//! lock was free in between whatever the order.

use super::conflict::Conflict;
use super::{CriticalSection, LockOps, SpanIndex};
use crate::checker::span::Span;
use crate::history::{FOREVER, OperationId};
use crate::model::lock::LockOp;

/// What comes first of operations that take effect at the same instant, for the hold with the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Before,
    Acquire,
    Refused,
    Release,
}

/// From when until when a holder has the lock.
#[derive(Debug, Clone, Copy)]
struct Held {
    from: u32,
    until: u32,
}

/// An operation with the instant at which it takes effect. Ties are broken by critical section, and then by rank.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Placed {
    instant: u32,
    section: usize,
    rank: Rank,
    index: SpanIndex,
}

impl LockOps {
    /// The order of all operations, given the holds in time order.
    pub(super) fn arrange(
        &self,
        spans: &[Span<LockOp>],
        holds: &[CriticalSection],
    ) -> Result<Vec<OperationId>, Conflict> {
        let mut steps: Vec<Placed> = Vec::with_capacity(spans.len());
        let mut times: Vec<Held> = Vec::with_capacity(holds.len() + 1);
        for (number, hold) in holds.iter().enumerate() {
            let held = held(spans, times.last(), hold, holds.get(number + 1));
            times.push(held);
            steps.push(Placed {
                instant: held.from,
                section: number,
                rank: Rank::Acquire,
                index: hold.acquire,
            });
            steps.extend(hold.release.map(|release| Placed {
                instant: held.until,
                section: number,
                rank: Rank::Release,
                index: release,
            }));
        }
        let free_from = times.last().map_or(0, |last| last.until);
        if let Some(acquire) = self.unknown
            && !self.refused_acquires.is_empty()
            && free_from != FOREVER
        {
            let from = free_from.max(spans[acquire].call);
            times.push(Held { from, until: FOREVER });
            steps.push(Placed { instant: from, section: holds.len(), rank: Rank::Acquire, index: acquire });
        }
        for &index in &self.refused_acquires {
            let span = &spans[index];
            let next = times.partition_point(|held| held.until < span.call);
            match times.get(next).filter(|held| held.from < span.ret) {
                Some(held) => steps.push(Placed {
                    instant: held.from.max(span.call),
                    section: next,
                    rank: Rank::Refused,
                    index,
                }),
                None => {
                    let before = next.checked_sub(1).and_then(|before| holds.get(before));
                    let after = holds.get(next).copied();
                    return Err(Conflict::Free { before: before.copied(), refused: index, after });
                }
            }
        }
        for &index in &self.refused_releases {
            let call = spans[index].call;
            let next = times.partition_point(|held| held.until < call);
            let is_held = times.get(next).is_some_and(|held| held.from < call);
            let rank = if is_held { Rank::Refused } else { Rank::Before };
            steps.push(Placed { instant: call, section: next, rank, index });
        }
        steps.sort_unstable();
        Ok(steps.into_iter().map(|step| spans[step.index].id).collect())
    }
}

fn held(
    spans: &[Span<LockOp>],
    before: Option<&Held>,
    hold: &CriticalSection,
    next: Option<&CriticalSection>,
) -> Held {
    let from = spans[hold.acquire].call.max(before.map_or(0, |before| before.until));
    let until = hold.release.map_or(FOREVER, |release| {
        let wanted = next.map_or(FOREVER, |next| spans[next.acquire].call);
        spans[release].ret.min(wanted.max(spans[release].call))
    });
    // A clock that shows the same time for the end of the acquire and for the release can put the release first.
    Held { from, until: until.max(from) }
}
