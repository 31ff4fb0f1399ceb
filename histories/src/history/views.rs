//! The same operations, in the form that a model needs. Operations keep their indexes, so certificates refer to the recorded history.

use std::collections::BTreeSet;
use std::sync::Arc;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::History;
use super::builder::transactions::join;
use super::row::{NO_KEY, StoredOutcome};
use crate::journal::Index;
use crate::micro_op::{Kind, MicroOp, key_name};
use crate::op::{Function, Key};
use crate::values::{Datum, Item, Symbol};

impl History {
    /// All operations as transactions on one object. The key under which a run files a transaction names no object.
    pub(crate) fn as_transactions(&self) -> Self {
        let mut joined = self.clone();
        let Self { rows, tables, values, .. } = &mut joined;
        join(Arc::make_mut(rows).as_mut_slice(), Arc::make_mut(tables), Arc::make_mut(values));
        joined
    }

    /// The same, but with an object for each group of transactions that shares no register with the others.
    pub(crate) fn as_independent_transactions(&self) -> Self {
        let mut joined = self.as_transactions();
        let Some(groups) = joined.groups() else { return joined };
        let tables = Arc::make_mut(&mut joined.tables);
        tables.take_keys();
        for (row, group) in Arc::make_mut(&mut joined.rows).iter_mut().zip(groups) {
            row.key = tables.key(Some(&group));
            tables.count(row.key);
        }
        joined
    }

    /// For each transaction, a register of its group. `None` if there is one group, or the registers of a transaction are unknown.
    fn groups(&self) -> Option<Vec<Key>> {
        let mut numbers: HashMap<String, usize, FxBuildHasher> = HashMap::default();
        let mut names: Vec<Key> = Vec::new();
        let mut parents: Vec<usize> = Vec::new();
        let mut members = Vec::with_capacity(self.rows.len());
        for operation in self.operations() {
            let answered = operation.answer().filter(|answer| matches!(answer, Datum::Many(_)));
            let Datum::Many(accesses) = *answered.unwrap_or(&operation.value) else { return None };
            let mut first = None;
            for access in accesses {
                let access = MicroOp::of(&self.values, *access)?;
                if access.kind == Kind::Wait {
                    continue;
                }
                let name = key_name(&self.values, access.key);
                let number = *numbers.entry_ref(&*name).or_insert(names.len());
                if number == names.len() {
                    names.push(Key::from(&*name));
                    parents.push(number);
                }
                let one = root(&mut parents, *first.get_or_insert(number));
                let other = root(&mut parents, number);
                parents[one.max(other)] = one.min(other);
            }
            members.push(first.unwrap_or(0));
        }
        let is_split = (0..parents.len()).any(|number| root(&mut parents, number) != 0);
        if !is_split || names.iter().any(|name| name.0.is_empty()) {
            return None;
        }
        Some(members.into_iter().map(|member| names[root(&mut parents, member)].clone()).collect())
    }

    /// Whether single values are written and only lists are read, so that a write inserts, as in Jepsen's test `causal-reverse`.
    pub(crate) fn reads_lists_of_writes(&self) -> bool {
        let is_array = |item: Item| match self.values.datum(item) {
            Datum::One(symbol) => self.values.array(symbol).is_some(),
            Datum::Many(_) => true,
        };
        let mut has_write = false;
        let mut has_list = false;
        for row in self.rows.iter() {
            match (row.f, row.outcome()) {
                (Function::Write, _) if !is_array(row.value) => has_write = true,
                (Function::Read, StoredOutcome::Ok(answer)) if is_array(answer) => has_list = true,
                (Function::Read, StoredOutcome::Ok(answer)) if answer != Item::NULL => return false,
                (Function::Read, _) => {}
                _ => return false,
            }
        }
        has_write && has_list
    }

    /// The same history with an `add` for each `write`.
    pub(crate) fn with_writes_as_adds(&self) -> Self {
        let mut history = self.clone();
        let values = Arc::make_mut(&mut history.values);
        for row in Arc::make_mut(&mut history.rows) {
            match (row.f, row.outcome()) {
                (Function::Write, _) => row.f = Function::Add,
                (Function::Read, StoredOutcome::Ok(answer)) => {
                    let whole: Symbol = values.symbol_of(answer);
                    row.complete(row.end, StoredOutcome::Ok(values.split(whole)));
                }
                _ => {}
            }
        }
        history
    }

    /// The same history in which the operations with these `indexes`, which have returned, had no effect.
    pub(crate) fn with_failures(&self, indexes: &BTreeSet<Index>) -> Self {
        let mut history = self.clone();
        let tables = Arc::make_mut(&mut history.tables);
        let reason = tables.reasons.number("");
        let failure = StoredOutcome::Fail(tables.failure(reason, None));
        for row in Arc::make_mut(&mut history.rows).iter_mut().filter(|row| indexes.contains(&row.index)) {
            row.complete(row.end, failure);
        }
        history
    }

    /// Whether some operation is a transaction.
    pub(crate) fn has_transactions(&self) -> bool {
        self.rows.iter().any(|row| row.f == Function::Txn)
    }

    /// Whether an operation is a transaction that is filed under `name`.
    pub(crate) fn has_transaction_named(&self, name: &str) -> bool {
        let key = self.tables.keys.find(name).unwrap_or(NO_KEY);
        key != NO_KEY && self.rows.iter().any(|row| row.f == Function::Txn && row.key == key)
    }
}

/// The representative of `number`'s group.
fn root(parents: &mut [usize], mut number: usize) -> usize {
    while parents[number] != number {
        parents[number] = parents[parents[number]];
        number = parents[number];
    }
    number
}
