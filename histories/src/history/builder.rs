//! Builds histories from events, and checks that invocations and completions match.

mod completion;
mod custom;
mod holders;
mod irregularities;
mod missing_invocations;
pub(crate) mod pairs;
pub(crate) mod part;
mod refusals;
pub(super) mod transactions;
mod versions;

use std::collections::BTreeMap;
use std::sync::Arc;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;
use serde_json::Value;

use super::row::{CallData, NO_KEY, NO_NODE, Row, StoredOutcome, Tables, node};
use super::{Clock, Defect, EVENTS_MAX, History, Origin, Time};
use crate::assumption::Assumption;
use crate::format::Answers;
use crate::journal::{Client, Edge, Entry, Event, Index, Nemesis};
use crate::op::{Function, Invocation, Key, Outcome, Process};
use crate::values::{Item, Symbol, Values, one_line};
use completion::Completion;
use irregularities::Irregularities;
use pairs::{Evidence, Named};

/// Builds a history event by event.
///
/// ```
/// use histories::history::{History, Time};
/// use histories::{Function, Outcome};
/// use serde_json::json;
///
/// let mut builder = History::builder();
/// builder.invoke_with(Time(10), 0, Function::Write, "k", json!(1))?;
/// builder.invoke_with(Time(12), 1, Function::Read, "k", json!(null))?;
/// builder.complete_with(Time(15), 0, Outcome::Ok(json!(1)))?;
/// builder.complete_with(Time(19), 1, Outcome::Info { error: "timeout".to_owned() })?;
/// let history = builder.finish();
/// assert_eq!(history.operations().len(), 2);
/// let [write, read] = [0, 1].map(|index| history.operations().get(index).unwrap());
/// assert_eq!(write.ret, Some(Time(15)));
/// assert_eq!(read.ret, None, "it may happen at any later time");
/// # Ok::<(), histories::history::Defect>(())
/// ```
#[derive(Debug, Clone)]
pub struct Builder {
    rows: Vec<Row>,
    tables: Tables,
    nemesis: Vec<(Index, Time, Nemesis)>,
    open: HashMap<Process, Open, FxBuildHasher>,
    events: u64,
    last: Option<Time>,
    /// The events at the time `last`, and the number of events before them.
    tied: Vec<Tied>,
    ranked: u32,
    values: Values,
    clock: Clock,
    /// Whether an answer may contain a part of its call.
    is_incomplete: bool,
    /// Whether an operation that changes something was answered with another value than its argument.
    has_own_answers: bool,
    /// Whether a read returned an array.
    reads_array: bool,
    /// Drains that record their dequeues, while one of those is open.
    draining: HashMap<Process, Open, FxBuildHasher>,
    /// The values that came with unknown outcomes, by the indexes of their operations.
    info_values: HashMap<usize, Item, FxBuildHasher>,
    pairs: Evidence,
    has_transactions: bool,
    /// Whether a transaction without a key has to be a list of accesses.
    checks_accesses: bool,
    /// Whether an operation was called at the time of an earlier return.
    has_tie: bool,
    irregularities: Irregularities,
    origin: Origin,
}

/// An operation that is not completed yet.
#[derive(Debug, Clone, Copy)]
struct Open {
    row_index: usize,
    line: u64,
    /// Whether its key stood before its value.
    is_paired: bool,
    /// For a drain that records its dequeues: its last dequeue that failed.
    exhausted: Option<usize>,
}

/// An event of the operation with this index.
#[derive(Debug, Clone, Copy)]
enum Tied {
    Call(usize),
    Return(usize),
}

/// An event of an operation, with its values in the table of the builder.
#[derive(Debug, Clone)]
pub(crate) struct ClientEvent {
    pub(crate) index: Index,
    pub(crate) t: Time,
    pub(crate) line: u64,
    pub(crate) process: Process,
    pub(crate) edge: Edge,
    pub(crate) f: Function,
    pub(crate) key: Option<Key>,
    pub(crate) named: Named,
    pub(crate) value: Item,
    pub(crate) error: Option<String>,
    pub(crate) saw: Option<Item>,
}

/// An event of an operation, with its names and values as numbers of the tables.
#[derive(Debug, Clone, Copy)]
pub(super) struct NumberedEvent {
    process: Process,
    edge: Edge,
    f: Function,
    /// [`NO_KEY`] if there is none.
    key: u32,
    value: Item,
    reason: Option<u32>,
    saw: Option<Item>,
    /// [`NO_NODE`] if it is unknown.
    node: u16,
}

impl Builder {
    /// Starts an empty history whose times have the meaning `clock`.
    #[must_use]
    pub fn new(clock: Clock) -> Self {
        Self {
            rows: Vec::new(),
            tables: Tables::default(),
            nemesis: Vec::new(),
            open: HashMap::default(),
            events: 0,
            last: None,
            tied: Vec::new(),
            ranked: 0,
            values: Values::default(),
            clock,
            is_incomplete: false,
            has_own_answers: false,
            reads_array: false,
            draining: HashMap::default(),
            info_values: HashMap::default(),
            pairs: Evidence::default(),
            has_transactions: false,
            checks_accesses: false,
            has_tie: false,
            irregularities: Irregularities::default(),
            origin: Origin::default(),
        }
    }

    /// The same for Jepsen's formats.
    pub(crate) fn for_jepsen(clock: Clock) -> Self {
        let origin = Origin { is_jepsens: true, ..Origin::default() };
        Self { checks_accesses: true, origin, ..Self::new(clock) }
    }

    /// Records that a process calls an operation. An empty `key` stands for the only object.
    ///
    /// # Errors
    /// If the process has an operation open, or time runs backwards.
    pub fn invoke_with(
        &mut self,
        t: Time,
        process: u64,
        f: Function,
        key: &str,
        value: Value,
    ) -> Result<(), Defect> {
        let key = if key.is_empty() { None } else { Some(Key::from(key)) };
        let value = self.values.intern_item(&value);
        self.record(ClientEvent { key, value, ..self.blank(t, process, f) })
    }

    /// Records an invocation.
    ///
    /// # Errors
    /// If the process has an operation open, or time runs backwards.
    pub fn invoke(&mut self, t: Time, invocation: &Invocation) -> Result<(), Defect> {
        let Invocation { process, f, key, value } = invocation;
        self.invoke_with(t, process.0, *f, &key.0, value.clone())
    }

    /// Records the outcome of the process's open operation.
    ///
    /// # Errors
    /// If the process has none, or time runs backwards.
    pub fn complete_with(&mut self, t: Time, process: u64, outcome: Outcome) -> Result<(), Defect> {
        let open = self.open.get(&Process(process)).ok_or(Defect::NotInvoked(Process(process)))?;
        let Row { f, key, .. } = self.rows[open.row_index];
        let blank = ClientEvent { key: self.key(key).cloned(), ..self.blank(t, process, f) };
        let event = match outcome {
            Outcome::Ok(value) => {
                ClientEvent { edge: Edge::Ok, value: self.values.intern_item(&value), ..blank }
            }
            Outcome::Fail { error, saw } => ClientEvent {
                edge: Edge::Fail,
                error: Some(error),
                saw: saw.map(|saw| self.values.intern_item(&saw)),
                ..blank
            },
            Outcome::Info { error } => ClientEvent { edge: Edge::Info, error: Some(error), ..blank },
        };
        self.record(event)
    }

    fn blank(&self, t: Time, process: u64, f: Function) -> ClientEvent {
        ClientEvent {
            index: self.next_index(),
            t,
            line: self.events + 1,
            process: Process(process),
            edge: Edge::Invoke,
            f,
            key: None,
            named: Named::Apart,
            value: Item::NULL,
            error: None,
            saw: None,
        }
    }

    /// Adds an entry of a journal, whose values are in the table of the builder.
    pub(crate) fn entry(&mut self, entry: Entry) -> Result<(), Defect> {
        let Entry { index, t, line, event } = entry;
        let client = match event {
            Event::Nemesis(nemesis) => return self.nemesis(index, t, nemesis),
            Event::Client(client) => client,
        };
        let Tables { reasons, nodes, .. } = &mut self.tables;
        let event = NumberedEvent {
            process: client.process,
            edge: client.edge,
            f: client.f,
            value: client.value,
            reason: client.error.map(|error| reasons.number(&error)),
            saw: client.saw,
            node: client.node.map_or(NO_NODE, |name| node(nodes.number(&name))),
            key: self.tables.key(client.key.as_ref()),
        };
        self.numbered((index, t, line), event)
    }

    /// Adds an event of a client.
    pub(super) fn numbered(
        &mut self,
        (index, t, line): (Index, Time, u64),
        event: NumberedEvent,
    ) -> Result<(), Defect> {
        self.advance(t)?;
        if event.f == Function::Txn && self.checks_accesses {
            self.note_transaction(&event)?;
        }
        match event.edge {
            Edge::Invoke => self.begin(index, t, line, event),
            Edge::Ok | Edge::Fail | Edge::Info => self.end(t, event),
        }
    }

    pub(crate) fn nemesis(&mut self, index: Index, t: Time, nemesis: Nemesis) -> Result<(), Defect> {
        self.advance(t)?;
        self.nemesis.push((index, t, nemesis));
        Ok(())
    }

    /// Advances to the time of the next event.
    fn advance(&mut self, t: Time) -> Result<(), Defect> {
        if self.last.is_some_and(|last| t < last) {
            return Err(Defect::Backwards { before: self.last.unwrap_or_default().0, after: t.0 });
        }
        if self.events >= EVENTS_MAX {
            return Err(Defect::TooLong(EVENTS_MAX));
        }
        self.events += 1;
        if self.last.replace(t) != Some(t) {
            self.rank();
        }
        Ok(())
    }

    /// Makes room for this many operations in all.
    pub(crate) fn expect(&mut self, operations: usize) {
        let more = operations.min(EVENTS_MAX as usize).saturating_sub(self.rows.len());
        // Without this room it only takes longer.
        drop(self.rows.try_reserve_exact(more));
    }

    /// Number of operations so far.
    pub(crate) const fn operations(&self) -> usize {
        self.rows.len()
    }

    /// The history. Operations that are still open never return.
    #[must_use]
    pub fn finish(self) -> History {
        self.finish_with(Answers::Recognised)
    }

    /// The same, with what the caller knows about `answers`.
    pub(crate) fn finish_with(mut self, answers: Answers) -> History {
        self.rank();
        if self.has_own_answers && answers == Answers::Recognised {
            self.settle_refusals();
        }
        let mut values = std::mem::take(&mut self.values);
        let mut has_unknown = false;
        if !self.origin.is_custom && (self.is_incomplete || self.has_other_answers(&values)) {
            let info_values = std::mem::take(&mut self.info_values);
            let rows = &mut self.rows[..];
            let tables = &mut self.tables;
            let deletes = self.irregularities.has_deletions;
            let completion =
                Completion { rows, tables, values: &mut values, info_values, wanted: answers, deletes };
            self.origin.assumptions.extend(completion.run());
            has_unknown = self.rows.iter().any(|row| row.value == Item::UNKNOWN);
        }
        if !self.irregularities.uncalled.is_empty() {
            missing_invocations::call_early(&mut self.rows, &self.irregularities.uncalled);
            self.assume(Assumption::NoInvocations(self.irregularities.uncalled.len()));
        }
        History {
            len: self.rows.len(),
            rows: Arc::new(self.rows),
            tables: Arc::new(self.tables),
            nemesis: self.nemesis,
            values: Arc::new(values),
            clock: self.clock,
            initial: Symbol::NULL,
            starts: BTreeMap::new(),
            has_unknown,
            origin: Arc::new(self.origin),
        }
    }

    pub(crate) fn assume(&mut self, assumption: Assumption) {
        self.origin.assumptions.push(assumption);
    }

    pub(crate) const fn note_early_stop(&mut self) {
        self.origin.is_cut_short = true;
    }

    pub(crate) const fn has_transactions(&self) -> bool {
        self.has_transactions
    }

    pub(crate) const fn has_call_tied_with_return(&self) -> bool {
        self.has_tie
    }

    pub(crate) fn record(&mut self, event: ClientEvent) -> Result<(), Defect> {
        let ClientEvent { index, t, line, process, edge, f, key, named, value, error, saw } = event;
        let client = Client { process, edge, f, key, value, error, saw, node: None };
        self.entry(Entry { index, t, line, event: Event::Client(client) })?;
        if edge == Edge::Invoke {
            self.note_call(process, named, line);
        }
        Ok(())
    }

    /// Notes where the key of the last call stood.
    fn note_call(&mut self, process: Process, named: Named, line: u64) {
        if let Some(row) = self.rows.last() {
            self.pairs.note(row.f, row.key, row.value, (named, line));
        }
        if let (Named::Before(_), Some(open)) = (named, self.open.get_mut(&process)) {
            open.is_paired = true;
        }
    }

    /// The key of a process's open operation, if it stood before the value. It then does so in the answer, too.
    pub(crate) fn paired_key(&self, process: Process) -> Option<Key> {
        let number = self.paired_key_number(process)?;
        Some(self.key(number).cloned().unwrap_or_else(|| Key::from("")))
    }

    fn paired_key_number(&self, process: Process) -> Option<u32> {
        let open = self.open.get(&process).filter(|open| open.is_paired)?;
        Some(self.rows[open.row_index].key)
    }

    /// The open operation of a process.
    #[inline]
    pub(crate) fn open_f(&self, process: Process) -> Option<Function> {
        self.open.get(&process).map(|open| self.rows[open.row_index].f)
    }

    /// The number of the next event.
    pub(crate) const fn next_index(&self) -> Index {
        Index(self.events)
    }

    pub(crate) const fn values_mut(&mut self) -> &mut Values {
        &mut self.values
    }

    pub(crate) const fn clock(&self) -> Clock {
        self.clock
    }

    fn begin(&mut self, index: Index, t: Time, line: u64, event: NumberedEvent) -> Result<(), Defect> {
        let NumberedEvent { process, f, key, value, .. } = event;
        let row_index = self.rows.len();
        if let Some(open) = self.open.get(&process).copied() {
            let waits_for = self.rows[open.row_index].f;
            if (waits_for, f) != (Function::Drain, Function::Dequeue) {
                return Err(Defect::Busy { process, f: waits_for, line: open.line });
            }
            self.draining.insert(process, open);
        }
        self.is_incomplete |= f.takes_value()
            && (value == Item::NULL && f != Function::Inc || value.is_list())
            || matches!(f, Function::Cas | Function::Txn) && !value.is_list();
        self.open.insert(process, Open { row_index, line, is_paired: false, exhausted: None });
        self.has_tie |= matches!(self.tied.last(), Some(Tied::Return(_)));
        self.tied.push(Tied::Call(row_index));
        self.tables.count(key);
        self.rows.push(Row::new(CallData { call: t, process, index, key, value, f }));
        Ok(())
    }

    fn end(&mut self, t: Time, event: NumberedEvent) -> Result<(), Defect> {
        let Some(&Open { row_index, line, exhausted, .. }) = self.open.get(&event.process) else {
            return Err(Defect::NotInvoked(event.process));
        };
        let Row { f, key, value, .. } = self.rows[row_index];
        if f != event.f || key != event.key {
            return Err(Defect::OtherOperation {
                process: event.process,
                completed: name(event.f, self.key(event.key)),
                invoked: name(f, self.key(key)),
                line,
            });
        }
        self.open.remove(&event.process);
        let mut reason = || event.reason.unwrap_or_else(|| self.tables.reasons.number(""));
        let outcome = match event.edge {
            Edge::Ok if f == Function::Drain => self.drained(event.value, exhausted),
            Edge::Ok => StoredOutcome::Ok(event.value),
            Edge::Fail => StoredOutcome::Fail({
                let reason = reason();
                self.tables.failure(reason, event.saw)
            }),
            Edge::Info | Edge::Invoke => StoredOutcome::Info(reason()),
        };
        if event.value != value && event.value != Item::NULL {
            self.note_other_value(row_index, event.edge, event.value);
        }
        self.rows[row_index].complete(t, outcome);
        self.rows[row_index].node = event.node;
        match outcome {
            StoredOutcome::Ok(_) | StoredOutcome::Fail(_) => self.tied.push(Tied::Return(row_index)),
            StoredOutcome::Info(_) | StoredOutcome::Unfinished => {}
        }
        self.continue_drain(event.process, row_index);
        Ok(())
    }

    /// Notes that an operation ended with another value than it began with.
    fn note_other_value(&mut self, row_index: usize, edge: Edge, value: Item) {
        let f = self.rows[row_index].f;
        match edge {
            Edge::Ok => {
                self.is_incomplete |=
                    f.takes_value() || value.is_list() && matches!(f, Function::Dequeue | Function::Pop);
                self.has_own_answers |= !f.has_answer();
                self.reads_array |= value.is_list() && f == Function::Read;
            }
            Edge::Info | Edge::Fail if f == Function::Txn && self.completes_accesses(row_index, value) => {
                self.rows[row_index].value = value;
            }
            Edge::Info
                if f.takes_value()
                    || f == Function::Cas
                    || f == Function::Txn && !self.rows[row_index].value.is_list() =>
            {
                self.info_values.insert(row_index, value);
            }
            Edge::Info | Edge::Fail | Edge::Invoke => {}
        }
    }

    /// The outcome of a drain. If it says only that the queue was exhausted, its dequeues were recorded on their own, and the last of them
    /// found the queue empty.
    fn drained(&mut self, answer: Item, exhausted: Option<usize>) -> StoredOutcome {
        if answer.is_list() || answer == Item::NULL {
            return StoredOutcome::Ok(answer);
        }
        match exhausted {
            None => StoredOutcome::Ok(Item::NULL),
            Some(dequeue) => {
                let end = self.rows[dequeue].end;
                self.rows[dequeue].complete(end, StoredOutcome::Ok(Item::NULL));
                let reason = self.tables.reasons.number(RECORDED_APART);
                StoredOutcome::Fail(self.tables.failure(reason, None))
            }
        }
    }

    /// After a dequeue of a drain, the drain is the open operation of its process again.
    fn continue_drain(&mut self, process: Process, dequeue: usize) {
        if self.draining.is_empty() {
            return;
        }
        if let Some(drain) = self.draining.remove(&process) {
            let failed = matches!(self.rows[dequeue].outcome(), StoredOutcome::Fail(_)).then_some(dequeue);
            self.open.insert(process, Open { exhausted: failed, ..drain });
        }
    }

    /// Whether answers differ from their calls in a way that only the values show.
    fn has_other_answers(&self, values: &Values) -> bool {
        let differs = |row: &Row| match (row.f, row.outcome()) {
            (Function::Write | Function::Cas, _) if self.reads_array => true,
            (Function::Cas, StoredOutcome::Ok(answer)) => {
                answer.is_list() && values.datum(answer) != values.datum(row.value)
            }
            _ => false,
        };
        !self.info_values.is_empty() || self.rows.iter().any(differs)
    }

    fn key(&self, number: u32) -> Option<&Key> {
        (number != NO_KEY).then(|| self.tables.keys.get(number))
    }

    /// Numbers the events of one time: calls first, then returns, both in the order of recording.
    fn rank(&mut self) {
        let rows = &mut self.rows;
        let mut next = || {
            let rank = self.ranked;
            self.ranked += 1;
            rank
        };
        for tied in &self.tied {
            if let Tied::Call(row_index) = *tied {
                rows[row_index].order.call = next();
            }
        }
        for tied in &self.tied {
            if let Tied::Return(row_index) = *tied {
                rows[row_index].order.ret = next();
            }
        }
        self.tied.clear();
    }
}

/// The reason in place of the answer of a drain whose dequeues were recorded on their own.
const RECORDED_APART: &str = "its dequeues were recorded";

fn name(f: Function, key: Option<&Key>) -> String {
    key.map_or_else(|| f.to_string(), |key| format!("{f} of {}", one_line(&key.0)))
}
