//! Reads a whole file of EDN, in parts.

use super::events::Events;
use super::piece::Piece;
use super::scan::scan;
use crate::cursor::Cursor;
use crate::format::ReadOptions;
use crate::history::error::TORN;
use crate::history::{Defect, HistoryError, Parsed, Warning};
use crate::parts::{JepsenEvent, PartConsumer, Tables, Text};

/// The file up to the current part.
pub(super) struct Whole {
    file: String,
    /// The number of lines before the next one.
    lines: u64,
    events: Events,
    /// The beginning of an event that continues.
    piece: Piece,
    /// The length of the file in bytes, until the first part shows how many operations it has.
    length: Option<u64>,
}

/// The events in some lines.
pub(super) struct Part {
    text: Text,
    tables: Tables,
    /// The events that the fast parser has read. An event that takes several lines can contain lines that look like events.
    events: Vec<JepsenEvent>,
    others: Vec<Other>,
    lines: u32,
}

/// A line for the general parser.
struct Other {
    line: u32,
    /// Where it begins.
    from: usize,
}

/// A part that is long enough to tell how many operations the others have.
const MANY_BYTES: usize = 1 << 20;

/// Most events take more bytes than this.
const EVENT_BYTES: usize = 70;

impl Part {
    pub(super) fn of(text: Text) -> Self {
        let mut tables = Tables::default();
        let mut events = Vec::with_capacity(text.lines.len() / EVENT_BYTES + 1);
        let mut others = Vec::new();
        let mut lines = 0;
        let mut cursor = Cursor { rest: &text.lines };
        while !cursor.rest.is_empty() {
            lines += 1;
            if let Some((event, rest)) = scan(cursor, lines, &mut tables) {
                events.push(event);
                cursor = rest;
            } else {
                others.push(Other { line: lines, from: text.lines.len() - cursor.rest.len() });
                cursor.line();
            }
        }
        Self { text, tables, events, others, lines }
    }
}

impl Whole {
    pub(super) fn new(file: &str, options: &ReadOptions) -> Self {
        Self {
            file: file.to_owned(),
            lines: 0,
            events: Events::new(options),
            piece: Piece::default(),
            length: None,
        }
    }

    /// Says how long the file is, so that its history need not grow step by step.
    pub(super) const fn expect(&mut self, length: u64) {
        self.length = Some(length);
    }

    pub(super) fn finish(self) -> Result<Parsed, HistoryError> {
        let is_torn = self.piece.end().map_err(|defect| self.error(defect))?;
        let text = format!("the last event {TORN}");
        let torn = Warning { file: self.file.clone(), line: self.begin(), text };
        let warnings = if is_torn { vec![torn] } else { Vec::new() };
        self.events.finish(&self.file, warnings)
    }

    /// The line on which the current event begins.
    fn begin(&self) -> u64 {
        self.piece.open_since().unwrap_or(self.lines + 1)
    }

    fn error(&self, defect: Defect) -> HistoryError {
        HistoryError { file: self.file.clone(), line: Some(self.begin()), defect }
    }

    /// Reads lines with the general parser until every event in them is complete.
    fn read_any(&mut self, text: &[u8]) -> Result<(), Defect> {
        let mut cursor = Cursor { rest: text };
        while !cursor.rest.is_empty() {
            if self.piece.add(cursor.line(), self.lines + 1)? {
                self.take_piece()?;
                self.lines += 1;
                self.piece.clear();
                return Ok(());
            }
            self.lines += 1;
        }
        Ok(())
    }

    fn take_piece(&mut self) -> Result<(), Defect> {
        let begin = self.begin();
        for form in &self.piece.forms()? {
            let taken = self.events.take(form, begin);
            taken.map_err(|defect| defect.with_unknown_fields(form.unknown_fields()))?;
        }
        Ok(())
    }

    /// Takes the lines of a part. `before` is the number of lines before it.
    fn take_lines(&mut self, part: &Part, before: u64) -> Result<(), Defect> {
        let mut numbers = None;
        if self.piece.open_since().is_some() {
            self.read_any(&part.text.lines)?;
        }
        let mut events = part.events.iter().peekable();
        let mut lines = (1..).zip(part.text.lines.split_inclusive(|&byte| byte == b'\n'));
        let end = Other { line: part.lines + 1, from: part.text.lines.len() };
        for other in part.others.iter().chain([&end]) {
            while let Some(event) = events.next_if(|event| event.line < other.line) {
                let line = before + u64::from(event.line);
                if self.lines < line {
                    self.lines = line - 1;
                    if self.events.needs_general_parser(event) {
                        let text = lines.find(|(number, _)| *number == event.line).map(|(_, text)| text);
                        self.read_any(text.unwrap_or_default())?;
                        continue;
                    }
                    let taken = self.events.take_scanned(event, line, (&part.tables, &mut numbers));
                    taken.map_err(|defect| explained(defect, &part.text.lines, event.line))?;
                    self.lines = line;
                }
            }
            if self.lines < before + u64::from(other.line) {
                self.read_any(&part.text.lines[other.from..])?;
            }
        }
        Ok(())
    }
}

/// Adds what only the general parser knows about the event on this line.
fn explained(defect: Defect, lines: &[u8], line: u32) -> Defect {
    let mut piece = Piece::default();
    let text = lines.split_inclusive(|&byte| byte == b'\n').nth(line as usize - 1).unwrap_or_default();
    match piece.add(text, 1).and_then(|_| piece.forms()) {
        Ok(forms) => defect.with_unknown_fields(forms.iter().flat_map(|form| form.unknown_fields())),
        Err(_) => defect,
    }
}

impl PartConsumer for Whole {
    type Part = Part;
    type Error = HistoryError;

    fn parse(text: Text) -> Part {
        Part::of(text)
    }

    fn take(&mut self, part: Part) -> Result<(), HistoryError> {
        if self.lines == 0 {
            self.events.begin(&part.text.lines);
        }
        let taken = self.take_lines(&part, self.lines);
        if let Some(length) = self.length.take_if(|_| MANY_BYTES <= part.text.lines.len()) {
            self.events.make_room(length as f64 / part.text.lines.len() as f64);
        }
        match (taken, part.text.problem) {
            (Ok(()), None) => Ok(()),
            // The damage of an archive shows late, and may be the cause of what is wrong before.
            (Err(_), Some(defect @ Defect::Unreadable(_)))
            | (Ok(()), Some(defect))
            | (Err(defect), Some(_) | None) => Err(self.error(defect)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts::sample::{Syntax, check};
    use crate::parts::{Texts, read, read_with};

    /// Leaves all lines to the general parser.
    struct General(Whole);

    impl PartConsumer for General {
        type Part = Part;
        type Error = HistoryError;

        fn parse(text: Text) -> Part {
            let other = Other { line: 1, from: 0 };
            let mut part =
                Part { text, tables: Tables::default(), events: Vec::new(), others: vec![other], lines: 0 };
            for line in part.text.lines.split_inclusive(|&byte| byte == b'\n') {
                part.lines += 1;
                let from = part.others[part.lines as usize - 1].from + line.len();
                part.others.push(Other { line: part.lines + 1, from });
            }
            part.others.pop();
            part
        }

        fn take(&mut self, part: Part) -> Result<(), HistoryError> {
            self.0.take(part)
        }
    }

    #[test]
    fn parts_threads_and_parsers_do_not_change_a_history() {
        let general = |text: &[u8]| {
            let mut whole = General(Whole::new("file", &ReadOptions::default()));
            read(Texts::new(Vec::new(), text), &mut whole)?;
            whole.0.finish()
        };
        check(Syntax::Edn, general, |text, cut, executor| {
            let mut whole = Whole::new("file", &ReadOptions::default());
            read_with(Texts::new(Vec::new(), text).cut_after(cut), &mut whole, executor)?;
            whole.finish()
        });
    }
}
