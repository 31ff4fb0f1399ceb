//! Histories: the operations of a run, with their calls and returns.
//!
//! A [`History`] is always well-formed: every completion has an invocation, no process has two operations
//! open, and time does not run backwards.
//!
//! If two events have the same time, an invocation comes before a completion, so that operations that touch are concurrent. Otherwise the
//! order of the events counts.
//!
//! An operation takes a row of 56 bytes, and its values are in tables ([`Values`]). So ten million operations
//! take little more than half a gigabyte. A row fits into one cache line, which matters because the
//! operations of one object are far apart in a long history.

mod annotations;
pub mod builder;
pub mod error;
mod failures;
mod objects;
pub mod operation;
mod row;
mod time;
pub(crate) mod time_unit;
mod views;

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;
use std::sync::Arc;

use crate::assumption::Assumption;
use crate::format::Answers;
use crate::journal::{Event, Header, Index, Nemesis, Reader};
use crate::op::{Key, Process};
use crate::values::{Symbol, Values};
use row::{Row, Tables};

pub(crate) use objects::Objects;

pub use annotations::Annotations;
pub use builder::Builder;
pub use error::{Defect, HistoryError, Warning};
pub use operation::{Ending, Operation, Operations};
pub use time::{Clock, Time};

/// The largest number of events.
pub const EVENTS_MAX: u64 = 1 << 31;

/// The operations of a run, in the order of their invocations.
#[derive(Debug, Clone)]
pub struct History {
    rows: Arc<Vec<Row>>,
    /// The number of rows, for `const` functions.
    len: usize,
    tables: Arc<Tables>,
    nemesis: Vec<(Index, Time, Nemesis)>,
    values: Arc<Values>,
    clock: Clock,
    initial: Symbol,
    /// The initial values of objects that do not start as `initial`, by their names.
    starts: BTreeMap<Key, Symbol>,
    /// Whether an operation has the value [`Symbol::UNKNOWN`].
    has_unknown: bool,
    origin: Arc<Origin>,
}

/// What the reader knows beside the operations.
#[derive(Debug, Clone, Default)]
struct Origin {
    assumptions: Vec<Assumption>,
    /// Whether the operations were recorded as transactions of one access each.
    were_transactions: bool,
    /// The names of the clients that have no number in the file, empty for those without a name, and the number of the first one.
    client_names: Vec<String>,
    first_named: u64,
    /// Whether it was read from one of Jepsen's formats.
    is_jepsens: bool,
    /// Whether Jepsen's events were read as those of a custom workload.
    is_custom: bool,
    annotations: BTreeMap<Index, Annotations>,
    /// The operations that are marked as final.
    finals: BTreeSet<Index>,
    /// The version of its register that an operation returned.
    versions: BTreeMap<Index, i64>,
    /// Whether the log of the run ends before the run does.
    is_cut_short: bool,
}

/// While a file is read, clients without a number get one from here on.
pub(crate) const UNNUMBERED: u64 = 1 << 62;

/// The numbers of an operation's call and return among all events. No two events have the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Order {
    pub(crate) call: u32,
    /// [`FOREVER`] if the operation never returned.
    pub(crate) ret: u32,
}

/// The return of an operation that never returned.
pub(crate) const FOREVER: u32 = u32::MAX;

/// The error of an operation that was evaluated and refused, such as a compare-and-set that did not match. Unlike other failures, it
/// contains information about the object.
pub const PRECONDITION_FAILED: &str = "precondition-failed";

/// The index of an operation in [`History::operations`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OperationId(pub u32);

/// A history with the warnings from reading it.
#[derive(Debug, Clone)]
pub struct Parsed {
    pub history: History,
    /// What was ignored.
    pub warnings: Vec<Warning>,
    /// The header of the journal, if there is one.
    pub header: Option<Header>,
}

impl History {
    /// Reads a journal; `file_name` is used in errors.
    ///
    /// # Errors
    /// The first problem, with its line. An incomplete last line is only a warning.
    pub fn parse(reader: impl BufRead, file_name: &str) -> Result<Parsed, HistoryError> {
        Reader::open(reader, file_name)?.history(Answers::Recognised)
    }

    /// Starts an empty history.
    #[must_use]
    pub fn builder() -> Builder {
        Builder::new(Clock::Nanoseconds)
    }

    /// The operations, in the order of their invocations.
    #[must_use]
    pub const fn operations(&self) -> Operations<'_> {
        Operations { history: self }
    }

    /// One operation.
    ///
    /// # Panics
    /// If `id` belongs to another history.
    #[must_use]
    #[inline(always)]
    pub fn operation(&self, id: OperationId) -> Operation<'_> {
        Operation::of(self, &self.rows[id.0 as usize])
    }

    /// The events of the nemesis, as they were recorded.
    pub fn nemesis(&self) -> impl Iterator<Item = (Index, Time, &Nemesis)> {
        self.nemesis.iter().map(|(index, t, event)| (*index, *t, event))
    }

    /// Whether its run stopped before the final reads.
    #[must_use]
    pub fn was_stopped_early(&self) -> bool {
        self.origin.is_cut_short
            || self.nemesis().any(|(_, _, event)| event.f == crate::journal::STOPPED_EARLY)
    }

    /// The values of all operations.
    #[must_use]
    pub fn values(&self) -> &Values {
        &self.values
    }

    /// The meaning of the times.
    #[must_use]
    pub const fn clock(&self) -> Clock {
        self.clock
    }

    /// The initial value of the objects; null for the default.
    #[must_use]
    pub const fn initial(&self) -> Symbol {
        self.initial
    }

    /// The same history of objects that start as `initial`. See [`ModelName::has_initial`](crate::ModelName::has_initial).
    #[must_use]
    pub fn starting_as(mut self, initial: serde_json::Value) -> Self {
        self.initial =
            if initial.is_null() { Symbol::NULL } else { Arc::make_mut(&mut self.values).intern(&initial) };
        self
    }

    /// The same history of objects that start with different values: each name is a key, or a register of transactions, with its initial
    /// value. An object without a name is named by an empty key.
    #[must_use]
    pub fn starting_with(mut self, starts: impl IntoIterator<Item = (Key, serde_json::Value)>) -> Self {
        for (key, start) in starts {
            let start = Arc::make_mut(&mut self.values).intern(&start);
            if key.0.is_empty() {
                self.initial = start;
            } else {
                self.starts.insert(key, start);
            }
        }
        self
    }

    /// The initial value of the object with this key, or of this register of transactions.
    #[must_use]
    pub fn start_of(&self, key: Option<&Key>) -> Symbol {
        key.and_then(|key| self.starts.get(key)).copied().unwrap_or(self.initial)
    }

    /// The objects that do not start as [`Self::initial`], with their initial values.
    pub fn starts(&self) -> impl Iterator<Item = (&Key, Symbol)> {
        self.starts.iter().map(|(key, start)| (key, *start))
    }

    /// What was assumed when the history was read.
    #[must_use]
    pub fn assumptions(&self) -> &[Assumption] {
        &self.origin.assumptions
    }

    /// Whether the operations were recorded as transactions of one access each.
    #[must_use]
    pub fn were_transactions(&self) -> bool {
        self.origin.were_transactions
    }

    /// The name that the file has for a client; empty if it has none.
    pub(crate) fn client_name(&self, process: Process) -> String {
        let index =
            process.0.checked_sub(self.origin.first_named).and_then(|index| usize::try_from(index).ok());
        let name = index.and_then(|index| self.origin.client_names.get(index));
        name.cloned().unwrap_or_else(|| process.to_string())
    }

    pub(crate) const fn has_unknown(&self) -> bool {
        self.has_unknown
    }

    /// The number of objects.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.tables.keys.len().max(usize::from(self.tables.keyless > 0))
    }

    /// Whether operations without a key belong to every object, because others have one.
    pub(crate) fn shares_keyless(&self) -> bool {
        self.tables.keys.len() > 0 && self.tables.keyless > 0
    }

    /// The operations of each object, in the order of their invocations. Operations without a key belong to every object.
    #[must_use]
    pub fn by_key(&self) -> BTreeMap<Option<Key>, Vec<OperationId>> {
        let objects = self.objects();
        let object = |object| (objects.key(object).cloned(), objects.ids(object).to_vec());
        (0..objects.len()).map(object).collect()
    }

    pub(crate) fn objects(&self) -> Objects<'_> {
        Objects::of(self)
    }
}

impl Event {
    /// The event of a client, if it is one.
    #[must_use]
    pub const fn client(&self) -> Option<&crate::journal::Client> {
        match self {
            Self::Client(client) => Some(client),
            Self::Nemesis(_) => None,
        }
    }
}
