//! Reads a journal line by line, and reports problems in one sentence with the line.
//!
//! It checks each line separately, and that times and event numbers increase. [`crate::history`] checks that invocations and completions
//! match. It never panics on any input.

mod line;
mod order;
mod raw;
mod scan;
#[cfg(test)]
mod tests;
mod usual;
mod whole;

use std::io::{BufRead, Read};

use serde_json::Value;

use super::FORMAT;
use super::entry::{Client, Entry, Event, Header};
use crate::checker::executor::Executor;
use crate::cursor::Cursor;
use crate::format::Answers;
use crate::history::error::TORN;
use crate::history::{Defect, HistoryError, Parsed, Warning};
use crate::names::Names;
use crate::parts::{self, Recorded, Tables, Texts, Word};
use crate::values::Values;
use line::{InvalidLine, Line};
use order::Order;
use whole::Whole;

/// The longest line, in bytes.
pub const LINE_BYTES_MAX: u64 = 256 << 20;

/// Reads a journal. Its memory use depends on the number of different values, not on the length of the journal.
#[derive(Debug)]
pub struct Reader<R> {
    input: R,
    file: String,
    buffer: Vec<u8>,
    line: u64,
    order: Order,
    header: Option<Header>,
    warnings: Vec<Warning>,
    tables: Tables,
    /// The keys and nodes so far, in the form for entries.
    names: Names,
}

impl<R: BufRead> Reader<R> {
    /// Starts reading `input`, including the header if there is one; `file` is used in errors.
    ///
    /// # Errors
    /// If the header has an unknown version, or reading fails.
    pub fn open(input: R, file: &str) -> Result<Self, HistoryError> {
        let mut reader = Self {
            input,
            file: file.to_owned(),
            buffer: Vec::new(),
            line: 0,
            order: Order::default(),
            header: None,
            warnings: Vec::new(),
            tables: Tables::default(),
            names: Names::default(),
        };
        if reader.fill()? {
            reader.header = reader.parse_header().map_err(|defect| reader.error(defect))?;
        }
        if reader.header.is_some() {
            reader.buffer.clear();
        }
        Ok(reader)
    }

    /// The next entry, or none at the end.
    ///
    /// # Errors
    /// If the line is wrong. The next call continues with the next line.
    pub fn next_entry(&mut self) -> Result<Option<Entry>, HistoryError> {
        if self.buffer.is_empty() && !self.fill()? {
            return Ok(None);
        }
        let parsed = self.parse_line();
        self.buffer.clear();
        let entry = parsed.map_err(|defect| self.error(defect))?;
        if entry.is_none() {
            self.warnings.push(torn(&self.file, self.line));
        }
        Ok(entry)
    }

    /// The header, if the journal has one.
    #[must_use]
    pub const fn header(&self) -> Option<&Header> {
        self.header.as_ref()
    }

    /// What was ignored so far.
    #[must_use]
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// The values of the entries.
    #[must_use]
    pub const fn values(&self) -> &Values {
        &self.tables.values
    }

    /// Removes the arrays of all entries so far to save memory.
    pub(crate) fn forget_lists(&mut self) {
        self.tables.values.forget_lists();
    }

    /// Reads the rest as a history.
    pub(crate) fn history(self, answers: Answers) -> Result<Parsed, HistoryError> {
        let mut whole = Whole::new(self.file, self.header, self.line - u64::from(!self.buffer.is_empty()));
        parts::read(Texts::new(self.buffer, self.input), &mut whole)?;
        Ok(whole.finish(answers))
    }

    /// The same of a file with this `length` in bytes, in the threads of `executor`.
    pub(crate) fn history_with(
        self,
        length: u64,
        answers: Answers,
        executor: &dyn Executor,
    ) -> Result<Parsed, HistoryError>
    where
        R: Send,
    {
        let mut whole = Whole::new(self.file, self.header, self.line - u64::from(!self.buffer.is_empty()));
        whole.expect(length);
        parts::read_with(Texts::new(self.buffer, self.input), &mut whole, executor)?;
        Ok(whole.finish(answers))
    }

    fn error(&self, defect: Defect) -> HistoryError {
        HistoryError { file: self.file.clone(), line: Some(self.line), defect }
    }

    /// Reads the next line that is not blank; false at the end.
    fn fill(&mut self) -> Result<bool, HistoryError> {
        loop {
            self.buffer.clear();
            self.line += 1;
            let read = self.input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut self.buffer);
            let length = read.map_err(|error| self.error(Defect::Unreadable(error.to_string())))?;
            if length == 0 {
                return Ok(false);
            }
            if length as u64 == LINE_BYTES_MAX && !self.buffer.ends_with(b"\n") {
                return Err(self.error(Defect::LineTooLong(LINE_BYTES_MAX)));
            }
            if !self.buffer.trim_ascii().is_empty() {
                return Ok(true);
            }
        }
    }

    fn parse_header(&self) -> Result<Option<Header>, Defect> {
        let Ok(Value::Object(mut fields)) = serde_json::from_slice(&self.buffer) else {
            return Ok(None);
        };
        // An event may have a field of this name.
        if fields.contains_key("type") {
            return Ok(None);
        }
        match fields.get("format") {
            None => Ok(None),
            Some(version) if *version == FORMAT => Ok(Some(Header {
                seed: fields.get("seed").and_then(Value::as_u64),
                began_ns: fields.get("began_ns").and_then(Value::as_u64),
                test: fields.remove("test").unwrap_or(Value::Null),
            })),
            Some(version) => Err(Defect::UnknownVersion(version.to_string())),
        }
    }

    fn parse_line(&mut self) -> Result<Option<Entry>, Defect> {
        let line = match scan::scan(Cursor { rest: &self.buffer }, 1, &mut self.tables) {
            Some((record, _)) => Ok(Line::Record(record)),
            None => line::parse(&self.buffer, &mut self.tables),
        };
        match line {
            Ok(Line::Record(record)) => {
                let (index, t) = self.order.advance(record.stamp, self.line)?;
                Ok(Some(Entry { index, t, line: self.line, event: self.event(record.event) }))
            }
            Ok(Line::CutOff(Some(defect))) if self.header.is_none() && self.order.is_empty() => Err(defect),
            Ok(Line::CutOff(_)) => Ok(None),
            Err(InvalidLine { stamp, defect }) => {
                stamp.map_or(Ok(()), |stamp| self.order.check(stamp, self.line))?;
                Err(defect)
            }
        }
    }

    fn event(&mut self, recorded: Recorded) -> Event {
        let client = match recorded {
            Recorded::Client(client) => client,
            Recorded::Nemesis(nemesis) => return Event::Nemesis(*nemesis),
        };
        let words = &self.tables.words;
        let mut shared = |word: Option<Word>| word.map(|word| self.names.shared(words.get(word)));
        Event::Client(Client {
            process: client.process,
            edge: client.edge,
            f: client.f,
            key: shared(client.key),
            value: client.value,
            error: client.error.map(|error| words.get(error).to_owned()),
            saw: client.saw,
            node: shared(client.node).map(|node| node.0),
        })
    }
}

/// What is said about the last line if the file ends within it.
fn torn(file: &str, line: u64) -> Warning {
    let text = format!("the last line {TORN}");
    Warning { file: file.to_owned(), line, text }
}
