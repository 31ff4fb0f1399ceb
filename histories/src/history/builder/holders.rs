//! Locks whose argument is the id of a request, as in Hazelcast's tests: `acquire "r1"` completes as `{:client "n1", :fence 7, :uid "r1"}`.
//! Each argument is replaced by the holder, which is the client that the answers name, or else Jepsen's thread.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Builder;
use crate::assumption::Assumption;
use crate::history::row::{Row, StoredOutcome};
use crate::op::{Function, Process};
use crate::values::{Datum, Item};

/// The fields in which an answer may name the holder.
const HOLDER_FIELDS: [&str; 3] = ["client", "owner", "holder"];

/// One release with a new argument is more likely to come from a wrong holder than to have an id.
const RELEASES_MIN: usize = 2;

impl Builder {
    /// Replaces the ids of requests by holders, if the history is that of such a lock.
    pub(crate) fn settle_holders(&mut self) {
        if !self.has_request_ids() {
            return;
        }
        let threads = self.threads();
        let thread = |process: Process| process.0 % threads;
        let mut of_process = BTreeMap::new();
        let mut of_thread = BTreeMap::new();
        for row in &self.rows {
            if let Some(holder) = self.named_holder(row) {
                of_thread.insert(thread(row.process), holder.clone());
                of_process.insert(row.process, holder);
            }
        }
        for row_index in 0..self.rows.len() {
            let row = self.rows[row_index];
            let known = || of_process.get(&row.process).or(of_thread.get(&thread(row.process))).cloned();
            let holder = self.named_holder(&row).or_else(known);
            let holder = holder.unwrap_or_else(|| Value::from(format!("thread {}", thread(row.process))));
            let holder = self.values.intern(&holder).into();
            self.rows[row_index].value = holder;
            if row.outcome() == StoredOutcome::Ok(row.value) {
                self.rows[row_index].complete(row.end, StoredOutcome::Ok(holder));
            }
        }
        self.assume(Assumption::RequestIds);
    }

    /// Whether no two operations have the same argument, and either an answer names another holder or there are too many for a coincidence.
    fn has_request_ids(&self) -> bool {
        let mut ids = BTreeSet::new();
        for row in &self.rows {
            let is_on_lock = matches!(row.f, Function::Acquire | Function::Release);
            let Datum::One(id) = self.values.datum(row.value) else { return false };
            let is_new = ids.insert(id);
            if !is_on_lock || !is_new || row.value == Item::NULL || self.values.get(id).is_object() {
                return false;
            }
        }
        let names_other = |row: &Row| {
            self.named_holder(row)
                .is_some_and(|holder| holder != self.values.json(self.values.datum(row.value)))
        };
        let releases = self.rows.iter().filter(|row| row.f == Function::Release).count();
        // If every process has a single operation, its argument may just as well be its name.
        let processes: BTreeSet<Process> = self.rows.iter().map(|row| row.process).collect();
        let changes_argument = processes.len() < self.rows.len();
        (RELEASES_MIN <= releases && changes_argument) || self.rows.iter().any(names_other)
    }

    fn named_holder(&self, row: &Row) -> Option<Value> {
        let StoredOutcome::Ok(answer) = row.outcome() else { return None };
        let answer = self.values.json(self.values.datum(answer));
        HOLDER_FIELDS.into_iter().find_map(|field| answer.get(field)).cloned()
    }

    /// The number of Jepsen's threads. After an unknown outcome, a thread adds that number to its process.
    fn threads(&self) -> u64 {
        let is_unknown = |row: &Row| matches!(row.outcome(), StoredOutcome::Info(_));
        let has_crashed: BTreeMap<u64, bool> =
            self.rows.iter().map(|row| (row.process.0, is_unknown(row))).collect();
        let explains = |threads: &u64| {
            let mut replacements = has_crashed.range(*threads..);
            replacements.all(|(process, _)| has_crashed.get(&(process - threads)) == Some(&true))
        };
        (1..=has_crashed.len() as u64).find(explains).unwrap_or(u64::MAX)
    }
}
