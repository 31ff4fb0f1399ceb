//! How operations are stored: one row for each, and tables of shared data.

use super::{FOREVER, Order, Time};
use crate::journal::Index;
use crate::names::Names;
use crate::op::{Function, Key, Process};
use crate::values::Item;

/// An operation. Numbers refer to the [`Tables`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Row {
    pub(super) call: Time,
    /// When it completed; equal to `call` if it never did.
    pub(super) end: Time,
    pub(super) process: Process,
    pub(super) index: Index,
    pub(super) order: Order,
    /// [`NO_KEY`] if the history has a single object.
    pub(super) key: u32,
    pub(super) value: Item,
    /// The number in the [`StoredOutcome`].
    detail: u32,
    kind: OutcomeKind,
    pub(super) f: Function,
    /// The node that answered, or [`NO_NODE`].
    pub(super) node: u16,
}

/// A [`StoredOutcome`] without its number, so that the two take less room.
#[derive(Debug, Clone, Copy)]
enum OutcomeKind {
    Ok,
    Fail,
    Info,
    Unfinished,
}

/// The outcome of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StoredOutcome {
    /// The answer.
    Ok(Item),
    /// The number of the failure.
    Fail(u32),
    /// The number of the reason.
    Info(u32),
    Unfinished,
}

pub(super) const NO_KEY: u32 = u32::MAX;

pub(super) const NO_NODE: u16 = u16::MAX;

#[derive(Debug, Clone, Default)]
pub(super) struct Tables {
    pub(super) keys: Names,
    /// The number of operations for each key, and without a key.
    pub(super) asked: Vec<u32>,
    pub(super) keyless: u32,
    pub(super) reasons: Names,
    pub(super) nodes: Names,
    /// The reason, and the value that a compare-and-set saw.
    pub(super) failures: Vec<(u32, Option<Item>)>,
}

/// The data of a call.
#[derive(Debug, Clone, Copy)]
pub(super) struct CallData {
    pub(super) call: Time,
    pub(super) process: Process,
    pub(super) index: Index,
    pub(super) key: u32,
    pub(super) value: Item,
    pub(super) f: Function,
}

impl Row {
    /// An operation that was called but has no number yet.
    pub(super) const fn new(asked: CallData) -> Self {
        let CallData { call, process, index, key, value, f } = asked;
        let order = Order { call: FOREVER, ret: FOREVER };
        Self {
            call,
            end: call,
            process,
            index,
            order,
            key,
            value,
            detail: 0,
            kind: OutcomeKind::Unfinished,
            f,
            node: NO_NODE,
        }
    }

    pub(super) const fn complete(&mut self, end: Time, outcome: StoredOutcome) {
        self.end = end;
        (self.kind, self.detail) = match outcome {
            StoredOutcome::Ok(answer) => (OutcomeKind::Ok, answer.number()),
            StoredOutcome::Fail(failure) => (OutcomeKind::Fail, failure),
            StoredOutcome::Info(reason) => (OutcomeKind::Info, reason),
            StoredOutcome::Unfinished => (OutcomeKind::Unfinished, 0),
        };
    }

    #[inline]
    pub(super) const fn outcome(&self) -> StoredOutcome {
        match self.kind {
            OutcomeKind::Ok => StoredOutcome::Ok(Item::numbered(self.detail)),
            OutcomeKind::Fail => StoredOutcome::Fail(self.detail),
            OutcomeKind::Info => StoredOutcome::Info(self.detail),
            OutcomeKind::Unfinished => StoredOutcome::Unfinished,
        }
    }
}

impl Tables {
    /// The number of the key, or [`NO_KEY`]. In every format, an empty key means no key.
    pub(super) fn key(&mut self, key: Option<&Key>) -> u32 {
        key.filter(|key| !key.0.is_empty()).map_or(NO_KEY, |key| self.keys.number_of(key))
    }

    /// Removes all keys and their counts. Returns the keys.
    pub(super) fn take_keys(&mut self) -> Names {
        self.asked.clear();
        self.keyless = 0;
        std::mem::take(&mut self.keys)
    }

    /// Counts an operation on the object with this key.
    pub(super) fn count(&mut self, key: u32) {
        match self.asked.get_mut(key as usize) {
            Some(count) => *count += 1,
            None if key == NO_KEY => self.keyless += 1,
            None => {
                self.asked.resize(self.keys.len(), 0);
                self.asked[key as usize] += 1;
            }
        }
    }

    /// The number of the failure. Recent equal failures share it.
    pub(super) fn failure(&mut self, reason: u32, saw: Option<Item>) -> u32 {
        let failure = (reason, saw);
        let last = self.failures.len().saturating_sub(FAILURES_LOOKED_AT);
        if let Some(index) = self.failures[last..].iter().position(|known| *known == failure) {
            return number(last + index);
        }
        self.failures.push(failure);
        number(self.failures.len() - 1)
    }
}

/// The number for a row. Nodes beyond that number stay unknown.
pub(super) fn node(number: u32) -> u16 {
    u16::try_from(number).unwrap_or(NO_NODE)
}

const FAILURES_LOOKED_AT: usize = 8;

fn number(index: usize) -> u32 {
    u32::try_from(index).expect("events are limited to EVENTS_MAX")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_takes_56_bytes() {
        assert_eq!(size_of::<Row>(), 56);
    }
}
