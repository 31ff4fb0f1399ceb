//! Sets that are never read completely. Each operation concerns one value, so each value is an object of its own (Herlihy and Wing 1990,
//! locality).

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::case::{Case, Decided};
use crate::checker::deadline::Deadline;
use crate::checker::search::GaveUp;
use crate::checker::solver::Failure;
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::Mismatch;
use crate::model::member::{Member, MemberOp};
use crate::model::searchable::Reading;
use crate::model::set::{RecordedOp, Set};
use crate::values::Symbol;

struct Element {
    value: Symbol,
    /// In the order of their calls.
    spans: Vec<Span<MemberOp>>,
    /// The index of each among the operations of the set.
    indexes: Vec<u32>,
}

/// Decides the set; `None` if it is read completely.
pub(super) fn decide(case: Case<'_>, ids: &[OperationId]) -> Result<Option<Decided>, Mismatch> {
    let deadline = Deadline::of(case.solver.limits);
    let Some(elements) = split(case, ids, &deadline)? else {
        return Ok(None);
    };
    // Each operation with the latest call among the operations before it in the order of its value.
    let mut points: Vec<(u32, OperationId)> = Vec::with_capacity(ids.len());
    let mut unknown = None;
    for Element { value, spans, indexes } in deadline.limit(elements) {
        let mut member = Member { value };
        match case.solver.solve(&mut member, &spans, |_| None) {
            Ok(order) => {
                let mut latest = 0;
                points.extend(order.into_iter().map(|at| {
                    latest = indexes[at].max(latest);
                    (latest, spans[at].id)
                }));
            }
            Err(failure) => {
                let is_late = matches!(failure, Failure::GaveUp(GaveUp::Time, _));
                match case.failed(&member, &spans, failure) {
                    Decided::Unknown(reason) if !is_late => unknown = Some(Decided::Unknown(reason)),
                    decided => return Ok(Some(decided)),
                }
            }
        }
    }
    if deadline.has_passed() {
        unknown = Some(case.out_of_time());
    }
    Ok(Some(unknown.unwrap_or_else(|| Decided::Order(merged(&points, ids.len())))))
}

/// The operations sorted by their points, which are less than `count`.
fn merged(points: &[(u32, OperationId)], count: usize) -> Vec<OperationId> {
    let mut next = vec![0_u32; count + 1];
    for &(point, _) in points {
        next[point as usize + 1] += 1;
    }
    for point in 0..count {
        next[point + 1] += next[point];
    }
    let mut order = vec![OperationId(0); points.len()];
    for &(point, id) in points {
        let at = &mut next[point as usize];
        order[*at as usize] = id;
        *at += 1;
    }
    order
}

fn split(
    case: Case<'_>,
    ids: &[OperationId],
    deadline: &Deadline<'_>,
) -> Result<Option<Vec<Element>>, Mismatch> {
    let mut elements: Vec<Element> = Vec::new();
    let mut by_value: HashMap<Symbol, usize, FxBuildHasher> = HashMap::default();
    for (index, &id) in deadline.limit((0..).zip(ids)) {
        let operation = case.history.operation(id);
        let recorded = Set::interpret(&operation, case.history.values())?;
        let (Reading::Must(what) | Reading::May(what)) = recorded else {
            continue;
        };
        let RecordedOp::One(value, op) = what else {
            return Ok(None);
        };
        let element = *by_value.entry(value).or_insert_with(|| {
            elements.push(Element { value, spans: Vec::new(), indexes: Vec::new() });
            elements.len() - 1
        });
        elements[element].indexes.push(index);
        let span = Span::of(recorded.map(|_| op), id, operation.order);
        elements[element].spans.extend(span);
    }
    Ok(Some(elements))
}
