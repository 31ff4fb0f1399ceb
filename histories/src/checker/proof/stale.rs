//! Recognises a register that returned a value before it was written, or after it was replaced.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::checker::narrator::{Narrator, Proof};
use crate::checker::span::{Necessity, Span};
use crate::model::register::RegisterOp;
use crate::op::Function;
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind};

/// Searches `core` for a stale read or a phantom that a few of `spans` prove.
pub(in crate::checker) fn find(
    spans: &[Span<RegisterOp>],
    core: &[Span<RegisterOp>],
    initial: Symbol,
    narrator: Narrator<'_>,
) -> Option<Anomaly> {
    core.iter().find_map(|span| match span.op {
        RegisterOp::Read(value) => explain(spans, *span, (value, initial), narrator),
        RegisterOp::Cas { from, .. } if span.necessity == Necessity::Must => {
            phantom(spans, *span, (from, initial), narrator)
        }
        RegisterOp::Cas { .. }
        | RegisterOp::Write(_)
        | RegisterOp::Differs(_)
        | RegisterOp::Contradiction => None,
    })
}

/// Searches for a value that was seen before its write was called. That needs no search.
pub(in crate::checker) fn foreseen(
    spans: &[Span<RegisterOp>],
    initial: Symbol,
    narrator: Narrator<'_>,
) -> Option<Anomaly> {
    let mut first_call: HashMap<Symbol, u32, FxBuildHasher> = HashMap::default();
    first_call.insert(initial, 0);
    for span in spans {
        if let Some(value) = written(span) {
            first_call.entry(value).or_insert(span.call);
        }
    }
    let is_early =
        |value, span: &Span<RegisterOp>| first_call.get(&value).is_none_or(|&call| span.ret < call);
    spans.iter().filter(|span| span.necessity == Necessity::Must).find_map(|span| match span.op {
        RegisterOp::Read(value) | RegisterOp::Cas { from: value, .. } if is_early(value, span) => {
            phantom(spans, *span, (value, initial), narrator)
        }
        _ => None,
    })
}

fn explain(
    spans: &[Span<RegisterOp>],
    read: Span<RegisterOp>,
    (value, initial): (Symbol, Symbol),
    narrator: Narrator<'_>,
) -> Option<Anomaly> {
    phantom(spans, read, (value, initial), narrator)
        .or_else(|| replaced(spans, first_stale(spans, read, value)?, value, narrator))
}

/// The first read that returned `value` after it had been replaced, if the `known` one did.
fn first_stale(
    spans: &[Span<RegisterOp>],
    known: Span<RegisterOp>,
    value: Symbol,
) -> Option<Span<RegisterOp>> {
    let writers = spans.iter().filter(|span| written(span) == Some(value) && span.call < known.ret);
    let last_written = writers.map(|span| span.ret).max();
    let replaces = |span: &&Span<RegisterOp>| {
        span.necessity == Necessity::Must
            && written(span).is_some_and(|it| it != value)
            && last_written < Some(span.call)
    };
    let replaced_at = spans.iter().filter(replaces).map(|span| span.ret).min()?;
    let is_stale = |span: &&Span<RegisterOp>| {
        matches!(span.op, RegisterOp::Read(read) if read == value)
            && replaced_at < span.call
            && span.ret <= known.ret
    };
    spans.iter().filter(is_stale).min_by_key(|span| span.ret).copied()
}

fn written(span: &Span<RegisterOp>) -> Option<Symbol> {
    match span.op {
        RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } => Some(value),
        RegisterOp::Read(_) | RegisterOp::Differs(_) | RegisterOp::Contradiction => None,
    }
}

/// The value was seen before any write of it was called.
fn phantom(
    spans: &[Span<RegisterOp>],
    finder: Span<RegisterOp>,
    (value, initial): (Symbol, Symbol),
    narrator: Narrator<'_>,
) -> Option<Anomaly> {
    let writers = || spans.iter().filter(move |span| written(span) == Some(value) && span.id != finder.id);
    if value == initial || writers().any(|span| span.call < finder.ret) {
        return None;
    }
    let reader = narrator.describe(finder.id);
    let name = narrator.value(value);
    let (ops, sentence) = match writers().next() {
        None => (vec![finder.id], format!("{reader} found {name}, which was never written")),
        Some(writer) => {
            let operation = narrator.describe_call(writer.id);
            let called = narrator.called(writer.id);
            let sentence = format!(
                "{reader} found {name}, which was not written before {operation} was called at {called}"
            );
            (vec![finder.id, writer.id], sentence)
        }
    };
    Some(narrator.anomaly(Proof { kind: AnomalyKind::Phantom, ops: &ops }, sentence))
}

/// Every write of the value had ended before another write began, which had ended before the read was called.
fn replaced(
    spans: &[Span<RegisterOp>],
    read: Span<RegisterOp>,
    value: Symbol,
    narrator: Narrator<'_>,
) -> Option<Anomaly> {
    let ended_before = |span: &&Span<RegisterOp>| span.ret < read.call;
    let other = |span: &&Span<RegisterOp>| {
        span.necessity == Necessity::Must && written(span).is_some_and(|it| it != value)
    };
    let replacing = spans.iter().filter(other).filter(ended_before).max_by_key(|span| span.call)?;
    let writers = || spans.iter().filter(|span| written(span) == Some(value) && span.call < read.ret);
    if writers().any(|span| span.ret >= replacing.call) {
        return None;
    }
    let [returned, called] = narrator.returned_called(replacing.id, read.id);
    let operation = narrator.describe_call(read.id);
    let name = narrator.value(value);
    let found = if narrator.operation(read.id).f != Function::Cas { "returned" } else { "found" };
    let sentence = format!(
        "{operation} {found} {name} although {} was acknowledged at {returned} before the {operation} was called at {called}, and \
         nothing wrote {name} after it",
        narrator.describe_call(replacing.id)
    );
    let last_writer = writers().max_by_key(|span| span.ret).map(|span| span.id);
    let ops: Vec<_> = last_writer.into_iter().chain([replacing.id, read.id]).collect();
    Some(narrator.anomaly(Proof { kind: AnomalyKind::StaleRead, ops: &ops }, sentence))
}
