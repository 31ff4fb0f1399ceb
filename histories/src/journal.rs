//! The record of a run: JSON lines that can be read after a crash up to the last complete line.
//!
//! [`Journal`] writes it, [`Reader`] reads it. `docs/reference/files.md` describes the format.

pub mod entry;
pub mod reader;

use std::io::{self, Write};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::op::{Completion, Function, Invocation, Key, Outcome, Process};

pub use entry::{Client, Edge, Entry, Event, Header, Nemesis};
pub use reader::Reader;

/// The version in the header.
pub const FORMAT: u32 = 1;

/// The name of the note with which a run ends that stopped before its final reads.
pub const STOPPED_EARLY: &str = "stopped-early";

/// The number of an event: the field `i` of its line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Index(pub u64);

/// The begin or the end of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The fault is being injected.
    Begin,
    /// The fault has been healed.
    End,
}

/// The begin or the end of a fault, as the journal stores it.
#[derive(Debug, Clone)]
pub struct FaultEdge {
    /// The number of the fault in its schedule.
    pub fault: u64,
    /// `start-partition`, `stop-partition`, `pause`, `resume`, `kill`, `start`.
    pub name: String,
    pub phase: Phase,
    /// The affected nodes and links.
    pub value: Value,
    /// Whether the fault was verified, if that is known already.
    pub verified: Option<bool>,
}

/// Writes a journal. Use a [`std::io::BufWriter`], because each line is one `write`, and call [`Journal::flush`].
///
/// ```
/// use histories::journal::{Header, Journal};
/// use histories::op::{Completion, Function, Invocation, Key, Outcome, Process};
/// use serde_json::json;
///
/// let mut file = Vec::new();
/// let header = Header { seed: Some(7), began_ns: None, test: json!({"system": "pb"}) };
/// let mut journal = Journal::create(&mut file, &header)?;
/// let (process, key) = (Process(0), Key::from("k1"));
/// let asked = Invocation { process, f: Function::Append, key, value: json!("t9") };
/// journal.invoke(1_000, &asked, Some("n1"))?;
/// journal.complete(2_000, &asked, &Completion { process, outcome: Outcome::Ok(json!("t9")), node: None })?;
/// journal.flush()?;
/// assert_eq!(String::from_utf8_lossy(&file).lines().count(), 3);
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Debug)]
pub struct Journal<W: Write> {
    out: W,
    next: u64,
    line: Vec<u8>,
}

/// The first line.
#[derive(Serialize)]
struct FirstLine<'a> {
    format: u32,
    #[serde(flatten)]
    header: &'a Header,
}

/// An event of a client; the fields are in the order of the file.
#[derive(Serialize)]
struct ClientLine<'a> {
    i: Index,
    t: u64,
    r#type: &'static str,
    process: Process,
    f: Function,
    /// None if the history has a single object.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<&'a Key>,
    value: &'a Value,
    error: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    saw: Option<&'a Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
}

/// The begin or end of a fault; the fields are in the order of the file.
#[derive(Serialize)]
struct FaultLine<'a> {
    i: Index,
    t: u64,
    r#type: &'static str,
    process: &'static str,
    f: &'a str,
    fault: u64,
    phase: Phase,
    value: &'a Value,
    verified: Option<bool>,
}

/// Something else that the harness saw; the fields are in the order of the file.
#[derive(Serialize)]
struct NoteLine<'a> {
    i: Index,
    t: u64,
    r#type: &'static str,
    process: &'static str,
    f: &'a str,
    value: &'a Value,
}

impl<'a> NoteLine<'a> {
    const fn new(i: Index, t: u64, name: &'a str, value: &'a Value) -> Self {
        Self { i, t, r#type: "info", process: "nemesis", f: name, value }
    }
}

/// The fields of the line of a note.
pub(crate) fn note_fields(i: Index, t_ns: u64, name: &str, value: &Value) -> io::Result<Map<String, Value>> {
    match serde_json::to_value(NoteLine::new(i, t_ns, name, value))? {
        Value::Object(fields) => Ok(fields),
        _ => unreachable!("a line is an object"),
    }
}

impl FaultEdge {
    fn line(&self, i: Index, t: u64) -> FaultLine<'_> {
        let Self { fault, name, phase, value, verified } = self;
        FaultLine {
            i,
            t,
            r#type: "info",
            process: "nemesis",
            f: name,
            fault: *fault,
            phase: *phase,
            value,
            verified: *verified,
        }
    }

    /// The fields of its line.
    pub(crate) fn fields(&self, i: Index, t_ns: u64) -> io::Result<Map<String, Value>> {
        match serde_json::to_value(self.line(i, t_ns))? {
            Value::Object(fields) => Ok(fields),
            _ => unreachable!("a line is an object"),
        }
    }
}

impl<W: Write> Journal<W> {
    /// Starts a journal with `header`.
    ///
    /// # Errors
    /// If writing fails.
    pub fn create(out: W, header: &Header) -> io::Result<Self> {
        let mut journal = Self { out, next: 0, line: Vec::new() };
        journal.write_line(&FirstLine { format: FORMAT, header })?;
        Ok(journal)
    }

    /// Records an invocation at `t_ns` nanoseconds since the start of the run, through the client of `node`.
    ///
    /// # Errors
    /// If writing fails.
    pub fn invoke(&mut self, t_ns: u64, invocation: &Invocation, node: Option<&str>) -> io::Result<Index> {
        let line = ClientLine { node, ..self.client_line(t_ns, invocation) };
        self.append(&line)
    }

    /// Records the outcome of `invocation` at `t_ns`.
    ///
    /// # Errors
    /// If writing fails.
    pub fn complete(
        &mut self,
        t_ns: u64,
        invocation: &Invocation,
        completion: &Completion,
    ) -> io::Result<Index> {
        let line = ClientLine { node: completion.node.as_deref(), ..self.client_line(t_ns, invocation) };
        let line = match &completion.outcome {
            Outcome::Ok(answer) => ClientLine { r#type: "ok", value: answer, ..line },
            Outcome::Fail { error, saw } => {
                ClientLine { r#type: "fail", error: Some(error), saw: saw.as_ref(), ..line }
            }
            Outcome::Info { error } => ClientLine { r#type: "info", error: Some(error), ..line },
        };
        self.append(&line)
    }

    /// Records the begin or end of a fault at `t_ns`.
    ///
    /// # Errors
    /// If writing fails.
    pub fn fault(&mut self, t_ns: u64, edge: &FaultEdge) -> io::Result<Index> {
        self.append(&edge.line(Index(self.next), t_ns))
    }

    /// Records something else that the harness saw at `t_ns`.
    ///
    /// # Errors
    /// If writing fails.
    pub fn note(&mut self, t_ns: u64, name: &str, value: &Value) -> io::Result<Index> {
        self.append(&NoteLine::new(Index(self.next), t_ns, name, value))
    }

    /// Passes all lines to the operating system, so that they survive a crash of this process.
    ///
    /// # Errors
    /// If writing fails.
    pub fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn client_line<'a>(&self, t_ns: u64, invocation: &'a Invocation) -> ClientLine<'a> {
        let Invocation { process, f, key, value } = invocation;
        ClientLine {
            i: Index(self.next),
            t: t_ns,
            r#type: "invoke",
            process: *process,
            f: *f,
            key: Some(key).filter(|key| !key.0.is_empty()),
            value,
            error: None,
            saw: None,
            node: None,
        }
    }

    fn append(&mut self, line: &impl Serialize) -> io::Result<Index> {
        self.write_line(line)?;
        let index = Index(self.next);
        self.next += 1;
        Ok(index)
    }

    fn write_line(&mut self, line: &impl Serialize) -> io::Result<()> {
        self.line.clear();
        serde_json::to_writer(&mut self.line, line)?;
        self.line.push(b'\n');
        self.out.write_all(&self.line)
    }
}
