//! The values that the registers of a history may have had at the start.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::promise::Initial;
use crate::transactions::history::{Access, Clock, History, Key, Version, id};
use crate::transactions::index::{NIL, value_text};
use crate::values::Values;

/// The keys that did not start empty, with their values as [`History::value`] shows them.
#[derive(Debug, Clone, Default)]
pub(crate) struct InitialValues(pub(crate) BTreeMap<Key, String>);

impl InitialValues {
    /// The values that `initial` states.
    pub(crate) fn stated(history: &History, initial: &Initial) -> Self {
        if initial.is_empty() {
            return Self::default();
        }
        let mut values = Values::default();
        let mut text = |value: &Value| match value {
            // These formats have no quotes.
            Value::String(word) if history.clock() == Clock::Sessions => word.clone(),
            _ => {
                let symbol = values.intern(value);
                value_text(&values, symbol)
            }
        };
        let keys = (0..id(history.key_count())).map(Key);
        let starts = keys.map(|key| (key, text(initial.of(history.key_name(key)))));
        Self(starts.filter(|(_, text)| text != NIL).collect())
    }

    /// Values that are written, but may have been there before: other registers must have started with the same value, and it was read
    /// before any write of it was called. Without the first condition, every read from the future would excuse itself.
    pub(crate) fn like_others(history: &History) -> Self {
        let unwritten = history.unwritten();
        if unwritten.is_empty() || history.clock() != Clock::Time {
            return Self::default();
        }
        let texts: BTreeSet<&str> = unwritten.iter().map(|version| history.value(*version)).collect();
        let mut has_start = vec![false; history.key_count()];
        unwritten.iter().for_each(|version| has_start[history.key_of(*version).0 as usize] = true);
        for access in &history.accesses {
            if let Access::Read(key, Version::INITIAL) = access {
                has_start[key.0 as usize] = true;
            }
        }
        let mut starts = BTreeMap::new();
        for version in read_before_written(history) {
            let key = history.key_of(version);
            if !has_start[key.0 as usize] && texts.contains(history.value(version)) {
                starts.entry(key).or_insert_with(|| history.value(version).to_owned());
            }
        }
        Self(starts)
    }

    /// Whether some value was read before any write of it was called.
    pub(crate) fn may_precede_their_writes(history: &History) -> bool {
        read_before_written(history).next().is_some()
    }

    /// Whether a read of `version` may show how `key` started.
    pub(crate) fn may_be(&self, history: &History, key: Key, version: Version) -> bool {
        match self.0.get(&key) {
            Some(start) => version != Version::INITIAL && history.value(version) == start,
            None => version == Version::INITIAL,
        }
    }
}

/// The values of registers that are written, but were read before that.
fn read_before_written(history: &History) -> impl Iterator<Item = Version> {
    let mut first_read = vec![u32::MAX; history.version_count()];
    let mut first_write = vec![u32::MAX; history.version_count()];
    for (txn, _, accesses) in history.txns() {
        let span = history.span(txn);
        for access in accesses {
            match *access {
                Access::Read(_, Version::INITIAL) | Access::Append(..) | Access::List(..) => {}
                Access::Read(_, Version(read)) => lower(&mut first_read[read as usize], span.end),
                Access::Write(_, Version(written)) => lower(&mut first_write[written as usize], span.call),
            }
        }
    }
    let graph = (0..).map(Version).zip(first_read.into_iter().zip(first_write));
    graph.filter(|(_, (read, write))| read < write && *write != u32::MAX).map(|(version, _)| version)
}

fn lower(first: &mut u32, moment: u32) {
    *first = moment.min(*first);
}
