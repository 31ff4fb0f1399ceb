//! Locks.
//!
//! **Named holders**, each of which waits for one operation at a time. From the return of an acquire to the call of the next release the
//! holder definitely has the lock. The history is linearizable if and only if
//!
//! * no two of these times overlap;
//! * no release was refused during such a time of its holder;
//! * each refused acquire has an instant at which another holder may have had the lock ([`arrangement`]).
//!
//! The holders follow each other in only one order. In that order fences must grow.
//!
//! A holder that never releases has the lock forever. An operation of unknown outcome is the last of its holder: a release took effect
//! when it is convenient, and an acquire either never or after all others, which explains why later ones were refused.
//!
//! **No named holders**: see [`anonymous`].
//!
//! Holders that have more than one operation open are left to the search.

use std::collections::{BTreeMap, BTreeSet};

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::narrator::Narrator;
use crate::checker::span::Span;
use crate::history::{FOREVER, OperationId};
use crate::model::lock::LockOp;
use crate::op::Process;
use crate::values::Symbol;
use crate::verdict::Anomaly;

mod anonymous;
mod arrangement;
mod conflict;

use conflict::Conflict;

/// An operation, by its place among the spans.
type SpanIndex = usize;

/// A time during which one holder definitely has the lock.
#[derive(Debug, Clone, Copy)]
struct CriticalSection {
    acquire: SpanIndex,
    release: Option<SpanIndex>,
    from: u32,
    until: u32,
}

/// Who has the lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Holder {
    Named(Symbol),
    /// Where no operation names a holder.
    Process(Process),
}

/// The operations on a lock.
#[derive(Debug, Default)]
struct LockOps {
    /// Acquires and releases, in the order of their calls.
    by_holder: BTreeMap<Holder, Vec<SpanIndex>>,
    /// Acquires that found the lock held.
    refused_acquires: Vec<SpanIndex>,
    /// Releases by clients that did not have the lock.
    refused_releases: Vec<SpanIndex>,
    /// The first acquire of unknown outcome.
    unknown: Option<SpanIndex>,
    /// Operations of one process that follow each other at the same time. They prove nothing, because they count as concurrent.
    ties: BTreeSet<SpanIndex>,
}

/// Decides a lock.
pub(in crate::checker) fn decide(
    spans: &[Span<LockOp>],
    narrator: Narrator<'_>,
    deadline: &Deadline<'_>,
) -> Special {
    let ops = LockOps::of(spans, deadline, |_, name| Holder::Named(name));
    let has_refusals = spans.iter().any(|span| matches!(span.op, LockOp::Busy | LockOp::NotHeldBy(_)));
    if deadline.check() || has_refusals && ops.by_holder.len() <= 1 {
        return Special::NotApplicable;
    }
    if ops.by_holder.len() <= 1 {
        return anonymous::decide(spans, narrator, deadline);
    }
    ops.decide(spans, narrator, |_| None)
}

/// Decides a lock. `fence` gives the fence that an acquire returned.
pub(in crate::checker) fn decide_fenced(
    spans: &[Span<LockOp>],
    narrator: Narrator<'_>,
    deadline: &Deadline<'_>,
    fence: impl Fn(OperationId) -> Option<i64>,
) -> Special {
    let ops = LockOps::of(spans, deadline, |_, name| Holder::Named(name));
    if deadline.check() { Special::NotApplicable } else { ops.decide(spans, narrator, fence) }
}

impl LockOps {
    /// `holder` says who called an operation that has this name.
    fn of(
        spans: &[Span<LockOp>],
        deadline: &Deadline<'_>,
        holder: impl Fn(OperationId, Symbol) -> Holder,
    ) -> Self {
        let mut ops = Self::default();
        for (index, span) in deadline.limit(spans.iter().enumerate()) {
            match span.op {
                LockOp::Busy => ops.refused_acquires.push(index),
                LockOp::Acquire(name) | LockOp::Release(name) | LockOp::NotHeldBy(name) => {
                    ops.by_holder.entry(holder(span.id, name)).or_default().push(index);
                }
            }
            if matches!(span.op, LockOp::Acquire(_)) && span.is_optional() {
                ops.unknown.get_or_insert(index);
            }
        }
        ops
    }

    fn decide(
        mut self,
        spans: &[Span<LockOp>],
        narrator: Narrator<'_>,
        fence: impl Fn(OperationId) -> Option<i64>,
    ) -> Special {
        let order = self.holds(spans, narrator).and_then(|holds| {
            fences_grow(spans, &holds, fence)?;
            self.arrange(spans, &holds)
        });
        match order {
            Ok(order) => Special::Order(order),
            Err(Conflict::NotApplicable) => Special::NotApplicable,
            Err(conflict) if conflict.ops().iter().any(|op| self.ties.contains(op)) => Special::NotApplicable,
            Err(Conflict::Lost(held, refused)) => {
                let conflict = taken(spans, held, refused).unwrap_or(Conflict::Lost(held, refused));
                Special::Broken(conflict.explain(spans, narrator))
            }
            Err(conflict) => Special::Broken(conflict.explain(spans, narrator)),
        }
    }

    /// A few operations that contradict each other.
    fn conflict(mut self, spans: &[Span<LockOp>], narrator: Narrator<'_>) -> Option<Anomaly> {
        let conflict = self.holds(spans, narrator).err()?;
        let proves = !conflict.ops().is_empty() && !conflict.ops().iter().any(|op| self.ties.contains(op));
        proves.then(|| conflict.explain(spans, narrator))
    }

    /// All holds in time order.
    fn holds(
        &mut self,
        spans: &[Span<LockOp>],
        narrator: Narrator<'_>,
    ) -> Result<Vec<CriticalSection>, Conflict> {
        let mut holds = Vec::with_capacity(spans.len() / 2 + 1);
        let mut conflict = None;
        for indexes in std::mem::take(&mut self.by_holder).into_values() {
            self.order(spans, &indexes, narrator)?;
            match self.holds_of(spans, &indexes, &mut holds) {
                Ok(()) => {}
                Err(found) => drop(conflict.get_or_insert(found)),
            }
        }
        if let Some(conflict) = conflict {
            return Err(conflict);
        }
        holds.sort_unstable_by_key(|hold| hold.from);
        match holds.windows(2).find(|pair| pair[1].from < pair[0].until) {
            Some(pair) => Err(Conflict::Both(pair[0], pair[1])),
            None => Ok(holds),
        }
    }

    /// Checks that a holder never has two operations open.
    fn order(
        &mut self,
        spans: &[Span<LockOp>],
        indexes: &[SpanIndex],
        narrator: Narrator<'_>,
    ) -> Result<(), Conflict> {
        let process = |index: SpanIndex| narrator.operation(spans[index].id).process;
        let is_refused = |index: &SpanIndex| matches!(spans[*index].op, LockOp::NotHeldBy(_));
        for pair in indexes.windows(2).filter(|pair| spans[pair[1]].call < spans[pair[0]].ret) {
            let is_in_order = !spans[pair[0]].is_optional() && process(pair[0]) == process(pair[1]);
            if !is_in_order || pair.iter().any(is_refused) {
                return Err(Conflict::NotApplicable);
            }
            self.ties.extend(pair);
        }
        Ok(())
    }

    /// Adds the holds of one holder, whose operations are `indexes`.
    fn holds_of(
        &mut self,
        spans: &[Span<LockOp>],
        indexes: &[SpanIndex],
        holds: &mut Vec<CriticalSection>,
    ) -> Result<(), Conflict> {
        let mut held = None;
        let mut released = None;
        for &index in indexes {
            let span = &spans[index];
            match (span.op, held) {
                // Only the last one can have an unknown outcome, and dropping it makes room for others.
                (LockOp::Acquire(_), _) if span.is_optional() => {}
                (LockOp::Release(_), None) if span.is_optional() => {}
                (LockOp::Acquire(_), None) => held = Some(index),
                (LockOp::Acquire(_), Some(before)) => return Err(Conflict::Twice(before, index)),
                (LockOp::Release(_), Some(acquire)) => {
                    holds.push(hold(spans, acquire, Some(index)));
                    held = None;
                    released = Some(index);
                }
                (LockOp::Release(_), None) => return Err(Conflict::NotHeld(released, index)),
                (LockOp::NotHeldBy(_), Some(acquire)) => return Err(Conflict::Lost(acquire, index)),
                (LockOp::NotHeldBy(_), None) => self.refused_releases.push(index),
                (LockOp::Busy, _) => {}
            }
        }
        holds.extend(held.map(|acquire| hold(spans, acquire, None)));
        Ok(())
    }
}

/// Another holder that got the lock after `held`, whose holder tried to give it back only with `refused`.
fn taken(spans: &[Span<LockOp>], held: SpanIndex, refused: SpanIndex) -> Option<Conflict> {
    let is_between = |span: &Span<LockOp>| {
        let is_acquire = matches!(span.op, LockOp::Acquire(_)) && !span.is_optional();
        is_acquire && spans[held].ret < span.call && span.ret < spans[refused].call
    };
    let taken = spans.iter().position(is_between)?;
    Some(Conflict::Taken { held, taken, refused })
}

fn hold(spans: &[Span<LockOp>], acquire: SpanIndex, release: Option<SpanIndex>) -> CriticalSection {
    CriticalSection {
        acquire,
        release,
        from: spans[acquire].ret,
        until: release.map_or(FOREVER, |release| spans[release].call),
    }
}

/// Whether each known fence is greater than the one before.
fn fences_grow(
    spans: &[Span<LockOp>],
    holds: &[CriticalSection],
    fence: impl Fn(OperationId) -> Option<i64>,
) -> Result<(), Conflict> {
    let mut last = None;
    for hold in holds {
        let Some(fence) = fence(spans[hold.acquire].id) else { continue };
        if let Some((before, highest)) = last
            && fence <= highest
        {
            return Err(Conflict::Fence(before, *hold));
        }
        last = Some((*hold, fence));
    }
    Ok(())
}
