//! The kind of a decoded message, and its fields as one line of text: `term=3 entries=[{key=k1 value=t14}]`.

use std::fmt::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use histories::plain;
use secrets::{HIDDEN, Scope, Sensitivity};
use serde_json::{Map, Value};

use crate::payload::{as_text, json};

/// The fields that usually have the kind of a message, the most specific first. They are compared without case and underscores.
const KIND_FIELDS: [&str; 14] = [
    "msgtype",
    "messagetype",
    "type",
    "kind",
    "servicemethod",
    "method",
    "rpc",
    "action",
    "op",
    "operation",
    "cmd",
    "command",
    "f",
    "t",
];

/// The fields in which an envelope has its message.
const BODY_FIELDS: [&str; 6] = ["body", "message", "msg", "payload", "content", "data"];

const KIND_CHARS_MAX: usize = 60;

/// The text of a message ends after so many bytes.
const TEXT_BYTES_MAX: usize = 256 << 10;

/// Deeper values are shown as three dots.
const DEPTH_MAX: usize = 24;

/// A shorter string is too often valid Base64 by chance.
const BASE64_CHARS_MIN: usize = 12;

/// Takes the field with its kind out of a message.
pub(crate) fn take_kind(content: &mut Value) -> Option<String> {
    let kind = match content {
        Value::Object(fields) => match kind_field(fields) {
            Some(name) => fields.shift_remove(&name)?.as_str()?.to_owned(),
            None => return take_kind_of_body(fields).or_else(|| take_variant(content)),
        },
        Value::Array(items) if items.first()?.as_str().is_some_and(is_name) => {
            items.remove(0).as_str()?.to_owned()
        }
        Value::String(text) => {
            let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
            if !is_name(first) || may_announce_secret(first) {
                return None;
            }
            let kind = first.to_owned();
            *text = rest.to_owned();
            kind
        }
        _ => return None,
    };
    Some(shown_kind(&kind))
}

pub(crate) fn has_kind(content: &Value) -> bool {
    content.as_object().and_then(kind_field).is_some()
}

pub(crate) fn shown_kind(kind: &str) -> String {
    plain(&secrets::hide(kind, Scope::KnownValues).chars().take(KIND_CHARS_MAX).collect::<String>())
}

/// The outermost object has no braces, and the outermost list no brackets.
pub(crate) fn text(content: &Value) -> String {
    let mut line = Line(String::new());
    match content {
        Value::Null => {}
        Value::String(text) => line.0 = hide_in_command(text),
        Value::Object(fields) => line.add_fields(fields, 0),
        Value::Array(items) => line.add_items(items, " ", 0),
        Value::Bool(_) | Value::Number(_) => line.add(content, 0),
    }
    plain(&line.0[..line.0.floor_char_boundary(TEXT_BYTES_MAX)])
}

fn kind_field(fields: &Map<String, Value>) -> Option<String> {
    let named = fields.iter().filter(|(_, value)| value.as_str().is_some_and(is_name));
    let rank = |name: &str| {
        KIND_FIELDS.iter().position(|known| name.replace(['_', '-'], "").eq_ignore_ascii_case(known))
    };
    named.filter_map(|(name, _)| Some((rank(name)?, name))).min().map(|(_, name)| name.clone())
}

fn take_kind_of_body(envelope: &mut Map<String, Value>) -> Option<String> {
    let name = envelope.keys().find(|name| BODY_FIELDS.contains(&name.to_lowercase().as_str()))?.clone();
    let has_other_fields = 1 < envelope.len();
    match &mut envelope[&name] {
        body @ Value::Object(_) => take_kind(body),
        // A variant without fields.
        Value::String(text) if has_other_fields && is_name(text) && text.starts_with(char::is_uppercase) => {
            envelope.shift_remove(&name)?.as_str().map(shown_kind)
        }
        _ => None,
    }
}

/// Serde writes a variant of an enum as an object with one field.
fn take_variant(content: &mut Value) -> Option<String> {
    let fields = content.as_object_mut().filter(|fields| fields.len() == 1)?;
    let (name, inner) = fields.iter_mut().next()?;
    if !is_name(name) || !inner.is_object() || may_announce_secret(name) {
        return None;
    }
    let kind = shown_kind(name);
    *content = inner.take();
    Some(kind)
}

/// Whether `text` may name a kind of message. Keys and values of workloads end with a digit.
fn is_name(text: &str) -> bool {
    let is_allowed = |char: char| char.is_ascii_alphanumeric() || matches!(char, '_' | '-' | '.' | '/');
    let has_lone_prefix = text.get(1..).is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()));
    text.len() <= KIND_CHARS_MAX
        && text.starts_with(|char: char| char.is_ascii_alphabetic())
        && text.chars().all(is_allowed)
        && !has_lone_prefix
}

/// Such a word stays in the text, where the filter sees it before the secret.
fn may_announce_secret(name: &str) -> bool {
    Sensitivity::of(name) != Sensitivity::Ordinary
}

fn is_secret(name: &str, value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(_) => false,
        Value::String(text) => secrets::is_secret_field(name, text),
        Value::Number(_) | Value::Array(_) | Value::Object(_) => Sensitivity::of(name) == Sensitivity::Secret,
    }
}

/// Protocols of text lines, such as SMTP and the inline commands of Redis, send a password after `AUTH` or `PASS`.
fn hide_in_command(text: &str) -> String {
    match text.split_once(' ') {
        Some((command, _)) if ["auth", "pass"].iter().any(|known| command.eq_ignore_ascii_case(known)) => {
            format!("{command} {HIDDEN}")
        }
        Some(_) | None => secrets::hide(text, Scope::Text).into_owned(),
    }
}

struct Line(String);

impl Line {
    fn add(&mut self, value: &Value, depth: usize) {
        match value {
            Value::Object(_) | Value::Array(_) if DEPTH_MAX < depth => self.0 += "...",
            Value::Object(fields) => {
                self.0.push('{');
                self.add_fields(fields, depth + 1);
                self.0.push('}');
            }
            Value::Array(items) => {
                self.0.push('[');
                self.add_items(items, ", ", depth + 1);
                self.0.push(']');
            }
            Value::String(text) => match encoded_in(text) {
                Some(inner) if depth <= DEPTH_MAX => self.add(&inner, depth + 1),
                Some(_) | None => self.add_string(&hide_in_command(text)),
            },
            Value::Null | Value::Bool(_) | Value::Number(_) => {
                write!(self.0, "{value}").expect("writing to a string cannot fail");
            }
        }
    }

    fn add_fields(&mut self, fields: &Map<String, Value>, depth: usize) {
        for (index, (name, value)) in fields.iter().enumerate() {
            if TEXT_BYTES_MAX < self.0.len() {
                return;
            }
            self.0 += if index == 0 { "" } else { " " };
            self.add_string(name);
            self.0.push('=');
            if is_secret(name, value) { self.0 += HIDDEN } else { self.add(value, depth) }
        }
    }

    fn add_items(&mut self, items: &[Value], separator: &str, depth: usize) {
        for (index, item) in items.iter().enumerate() {
            if TEXT_BYTES_MAX < self.0.len() {
                return;
            }
            self.0 += if index == 0 { "" } else { separator };
            // Redis lists a map as names and values in turn.
            let name = index.checked_sub(1).and_then(|previous| items[previous].as_str()).unwrap_or_default();
            if is_name(name) && is_secret(name, item) { self.0 += HIDDEN } else { self.add(item, depth) }
        }
    }

    fn add_string(&mut self, text: &str) {
        let needs_quotes =
            text.is_empty() || text.contains(|char: char| char.is_whitespace() || "={}[],\"".contains(char));
        let quote = if needs_quotes { "\"" } else { "" };
        self.0.extend([quote, text, quote]);
    }
}

/// The JSON or the text that a string holds. Go and gateways of gRPC write bytes in Base64.
fn encoded_in(text: &str) -> Option<Value> {
    if let Some(inner) = json(text.as_bytes()) {
        return Some(inner);
    }
    if text.len() < BASE64_CHARS_MIN {
        return None;
    }
    let bytes = STANDARD.decode(text).ok().filter(|bytes| bytes.is_ascii())?;
    as_text(&bytes).map(Value::from)
}
