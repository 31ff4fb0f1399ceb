//! Operations as the search sees them: an interval, and whether the operation must take effect.

use super::deadline::Deadline;
use crate::history::{FOREVER, History, OperationId, Order};
use crate::model::Mismatch;
use crate::model::searchable::{Reading, ReadsHistory};

/// The content of an operation, and its call and return among the events of its object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Span<Op> {
    pub(crate) op: Op,
    pub(crate) id: OperationId,
    pub(crate) call: u32,
    /// [`FOREVER`] if there is none.
    pub(crate) ret: u32,
    pub(crate) necessity: Necessity,
}

/// Whether an operation took effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Necessity {
    /// It did, by its return.
    Must,
    /// It may have.
    May,
    /// It may have, any number of times.
    Endless,
}

impl<Op> Span<Op> {
    /// The span of an operation; `None` if it contains no information.
    pub(crate) fn of(reading: Reading<Op>, id: OperationId, order: Order) -> Option<Self> {
        let (op, ret, necessity) = match reading {
            Reading::Must(op) => (op, order.ret, Necessity::Must),
            Reading::May(op) => (op, FOREVER, Necessity::May),
            Reading::Nothing => return None,
        };
        Some(Self { op, id, call: order.call, ret, necessity })
    }

    pub(crate) const fn is_optional(&self) -> bool {
        matches!(self.necessity, Necessity::May | Necessity::Endless)
    }

    /// The same operation, optional.
    pub(crate) const fn optional(self) -> Self
    where
        Op: Copy,
    {
        let necessity = match self.necessity {
            Necessity::Must | Necessity::May => Necessity::May,
            Necessity::Endless => Necessity::Endless,
        };
        Self { necessity, ..self }
    }

    /// Whether it may take effect at any time after its call, or never.
    pub(crate) const fn is_indeterminate(&self) -> bool {
        self.ret == FOREVER && self.is_optional()
    }
}

/// The operations `ids` of an object that contain information, in the order of their calls.
pub(super) fn spans<M: ReadsHistory>(
    model: &mut M,
    history: &History,
    ids: &[OperationId],
    deadline: &Deadline<'_>,
) -> Result<Vec<Span<M::Op>>, Mismatch> {
    let mut spans = Vec::with_capacity(ids.len());
    for &id in deadline.limit(ids) {
        let operation = history.operation(id);
        let reading = model.read(&operation, history.values())?;
        spans.extend(Span::of(reading, id, operation.order));
    }
    spans.sort_unstable_by_key(|span| span.call);
    Ok(spans)
}
