//! An event as it stands in a file, before it has a place in a history.

use super::words::{Word, Words};
use crate::history::time_unit::WrittenTime;
use crate::journal::{Edge, Nemesis};
use crate::op::{Function, Process};
use crate::values::{Item, Values};

/// The names and values of events.
#[derive(Debug, Default)]
pub(crate) struct Tables {
    /// Keys, nodes and reasons.
    pub(crate) words: Words,
    pub(crate) values: Values,
}

#[derive(Debug, PartialEq)]
pub(crate) struct Record {
    pub(crate) stamp: Stamp,
    /// In its part, counted from 1.
    pub(crate) line: u32,
    pub(crate) event: Recorded,
}

/// What orders the events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stamp {
    /// The number of the event, if it has one.
    pub(crate) i: Option<u64>,
    pub(crate) t: WrittenTime,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Recorded {
    Client(Client),
    Nemesis(Box<Nemesis>),
}

/// An event of a client. Words and items refer to [`Tables`].
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Client {
    pub(crate) process: Process,
    pub(crate) edge: Edge,
    pub(crate) f: Function,
    pub(crate) key: Option<Word>,
    pub(crate) value: Item,
    pub(crate) error: Option<Word>,
    pub(crate) saw: Option<Item>,
    pub(crate) node: Option<Word>,
}

impl Client {
    /// An event of which nothing is known.
    pub(crate) const NOTHING: Self = Self {
        process: Process(0),
        edge: Edge::Invoke,
        f: Function::Read,
        key: None,
        value: Item::NULL,
        error: None,
        saw: None,
        node: None,
    };
}
