//! One object of a history: the data that all methods need.

use crate::checker::narrator::Narrator;
use crate::checker::search::{GaveUp, Stuck};
use crate::checker::solver::{Failure, Solver};
use crate::checker::span::Span;
use crate::checker::special::Special;
use crate::history::{History, OperationId};
use crate::model::searchable::Searchable;
use crate::op::Key;
use crate::verdict::Anomaly;
use serde_json::Value;

#[derive(Clone, Copy)]
pub(super) struct Case<'a> {
    pub(super) history: &'a History,
    pub(super) solver: Solver<'a>,
}

/// The result for one object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Decided {
    /// This order explains all answers.
    Order(Vec<OperationId>),
    Broken(Anomaly),
    /// It could not be decided; with the reason.
    Unknown(String),
    /// The result if the object, or the registers with these names, started with these values.
    Started(Vec<(Key, Value)>, Box<Self>),
}

impl<'a> Case<'a> {
    pub(super) const fn narrator(self) -> Narrator<'a> {
        Narrator::new(self.history)
    }

    /// The result of a specialised algorithm, or of the search if the algorithm does not apply.
    pub(super) fn or_search<M: Searchable>(
        self,
        found: Special,
        model: &mut M,
        spans: &[Span<M::Op>],
    ) -> Decided {
        match found {
            Special::Order(order) => Decided::Order(order),
            Special::Broken(anomaly) => Decided::Broken(anomaly),
            Special::NotApplicable => self.search(model, spans, |_| None),
        }
    }

    /// Decides with the search. `explain` may have a plainer sentence for operations that have no order.
    pub(super) fn search<M: Searchable>(
        self,
        model: &mut M,
        spans: &[Span<M::Op>],
        explain: impl Fn(&[Span<M::Op>]) -> Option<Anomaly>,
    ) -> Decided {
        match self.solver.solve(model, spans, explain) {
            Ok(order) => Decided::Order(order.into_iter().map(|index| spans[index].id).collect()),
            Err(failure) => self.failed(model, spans, failure),
        }
    }

    /// The proof for an object that was linearizable until the operation `id` returned.
    pub(super) fn broken_by<M: Searchable>(
        self,
        id: OperationId,
        model: &mut M,
        spans: &[Span<M::Op>],
        explain: impl Fn(&[Span<M::Op>]) -> Option<Anomaly>,
    ) -> Decided {
        let span = spans.iter().position(|span| span.id == id).expect("it is one of the operations");
        let failure = self.solver.refuted(model, spans, &Stuck { span, states: Vec::new() }, explain);
        self.failed(model, spans, failure)
    }

    pub(super) fn failed<M: Searchable>(
        self,
        model: &M,
        spans: &[Span<M::Op>],
        failure: Failure<M, Anomaly>,
    ) -> Decided {
        match failure {
            Failure::Explained(anomaly) => Decided::Broken(anomaly),
            Failure::Refuted(proof) => Decided::Broken(proof.explain(model, self.history)),
            Failure::GaveUp(reason, stuck) => Decided::Unknown(self.gave_up(reason, stuck.as_ref(), spans)),
        }
    }

    pub(super) fn out_of_time(self) -> Decided {
        Decided::Unknown(self.gave_up(GaveUp::Time, None::<&Stuck<()>>, &[] as &[Span<()>]))
    }

    fn gave_up<S, Op>(self, reason: GaveUp, stuck: Option<&Stuck<S>>, spans: &[Span<Op>]) -> String {
        let reached = stuck.map_or_else(String::new, |stuck| {
            let at = &spans[stuck.span];
            let before = spans.iter().filter(|span| span.ret < at.ret).count();
            let open = spans.iter().filter(|span| span.call < at.ret && span.ret >= at.ret).count();
            let unknown = spans.iter().filter(|span| span.call < at.ret && span.is_indeterminate()).count();
            format!(
                " at {}, after {before} of {} operations, where {open} were open, {unknown} of them with an unknown outcome",
                self.narrator().describe(at.id),
                spans.len()
            )
        });
        format!(
            "{}{reached}; allow more time or memory, or record histories that are easier to check: unique values, fewer clients per key",
            self.solver.explain(reason)
        )
    }
}
