//! A line of a log, and the event that it contains.

use crate::format::edn::error::is_precondition_failed;
use crate::format::edn::form::{Form, is_cut, parse_first};
use crate::history::{Defect, PRECONDITION_FAILED};

/// The logger of Jepsen's events, which stands before them.
const LOGGER: &[u8] = b"jepsen.util";

const EDGES: [&[u8]; 4] = [b":invoke", b":ok", b":fail", b":info"];

const LEVELS: [&[u8]; 6] = [b"TRACE", b"DEBUG", b"INFO", b"WARN", b"ERROR", b"FATAL"];

/// A level stands among the first words of a message, behind the time.
const LEVEL_POSITION_MAX: usize = 4;

/// The kind of a line.
#[derive(Debug, PartialEq)]
pub(super) enum Line<'a> {
    /// The text of an event.
    Event(&'a [u8], Dialect),
    /// Another message.
    Message,
    /// Anything else: a title, or a part of the event or message before it.
    Other,
}

/// What the values mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    Jepsen,
    /// A `:fail :cas` means that the value did not match, and a reason may stand in the place of the value.
    Porcupine,
}

/// An event, field by field.
#[derive(Debug)]
pub(super) struct Event<'a> {
    process: Form<'a>,
    edge: &'a str,
    f: &'a str,
    value: Form<'a>,
    error: Form<'a>,
}

impl<'a> Line<'a> {
    pub(super) fn of(line: &'a [u8]) -> Self {
        if is_event(line) {
            return Self::Event(line, Dialect::Jepsen);
        }
        let after =
            line.windows(LOGGER.len()).position(|part| part == LOGGER).map(|at| &line[at + LOGGER.len()..]);
        let old = after.and_then(|after| after.strip_prefix(b" - "));
        let new = after.map(|after| after.strip_prefix(b":").unwrap_or(after));
        if let Some(event) = old.filter(|event| is_event(event)) {
            return Self::Event(event, Dialect::Porcupine);
        }
        if let Some(event) = new.filter(|event| is_event(event)) {
            return Self::Event(event, Dialect::Jepsen);
        }
        if let Some(event) = after_other_logger(line) {
            return Self::Event(event, Dialect::Jepsen);
        }
        let is_message = words(line).take(LEVEL_POSITION_MAX).any(|word| LEVELS.contains(&word));
        if is_message { Self::Message } else { Self::Other }
    }

    /// Whether `line` is a part of a map or a list that is printed over several lines: it is indented or begins with a keyword, and is neither
    /// a whole event nor has a logger's prefix.
    pub(super) fn continues_a_message(line: &[u8]) -> bool {
        let is_indented = line.first().is_some_and(|first| first.is_ascii_whitespace() || *first == b':');
        let has_level = words(line).next().is_some_and(|word| LEVELS.contains(&word));
        let has_logger = line.windows(LOGGER.len()).any(|part| part == LOGGER);
        is_indented && !is_whole_event(line) && !has_level && !has_logger
    }
}

/// The event after the name of another logger of Jepsen, such as `jepsen.print: `.
fn after_other_logger(line: &[u8]) -> Option<&[u8]> {
    let from = line.windows(b"jepsen.".len()).position(|part| part == b"jepsen.")?;
    let name = line[from..].iter().position(u8::is_ascii_whitespace)?;
    let rest = &line[from + name..];
    Some(rest.strip_prefix(b" - ").unwrap_or(rest)).filter(|event| is_whole_event(event))
}

/// Whether the text begins with a process, a type and a function.
fn is_whole_event(text: &[u8]) -> bool {
    let mut words = words(text);
    let (Some(process), Some(edge), Some(_)) = (words.next(), words.next(), words.next()) else {
        return false;
    };
    (process.iter().all(u8::is_ascii_digit) || process == b":nemesis") && EDGES.contains(&edge)
}

fn words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty())
}

/// Whether the text begins with a process and a type, one of which may be wrong.
fn is_event(text: &[u8]) -> bool {
    let mut words = words(text);
    let (Some(process), Some(edge)) = (words.next(), words.next()) else { return false };
    let is_process = process.iter().all(u8::is_ascii_digit) || process[0] == b':';
    let is_edge = EDGES.contains(&edge);
    is_edge || (is_process && edge[0] == b':')
}

impl<'a> Event<'a> {
    pub(super) fn parse(text: &'a str, dialect: Dialect) -> Result<Self, Defect> {
        let mut rest = text;
        let process = process(word(&mut rest));
        let edge = word(&mut rest).trim_start_matches(':');
        let f = match word(&mut rest) {
            "" => return Err(Defect::MissingField("f")),
            // The nemesis may have any value there, such as `[:ring :start]`.
            f if matches!(process, Form::Keyword(_)) => f.trim_start_matches([':', '[']),
            f => f.strip_prefix(':').ok_or(Defect::BadField { field: "f", expected: "a keyword" })?,
        };
        let is_needed = process != Form::Keyword("nemesis") && matches!(edge, "invoke" | "ok");
        let (value, rest) = match parse_first(rest) {
            Ok((value, rest)) => (value.unwrap_or(Form::Nil), rest.trim()),
            Err(reason) if is_needed => return Err(Defect::Syntax(reason)),
            // Jepsen prints objects of any kind here.
            Err(_) => (Form::Nil, ""),
        };
        if is_needed && edge == "invoke" && !rest.is_empty() {
            return Err(Defect::Syntax("an event has one value".to_owned()));
        }
        let error = match (edge, rest, &value, dialect) {
            ("fail" | "info", "", Form::Keyword(reason), Dialect::Porcupine) => Form::Keyword(reason),
            ("fail", "", _, Dialect::Porcupine) if f == "cas" => Form::Keyword(PRECONDITION_FAILED),
            (_, "", _, _) => Form::Nil,
            (_, error, _, _) if is_refusal(error) => Form::Keyword(PRECONDITION_FAILED),
            (_, error, _, _) => match error.strip_prefix(':') {
                Some(reason) if !reason.contains(char::is_whitespace) => Form::Keyword(reason),
                _ => Form::Text(error.into()),
            },
        };
        Ok(Self { process, edge, f, value, error })
    }

    /// Whether the event in `text` is not wrong, but ends too early.
    pub(super) fn is_cut(text: &[u8]) -> bool {
        let text = text.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        text.split_whitespace().count() < 4 || is_cut(text)
    }

    pub(super) fn has_error(&self) -> bool {
        self.error != Form::Nil
    }

    /// The same event as a map of EDN.
    pub(super) fn form(self) -> Form<'a> {
        let Self { process, edge, f, value, error } = self;
        let fields = [
            ("process", process),
            ("type", Form::Keyword(edge)),
            ("f", Form::Keyword(f)),
            ("value", value),
            ("error", error),
        ];
        Form::Map(fields.map(|(name, field)| (Form::Keyword(name), field)).into())
    }
}

/// Whether the text of an `error` is one of the forms of [`PRECONDITION_FAILED`].
fn is_refusal(error: &str) -> bool {
    matches!(parse_first(error), Ok((Some(form), _)) if is_precondition_failed(&form))
}

/// Takes the next word of `rest`; it is empty at the end.
fn word<'a>(rest: &mut &'a str) -> &'a str {
    let (word, after) = rest.trim_start().split_once(char::is_whitespace).unwrap_or((rest.trim(), ""));
    *rest = after;
    word
}

fn process(word: &str) -> Form<'_> {
    match (word.parse(), word.strip_prefix(':')) {
        (Ok(number), _) => Form::Int(number),
        (Err(_), Some(name)) => Form::Keyword(name),
        // Not a process, which the reader of events will say.
        (Err(_), None) => Form::Nil,
    }
}
