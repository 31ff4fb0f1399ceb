//! Searches for an order of the operations of one object, and for a small proof if there is none.

use super::Limits;
use super::proof::{self, Shrunk, Suspect};
use super::search::{Budget, Eviction, Found, GaveUp, Lookahead, Stuck, search, search_on};
use super::span::Span;
use super::supply::pooled;
use crate::model::searchable::Searchable;

/// After this many steps without progress, per operation open at a time, the search first looks for a proof in the last few events.
const STALL_FIRST: u64 = 1 << 6;

/// The counted search ends after this many steps plus four for each operation, because it may miss existing orders.
const COUNTED_STEPS_MAX: u64 = 1 << 16;

/// How an object is decided. All methods but the first exist to test the search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// With the specialised algorithm for such objects if there is one, otherwise with the search.
    Fitting,
    /// Always with the search.
    Search,
    /// With a search that looks for a proof in the last few events at every step.
    Impatient,
    /// With a search that drops half of its memo every few steps, as if memory were full.
    Forgetful,
}

/// Decides objects with the search.
#[derive(Clone, Copy)]
pub(crate) struct Solver<'a> {
    pub(crate) limits: &'a Limits<'a>,
    pub(crate) method: Method,
    /// The memory that one search may use, in bytes.
    pub(crate) memory_bytes_max: u64,
}

/// Why no order was found.
pub(crate) enum Failure<M: Searchable, E> {
    /// There is none, and the caller has its own explanation.
    Explained(E),
    /// There is none.
    Refuted(Shrunk<M>),
    GaveUp(GaveUp, Option<Stuck<M::State>>),
}

/// An order of the operations, by their indexes.
pub(crate) type Solved<M, E> = Result<Vec<usize>, Failure<M, E>>;

impl<'a> Solver<'a> {
    /// Searches for an order of `spans`. `explain` may recognise a simple case among operations that are known to have no order.
    pub(crate) fn solve<M: Searchable, E>(
        self,
        model: &mut M,
        spans: &[Span<M::Op>],
        explain: impl Fn(&[Span<M::Op>]) -> Option<E>,
    ) -> Solved<M, E> {
        // A search that drops its indexes would try an operation with unlimited uses forever.
        if self.method != Method::Forgetful
            && let Some(pooled) = pooled(model, spans)
        {
            let counted = Budget {
                counted: Some(&pooled.calls),
                steps_max: COUNTED_STEPS_MAX.saturating_add(spans.len() as u64 * 4),
                ..self.budget()
            };
            let start = model.init();
            let found = match search(model, &pooled.spans, &[start], &counted) {
                Found::Order(order) => order,
                Found::Refuted(stuck) => return Err(self.refuted(model, &pooled.spans, &stuck, explain)),
                Found::GaveUp(..) => self.solve_unpooled(model, &pooled.spans, &explain)?,
            };
            if let Some(order) = pooled.unpooled(spans, &found) {
                return Ok(order);
            }
        }
        self.solve_unpooled(model, spans, explain)
    }

    /// Searches without pooling operations.
    fn solve_unpooled<M: Searchable, E>(
        self,
        model: &mut M,
        spans: &[Span<M::Op>],
        explain: impl Fn(&[Span<M::Op>]) -> Option<E>,
    ) -> Solved<M, E> {
        let budget = self.budget();
        let start = model.init();
        let mut explained = None;
        let mut suspect = None;
        let mut stalled = |model: &mut M, stuck: &Stuck<M::State>| {
            explained = explain(&[spans[stuck.span]]);
            if explained.is_none() {
                suspect = proof::suspect_window(model, spans, stuck, &budget);
            }
            explained.is_some() || suspect.is_some()
        };
        let found = search_on(model, spans, &[start], &budget, &mut stalled);
        if let Some(explained) = explained {
            return Err(Failure::Explained(explained));
        }
        match (suspect, found) {
            (_, Found::Order(order)) => Ok(order),
            (Some(suspect), Found::Refuted(_) | Found::GaveUp(..)) => {
                Err(self.proven(model, suspect, explain))
            }
            (None, Found::Refuted(stuck)) => Err(self.refuted(model, spans, &stuck, explain)),
            (None, Found::GaveUp(reason, stuck)) => Err(Failure::GaveUp(reason, stuck)),
        }
    }

    /// The proof that the operation `stuck` cannot have returned, which is already known.
    pub(crate) fn refuted<M: Searchable, E>(
        self,
        model: &mut M,
        spans: &[Span<M::Op>],
        stuck: &Stuck<M::State>,
        explain: impl Fn(&[Span<M::Op>]) -> Option<E>,
    ) -> Failure<M, E> {
        if let Some(explained) = explain(&[spans[stuck.span]]) {
            return Failure::Explained(explained);
        }
        let window = proof::suspect_window(model, spans, stuck, &self.budget());
        let suspect = window.unwrap_or_else(|| proof::suspect_all(model, spans, stuck));
        self.proven(model, suspect, explain)
    }

    fn proven<M: Searchable, E>(
        self,
        model: &mut M,
        suspect: Suspect<M>,
        explain: impl Fn(&[Span<M::Op>]) -> Option<E>,
    ) -> Failure<M, E> {
        let proof = proof::shrink(model, suspect, &self.budget());
        explain(&proof.core).map_or(Failure::Refuted(proof), Failure::Explained)
    }

    pub(crate) fn budget(self) -> Budget<'a> {
        Budget {
            memory_bytes_max: self.memory_bytes_max,
            steps_max: u64::MAX,
            stall_max: if self.method == Method::Impatient { 0 } else { STALL_FIRST },
            forgets: if self.method == Method::Forgetful { Eviction::Often } else { Eviction::WhenFull },
            lookahead: Lookahead::On,
            counted: None,
            guessed: &[],
            should_continue: self.limits.may_go_on,
        }
    }

    /// Why a search gave up.
    pub(crate) fn explain(self, reason: GaveUp) -> String {
        match reason {
            GaveUp::Time => "time ran out".to_owned(),
            GaveUp::Memory => format!("the search reached its limit of {} bytes", self.memory_bytes_max),
            GaveUp::Steps => "the search reached its limit of steps".to_owned(),
            GaveUp::Open(open) => format!("{open} operations are open at the same time"),
        }
    }
}
