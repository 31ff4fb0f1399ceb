//! Events as lines of text.
//! * Jepsen's `history.txt`: `2<tab>:invoke<tab>:cas<tab>[4 1]`.
//! * Jepsen's log, where the same text follows the name `jepsen.util`. Its other messages are skipped.
//! * The logs of Porcupine's tests, which are old ones of Jepsen: `INFO  jepsen.util - 2 ..`. Key-value logs have a map on each line, and
//!   are read as EDN.
//!
//! Tabs may have become blanks. Values and errors may continue on the next lines.

mod event;

use std::io::{BufRead, Read};

use super::edn::Events;
use super::edn::form::Balance;
use crate::format::ReadOptions;
use crate::history::error::TORN;
use crate::history::{Defect, HistoryError, Parsed, Warning};
use crate::journal::reader::LINE_BYTES_MAX;
use event::{Dialect, Event, Line};

/// What Jepsen logs before the first and after the last operation of a test.
const RUN_BEGINS: &str = "Running test";
const RUN_ENDS: &str = "Run complete";

/// The lines that are not events.
#[derive(Debug, Clone, Copy)]
struct Ignored {
    first_line: u64,
    count: u64,
}

/// Reads the history in `input`; `file_name` is used in errors.
///
/// # Errors
/// The first problem, with its line.
pub fn read(input: impl BufRead, file_name: &str) -> Result<Parsed, HistoryError> {
    read_with(input, file_name, &ReadOptions::default())
}

/// Like [`read`], with options.
pub(super) fn read_with(
    mut input: impl BufRead,
    file_name: &str,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    let mut log = Log::new(file_name, options);
    let head = input.fill_buf().map_err(|problem| log.unreadable(&problem))?;
    if head.trim_ascii_start().starts_with(b"{") {
        return super::edn::read_with(input, file_name, options);
    }
    let mut line = Vec::new();
    loop {
        line.clear();
        log.line += 1;
        let read = input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
        if read.map_err(|problem| log.unreadable(&problem))? == 0 {
            return log.finish();
        }
        log.has_end = line.last() == Some(&b'\n');
        if line.len() as u64 == LINE_BYTES_MAX && !log.has_end {
            return Err(log.error(log.line, Defect::LineTooLong(LINE_BYTES_MAX)));
        }
        log.take(&line)?;
    }
}

/// Whether `line` is an event or another message of a log.
pub(super) fn is_part(line: &[u8]) -> bool {
    Line::of(line) != Line::Other
}

/// Whether `line` is an event, and no part of a message that is printed over several lines.
pub(super) fn is_logged_event(line: &[u8]) -> bool {
    matches!(Line::of(line), Line::Event(..)) && !Line::continues_a_message(line)
}

/// The lines so far.
struct Log<'a> {
    file: &'a str,
    line: u64,
    /// Whether the last line has a line end.
    has_end: bool,
    events: Events,
    open: Option<Open>,
    /// Whether the next line may continue a message or an error.
    may_continue: bool,
    /// Whether the last line with a logger's prefix is a message, which may print maps over many lines.
    is_in_message: bool,
    ignored: Option<Ignored>,
    /// The first line with another message of a log.
    message: Option<u64>,
    /// The line of an event within which the file ends.
    torn: Option<u64>,
    /// Whether Jepsen has logged the start of its test, and not yet its end.
    is_running: bool,
}

/// An event whose value continues on the next line.
struct Open {
    line: u64,
    dialect: Dialect,
    text: Vec<u8>,
    balance: Balance,
}

impl<'a> Log<'a> {
    fn new(file: &'a str, options: &ReadOptions) -> Self {
        Self {
            file,
            line: 0,
            has_end: true,
            events: Events::new(options),
            open: None,
            may_continue: false,
            is_in_message: false,
            ignored: None,
            message: None,
            torn: None,
            is_running: false,
        }
    }

    fn take(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        if self.is_in_message && Line::continues_a_message(bytes) {
            return Ok(());
        }
        match Line::of(bytes) {
            // A field of a map in the value of an event.
            Line::Event(..) if self.open.is_some() && Line::continues_a_message(bytes) => {
                self.continue_event(bytes)
            }
            Line::Event(text, dialect) => {
                self.close()?;
                self.is_in_message = false;
                let mut open =
                    Open { line: self.line, dialect, text: text.to_vec(), balance: Balance::of_value() };
                open.balance.feed(&mut open.text);
                self.enter_if_complete(open)
            }
            Line::Message => {
                self.close()?;
                self.may_continue = true;
                self.is_in_message = true;
                self.message.get_or_insert(self.line);
                self.follow_run(&String::from_utf8_lossy(bytes));
                Ok(())
            }
            Line::Other if self.open.is_some() => self.continue_event(bytes),
            Line::Other if self.is_expected(bytes) => Ok(()),
            Line::Other => {
                let ignored = self.ignored.get_or_insert(Ignored { first_line: self.line, count: 0 });
                ignored.count += 1;
                Ok(())
            }
        }
    }

    fn follow_run(&mut self, message: &str) {
        if message.contains(RUN_BEGINS) {
            self.is_running = true;
        } else if message.contains(RUN_ENDS) {
            self.is_running = false;
        }
    }

    fn continue_event(&mut self, bytes: &[u8]) -> Result<(), HistoryError> {
        let Some(mut open) = self.open.take() else { return Ok(()) };
        let from = open.text.len();
        open.text.extend_from_slice(bytes);
        open.balance.feed(&mut open.text[from..]);
        self.enter_if_complete(open)
    }

    /// Whether a line without an event can be skipped without a word.
    fn is_expected(&self, line: &[u8]) -> bool {
        // After a message, a digit or a colon may begin an event that is damaged.
        line.trim_ascii_start()
            .first()
            .is_none_or(|&first| self.may_continue && first != b':' && !first.is_ascii_digit())
    }

    /// Enters the event if its value is complete.
    fn enter_if_complete(&mut self, open: Open) -> Result<(), HistoryError> {
        if open.text.len() as u64 > LINE_BYTES_MAX {
            return Err(self.error(open.line, Defect::LineTooLong(LINE_BYTES_MAX)));
        }
        let is_even = open.balance.is_even();
        self.open = Some(open);
        if is_even && self.has_end { self.close() } else { Ok(()) }
    }

    /// Enters the open event, whether its value is complete or not.
    fn close(&mut self) -> Result<(), HistoryError> {
        let Some(open) = self.open.take() else { return Ok(()) };
        let text = str::from_utf8(&open.text).map_err(|_| Defect::Syntax("not UTF-8".to_owned()));
        let entered = text.and_then(|text| Event::parse(text, open.dialect)).and_then(|event| {
            self.may_continue = event.has_error();
            self.events.take(&event.form(), open.line)
        });
        entered.map_err(|defect| self.error(open.line, defect))
    }

    fn finish(mut self) -> Result<Parsed, HistoryError> {
        let is_torn = |open: &mut Open| !self.has_end && Event::is_cut(&open.text);
        self.torn = self.open.take_if(is_torn).map(|open| open.line);
        self.close()?;
        let first = self.ignored.map(|ignored| ignored.first_line).or(self.message);
        if let Some(first) = first
            && self.events.is_empty()
            && self.torn.is_none()
        {
            let problem = "no line is an event such as `0 :invoke :write 3`, this one is the first";
            return Err(self.error(first, Defect::Syntax(problem.to_owned())));
        }
        let warnings = self.warnings();
        if self.is_running {
            self.events.note_early_stop();
        }
        self.events.finish(self.file, warnings)
    }

    fn warnings(&self) -> Vec<Warning> {
        let ignored = self.ignored.map(|Ignored { first_line: line, count }| match count {
            1 => (line, "ignored, because it is not an event".to_owned()),
            _ => (line, format!("ignored, because it is not an event; {count} such lines in total")),
        });
        let torn = |line| (line, format!("the last event {TORN}"));
        let warnings = ignored.into_iter().chain(self.torn.map(torn));
        warnings.map(|(line, text)| Warning { file: self.file.to_owned(), line, text }).collect()
    }

    fn unreadable(&self, problem: &std::io::Error) -> HistoryError {
        self.error(self.line, Defect::Unreadable(problem.to_string()))
    }

    fn error(&self, line: u64, defect: Defect) -> HistoryError {
        HistoryError { file: self.file.to_owned(), line: Some(line), defect }
    }
}
