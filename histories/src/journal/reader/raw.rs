//! Parses a line field by field, so that each problem has its own message.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::history::Defect;
use crate::parts::{Word, Words};
use crate::values::one_line;

/// Other fields are ignored.
#[derive(Deserialize)]
pub(super) struct RawLine<'a> {
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) format: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) i: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) t: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) r#type: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) process: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) f: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) key: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) value: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) error: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) saw: Option<&'a RawValue>,
    #[serde(default, borrow, deserialize_with = "present")]
    pub(super) node: Option<&'a RawValue>,
}

/// Unlike serde's default for options, this keeps an explicit null.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<&'de RawValue>, D::Error> {
    <&RawValue>::deserialize(deserializer).map(Some)
}

const FIELDS: [&str; 11] =
    ["i", "t", "type", "process", "f", "key", "value", "error", "node", "saw", "format"];

/// Names the unknown fields of `line` if a required one is missing.
pub(super) fn with_unknown_fields(defect: Defect, line: &[u8]) -> Defect {
    let fields: Map<String, Value> = serde_json::from_slice(line).unwrap_or_default();
    defect.with_unknown_fields(fields.keys().map(String::as_str).filter(|name| !FIELDS.contains(name)))
}

pub(super) fn syntax(error: &serde_json::Error) -> Defect {
    Defect::Syntax(format!("not a whole JSON line: {} at column {}", reason(error), error.column()))
}

/// The message without the position, which may refer to only a part of the line.
pub(super) fn reason(error: &serde_json::Error) -> String {
    let text = error.to_string();
    one_line(text.split(" at line ").next().unwrap_or_default())
}

pub(super) const fn whole_number(field: &'static str) -> Defect {
    Defect::BadField { field, expected: "a non-negative integer" }
}

pub(super) fn string<'a>(raw: &'a RawValue, field: &'static str) -> Result<Cow<'a, str>, Defect> {
    // Names contain no escapes, so the text between the quotes is the name.
    match raw.get().strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
        Some(text) if !text.contains('\\') => Ok(Cow::Borrowed(text)),
        _ => match serde_json::from_str(raw.get()) {
            Ok(Value::String(text)) => Ok(Cow::Owned(text)),
            _ => Err(Defect::BadField { field, expected: "a string" }),
        },
    }
}

pub(super) fn word_or_null(
    raw: &RawValue,
    field: &'static str,
    words: &mut Words,
) -> Result<Option<Word>, Defect> {
    if raw.get() == "null" { Ok(None) } else { string(raw, field).map(|text| Some(words.add(&text))) }
}

pub(super) fn key(raw: &RawValue, words: &mut Words) -> Result<Option<Word>, Defect> {
    match word_or_null(raw, "key", words) {
        Ok(word) => Ok(word),
        Err(_) if raw.get().parse::<i64>().is_ok() => Ok(Some(words.add(raw.get()))),
        Err(_) => Err(Defect::BadField { field: "key", expected: "a string or an integer" }),
    }
}
