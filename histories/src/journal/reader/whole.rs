//! Reads a whole journal as a history, in parts.

use super::line::{InvalidLine, Line};
use super::order::Order;
use super::{line, scan, torn, usual};
use crate::cursor::Cursor;
use crate::format::Answers;
use crate::history::{Builder, Clock, Defect, HistoryError, Parsed, Warning};
use crate::journal::Header;
use crate::parts::{PartConsumer, Record, Tables, Text};

/// The journal up to the current part.
pub(super) struct Whole {
    file: String,
    header: Option<Header>,
    /// The number of lines before the next part.
    lines: u64,
    order: Order,
    builder: Builder,
    warnings: Vec<Warning>,
    /// The length of the file in bytes, until the first part shows how many events it has.
    length: Option<u64>,
}

/// The events in some lines.
pub(super) struct Part {
    tables: Tables,
    records: Vec<Record>,
    bytes: usize,
    lines: u32,
    /// What prevents reading more.
    end: Option<(u32, End)>,
}

enum End {
    InvalidLine(InvalidLine),
    CutOff(Option<Defect>),
}

/// A part that is long enough to tell how many events the others have.
const MANY_BYTES: usize = 1 << 20;

/// Room for more operations than expected.
const SPARE_ROOM: f64 = 1.02;

/// Most lines are longer than this.
const LINE_BYTES: usize = 90;

impl Part {
    fn of(text: &[u8]) -> Self {
        let records = Vec::with_capacity(text.len() / LINE_BYTES + 1);
        let mut part = Self { tables: Tables::default(), records, bytes: text.len(), lines: 0, end: None };
        let mut cursor = Cursor { rest: text };
        while !cursor.rest.is_empty() && part.end.is_none() {
            part.lines += 1;
            let tables = &mut part.tables;
            let usual = usual::read(cursor, part.lines, tables);
            match usual.or_else(|| scan::scan(cursor, part.lines, tables)) {
                Some((record, rest)) => {
                    part.records.push(record);
                    cursor = rest;
                }
                None => part.read_any(cursor.line()),
            }
        }
        part
    }

    /// Reads a line that needs the slow parser.
    fn read_any(&mut self, line: &[u8]) {
        if line.trim_ascii().is_empty() {
            return;
        }
        let end = match line::parse(line, &mut self.tables) {
            Ok(Line::Record(record)) => return self.records.push(Record { line: self.lines, ..record }),
            Ok(Line::CutOff(doubt)) => End::CutOff(doubt),
            Err(wrong) => End::InvalidLine(wrong),
        };
        self.end = Some((self.lines, end));
    }
}

impl Whole {
    /// A journal of which this many lines have been read.
    pub(super) fn new(file: String, header: Option<Header>, lines: u64) -> Self {
        let order = Order::default();
        let builder = Builder::new(Clock::Nanoseconds);
        Self { file, header, lines, order, builder, warnings: Vec::new(), length: None }
    }

    /// Says how long the file is, so that its history need not grow step by step.
    pub(super) const fn expect(&mut self, length: u64) {
        self.length = Some(length);
    }

    /// Makes room for the operations of the file, which are half of its events. The first part is like the others.
    fn make_room(&mut self, length: u64, part: &Part) {
        let parts = length as f64 / part.bytes.max(1) as f64;
        let operations = part.records.len() as f64 * parts / 2.0;
        self.builder.expect((operations * SPARE_ROOM) as usize);
    }

    pub(super) fn finish(mut self, answers: Answers) -> Parsed {
        self.warnings.extend(self.order.warning(&self.file));
        Parsed { history: self.builder.finish_with(answers), warnings: self.warnings, header: self.header }
    }

    fn end(&mut self, line: u64, end: End) -> Result<(), Defect> {
        match end {
            End::InvalidLine(InvalidLine { stamp, defect }) => {
                stamp.map_or(Ok(()), |stamp| self.order.check(stamp, line))?;
                Err(defect)
            }
            End::CutOff(Some(defect)) if self.header.is_none() && self.order.is_empty() => Err(defect),
            End::CutOff(_) => {
                self.warnings.push(torn(&self.file, line));
                Ok(())
            }
        }
    }
}

impl PartConsumer for Whole {
    type Part = Part;
    type Error = HistoryError;

    fn parse(text: Text) -> Part {
        let mut part = Part::of(&text.lines);
        // The damage of an archive shows late, and may be the cause of what is wrong before.
        let counts = |problem: &Defect| part.end.is_none() || matches!(problem, Defect::Unreadable(_));
        if let Some(defect) = text.problem.filter(counts) {
            part.end = Some((part.lines + 1, End::InvalidLine(defect.into())));
        }
        part
    }

    fn take(&mut self, part: Part) -> Result<(), HistoryError> {
        if let Some(length) = self.length.take_if(|_| MANY_BYTES <= part.bytes) {
            self.make_room(length, &part);
        }
        let before = self.lines;
        let mut numbers = self.builder.add_tables(&part.tables);
        for record in part.records {
            let line = before + u64::from(record.line);
            let placed = self.order.advance(record.stamp, line);
            let taken = placed
                .and_then(|(index, t)| self.builder.recorded((index, t, line), record.event, &mut numbers));
            taken.map_err(|defect| HistoryError { file: self.file.clone(), line: Some(line), defect })?;
        }
        self.lines += u64::from(part.lines);
        match part.end {
            None => Ok(()),
            Some((line, end)) => {
                let line = before + u64::from(line);
                self.end(line, end).map_err(|defect| HistoryError {
                    file: self.file.clone(),
                    line: Some(line),
                    defect,
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts::sample::{Syntax, check};
    use crate::parts::{Texts, read, read_with};

    /// Leaves all lines to the slow parser.
    struct General(Whole);

    impl PartConsumer for General {
        type Part = Part;
        type Error = HistoryError;

        fn parse(text: Text) -> Part {
            let mut part = Part {
                tables: Tables::default(),
                records: Vec::new(),
                bytes: text.lines.len(),
                lines: 0,
                end: None,
            };
            let mut cursor = Cursor { rest: &text.lines };
            while !cursor.rest.is_empty() && part.end.is_none() {
                part.lines += 1;
                part.read_any(cursor.line());
            }
            part
        }

        fn take(&mut self, part: Part) -> Result<(), HistoryError> {
            self.0.take(part)
        }
    }

    fn fresh() -> Whole {
        Whole::new("file".to_owned(), None, 0)
    }

    #[test]
    fn parts_threads_and_parsers_do_not_change_a_history() {
        let general = |text: &[u8]| {
            let mut whole = General(fresh());
            read(Texts::new(Vec::new(), text), &mut whole).map(|()| whole.0.finish(Answers::Recognised))
        };
        check(Syntax::Json, general, |text, cut, executor| {
            let mut whole = fresh();
            read_with(Texts::new(Vec::new(), text).cut_after(cut), &mut whole, executor)?;
            Ok(whole.finish(Answers::Recognised))
        });
    }
}
