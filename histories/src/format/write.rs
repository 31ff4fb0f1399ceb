//! Writes histories in any format.
//!
//! Reading the file gives the same history, except for the numbers of the events. Events of the nemesis are
//! left out.

use std::io::{self, BufWriter, Write};

use serde_json::Value;

use super::Format;
use super::edn::line::{ClientLine, put, put_json, put_text};
use crate::history::{Clock, Ending, History, Operation, OperationId, PRECONDITION_FAILED, Time};
use crate::journal::{Edge, Header, Journal};
use crate::op::{Completion, Function, Invocation, Key, Outcome};

/// Writes `history`; [`Format::Auto`] is the journal's format.
///
/// # Errors
/// If writing fails, or the format cannot hold the history ([`Format::can_hold`]).
pub fn write(out: impl Write, history: &History, format: Format) -> io::Result<()> {
    write_under(&Header { seed: Some(0), ..Header::default() }, out, history, format)
}

/// The same as [`write()`], but a journal begins with `header`.
///
/// # Errors
/// As [`write()`].
pub fn write_under(header: &Header, out: impl Write, history: &History, format: Format) -> io::Result<()> {
    format.can_hold(history).map_err(|problem| io::Error::new(io::ErrorKind::InvalidInput, problem))?;
    let out = BufWriter::with_capacity(BUFFER_BYTES, out);
    match format {
        Format::Auto | Format::Jsonl => write_journal(out, header, history),
        Format::Edn => write_lines(out, history, put_edn),
        Format::Porcupine if is_about_strings(history) => write_lines(out, history, put_string),
        Format::Porcupine => write_lines(out, history, put_log),
    }
}

/// A history that does not fit into a format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a log of Porcupine's is about one register, or about strings")]
pub struct CannotHold;

impl Format {
    /// Whether `history` can be written in this format.
    ///
    /// # Errors
    /// If it cannot: Porcupine's logs hold one register, or strings.
    pub fn can_hold(self, history: &History) -> Result<(), CannotHold> {
        let is_register = |operation: Operation<'_>| {
            matches!(operation.f, Function::Read | Function::Write | Function::Cas)
        };
        let fits = match self {
            Self::Auto | Self::Jsonl | Self::Edn => true,
            Self::Porcupine => {
                is_about_strings(history)
                    || (history.key_count() <= 1 && history.operations().iter().all(is_register))
            }
        };
        if fits { Ok(()) } else { Err(CannotHold) }
    }
}

fn is_about_strings(history: &History) -> bool {
    let is_string =
        |operation: Operation<'_>| matches!(operation.f, Function::Get | Function::Put | Function::Append);
    history.operations().iter().all(is_string)
}

const BUFFER_BYTES: usize = 1 << 18;

/// The call or the end of an operation.
struct Event<'a> {
    history: &'a History,
    index: u64,
    time: Time,
    edge: Edge,
    operation: Operation<'a>,
}

/// The order of the events: by time; then the ends of operations called earlier; then by the calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SortKey {
    time: Time,
    rank: Rank,
    id: OperationId,
    side: Side,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    EndOfOlder,
    Other,
    /// Without times, only the order of the lines can show that an end is concurrent with a call.
    EndWithoutTime,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Side {
    Call,
    End,
}

fn events(history: &History) -> impl Iterator<Item = Event<'_>> {
    let mut keys = Vec::with_capacity(history.operations().len() * 2);
    for (id, operation) in (0..).map(OperationId).zip(history.operations()) {
        let call = SortKey { time: operation.call, rank: Rank::Other, id, side: Side::Call };
        keys.push(call);
        keys.extend(operation.completed.map(|time| SortKey {
            time,
            rank: match history.clock() {
                Clock::Ranks => Rank::EndWithoutTime,
                Clock::Nanoseconds if operation.call < time => Rank::EndOfOlder,
                Clock::Nanoseconds => Rank::Other,
            },
            id,
            side: Side::End,
        }));
    }
    keys.sort_unstable();
    (0..).zip(keys).map(move |(index, key)| {
        let operation = history.operation(key.id);
        let edge = match (key.side, operation.ending) {
            (Side::Call, _) => Edge::Invoke,
            (Side::End, Ending::Ok(_)) => Edge::Ok,
            (Side::End, Ending::Fail { .. }) => Edge::Fail,
            (Side::End, Ending::Info { .. } | Ending::Unfinished) => Edge::Info,
        };
        Event { history, index, time: key.time, edge, operation }
    })
}

impl Event<'_> {
    /// The argument, or in an `ok` the answer.
    fn value(&self) -> Value {
        let answer = if self.edge == Edge::Ok { self.operation.answer() } else { None };
        self.history.values().json(answer.unwrap_or(&self.operation.value))
    }

    fn error(&self) -> Option<&str> {
        match self.operation.ending {
            Ending::Fail { error, .. } | Ending::Info { error }
                if self.edge != Edge::Invoke && !error.is_empty() =>
            {
                Some(error)
            }
            Ending::Ok(_) | Ending::Fail { .. } | Ending::Info { .. } | Ending::Unfinished => None,
        }
    }

    fn saw(&self) -> Option<Value> {
        match self.operation.ending {
            Ending::Fail { saw, .. } => saw.map(|saw| self.history.values().json(saw)),
            Ending::Ok(_) | Ending::Info { .. } | Ending::Unfinished => None,
        }
    }

    fn outcome(&self) -> Outcome {
        let error = self.error().unwrap_or_default().to_owned();
        match self.edge {
            Edge::Ok | Edge::Invoke => Outcome::Ok(self.value()),
            Edge::Fail => Outcome::Fail { error, saw: self.saw() },
            Edge::Info => Outcome::Info { error },
        }
    }
}

fn write_journal(out: impl Write, header: &Header, history: &History) -> io::Result<()> {
    let mut journal = Journal::create(out, header)?;
    for event in events(history) {
        let operation = &event.operation;
        let invocation = Invocation {
            process: operation.process,
            f: operation.f,
            key: operation.key.cloned().unwrap_or_else(|| Key::from("")),
            value: history.values().json(operation.value),
        };
        let completion = Completion { process: operation.process, outcome: event.outcome(), node: None };
        match event.edge {
            Edge::Invoke => journal.invoke(event.time.0, &invocation, None)?,
            Edge::Ok | Edge::Fail | Edge::Info => journal.complete(event.time.0, &invocation, &completion)?,
        };
    }
    journal.flush()
}

fn write_lines(
    mut out: impl Write,
    history: &History,
    put_event: fn(&mut String, &Event<'_>),
) -> io::Result<()> {
    let mut line = String::new();
    for event in events(history) {
        line.clear();
        put_event(&mut line, &event);
        line.push('\n');
        out.write_all(line.as_bytes())?;
    }
    out.flush()
}

fn put_edn(line: &mut String, event: &Event<'_>) {
    let time = match event.history.clock() {
        Clock::Nanoseconds => Some(event.time.0),
        Clock::Ranks => None,
    };
    let client = ClientLine {
        index: event.index,
        time,
        edge: event.edge,
        process: event.operation.process,
        f: event.operation.f,
        key: event.operation.key.map(|key| &*key.0),
        value: event.value(),
        error: event.error(),
        saw: if event.edge == Edge::Fail { event.saw() } else { None },
        node: None,
    };
    client.put(line);
}

/// An event of a key-value log.
fn put_string(line: &mut String, event: &Event<'_>) {
    let process = event.operation.process;
    let edge = event.edge.name();
    let f = event.operation.f;
    put(line, format_args!("{{:process {process}, :type :{edge}, :f :{f}"));
    if let Some(key) = event.operation.key {
        line.push_str(", :key ");
        put_text(line, &key.0);
    }
    line.push_str(", :value ");
    put_json(line, &event.value());
    line.push('}');
}

/// An event of the log of a register.
fn put_log(line: &mut String, event: &Event<'_>) {
    let process = event.operation.process;
    let edge = event.edge.name();
    let f = event.operation.f;
    put(line, format_args!("INFO  jepsen.util - {process}\t:{edge}\t:{f}\t"));
    match (event.edge, event.error()) {
        (Edge::Invoke | Edge::Ok, _) | (Edge::Fail, Some(PRECONDITION_FAILED)) => {
            put_json(line, &event.value())
        }
        (Edge::Fail, _) => line.push_str(":refused"),
        (Edge::Info, _) => line.push_str(":timed-out"),
    }
}
