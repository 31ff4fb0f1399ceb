//! Looks for an order of all operations that explains the reads of registers.
//!
//! It executes the operations one after the other. Whatever does not write takes effect as soon as its answer is correct, which restricts no
//! other operation. A write waits until everyone who saw the current version has done so. Of several possible writes the one that was called
//! first is tried first; the search returns to the others when it can go no further.

use std::collections::BTreeSet;

use super::constraints::{Constraints, Seen};
use super::memory_budget::MemoryBudget;
use super::precedence::Precedence;
use super::{Obstacle, Violation};
use crate::checker::deadline::Deadline;
use crate::history::OperationId;

/// The search gives up after this many operations for each one of the history.
const STEPS_PER_OPERATION_MAX: usize = 100;

/// What an operation does to its register.
#[derive(Debug, Clone, Copy, Default)]
struct Role {
    register: usize,
    /// The version that it saw.
    sees: Option<Version>,
    /// The version that was not there.
    differs: Option<Version>,
    /// The version that it writes.
    change: Option<Version>,
}

/// The number of a version: first the initial version of each register, then one for each operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Version(usize);

/// A position where the search can branch.
struct Choice {
    /// The number of operations before it.
    done: usize,
    /// The writes that were not tried, the best one last.
    writes: Vec<OperationId>,
}

/// What the rest of the search depends on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// The number of operations of each client that took effect.
    done: Vec<u32>,
    /// The version of each register.
    current: Vec<Version>,
}

impl State {
    const fn bytes(&self) -> usize {
        size_of::<Self>() + self.done.len() * size_of::<u32>() + self.current.len() * size_of::<Version>()
    }
}

/// An operation that took effect, and the version of its register before.
struct Done {
    id: OperationId,
    before: Version,
}

struct Search<'a> {
    precedence: &'a Precedence,
    roles: Vec<Role>,
    /// For each operation, the number of those that must take effect before it.
    waits: Vec<u32>,
    /// For each version, the number of operations that saw it and have not taken effect. The initial versions come first.
    viewers: Vec<u32>,
    state: State,
    order: Vec<Done>,
}

/// Finds an order that respects `precedence` and explains all answers.
pub(super) fn find(
    constraints: &Constraints,
    precedence: &Precedence,
    (memory_budget, deadline): (&MemoryBudget, &Deadline<'_>),
) -> Result<(), Obstacle> {
    let mut search = Search::new(constraints, precedence);
    let all = search.roles.len();
    let mut choices: Vec<Choice> = Vec::new();
    let mut failed: BTreeSet<State> = BTreeSet::new();
    let mut steps = 0;
    let mut furthest = Stuck { done: 0, heads: Vec::new() };
    loop {
        steps += search.take_enabled_reads();
        if search.order.len() == all {
            return Ok(());
        }
        if !failed.contains(&search.state) {
            // Each choice leaves a state behind.
            memory_budget.take::<u8>(search.state.bytes())?;
            choices.push(Choice { done: search.order.len(), writes: search.possible_writes() });
        }
        if furthest.done < search.order.len() {
            furthest = Stuck { done: search.order.len(), heads: search.heads().collect() };
        }
        let Some(write) = search.go_back(&mut choices, &mut failed) else {
            if constraints.registers.iter().any(|versions| versions.may_lack_a_write) {
                return Err(undecided());
            }
            return Err(Violation::Unexplained(furthest.heads).into());
        };
        search.take(write);
        steps += 1;
        if deadline.check() {
            return Err(Obstacle::Unknown("time ran out before an order was found".to_owned()));
        }
        if STEPS_PER_OPERATION_MAX * all < steps {
            return Err(undecided());
        }
    }
}

fn undecided() -> Obstacle {
    Obstacle::Unknown("no contradiction was found, and no order that explains all answers".to_owned())
}

/// The position where most operations had taken effect, and the next operation of each client there.
struct Stuck {
    done: usize,
    heads: Vec<OperationId>,
}

impl<'a> Search<'a> {
    fn new(constraints: &Constraints, precedence: &'a Precedence) -> Self {
        let waits = precedence.waits();
        let mut roles = vec![Role::default(); waits.len()];
        let mut viewers = vec![0; constraints.registers.len() + waits.len()];
        for (register, versions) in constraints.registers.iter().enumerate() {
            let version = |seen: &Seen| match seen.write {
                Some(write) => Version(constraints.registers.len() + write.0 as usize),
                None => Version(register),
            };
            for &write in &versions.writes {
                roles[write.0 as usize].change =
                    Some(Version(constraints.registers.len() + write.0 as usize));
            }
            for seen in &versions.seen {
                roles[seen.by.0 as usize].sees = Some(version(seen));
                viewers[version(seen).0] += 1;
            }
            for seen in &versions.differs {
                roles[seen.by.0 as usize].differs = Some(version(seen));
            }
            let touching = versions.seen.iter().chain(&versions.differs).map(|seen| seen.by);
            for id in touching.chain(versions.writes.iter().copied()) {
                roles[id.0 as usize].register = register;
            }
        }
        let current = (0..constraints.registers.len()).map(Version).collect();
        let state = State { done: vec![0; precedence.chains().len()], current };
        Self { precedence, roles, waits, viewers, state, order: Vec::new() }
    }

    /// The next operation of each client.
    fn heads(&self) -> impl Iterator<Item = OperationId> {
        let next = |(chain, done): (&Vec<OperationId>, &u32)| chain.get(*done as usize).copied();
        self.precedence.chains().iter().zip(&self.state.done).filter_map(next)
    }

    /// Lets everything take effect that does not write and is possible. Returns how many operations that were.
    fn take_enabled_reads(&mut self) -> usize {
        let before = self.order.len();
        loop {
            let is_harmless =
                |id: &OperationId| self.roles[id.0 as usize].change.is_none() && self.is_possible(*id);
            let possible: Vec<OperationId> = self.heads().filter(is_harmless).collect();
            if possible.is_empty() {
                return self.order.len() - before;
            }
            possible.into_iter().for_each(|id| self.take(id));
        }
    }

    /// The writes that are possible now, the one that was called first at the end.
    fn possible_writes(&self) -> Vec<OperationId> {
        let mut writes: Vec<OperationId> = self.heads().filter(|id| self.is_possible(*id)).collect();
        writes.sort_unstable_by(|a, b| b.cmp(a));
        writes
    }

    fn is_possible(&self, id: OperationId) -> bool {
        let role = self.roles[id.0 as usize];
        let current = self.state.current[role.register];
        let is_answer_right = role.sees.is_none_or(|seen| seen == current) && role.differs != Some(current);
        let others = self.viewers[current.0] - u32::from(role.sees == Some(current));
        self.waits[id.0 as usize] == 0 && is_answer_right && (role.change.is_none() || others == 0)
    }

    /// Returns to the last choice with a write that was not tried. `None` if there is none.
    fn go_back(&mut self, choices: &mut Vec<Choice>, failed: &mut BTreeSet<State>) -> Option<OperationId> {
        loop {
            let choice = choices.last_mut()?;
            self.undo(choice.done);
            if let Some(write) = choice.writes.pop() {
                return Some(write);
            }
            failed.insert(self.state.clone());
            choices.pop();
        }
    }

    fn take(&mut self, id: OperationId) {
        let role = self.roles[id.0 as usize];
        for next in self.precedence.next(id) {
            self.waits[next.0 as usize] -= 1;
        }
        if let Some(seen) = role.sees {
            self.viewers[seen.0] -= 1;
        }
        let current = &mut self.state.current[role.register];
        self.order.push(Done { id, before: *current });
        *current = role.change.unwrap_or(*current);
        self.state.done[self.precedence.position(id).client] += 1;
    }

    /// Undoes the last operations, until `left` are left.
    fn undo(&mut self, left: usize) {
        for Done { id, before } in self.order.drain(left..).rev() {
            let role = self.roles[id.0 as usize];
            for next in self.precedence.next(id) {
                self.waits[next.0 as usize] += 1;
            }
            if let Some(seen) = role.sees {
                self.viewers[seen.0] += 1;
            }
            self.state.current[role.register] = before;
            self.state.done[self.precedence.position(id).client] -= 1;
        }
    }
}
