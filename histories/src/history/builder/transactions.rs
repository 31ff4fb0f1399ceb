//! Gives the transactions of Jepsen's formats one form. Either all operations are transactions on the same keys, or, if no transaction has
//! more than one access, all are plain operations.

use super::Builder;
use crate::history::row::{NO_KEY, Row, StoredOutcome, Tables};
use crate::micro_op::{Kind, MicroOp, are_accesses, key_name};
use crate::op::{Function, Key};
use crate::values::{Datum, Item, Symbol, Values};

impl Builder {
    /// Reads and writes whose values are lists of accesses are transactions, as in Jepsen's test `long-fork`.
    pub(crate) fn rename_transactions(&mut self) {
        for row in self.rows.iter_mut().filter(|row| matches!(row.f, Function::Read | Function::Write)) {
            if items(row).any(|item| has_accesses(&self.values, item)) {
                row.f = Function::Txn;
                self.has_transactions = true;
            }
        }
    }

    /// Joins or splits the transactions. Nothing changes if some of them are not lists of accesses, as in a bank or a user's workload.
    pub(crate) fn settle_transactions(&mut self) {
        if !self.has_transactions || !self.are_all_accesses() {
            return;
        }
        self.settle_keys();
        if self.transactions().all(|row| self.single_access(row).is_some()) {
            self.split_transactions();
        } else {
            join(&mut self.rows, &mut self.tables, &mut self.values);
        }
    }

    fn transactions(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(|row| row.f == Function::Txn)
    }

    fn are_all_accesses(&self) -> bool {
        // Those without a key were checked when they were read.
        let is_plausible = |row: &Row| {
            row.key == NO_KEY
                || row.value == Item::NULL
                || are_accesses(&self.values, self.values.datum(row.value))
        };
        self.transactions().all(is_plausible)
            && self.transactions().flat_map(items).any(|item| has_accesses(&self.values, item))
    }

    /// A run files each transaction under the first key that it uses. Any other key makes the registers of its transactions independent of all
    /// others, as in `jepsen.independent`, and becomes a prefix of their names.
    fn settle_keys(&mut self) {
        let is_label = |row: &Row| {
            let Datum::Many([first, ..]) = self.values.datum(row.value) else { return true };
            let first = MicroOp::of(&self.values, *first).map(|access| key_name(&self.values, access.key));
            first.is_some_and(|first| first == self.tables.keys.text(row.key))
        };
        if !self.pairs.has_pairs() && self.transactions().filter(|row| row.key != NO_KEY).all(is_label) {
            return;
        }
        for row in self.rows.iter_mut().filter(|row| row.f == Function::Txn && row.key != NO_KEY) {
            let prefix = self.tables.keys.text(row.key);
            map_items(row, |item| prefixed(&mut self.values, prefix, item));
        }
    }

    /// The only access of a transaction, as it was called and as it was answered.
    fn single_access(&self, row: &Row) -> Option<[MicroOp; 2]> {
        let only = |item| match self.values.datum(item) {
            Datum::Many(&[access]) => {
                MicroOp::of(&self.values, access).filter(|access| access.kind != Kind::Wait)
            }
            _ => None,
        };
        let called = only(row.value)?;
        let answered = match row.outcome() {
            StoredOutcome::Ok(answer) if answer != Item::NULL => only(answer)?,
            _ => called,
        };
        ((called.kind, called.key) == (answered.kind, answered.key)).then_some([called, answered])
    }

    /// Turns each transaction into its only access.
    fn split_transactions(&mut self) {
        let earlier = self.tables.take_keys();
        for row_index in 0..self.rows.len() {
            let mut row = self.rows[row_index];
            let key = match self.single_access(&row) {
                Some([called, answered]) if row.f == Function::Txn => {
                    row.f = match called.kind {
                        Kind::Read | Kind::Wait => Function::Read,
                        Kind::Write => Function::Write,
                        Kind::Append => Function::Append,
                    };
                    row.value =
                        if row.f == Function::Read { Item::NULL } else { self.values.split(called.value) };
                    if let StoredOutcome::Ok(_) = row.outcome() {
                        row.complete(row.end, StoredOutcome::Ok(self.values.split(answered.value)));
                    }
                    Some(Key::from(&*key_name(&self.values, called.key)))
                }
                _ => (row.key != NO_KEY).then(|| earlier.get(row.key).clone()),
            };
            row.key = self.tables.key(key.as_ref());
            self.tables.count(row.key);
            self.rows[row_index] = row;
        }
        self.is_incomplete = true;
        self.has_transactions = false;
        self.origin.were_transactions = true;
    }
}

/// Turns the operations on keys into transactions, and removes all keys from the rows. Other operations stay, for the judge to refuse.
pub(in crate::history) fn join(rows: &mut [Row], tables: &mut Tables, values: &mut Values) {
    let keys = tables.take_keys();
    for row in rows {
        let key = std::mem::replace(&mut row.key, NO_KEY);
        tables.count(NO_KEY);
        if row.f == Function::Txn || key == NO_KEY {
            continue;
        }
        let key = values.intern_str(keys.text(key));
        let answer = match row.outcome() {
            StoredOutcome::Ok(answer) => answer,
            _ => Item::NULL,
        };
        // A client may choose the value itself.
        let written = if row.value == Item::NULL { answer } else { row.value };
        let accesses = match (row.f, values.datum(written)) {
            (Function::Read, _) => vec![("r", answer)],
            (Function::Write, _) => vec![("w", written)],
            (Function::Append, _) => vec![("append", written)],
            (Function::Cas, Datum::Many(&[old, new])) => vec![("r", old.into()), ("w", new.into())],
            _ => continue,
        };
        let access = |(name, value): (&str, Item)| {
            let parts = [values.intern_str(name), key, values.symbol_of(value)];
            values.intern_array(&parts)
        };
        let accesses: Vec<Symbol> = accesses.into_iter().map(access).collect();
        let transaction = values.list_of(&accesses);
        row.f = Function::Txn;
        map_items(row, |_| transaction);
    }
}

/// The argument, and the answer if there is one.
fn items(row: &Row) -> impl Iterator<Item = Item> + use<> {
    let answer = match row.outcome() {
        StoredOutcome::Ok(answer) => Some(answer),
        StoredOutcome::Fail(_) | StoredOutcome::Info(_) | StoredOutcome::Unfinished => None,
    };
    [row.value].into_iter().chain(answer)
}

fn map_items(row: &mut Row, mut change: impl FnMut(Item) -> Item) {
    row.value = change(row.value);
    if let StoredOutcome::Ok(answer) = row.outcome() {
        row.complete(row.end, StoredOutcome::Ok(change(answer)));
    }
}

/// Whether `item` is a list of at least one access.
fn has_accesses(values: &Values, item: Item) -> bool {
    let datum = values.datum(item);
    matches!(datum, Datum::Many([_, ..])) && are_accesses(values, datum)
}

/// The accesses in `item`, with `prefix` before the name of each key.
fn prefixed(values: &mut Values, prefix: &str, item: Item) -> Item {
    let Datum::Many(accesses) = values.datum(item) else { return item };
    let mut accesses = accesses.to_vec();
    for access in &mut accesses {
        let mut parts = values.array(*access).unwrap_or_default().to_vec();
        if let Some(key) = parts.get_mut(1) {
            let name = format!("{prefix}/{}", key_name(values, *key));
            *key = values.intern_str(&name);
            *access = values.intern_array(&parts);
        }
    }
    values.list_of(&accesses)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::format::{Format, read};

    #[test]
    fn a_plain_append_beside_a_transaction_keeps_its_key() {
        let edn = "{:type :invoke, :f :append, :process 0, :value [9 2]}
                   {:type :invoke, :f :txn, :process 1, :value [[:r 8 nil] [:r 9 nil]]}";
        let history = read(edn.as_bytes(), "h.edn", Format::Auto).expect("it can be read").history;
        let append = history.operations().get(0).expect("it was called");
        assert_eq!(history.values().json(append.value), json!([["append", "9", 2]]));
    }
}
