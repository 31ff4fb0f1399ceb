//! Builds the history of a custom workload from Jepsen's events, and keeps what they say beyond arguments and outcomes.

use serde_json::{Map, Value};

use super::Builder;
use crate::history::row::{NO_KEY, Row};
use crate::op::{Function, Key, Process};

impl Builder {
    pub(crate) const fn is_custom(&self) -> bool {
        self.origin.is_custom
    }

    /// Whether the operations so far can be those of a custom workload: only reads without a key are recorded as they were written.
    pub(crate) fn can_become_custom(&self) -> bool {
        self.rows.iter().all(|row| row.f == Function::Read && row.key == NO_KEY)
    }

    /// From now on, each operation is a transaction whose key is its name.
    pub(crate) fn become_custom(&mut self) {
        self.origin.is_custom = true;
        self.tables.take_keys();
        for row in &mut self.rows {
            row.key = self.tables.key(Some(&Key::from(row.f.name())));
            row.f = Function::Txn;
            self.tables.count(row.key);
        }
    }

    /// The argument of the open operation of `process`.
    pub(crate) fn open_argument(&self, process: Process) -> Option<Value> {
        self.open_row(process).map(|row| self.values.json(self.values.datum(row.value)))
    }

    /// Marks the open operation of `process` as one of the final ones.
    pub(crate) fn mark_final(&mut self, process: Process) {
        if let Some(Row { index, .. }) = self.open_row(process) {
            self.origin.finals.insert(index);
        }
    }

    /// Adds to the annotations of the open operation of `process`.
    pub(crate) fn annotate(
        &mut self,
        process: Process,
        fields: Map<String, Value>,
        partial_answer: Option<Value>,
    ) {
        let Some(Row { index, .. }) = self.open_row(process) else { return };
        if fields.is_empty() && partial_answer.is_none() {
            return;
        }
        let annotations = self.origin.annotations.entry(index).or_default();
        annotations.fields.extend(fields);
        annotations.partial_answer = partial_answer;
    }

    fn open_row(&self, process: Process) -> Option<Row> {
        self.open.get(&process).map(|open| self.rows[open.row_index])
    }
}
