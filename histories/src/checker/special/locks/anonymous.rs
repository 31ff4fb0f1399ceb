//! Locks whose operations name no holder, or all the same one: acquires and releases alternate, and all of a kind are interchangeable. Each
//! takes effect only when a return forces it ([`Earliest`]).
//!
//! That too many operations of one kind succeeded may take hundreds of operations to prove, because any client may have released the lock.
//! Nobody can compare this many. Then the evidence is the few operations that contradict each other if clients release only what they acquired.

use super::{Holder, LockOps, SpanIndex};
use crate::checker::deadline::Deadline;
use crate::checker::narrator::{Narrator, Proof};
use crate::checker::proof::CORE_NAMED_MAX;
use crate::checker::span::Span;
use crate::checker::special::Special;
use crate::checker::special::earliest::Earliest;
use crate::checker::timeline::{Edge, Timeline};
use crate::history::OperationId;
use crate::model::lock::LockOp;
use crate::verdict::{Anomaly, AnomalyKind};

pub(super) fn decide(spans: &[Span<LockOp>], narrator: Narrator<'_>, deadline: &Deadline<'_>) -> Special {
    match alternate(spans, deadline) {
        Ok(order) => Special::Order(order),
        Err(index) => match overfull_interval(spans, narrator, index) {
            Some(crowd) if crowd.ops.len() <= CORE_NAMED_MAX => Special::Broken(crowd),
            Some(crowd) => Special::Broken(by_process(spans, narrator, deadline, crowd)),
            None => Special::NotApplicable,
        },
    }
}

/// The same anomaly as `crowd`, shown by a few operations if there are such.
fn by_process(
    spans: &[Span<LockOp>],
    narrator: Narrator<'_>,
    deadline: &Deadline<'_>,
    crowd: Anomaly,
) -> Anomaly {
    let ops = LockOps::of(spans, deadline, |id, _| Holder::Process(narrator.operation(id).process));
    match ops.conflict(spans, narrator) {
        Some(few) => {
            let sentence =
                format!("{}. If clients release only what they acquired: {}", crowd.sentence, few.sentence);
            Anomaly { sentence, ..few }
        }
        None => crowd,
    }
}

/// The order of acquires and releases without named holders, or an operation that cannot have returned.
fn alternate(spans: &[Span<LockOp>], deadline: &Deadline<'_>) -> Result<Vec<OperationId>, SpanIndex> {
    let mut steps = Earliest::new(spans);
    for (edge, index) in deadline.limit(Timeline::of(spans)) {
        let index = index as SpanIndex;
        match edge {
            Edge::Call => steps.call(kind(&spans[index]), index),
            Edge::Return => {
                while !steps.is_done(index) {
                    let turn = steps.order.len() % 2;
                    if !steps.next(turn) {
                        return Err(index);
                    }
                }
            }
        }
    }
    Ok(steps.order)
}

/// 0 for an acquire, 1 for a release.
const fn kind(span: &Span<LockOp>) -> usize {
    matches!(span.op, LockOp::Release(_)) as usize
}

/// The shortest time up to the return of `stuck` in which too many operations of its kind succeeded: two more than operations of the other
/// kind can have taken effect meanwhile.
fn overfull_interval(spans: &[Span<LockOp>], narrator: Narrator<'_>, stuck: SpanIndex) -> Option<Anomaly> {
    let until = spans[stuck].ret;
    let crowd = kind(&spans[stuck]);
    let called = || spans.iter().enumerate().filter(|(_, span)| span.call < until);
    let mut others: Vec<u32> =
        called().filter(|(_, span)| kind(span) != crowd).map(|(_, span)| span.ret).collect();
    others.sort_unstable();
    let mut inside = Vec::new();
    for (index, span) in called().filter(|(_, span)| kind(span) == crowd && span.ret <= until).rev() {
        inside.push(spans[index].id);
        let possible = others.len() - others.partition_point(|&ret| ret < span.call);
        // Before its first acquire the lock is free.
        let is_from_start = crowd == 1 && possible == others.len();
        if inside.len() >= possible + if is_from_start { 1 } else { 2 } {
            return Some(describe_overfull(narrator, crowd, &inside, possible));
        }
    }
    None
}

fn describe_overfull(
    narrator: Narrator<'_>,
    kind: usize,
    inside: &[OperationId],
    possible: usize,
) -> Anomaly {
    let (done, other) = if kind == 0 { ("acquired", "release") } else { ("released", "acquire") };
    let mut inside = inside.to_vec();
    inside.reverse();
    let descriptions: Vec<String> = inside.iter().take(2).map(|&id| narrator.briefly(id)).collect();
    let sentence = match (&descriptions[..], inside.len(), possible) {
        ([only], ..) => format!("{only} succeeded, but the lock had not been acquired"),
        ([first, second], 2, 0) => {
            format!("{first} and {second} both succeeded, and there was no {other} in between")
        }
        (_, count, _) => format!(
            "the lock was {done} {count} times from {} on, but only {possible} {other}s can have taken effect in between",
            narrator.called(inside[0])
        ),
    };
    narrator.anomaly(Proof { kind: AnomalyKind::MutualExclusion, ops: &inside }, sentence)
}
