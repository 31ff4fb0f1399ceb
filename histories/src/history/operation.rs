//! The operations of a history in the form for callers.

use super::row::{NO_KEY, NO_NODE, Row, StoredOutcome};
use super::{History, Order, Time};
use crate::journal::Index;
use crate::op::{Function, Key, Process};
use crate::values::Datum;

/// An operation: its call and its outcome.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Operation<'a> {
    /// The number of the event that called it.
    pub index: Index,
    pub process: Process,
    pub f: Function,
    /// The object; `None` if the history has only one, without a name.
    pub key: Option<&'a Key>,
    pub value: Datum<'a>,
    /// When it was called.
    pub call: Time,
    /// The latest time at which it took effect; `None` if that may be any later time.
    pub ret: Option<Time>,
    /// When the process learned the outcome, or gave up.
    pub completed: Option<Time>,
    pub ending: Ending<'a>,
    /// The node that answered, if that was recorded.
    pub node: Option<&'a str>,
    pub(crate) order: Order,
}

/// The outcome of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending<'a> {
    /// It took effect. The datum is the answer, or the argument if there is no answer.
    Ok(Datum<'a>),
    /// It had no effect.
    Fail {
        error: &'a str,
        /// The value that a failed compare-and-set saw, if it reports that.
        saw: Option<Datum<'a>>,
    },
    /// Unknown: the client gave up.
    Info { error: &'a str },
    /// Unknown: it never completed.
    Unfinished,
}

/// The operations of a history, in the order of their invocations.
#[derive(Debug, Clone, Copy)]
pub struct Operations<'a> {
    pub(super) history: &'a History,
}

impl<'a> Operations<'a> {
    /// The number of operations.
    #[must_use]
    pub const fn len(self) -> usize {
        self.history.len
    }

    /// Whether there are none.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.history.len == 0
    }

    /// Iterates over the operations.
    #[must_use]
    pub fn iter(self) -> Iter<'a> {
        self.into_iter()
    }

    /// The operation with this index.
    #[must_use]
    pub fn get(self, index: usize) -> Option<Operation<'a>> {
        self.history.rows.get(index).map(|row| Operation::of(self.history, row))
    }

    /// The number of operations called at `time` or before.
    #[must_use]
    pub fn called_until(self, time: Time) -> usize {
        self.history.rows.partition_point(|row| row.call <= time)
    }
}

impl<'a> Operation<'a> {
    // Inlined, so that fields that the caller does not use are never computed.
    #[inline(always)]
    pub(super) fn of(history: &'a History, row: &Row) -> Self {
        let tables = &history.tables;
        let values = &history.values;
        let (is_over, ending) = match row.outcome() {
            StoredOutcome::Ok(answer) => (true, Ending::Ok(values.datum(answer))),
            StoredOutcome::Fail(failure) => {
                let (why, saw) = tables.failures[failure as usize];
                let error = tables.reasons.text(why);
                let saw = saw.map(|saw| values.datum(saw));
                (true, Ending::Fail { error, saw })
            }
            StoredOutcome::Info(why) => (false, Ending::Info { error: tables.reasons.text(why) }),
            StoredOutcome::Unfinished => (false, Ending::Unfinished),
        };
        Self {
            index: row.index,
            process: row.process,
            f: row.f,
            key: if row.key == NO_KEY { None } else { Some(tables.keys.get(row.key)) },
            value: values.datum(row.value),
            call: row.call,
            ret: is_over.then_some(row.end),
            completed: if row.outcome() == StoredOutcome::Unfinished { None } else { Some(row.end) },
            ending,
            node: (row.node != NO_NODE).then(|| tables.nodes.text(row.node.into())),
            order: row.order,
        }
    }

    /// Whether it ended before `other` was called.
    #[must_use]
    pub const fn precedes(&self, other: &Self) -> bool {
        self.order.ret < other.order.call
    }

    /// The answer, if it took effect.
    #[must_use]
    pub const fn answer(&self) -> Option<&Datum<'a>> {
        match &self.ending {
            Ending::Ok(answer) => Some(answer),
            Ending::Fail { .. } | Ending::Info { .. } | Ending::Unfinished => None,
        }
    }

    /// Whether the answer differs from the argument.
    #[must_use]
    pub fn is_answered(&self) -> bool {
        self.answer().is_some_and(|answer| *answer != self.value && *answer != Datum::NULL)
    }

    /// Whether the outcome is unknown.
    #[must_use]
    pub const fn is_indeterminate(&self) -> bool {
        matches!(self.ending, Ending::Info { .. } | Ending::Unfinished)
    }
}

impl<'a> IntoIterator for Operations<'a> {
    type Item = Operation<'a>;
    type IntoIter = Iter<'a>;

    fn into_iter(self) -> Iter<'a> {
        Iter { history: self.history, rows: self.history.rows.iter() }
    }
}

/// Iterates over the operations of a history.
#[derive(Debug, Clone)]
pub struct Iter<'a> {
    history: &'a History,
    rows: std::slice::Iter<'a, Row>,
}

impl<'a> Iterator for Iter<'a> {
    type Item = Operation<'a>;

    #[inline(always)]
    fn next(&mut self) -> Option<Operation<'a>> {
        self.rows.next().map(|row| Operation::of(self.history, row))
    }

    fn nth(&mut self, number: usize) -> Option<Operation<'a>> {
        self.rows.nth(number).map(|row| Operation::of(self.history, row))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.rows.size_hint()
    }
}

impl DoubleEndedIterator for Iter<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.rows.next_back().map(|row| Operation::of(self.history, row))
    }
}

impl ExactSizeIterator for Iter<'_> {}
