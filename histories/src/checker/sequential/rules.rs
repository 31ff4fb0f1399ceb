//! What follows from the constraints:
//!
//! * A read that does not show a write comes before it.
//! * If an operation saw the version of write `a`, then another write before the operation also comes before `a`, and another write after
//!   `a` comes after the operation. Otherwise the operation would have seen the other version.

use super::constraints::{Constraints, Miss, Seen, Versions};
use super::memory_budget::MemoryBudget;
use super::precedence::{Pair, Precedence};
use super::{Obstacle, Violation};
use crate::checker::deadline::Deadline;
use crate::history::OperationId;

/// The writes of a register by client, in the client's order.
struct Writers(Vec<(usize, Vec<OperationId>)>);

/// Adds to `precedence` all that follows.
pub(super) fn apply(
    constraints: &Constraints,
    precedence: &mut Precedence,
    (memory_budget, deadline): (&MemoryBudget, &Deadline<'_>),
) -> Result<(), Obstacle> {
    let writers: Vec<Writers> =
        constraints.registers.iter().map(|versions| Writers::of(versions, precedence)).collect();
    loop {
        deadline.check();
        let mut fresh = Vec::new();
        for &Miss { read, write } in deadline.limit(&constraints.misses) {
            conclude(precedence, Pair { before: read, after: write }, (read, write), &mut fresh)?;
        }
        memory_budget.grow::<Pair>(fresh.len())?;
        for (versions, writers) in constraints.registers.iter().zip(&writers) {
            for seen in deadline.limit(&versions.seen) {
                let before = fresh.len();
                follow(precedence, *seen, writers, &mut fresh)?;
                memory_budget.grow::<Pair>(fresh.len() - before)?;
            }
        }
        if deadline.has_passed() {
            return Err(Obstacle::Unknown("time ran out before all conclusions were drawn".to_owned()));
        }
        if fresh.is_empty() {
            return Ok(());
        }
        fresh.sort_unstable();
        fresh.dedup();
        precedence.add(&fresh)?;
    }
}

/// What follows for the other writes of the same register.
fn follow(
    precedence: &Precedence,
    seen: Seen,
    writers: &Writers,
    fresh: &mut Vec<Pair>,
) -> Result<(), Violation> {
    let Seen { by, write: Some(source) } = seen else { return Ok(()) };
    for (client, writes) in &writers.0 {
        let is_other = |write: &&OperationId| **write != source && **write != by;
        let last = precedence.last_before(*client, by);
        let known = writes.partition_point(|write| precedence.position(*write).number <= last);
        if let Some(&write) = writes[..known].iter().rev().find(is_other) {
            conclude(precedence, Pair { before: write, after: source }, (by, write), fresh)?;
        }
        let later = writes.partition_point(|write| *write != source && !precedence.holds(source, *write));
        if let Some(&write) = writes[later..].iter().find(is_other) {
            conclude(precedence, Pair { before: by, after: write }, (by, write), fresh)?;
        }
    }
    Ok(())
}

/// Notes `pair` if it is new. It follows because `read` does not show `write`.
fn conclude(
    precedence: &Precedence,
    pair: Pair,
    (read, write): (OperationId, OperationId),
    fresh: &mut Vec<Pair>,
) -> Result<(), Violation> {
    if precedence.holds(pair.after, pair.before) {
        let between = precedence.between(write, read);
        return Err(Violation::Missed { read, write, between });
    }
    if !precedence.holds(pair.before, pair.after) {
        fresh.push(pair);
    }
    Ok(())
}

impl Writers {
    fn of(versions: &Versions, precedence: &Precedence) -> Self {
        let mut by_client: std::collections::BTreeMap<usize, Vec<OperationId>> = Default::default();
        for &write in &versions.writes {
            by_client.entry(precedence.position(write).client).or_default().push(write);
        }
        Self(by_client.into_iter().collect())
    }
}
