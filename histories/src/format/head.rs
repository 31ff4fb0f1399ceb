//! The beginning of a file: where the events begin, and in which format.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use serde_json::Deserializer;

use super::Format;
use super::{log, sniff};

/// What the beginning of a file shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Head {
    pub(super) format: Format,
    /// Whether the objects of a journal are in an array, separated by commas, or on several lines.
    pub(super) has_elements: bool,
    /// The length of the title before them.
    pub(super) title_bytes: usize,
}

/// A title has no more lines than this.
const TITLE_LINES_MAX: usize = 5;

/// A line of this length may go on behind the beginning of the file that is examined.
const LONG_LINE_BYTES: usize = 1_000;

impl Head {
    /// Finds the first line of a history in `text`.
    pub(super) fn of(text: &[u8]) -> Option<Self> {
        if sniff::has_mark(text) {
            return None;
        }
        let mut begin = 0;
        let mut titles = 0;
        for line in text.split_inclusive(|&byte| byte == b'\n') {
            if let Some(format) = format_of(&text[begin..], line) {
                let has_elements = format == Format::Jsonl && has_elements(&text[begin..]);
                return Some(Self { format, has_elements, title_bytes: begin });
            }
            let is_title = !line.trim_ascii().is_empty();
            titles += usize::from(is_title);
            // A line with a brace may be a damaged event.
            if titles > TITLE_LINES_MAX || (is_title && line.contains(&b'{')) || sniff::is_fence(line) {
                return None;
            }
            begin += line.len();
        }
        None
    }
}

/// The format of a history that begins with `text` and its first `line`.
fn format_of(text: &[u8], line: &[u8]) -> Option<Format> {
    let line = line.trim_ascii_start();
    let text = text.trim_ascii_start();
    if text.strip_prefix(b"[").is_some_and(|rest| first_object(rest).is_some_and(|object| object.is_ours())) {
        return Some(Format::Jsonl);
    }
    let inner = text.strip_prefix(b"{").map(<[u8]>::trim_ascii_start);
    match (line, inner.and_then(<[u8]>::first)) {
        (_, Some(b'"')) if !is_other_json(text) => Some(Format::Jsonl),
        (_, Some(_)) | ([b'[' | b'(' | b';', ..], _) => Some(Format::Edn),
        // Not a title of Markdown, or the number of an issue.
        ([b'#', next, ..], _) if !next.is_ascii_whitespace() && !next.is_ascii_digit() && *next != b'#' => {
            Some(Format::Edn)
        }
        (b"{", None) => Some(Format::Jsonl),
        _ => log::is_part(line).then_some(Format::Porcupine),
    }
}

/// Whether the first object has neither the `t` of our journal nor its header. Then it may be an event with Jepsen's `time`, or without
/// any.
pub(super) fn is_other_json(text: &[u8]) -> bool {
    first_object(text).map_or_else(|| is_long_event(text), |object| !object.is_ours())
}

/// Whether `text` is the beginning of one long line. A journal would have named its `t` or `format` by then.
fn is_long_event(text: &[u8]) -> bool {
    let has = |field: &[u8]| text.windows(field.len()).any(|bytes| bytes == field);
    LONG_LINE_BYTES < text.len() && !has(b"\n") && has(b"\"value\"") && !has(b"\"t\"") && !has(b"\"format\"")
}

fn has_elements(text: &[u8]) -> bool {
    let text = text.trim_ascii_start();
    text.starts_with(b"[")
        || first_object(text).is_some_and(|object| {
            let (object, rest) = text.split_at(object.bytes);
            object.contains(&b'\n') || rest.trim_ascii_start().starts_with(b",")
        })
}

/// The first object of a JSON text.
struct Object {
    fields: BTreeMap<String, IgnoredAny>,
    bytes: usize,
}

fn first_object(text: &[u8]) -> Option<Object> {
    let mut objects = Deserializer::from_slice(text).into_iter();
    let fields = objects.next()?.ok()?;
    Some(Object { fields, bytes: objects.byte_offset() })
}

impl Object {
    fn is_ours(&self) -> bool {
        self.fields.contains_key("t") || self.fields.contains_key("format")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_format_shows_in_the_first_characters() {
        let format = |text: &str| Head::of(text.as_bytes()).map(|head| head.format);
        assert_eq!(format("{\"format\":1}"), Some(Format::Jsonl));
        assert_eq!(format("\n { \"i\":0"), Some(Format::Jsonl));
        assert_eq!(format("{\"type\":\"invoke\", \"t\" : 5}\n"), Some(Format::Jsonl));
        assert_eq!(format("{\"type\":\"invoke\", \"time\":5}\n"), Some(Format::Edn));
        assert_eq!(format("{\"type\":\"invoke\"}"), Some(Format::Edn));
        assert_eq!(format("{:index 0"), Some(Format::Edn));
        assert_eq!(format("[{:index 0"), Some(Format::Edn));
        assert_eq!(format("#jepsen.history.Op{:index 0"), Some(Format::Edn));
        assert_eq!(format("[\n{\"t\":1}"), Some(Format::Jsonl));
        assert_eq!(format("[{\"time\":1}"), Some(Format::Edn));
        assert_eq!(format("INFO  jepsen.util - 0\t:invoke"), Some(Format::Porcupine));
        assert_eq!(format("0\t:invoke\t:read\tnil"), Some(Format::Porcupine));
        assert_eq!(format(""), None);
        assert_eq!(format("hello\n"), None);
    }

    #[test]
    fn a_journal_is_read_by_lines_or_by_objects() {
        let has_elements = |text: &str| Head::of(text.as_bytes()).map(|head| head.has_elements);
        assert_eq!(has_elements("{\"t\":1}\n{\"t\":2}\n"), Some(false));
        assert_eq!(has_elements("{\"t\":1},\n{\"t\":2}\n"), Some(true));
        assert_eq!(has_elements("{\n\"t\":1}\n{\"t\":2}\n"), Some(true));
        assert_eq!(has_elements("[ {\"t\":1}]"), Some(true));
    }

    #[test]
    fn a_title_may_stand_before_the_events() {
        let head = |text: &str| Head::of(text.as_bytes()).map(|head| head.title_bytes);
        assert_eq!(head("# Run 7\n\n{:index 0"), Some(8));
        assert_eq!(head("It fails:\n```clojure\n{:index 0"), None);
        assert_eq!(head("process\ttype\n0 :invoke :read nil"), Some(13));
        assert_eq!(head("x {:index 0}\n{:index 1}\n"), None);
        assert_eq!(head(&("a\n".repeat(6) + "{:index 0")), None);
    }
}
