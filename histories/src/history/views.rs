//! The same operations, in the form that a model needs. Operations keep their indexes, so certificates refer to the recorded history.

use std::collections::BTreeSet;
use std::sync::Arc;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::builder::transactions::join;
use super::row::{NO_KEY, NO_NODE, StoredOutcome, Tables};
use super::{FOREVER, History, Operation};
use crate::journal::Index;
use crate::micro_op::{Kind, MicroOp, key_name};
use crate::op::{Function, Key};
use crate::values::{Datum, Item, Symbol};

impl History {
    /// The same history, in which the operations that these events have called were answered by these nodes.
    #[must_use]
    pub fn answered_by<'a>(&self, nodes: impl IntoIterator<Item = (Index, Option<&'a str>)>) -> Self {
        let mut history = self.clone();
        for (index, node) in nodes {
            if let Ok(position) = self.rows.binary_search_by_key(&index, |row| row.index) {
                let number = node.map(|node| Arc::make_mut(&mut history.tables).nodes.number(node));
                Arc::make_mut(&mut history.rows)[position].node = number.map_or(NO_NODE, super::row::node);
            }
        }
        history
    }

    /// The history of the operations for which `keep` holds. Each keeps its [`Index`], so an anomaly of the result names operations of
    /// this history.
    #[must_use]
    pub fn only(&self, keep: impl Fn(&Operation<'_>) -> bool) -> Self {
        let mut tables = Tables::clone(&self.tables);
        tables.take_keys();
        let mut rows = Vec::new();
        for (operation, row) in self.operations().iter().zip(self.rows.iter()).filter(|(it, _)| keep(it)) {
            let mut row = *row;
            row.key = tables.key(operation.key);
            tables.count(row.key);
            rows.push(row);
        }

        // Checkers expect the events to be numbered without gaps.
        let numbers = rows.iter().flat_map(|row| [row.order.call, row.order.ret]);
        let mut events = Vec::from_iter(numbers.filter(|number| *number != FOREVER));
        events.sort_unstable();
        for number in rows.iter_mut().flat_map(|row| [&mut row.order.call, &mut row.order.ret]) {
            if let Ok(position) = events.binary_search(number) {
                *number = u32::try_from(position).expect("events are limited to EVENTS_MAX");
            }
        }
        Self {
            len: rows.len(),
            has_unknown: rows.iter().any(|row| row.value == Item::UNKNOWN),
            rows: Arc::new(rows),
            tables: Arc::new(tables),
            ..self.clone()
        }
    }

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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::history::Time;
    use crate::{Checker, Function, History, Limits, Linearizable, ModelName, Outcome, Verdict};

    #[test]
    fn a_register_and_a_list_in_one_history_are_judged_as_if_each_were_alone() {
        let operations = [
            (Function::Read, "empty list", json!(null), json!([])),
            (Function::Write, "register", json!(1), json!(1)),
            (Function::Append, "list", json!("a"), json!("a")),
            (Function::Write, "register", json!(2), json!(2)),
            (Function::Read, "list", json!(null), json!(["a"])),
            (Function::Read, "register", json!(null), json!(1)),
        ];
        let mut builder = History::builder();
        for (time, (f, key, value, answer)) in (0..).step_by(2).zip(operations) {
            builder.invoke_with(Time(time), 0, f, key, value).expect("the process is free");
            builder.complete_with(Time(time + 1), 0, Outcome::Ok(answer)).expect("it was invoked");
        }
        let history = builder.finish();
        let check = |name: &str, model| {
            let part = history.only(|operation| operation.key.is_some_and(|key| key.0.ends_with(name)));
            Linearizable::new(model).check(&part, &Limits::default())
        };

        let of_lists = check("list", ModelName::Append);
        assert_eq!((of_lists.verdict, of_lists.checked_keys), (Verdict::Valid, 2));
        let Verdict::Invalid(anomalies) = check("register", ModelName::Register).verdict else {
            panic!("the last read is stale");
        };
        let stale_read = history.operations().get(5).expect("there are six").index;
        assert!(anomalies[0].ops.contains(&stale_read), "{anomalies:?}");
    }
}
