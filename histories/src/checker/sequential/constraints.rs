//! What the answers of a history say about the order of its operations.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::memory_budget::MemoryBudget;
use super::precedence::Pair;
use super::{Obstacle, Violation};
use crate::checker::deadline::Deadline;
use crate::history::{History, OperationId};
use crate::model::register::{Register, RegisterOp};
use crate::model::searchable::{Reading, ReadsHistory};
use crate::model::{Mismatch, ModelName, append, member::MemberOp, set};
use crate::values::{Symbol, Values};

/// What is known before any conclusion.
#[derive(Debug, Default)]
pub(super) struct Constraints {
    /// Pairs that the answers show.
    pub(super) order: Vec<Pair>,
    /// Reads that do not show a write, which therefore comes later.
    pub(super) misses: Vec<Miss>,
    /// The objects whose writes replace each other.
    pub(super) registers: Vec<Versions>,
}

/// A read that does not show a write.
#[derive(Debug, Clone, Copy)]
pub(super) struct Miss {
    pub(super) read: OperationId,
    pub(super) write: OperationId,
}

/// The values of one register over time. Each write makes a version of its own.
#[derive(Debug, Default)]
pub(super) struct Versions {
    /// The operations that write.
    pub(super) writes: Vec<OperationId>,
    /// The operations that saw a version, each with its write; `None` is the initial version.
    pub(super) seen: Vec<Seen>,
    /// The operations that saw any other version than this one.
    pub(super) differs: Vec<Seen>,
    /// Whether a compare-and-set was left out that could explain one of `differs`.
    pub(super) may_lack_a_write: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Seen {
    pub(super) by: OperationId,
    pub(super) write: Option<OperationId>,
}

/// Operations by their value.
#[derive(Debug, Default)]
struct ByValue(HashMap<Symbol, OperationId, FxBuildHasher>);

const NEVER_WRITTEN: &str = "shows a value that nobody wrote";

impl Constraints {
    /// What `history` says about objects of the kind `model`.
    pub(super) fn of(
        history: &History,
        model: ModelName,
        (memory_budget, deadline): (&MemoryBudget, &Deadline<'_>),
    ) -> Result<Self, Obstacle> {
        let mut constraints = Self::default();
        for ids in history.by_key().values() {
            if deadline.check() {
                return Err(Obstacle::Unknown("time ran out while the answers were read".to_owned()));
            }
            match model {
                ModelName::Register | ModelName::CasRegister => {
                    constraints.registers.push(Versions::of(history, ids)?);
                }
                ModelName::Append => constraints.add_list(history, ids, memory_budget)?,
                ModelName::Set => constraints.add_set(history, ids, memory_budget)?,
                _ => {
                    return Err(Obstacle::Unknown(format!(
                        "a {model} that is not linearizable cannot be judged for sequential consistency"
                    )));
                }
            }
        }
        for versions in &constraints.registers {
            let writes = firsts(history, versions.writes.iter().copied());
            for seen in versions.seen.iter().filter(|seen| seen.write.is_none()) {
                memory_budget.grow::<Miss>(writes.len())?;
                let others = writes.iter().filter(|write| **write != seen.by);
                constraints.misses.extend(others.map(|&write| Miss { read: seen.by, write }));
            }
        }
        constraints.order.extend(constraints.registers.iter().flat_map(Versions::order));
        Ok(constraints)
    }

    /// Every read shows a prefix of the longest one, because nothing is ever removed.
    fn add_list(
        &mut self,
        history: &History,
        ids: &[OperationId],
        memory_budget: &MemoryBudget,
    ) -> Result<(), Obstacle> {
        let mut appends = ByValue::default();
        let mut acknowledged = Vec::new();
        let mut reads = Vec::new();
        for &id in ids {
            match append::Append::interpret(&history.operation(id))? {
                Reading::Must(append::RecordedOp::Read(tokens)) => reads.push((id, tokens)),
                Reading::Must(append::RecordedOp::Append(token)) => {
                    appends.add(token, id, history.values())?;
                    acknowledged.push(id);
                }
                Reading::May(append::RecordedOp::Append(token)) => {
                    appends.add(token, id, history.values())?
                }
                Reading::May(append::RecordedOp::Read(_)) | Reading::Nothing => {}
            }
        }
        let Some(&(longest, tokens)) = reads.iter().max_by_key(|(_, tokens)| tokens.len()) else {
            return Ok(());
        };
        let shown = appends.all(longest, tokens)?;
        self.order.extend(shown.windows(2).map(|pair| Pair { before: pair[0], after: pair[1] }));
        let is_shown: BTreeSet<OperationId> = shown.iter().copied().collect();
        let missing = firsts(history, acknowledged.into_iter().filter(|append| !is_shown.contains(append)));
        for (read, prefix) in reads {
            if !tokens.starts_with(prefix) {
                let why = "contradicts the order of another read";
                return Err(Violation::Impossible { ops: vec![read, longest], why }.into());
            }
            self.order
                .extend(prefix.len().checked_sub(1).map(|last| Pair { before: shown[last], after: read }));
            match shown.get(prefix.len()) {
                Some(&write) => self.misses.push(Miss { read, write }),
                None => {
                    memory_budget.grow::<Miss>(missing.len())?;
                    self.misses.extend(missing.iter().map(|&write| Miss { read, write }));
                }
            }
        }
        Ok(())
    }

    fn add_set(
        &mut self,
        history: &History,
        ids: &[OperationId],
        memory_budget: &MemoryBudget,
    ) -> Result<(), Obstacle> {
        let mut adds = ByValue::default();
        let mut acknowledged = BTreeSet::new();
        let mut reads = Vec::new();
        for &id in ids {
            match set::Set::interpret(&history.operation(id), history.values())? {
                Reading::Must(set::RecordedOp::Read(members)) => reads.push((id, members)),
                Reading::Must(set::RecordedOp::One(value, MemberOp::Add)) => {
                    adds.add(value, id, history.values())?;
                    acknowledged.insert(id);
                }
                Reading::May(set::RecordedOp::One(value, MemberOp::Add)) => {
                    adds.add(value, id, history.values())?;
                }
                Reading::Must(_) | Reading::May(_) => {
                    let reason = "a set that is not linearizable can be judged for sequential consistency only if its operations are `add` and `read`";
                    return Err(Obstacle::Unknown(reason.to_owned()));
                }
                Reading::Nothing => {}
            }
        }
        let mut happened = acknowledged;
        let mut shown = Vec::new();
        for (read, members) in reads {
            let members: BTreeSet<OperationId> = adds.all(read, members)?.into_iter().collect();
            happened.extend(&members);
            memory_budget.take::<[OperationId; 3]>(members.len())?;
            shown.push((read, members));
        }
        for (read, members) in shown {
            let missing = firsts(history, happened.difference(&members).copied());
            memory_budget.grow::<Miss>(members.len() + missing.len())?;
            self.order.extend(members.iter().map(|&before| Pair { before, after: read }));
            self.misses.extend(missing.into_iter().map(|write| Miss { read, write }));
        }
        Ok(())
    }
}

impl Versions {
    fn of(history: &History, ids: &[OperationId]) -> Result<Self, Obstacle> {
        let mut model = Register::with_cas(history.initial());
        let values = history.values();
        let mut writes = ByValue::default();
        let mut sure = Vec::new();
        let mut possible = BTreeMap::new();
        for &id in ids {
            let reading = model.read(&history.operation(id), values)?;
            let op = match reading {
                Reading::Must(op) => {
                    sure.push((id, op));
                    op
                }
                // This is always possible: at the end, where nobody sees it.
                Reading::May(op @ RegisterOp::Write(_)) => {
                    sure.push((id, op));
                    op
                }
                Reading::May(op) => {
                    possible.insert(id, op);
                    op
                }
                Reading::Nothing => continue,
            };
            if let RegisterOp::Write(new) | RegisterOp::Cas { to: new, .. } = op {
                if new == history.initial() {
                    return Err(repeated(new, values));
                }
                writes.add(new, id, values)?;
            }
        }
        let mut versions = Self::default();
        // A compare-and-set without a known outcome took effect if its value was seen. Otherwise it is left out.
        while let Some((id, op)) = sure.pop() {
            let source = |value: Symbol| {
                if value == history.initial() { Some(None) } else { writes.0.get(&value).copied().map(Some) }
            };
            match op {
                RegisterOp::Read(value) | RegisterOp::Cas { from: value, .. } => {
                    let write =
                        source(value).ok_or(Violation::Impossible { ops: vec![id], why: NEVER_WRITTEN })?;
                    versions.seen.push(Seen { by: id, write });
                    sure.extend(write.and_then(|write| possible.remove_entry(&write)));
                }
                // A value that was never written always differs.
                RegisterOp::Differs(value) => {
                    versions.differs.extend(source(value).map(|write| Seen { by: id, write }));
                }
                RegisterOp::Contradiction => {
                    let why = "was refused although it saw the value that it expected";
                    return Err(Violation::Impossible { ops: vec![id], why }.into());
                }
                RegisterOp::Write(_) => {}
            }
            if matches!(op, RegisterOp::Write(_) | RegisterOp::Cas { .. }) {
                versions.writes.push(id);
            }
        }
        versions.writes.sort_unstable();
        versions.may_lack_a_write = !possible.is_empty() && !versions.differs.is_empty();
        Ok(versions)
    }

    /// An operation that saw a version comes after its write.
    fn order(&self) -> impl Iterator<Item = Pair> {
        self.seen.iter().filter_map(|seen| Some(Pair { before: seen.write?, after: seen.by }))
    }
}

impl ByValue {
    fn add(&mut self, value: Symbol, id: OperationId, values: &Values) -> Result<(), Obstacle> {
        match self.0.insert(value, id) {
            None => Ok(()),
            Some(_) => Err(repeated(value, values)),
        }
    }

    /// The operations that added `elements`, which `read` returned.
    fn all(&self, read: OperationId, elements: &[Symbol]) -> Result<Vec<OperationId>, Obstacle> {
        let mut found = BTreeSet::new();
        let mut all = Vec::with_capacity(elements.len());
        for element in elements {
            let impossible = |why| Obstacle::from(Violation::Impossible { ops: vec![read], why });
            let id = *self.0.get(element).ok_or_else(|| impossible(NEVER_WRITTEN))?;
            if !found.insert(id) {
                return Err(impossible("shows an element twice that was added once"));
            }
            all.push(id);
        }
        Ok(all)
    }
}

/// Of `writes`, the first one of each client. What comes before it comes before the others, too.
fn firsts(history: &History, writes: impl Iterator<Item = OperationId>) -> Vec<OperationId> {
    let mut clients = BTreeSet::new();
    writes.filter(|write| clients.insert(history.operation(*write).process)).collect()
}

fn repeated(value: Symbol, values: &Values) -> Obstacle {
    let value = values.show(value);
    Obstacle::Unknown(format!(
        "{value} was written more than once, so it is unknown which write a read saw; sequential consistency needs unique values"
    ))
}

impl From<Mismatch> for Obstacle {
    fn from(mismatch: Mismatch) -> Self {
        Self::Unknown(mismatch.to_string())
    }
}
