//! What the reports show of each revision of etcd's store.
//!
//! A *gap* is a revision that no answered request made. A request without an answer made it, or the end of a lease, or a client whose report
//! is missing.

use std::collections::{BTreeMap, BTreeSet};

use super::operation::{Access, Answer, Condition, KeyValue, Kind, Operation, Range, Value};

/// The revision of the empty store.
const EMPTY: i64 = 1;

/// The revision that a request met, and when the request returned.
#[derive(Debug, Clone, Copy)]
struct View {
    revision: i64,
    ended: i64,
}

impl View {
    fn of(operation: &Operation) -> Self {
        Self { revision: operation.met(), ended: operation.ended }
    }

    /// Whether a request that was called at `call` can have had an effect by then.
    fn may_show(self, call: Option<&i64>) -> bool {
        call.is_some_and(|call| *call <= self.ended)
    }
}

/// What a revision did to a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change<'a> {
    Deleted,
    /// The value is unknown if only requests for keys have seen it.
    Written(Option<&'a Value>),
}

#[derive(Debug, Default)]
pub(super) struct Store<'a> {
    /// The changes of each key, by their revisions.
    keys: BTreeMap<&'a str, BTreeMap<i64, Change<'a>>>,
    /// The revisions that are not gaps, in their order.
    answered: Vec<i64>,
    /// What gaps may have written, and the keys that they may have written or deleted, each with the time of the first such call.
    unanswered: BTreeMap<(&'a str, &'a Value), i64>,
    writable: BTreeMap<&'a str, i64>,
    deletable: BTreeMap<&'a str, i64>,
    /// Whether there are more gaps than the reports explain. Then a gap may have done anything.
    lacks_reports: bool,
}

impl<'a> Store<'a> {
    /// The store up to the revision `last`.
    pub(super) fn of(operations: &'a [Operation], last: i64) -> Self {
        let mut store = Self::default();
        let known = || operations.iter().filter(|operation| operation.output.is_known());
        known().for_each(|operation| store.note_changes(operation));
        store.answered.sort_unstable();
        store.answered.dedup();
        known().flat_map(Operation::found).for_each(|(found, value)| store.note_found(found, value));
        let explained: i64 = operations.iter().map(|operation| store.note_gaps(operation)).sum();
        store.lacks_reports = explained < store.gaps(EMPTY, last);
        store
    }

    /// The same store, in which gaps do only what the reports explain. `None` if that is so anyway.
    pub(super) fn if_nothing_is_missing(self) -> Option<Self> {
        self.lacks_reports.then_some(Self { lacks_reports: false, ..self })
    }

    /// What is wrong with an answer.
    pub(super) fn violation(&self, operation: &Operation) -> Option<String> {
        let Some((range, answer)) = operation.input.range.as_ref().zip(operation.output.range.as_ref())
        else {
            return self.wrong_branch(operation).or_else(|| self.wrong_access(operation));
        };
        let revision = if 0 < range.revision { range.revision } else { operation.met() };
        self.wrong_read(range, answer, View { revision, ended: operation.ended })
    }

    fn note_changes(&mut self, operation: &'a Operation) {
        for (key, value) in operation.changes() {
            self.answered.push(operation.output.revision);
            let change = if value.is_some() { Change::Written(value) } else { Change::Deleted };
            self.keys.entry(key).or_default().insert(operation.output.revision, change);
        }
    }

    fn note_found(&mut self, KeyValue { key, mod_revision, .. }: &'a KeyValue, value: Option<&'a Value>) {
        if self.is_gap(*mod_revision) {
            let change =
                self.keys.entry(key).or_default().entry(*mod_revision).or_insert(Change::Written(None));
            if *change == Change::Written(None) {
                *change = Change::Written(value);
            }
        }
    }

    /// Returns how many gaps the operation can explain: one by itself, and one by each lease.
    fn note_gaps(&mut self, operation: &'a Operation) -> i64 {
        let leased = || operation.possible_accesses().filter(|access| access.put.lease != 0);
        let earliest = |call: &mut i64| *call = operation.call.min(*call);
        for access in leased() {
            earliest(self.deletable.entry(&access.put.key).or_insert(i64::MAX));
        }
        let is_unanswered = operation.input.txn.is_some() && !operation.output.is_known();
        if is_unanswered {
            for Access { put, delete, .. } in operation.possible_accesses() {
                earliest(self.unanswered.entry((&put.key, &put.value)).or_insert(i64::MAX));
                earliest(self.writable.entry(&put.key).or_insert(i64::MAX));
                earliest(self.deletable.entry(&delete.key).or_insert(i64::MAX));
            }
        }
        leased().count() as i64 + i64::from(is_unanswered)
    }

    fn wrong_branch(&self, operation: &Operation) -> Option<String> {
        let conditions = operation.input.txn.as_ref()?.conditions.as_ref()?;
        let view @ View { revision, .. } = View::of(operation);
        if operation.output.txn.as_ref()?.failure {
            let held = conditions.iter().all(|condition| self.holds(condition, view) == Some(true));
            return held.then(|| format!("at revision {revision} it failed, though its conditions held"));
        }
        let Condition { key, expected_revision, .. } =
            conditions.iter().find(|it| self.holds(it, view) == Some(false))?;
        Some(format!(
            "at revision {revision} it succeeded, though {key} was not of revision {expected_revision}"
        ))
    }

    /// No revision shows what a transaction sees of its own changes, so that is not checked.
    fn wrong_access(&self, operation: &Operation) -> Option<String> {
        let view = View::of(operation);
        let mut changed = Vec::new();
        operation.accesses().find_map(|(access @ Access { kind, range, delete, .. }, answer)| {
            changed.extend(access.change(answer).map(|(key, _)| key));
            match kind {
                Kind::Range if !changed.iter().any(|key| range.covers(key)) => {
                    self.wrong_read(range, answer, view)
                }
                Kind::Delete if !changed.contains(&delete.key.as_str()) => self.missed(&delete.key, view),
                Kind::Range | Kind::Delete | Kind::Put => None,
            }
        })
    }

    fn wrong_read(&self, range: &Range, answer: &Answer, view: View) -> Option<String> {
        if range.count_only {
            return self.wrong_count(range, answer.count, view);
        }
        let found: BTreeSet<&str> = answer.found().iter().map(|found| found.key.as_str()).collect();
        let cut = if found.len() == range.limit { found.last() } else { None };
        let keys = self.keys.range(range.start.as_str()..).map(|(key, _)| *key);
        let due = keys.take_while(|key| range.covers(key) && cut.is_none_or(|last| key < last));
        let wrong =
            answer.found().iter().find_map(|found| self.wrong_value(found, range.value_of(found), view));
        wrong.or_else(|| due.filter(|key| !found.contains(key)).find_map(|key| self.missed(key, view)))
    }

    fn wrong_count(&self, range: &Range, count: usize, view: View) -> Option<String> {
        let revision = view.revision;
        let keys = || {
            self.keys.range(range.start.as_str()..).map(|(key, _)| *key).take_while(|key| range.covers(key))
        };
        let least = keys().filter(|key| self.missed(key, view).is_some()).count();
        let written = keys().filter(|key| self.last(key, revision).1 != Change::Deleted).count();
        let is_too_high = written < count && self.gaps(EMPTY, revision) == 0;
        let expected = if count < least { least } else { written };
        (count < least || is_too_high).then(|| {
            format!(
                "at revision {revision} it counted {count} keys from {}, though {expected} were there",
                range.start
            )
        })
    }

    /// `value` is `None` if the request asked only for keys.
    fn wrong_value(
        &self,
        KeyValue { key, mod_revision, .. }: &KeyValue,
        value: Option<&Value>,
        view: View,
    ) -> Option<String> {
        let revision = view.revision;
        let first_call = match value {
            Some(value) => self.unanswered.get(&(key.as_str(), value)).copied(),
            None => self.writable.get(key.as_str()).copied(),
        };
        let was_sent =
            !self.is_gap(*mod_revision) || self.lacks_reports || view.may_show(first_call.as_ref());
        let wrong = match self.last(key, revision) {
            (at, Change::Written(written))
                if at == *mod_revision && (value.is_none() || written == value) && was_sent =>
            {
                return None;
            }
            _ if revision < *mod_revision => "came later".to_owned(),
            (at, _) if *mod_revision < at => format!("had been replaced at {at}"),
            _ => "nobody had written by then".to_owned(),
        };
        let value = value.map_or_else(String::new, |value| format!(" = {:?}", value.value));
        Some(format!("at revision {revision} it read {key}{value} of revision {mod_revision}, which {wrong}"))
    }

    /// What is wrong if `key` was not found.
    fn missed(&self, key: &str, view: View) -> Option<String> {
        let revision = view.revision;
        let (at, change) = self.last(key, revision);
        let may_be_gone =
            || (self.lacks_reports || view.may_show(self.deletable.get(key))) && 0 < self.gaps(at, revision);
        let is_there = change != Change::Deleted && !may_be_gone();
        is_there.then(|| format!("at revision {revision} it did not find {key}, which was written at {at}"))
    }

    /// `None` if it is unknown.
    fn holds(&self, condition: &Condition, view: View) -> Option<bool> {
        let revision = view.revision;
        let (at, change) = self.last(&condition.key, revision);
        match condition.expected_revision {
            _ if condition.expected_version != 0 => None,
            expected if self.gaps(at, revision) == 0 => {
                Some(expected == if change == Change::Deleted { 0 } else { at })
            }
            0 => self.missed(&condition.key, view).map(|_| false),
            expected => (expected < at).then_some(false),
        }
    }

    /// The last known change of `key` up to `revision`.
    fn last(&self, key: &str, revision: i64) -> (i64, Change<'a>) {
        let last = self.keys.get(key).and_then(|changes| changes.range(..=revision).next_back());
        last.map_or((EMPTY, Change::Deleted), |(at, change)| (*at, *change))
    }

    fn is_gap(&self, revision: i64) -> bool {
        self.answered.binary_search(&revision).is_err()
    }

    fn gaps(&self, after: i64, until: i64) -> i64 {
        let answered = |revision| self.answered.partition_point(|at| *at <= revision) as i64;
        until.saturating_sub(after).saturating_sub(answered(until) - answered(after))
    }
}
