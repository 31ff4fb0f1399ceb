//! Writes events as lines of EDN.

use std::fmt::Write as _;

use serde_json::{Value, json};

use crate::journal::{Edge, Nemesis};
use crate::op::{Function, Process};

/// An event of a client, with its values as JSON.
#[derive(Debug, Clone)]
pub(in crate::format) struct ClientLine<'a> {
    pub(in crate::format) index: u64,
    /// None if only the order is known.
    pub(in crate::format) time: Option<u64>,
    pub(in crate::format) edge: Edge,
    pub(in crate::format) process: Process,
    pub(in crate::format) f: Function,
    pub(in crate::format) key: Option<&'a str>,
    pub(in crate::format) value: Value,
    pub(in crate::format) error: Option<&'a str>,
    pub(in crate::format) saw: Option<Value>,
    pub(in crate::format) node: Option<&'a str>,
}

impl ClientLine<'_> {
    /// Appends the line to `out`, without its end.
    pub(in crate::format) fn put(&self, out: &mut String) {
        let Self { index, edge, f, .. } = self;
        put(out, format_args!("{{:index {index}, :type :{}, :f :{}, :value ", edge.name(), name(*f)));
        let accesses = self.accesses();
        let with_value = if accesses.is_none() && self.can_stand_before_value() { self.key } else { None };
        match with_value {
            None => put_json(out, accesses.as_ref().unwrap_or(&self.value)),
            Some(key) => {
                out.push('[');
                put_text(out, key);
                out.push(' ');
                put_json(out, &self.value);
                out.push(']');
            }
        }
        match self.key {
            None if self.looks_keyed() => out.push_str(", :key nil"),
            Some(key) if with_value.is_none() => {
                out.push_str(", :key ");
                put_text(out, key);
            }
            None | Some(_) => {}
        }
        put(out, format_args!(", :process {}", self.process));
        if let Some(time) = self.time {
            put(out, format_args!(", :time {time}"));
        }
        if let Some(error) = self.error {
            out.push_str(", :error ");
            put_name(out, error, error);
        }
        if let (Edge::Fail, Some(saw)) = (self.edge, &self.saw) {
            out.push_str(", :saw ");
            put_json(out, saw);
        }
        if let Some(node) = self.node {
            out.push_str(", :node ");
            put_text(out, node);
        }
        if self.index == 0 && self.time.is_some() && self.key.is_none() {
            out.push_str(TIES);
        }
        out.push('}');
    }

    /// The accesses of a transaction as Elle has them: `[[:r "k1" nil]]`. A run files a transaction under the first key that it uses.
    fn accesses(&self) -> Option<Value> {
        let is_whole = self.f == Function::Txn && self.key.is_none_or(|key| self.value[0][1] == key);
        let with_keyword = |access: &Value| {
            let [Value::String(f), key, value] = access.as_array()?.as_slice() else { return None };
            Some(json!([format!(":{}", f.trim_start_matches(':')), key, value]))
        };
        if !is_whole {
            return None;
        }
        self.value.as_array()?.iter().map(with_keyword).collect()
    }

    /// Whether the key can precede the value. Before anything but a pair, it would be read as the expected value of a compare-and-set.
    fn can_stand_before_value(&self) -> bool {
        self.f != Function::Cas || self.value.is_array()
    }

    /// Whether the value would be read as a pair with a key although there is no key.
    fn looks_keyed(&self) -> bool {
        match (self.key, self.value.as_array().map(Vec::as_slice)) {
            (None, Some([_, inner])) => self.f != Function::Cas || inner.is_array(),
            (None, _) | (Some(_), _) => false,
        }
    }
}

/// Marks a file whose first event has no key as one in which events of the same time are concurrent.
const TIES: &str = ", :ties :concurrent";

/// Whether `line` is a first line as this module writes it, and always has: these fields in this order, and a key that is a string.
pub(super) fn is_our_first_line(line: &[u8]) -> bool {
    let line = String::from_utf8_lossy(line);
    let mut rest = &*line;
    for field in ["{:index ", ", :type ", ", :f ", ", :value ", ", :process ", ", :time "] {
        let Some((_, after)) = rest.split_once(field) else { return false };
        rest = after;
    }
    let marks = [TIES, ", :value [\"", ", :key \"", ", :process :nemesis"];
    line.starts_with("{:index ") && marks.iter().any(|mark| line.contains(mark))
}

/// Appends an event of the nemesis to `out`, without the end of the line.
pub(in crate::format) fn put_nemesis(out: &mut String, index: u64, time: u64, nemesis: &Nemesis) {
    let Nemesis { f, fields } = nemesis;
    put(out, format_args!("{{:index {index}, :type :info, :f "));
    put_name(out, f, f);
    out.push_str(", :value ");
    put_json(out, fields.get("value").unwrap_or(&Value::Null));
    put(out, format_args!(", :process :nemesis, :time {time}}}"));
}

/// The name in Jepsen's histories, whose counters use the same operation `add` as its sets.
fn name(f: Function) -> &'static str {
    if f == Function::Inc { Function::Add.name() } else { f.name() }
}

pub(in crate::format) fn put(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("writing to a string cannot fail");
}

pub(in crate::format) fn put_json(line: &mut String, value: &Value) {
    match value {
        Value::Null => line.push_str("nil"),
        Value::Bool(_) | Value::Number(_) => put(line, format_args!("{value}")),
        Value::String(text) if text.starts_with(':') => put_name(line, &text[1..], text),
        Value::String(text) => put_text(line, text),
        Value::Array(items) => {
            line.push('[');
            for (index, item) in items.iter().enumerate() {
                line.push_str(if index == 0 { "" } else { " " });
                put_json(line, item);
            }
            line.push(']');
        }
        Value::Object(fields) => {
            line.push('{');
            for (index, (name, field)) in fields.iter().enumerate() {
                line.push_str(if index == 0 { "" } else { ", " });
                put_name(line, name, name);
                line.push(' ');
                put_json(line, field);
            }
            line.push('}');
        }
    }
}

/// Writes a keyword if the name can be one, else the string `or`.
fn put_name(line: &mut String, name: &str, or: &str) {
    let is_plain = |char: char| char.is_ascii_alphanumeric() || matches!(char, '-' | '_' | '.' | '?' | '!');
    if name.starts_with(|char: char| char.is_ascii_alphabetic()) && name.chars().all(is_plain) {
        put(line, format_args!(":{name}"));
    } else {
        put_text(line, or);
    }
}

pub(in crate::format) fn put_text(line: &mut String, text: &str) {
    line.push('"');
    for char in text.chars() {
        match char {
            '"' | '\\' => line.extend(['\\', char]),
            '\n' => line.push_str("\\n"),
            '\r' => line.push_str("\\r"),
            '\t' => line.push_str("\\t"),
            control if control.is_control() => put(line, format_args!("\\u{:04x}", u32::from(control))),
            plain => line.push(plain),
        }
    }
    line.push('"');
}
