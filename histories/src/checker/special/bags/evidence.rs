//! Explains what is wrong with a queue.

use std::collections::BTreeSet;

use super::arrangement::Guess;
use super::empty_instants::last_possible;
use super::required_contents::RequiredContents;
use super::value_ops::{ValueOps, lost_before, ops_by_value, times};
use super::{Instant, SpanIndex};
use crate::checker::deadline::Deadline;
use crate::checker::narrator::{Narrator, Proof};
use crate::checker::span::Span;
use crate::checker::timeline::{Edge, Timeline};
use crate::history::OperationId;
use crate::model::bag::BagOp;
use crate::shared_sort::SharedSort;
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind};

#[derive(Clone, Copy)]
pub(super) struct Evidence<'a> {
    pub(super) spans: &'a [Span<BagOp<'a>>],
    pub(super) narrator: Narrator<'a>,
}

/// A proof names the values that were in the queue at the last possible instants. After this many steps back in time it names all.
const STEPS_MAX: usize = 16;

/// Maximum number of values that a sentence lists.
const VALUES_SHOWN_MAX: usize = 5;

impl Evidence<'_> {
    /// An operation returned a value that was not in the queue.
    pub(super) fn missing(self, by: SpanIndex, value: Symbol, guessed: &[Guess]) -> Anomaly {
        let until = self.spans[by].ret;
        let values: BTreeSet<Symbol> = guessed.iter().map(|guess| guess.value).chain([value]).collect();
        let ops_by_value = ops_by_value(self.spans, &values, |span| match span.op {
            BagOp::Enqueue(_) => span.call < until,
            _ => span.ret <= until,
        });
        let [enqueued, dequeued] =
            [&ops_by_value[&value].enqueues, &ops_by_value[&value].dequeues].map(Vec::len);
        let (kind, why) = match enqueued {
            0 => (AnomalyKind::Phantom, "had not been enqueued".to_owned()),
            _ => (
                AnomalyKind::DuplicateDelivery,
                format!("had been enqueued {} and was dequeued {}", times(enqueued), times(dequeued)),
            ),
        };
        let unnamed = match guessed.len() {
            0 => String::new(),
            count => format!("; enqueues whose value nobody knows explain only {count} other values"),
        };
        let returned = self.narrator.describe(self.spans[by].id);
        let sentence = format!("{returned} returned {}, which {why}{unnamed}", self.narrator.value(value));
        self.anomaly(kind, ops_by_value.into_values().flat_map(ValueOps::into_indexes).collect(), sentence)
    }

    /// The operation `by` found the queue empty, although it cannot have been.
    pub(super) fn not_empty(self, by: SpanIndex, deadline: &Deadline<'_>) -> Anomaly {
        let ops_by_value = ops_by_value(self.spans, &self.inside(by, deadline), |span| match span.op {
            BagOp::Enqueue(_) => span.ret < self.spans[by].ret,
            _ => true,
        });
        let mut ops_by_value: Vec<ValueOps> = ops_by_value.into_values().collect();
        ops_by_value.shared_sort_by_key(|value_ops| value_ops.enqueues.first().copied());
        let sentence = match &ops_by_value[..] {
            [first, ..] if ops_by_value.iter().all(ValueOps::is_lost) => self.lost(by, first),
            [value_ops] => self.still_there(by, value_ops),
            _ => self.never_empty(by, &ops_by_value),
        };
        let indexes = ops_by_value.into_iter().flat_map(ValueOps::into_indexes).chain([by]);
        self.anomaly(AnomalyKind::LostElement, indexes.collect(), sentence)
    }

    /// No order explains these operations.
    pub(super) fn unexplained(self, core: &[OperationId]) -> Anomaly {
        let returned = |id: &&OperationId| self.narrator.operation(**id).order.ret;
        let last = *core.iter().max_by_key(returned).expect("nothing needs no explanation");
        let others: Vec<OperationId> = core.iter().copied().filter(|&id| id != last).collect();
        let given = match &others[..] {
            [] => String::new(),
            [other] => format!(", given {}", self.narrator.describe(*other)),
            many => format!(", given {} other operations", many.len()),
        };
        let sentence = format!("no order of the operations explains {}{given}", self.narrator.describe(last));
        self.narrator.anomaly(Proof { kind: AnomalyKind::NotLinearizable, ops: core }, sentence)
    }

    /// Values of which some were in the queue at each instant of the operation `by`.
    fn inside(self, by: SpanIndex, deadline: &Deadline<'_>) -> BTreeSet<Symbol> {
        let mut named = BTreeSet::new();
        for _ in 0..STEPS_MAX {
            let possible = last_possible(
                RequiredContents::new(self.spans, |value| named.contains(&value)),
                self.spans,
                deadline,
            );
            let at = possible.into_iter().find(|&(other, _)| other == by).and_then(|(_, at)| at);
            let Some(at) = at else { return named };
            named.extend(self.stock(at).obstacles());
        }
        let enqueued = |span: &Span<BagOp<'_>>| match span.op {
            BagOp::Enqueue(value) => Some(value),
            _ => None,
        };
        self.spans.iter().filter_map(enqueued).collect()
    }

    /// What was in the queue at an instant.
    fn stock(self, at: Instant) -> RequiredContents {
        let mut stock = RequiredContents::new(self.spans, |_| true);
        for (edge, index) in Timeline::of(self.spans) {
            let span = &self.spans[index as usize];
            if at < Instant::of(if edge == Edge::Call { span.call } else { span.ret }) {
                break;
            }
            stock.pass(edge, span);
        }
        stock
    }

    /// The sentence for a value that was never dequeued.
    fn lost(self, by: SpanIndex, first: &ValueOps) -> String {
        let enqueue = self.spans[first.enqueues[0]].id;
        let found = &self.spans[by];
        let [acknowledged, called] = self.narrator.returned_called(enqueue, found.id);
        let what = match (&first.enqueues[..], &first.dequeues[..]) {
            ([_], _) => format!(
                "{} was acknowledged at {acknowledged}, but nothing dequeued it",
                self.narrator.describe_call(enqueue)
            ),
            (enqueues, dequeues) => format!(
                "{} was enqueued {}, first at {acknowledged}, but dequeued {}",
                self.narrator.value(first.value),
                times(enqueues.len()),
                times(dequeues.len())
            ),
        };
        let end = match found.op {
            BagOp::Drain(_) => format!("not even the drain called at {called}"),
            _ => format!("and the dequeue called at {called} found the queue empty"),
        };
        format!("{what}, {end}{}", self.how_many(by))
    }

    /// How many values are lost, and how many dequeues of unknown outcome can have taken one.
    fn how_many(self, by: SpanIndex) -> String {
        let Span { call, ret, .. } = self.spans[by];
        let takers = self.spans.iter().filter(|span| span.op == BagOp::TakeOne && span.call < ret).count();
        match (lost_before(self.spans, call), takers) {
            (0 | 1, _) => String::new(),
            (lost, 0) => format!(" (the first of {lost} lost values)"),
            (lost, takers) => format!(
                " (the first of {lost} such values, of which dequeues of unknown outcome can have taken {takers})"
            ),
        }
    }

    fn still_there(self, by: SpanIndex, ValueOps { value, .. }: &ValueOps) -> String {
        let found = self.narrator.describe(self.spans[by].id);
        let value = self.narrator.value(*value);
        match self.spans[by].op {
            BagOp::Drain(_) => format!("{found} did not return {value}, which was dequeued only later"),
            _ => format!("{found} found the queue empty, but {value} was in it and was dequeued only later"),
        }
    }

    fn never_empty(self, by: SpanIndex, ops_by_value: &[ValueOps]) -> String {
        let shown =
            ops_by_value.iter().take(VALUES_SHOWN_MAX).map(|value_ops| self.narrator.value(value_ops.value));
        let more = if VALUES_SHOWN_MAX < ops_by_value.len() { ", .." } else { "" };
        format!(
            "{} found the queue empty, but at any time some of these values were in it: {}{more}",
            self.narrator.describe(self.spans[by].id),
            shown.collect::<Vec<_>>().join(", ")
        )
    }

    fn anomaly(self, kind: AnomalyKind, indexes: Vec<SpanIndex>, sentence: String) -> Anomaly {
        let ops: Vec<OperationId> = indexes.into_iter().map(|index| self.spans[index].id).collect();
        self.narrator.anomaly(Proof { kind, ops: &ops }, sentence)
    }
}
