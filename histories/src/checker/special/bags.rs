//! Unordered queues.
//!
//! Once it is known at which instants the queue was found empty, [`arrangement`] decides whether an order explains all answers. [`empty_instants`]
//! chooses the last possible instants. If no value was enqueued twice, any possible instants will do. With repeated values the choice can
//! matter; then [`search`] tries others. histories/docs/checker-proofs.md proves all this.

mod arrangement;
mod empty_instants;
mod evidence;
mod proof;
mod required_contents;
mod search;
mod value_ops;

use crate::checker::deadline::Deadline;
use crate::checker::narrator::Narrator;
use crate::checker::search::GaveUp;
use crate::checker::solver::Method;
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::bag::BagOp;
use crate::values::Symbol;
use crate::verdict::Anomaly;
use arrangement::{Arranged, Conflict, Guess, arrange};
use empty_instants::{EmptyInstants, Instant};
use evidence::Evidence;
use search::{Found, search};

/// The index of an operation among the spans.
type SpanIndex = usize;

/// Decides queues.
#[derive(Clone, Copy)]
pub(in crate::checker) struct BagChecker<'a> {
    /// All methods but [`Method::Fitting`] always search.
    pub(in crate::checker) method: Method,
    pub(in crate::checker) memory_bytes_max: u64,
    pub(in crate::checker) deadline: &'a Deadline<'a>,
}

/// Why no order was found.
pub(in crate::checker) enum Failure {
    /// There is none, for this reason.
    Broken(Anomaly),
    GaveUp(GaveUp),
}

enum Obstacle {
    /// This operation returned a value that was not in the queue. The others were there only because the value is unknown of some
    /// enqueue.
    Missing {
        by: SpanIndex,
        value: Symbol,
        guessed: Vec<Guess>,
    },
    /// The queue cannot have been empty at any instant of this operation.
    NotEmpty(SpanIndex),
    /// No choice of instants leads past the return of this operation.
    Unexplained(SpanIndex),
    GaveUp(GaveUp),
}

impl BagChecker<'_> {
    /// Finds an order of the operations, or a proof that there is none.
    pub(in crate::checker) fn decide(
        self,
        spans: &[Span<BagOp<'_>>],
        narrator: Narrator<'_>,
    ) -> Result<Vec<OperationId>, Failure> {
        let evidence = Evidence { spans, narrator };
        self.order(spans).map_err(|obstacle| match obstacle {
            Obstacle::Missing { by, value, guessed } => {
                Failure::Broken(evidence.missing(by, value, &guessed))
            }
            Obstacle::NotEmpty(by) => {
                let proof = evidence.not_empty(by, self.deadline);
                // It may lack something if the time ran out.
                if self.deadline.has_passed() {
                    Failure::GaveUp(GaveUp::Time)
                } else {
                    Failure::Broken(proof)
                }
            }
            Obstacle::Unexplained(by) => {
                Failure::Broken(evidence.unexplained(&proof::shrink(self, spans, by)))
            }
            Obstacle::GaveUp(reason) => Failure::GaveUp(reason),
        })
    }

    fn order(self, spans: &[Span<BagOp<'_>>]) -> Result<Vec<OperationId>, Obstacle> {
        let arranged = arrange(spans, &EmptyInstants::default(), self.deadline);
        self.in_time()?;
        let Arranged { order, guessed } = arranged.map_err(|conflict| match conflict {
            Conflict::Missing { by, value, guessed } => Obstacle::Missing { by, value, guessed },
            Conflict::Full => unreachable!("nothing needs the queue to be empty"),
        })?;
        if !spans.iter().any(|span| span.op.found_empty()) {
            return Ok(order);
        }
        if self.method == Method::Fitting
            && let Some(order) = self.arranged_late(spans, &guessed)
        {
            return self.in_time().map(|()| order);
        }
        let latest = EmptyInstants::latest(spans, self.deadline);
        self.in_time()?;
        self.searched(spans, &latest.map_err(Obstacle::NotEmpty)?)
    }

    /// The order in which the queue is found empty as late as possible, if there is one. Other enqueues whose value is unknown than those
    /// in `guessed` are ignored.
    fn arranged_late(self, spans: &[Span<BagOp<'_>>], guessed: &[Guess]) -> Option<Vec<OperationId>> {
        let mut named = spans.to_vec();
        for guess in guessed {
            named[guess.by].op = BagOp::Enqueue(guess.value);
        }
        named.retain(|span| span.op != BagOp::EnqueueAny);
        let latest = EmptyInstants::latest(&named, self.deadline).ok()?;
        Some(arrange(&named, &latest, self.deadline).ok()?.order)
    }

    fn searched(
        self,
        spans: &[Span<BagOp<'_>>],
        latest: &EmptyInstants,
    ) -> Result<Vec<OperationId>, Obstacle> {
        let vacancies = match search(spans, latest, self.memory_bytes_max, self.deadline) {
            Found::EmptyInstants(vacancies) => vacancies,
            Found::Refuted(by) => return Err(Obstacle::Unexplained(by)),
            Found::GaveUp(reason) => return Err(Obstacle::GaveUp(reason)),
        };
        let arranged = arrange(spans, &vacancies, self.deadline);
        self.in_time()?;
        match arranged {
            Ok(arranged) => Ok(arranged.order),
            Err(conflict) => unreachable!("the search found these instants: {conflict:?}"),
        }
    }

    fn in_time(self) -> Result<(), Obstacle> {
        if self.deadline.has_passed() { Err(Obstacle::GaveUp(GaveUp::Time)) } else { Ok(()) }
    }
}
