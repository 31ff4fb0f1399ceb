//! Parses any line, also one that is wrong or incomplete.

use serde::de::DeserializeSeed;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::raw::{RawLine, key, reason, string, syntax, whole_number, with_unknown_fields, word_or_null};
use crate::history::Defect;
use crate::history::time_unit::WrittenTime;
use crate::journal::{Edge, Nemesis};
use crate::op::{Function, Process};
use crate::parts::{Client, Record, Recorded, Stamp, Tables};
use crate::values::{Item, ItemSeed, Values};

/// The content of a line that is not wrong.
#[derive(Debug)]
pub(super) enum Line {
    Record(Record),
    /// The file ends within the line. If it is the first line, it may also have this defect.
    CutOff(Option<Defect>),
}

/// A line that is wrong.
#[derive(Debug)]
pub(super) struct InvalidLine {
    /// The number and the time, if these are not wrong. If they contradict the line before, that is reported instead.
    pub(super) stamp: Option<Stamp>,
    pub(super) defect: Defect,
}

impl From<Defect> for InvalidLine {
    fn from(defect: Defect) -> Self {
        Self { stamp: None, defect }
    }
}

/// Parses `line`. Only the last line of a file can lack its end.
pub(super) fn parse(line: &[u8], tables: &mut Tables) -> Result<Line, InvalidLine> {
    let text = line.trim_ascii();
    match serde_json::from_slice::<RawLine<'_>>(text) {
        Ok(raw) if text.starts_with(b"{") => parse_raw(&raw, text, tables)
            .map(Line::Record)
            .map_err(|wrong| InvalidLine { defect: with_unknown_fields(wrong.defect, text), ..wrong }),
        // Serde would accept an array of the fields in their order.
        Ok(_) => Err(Defect::Syntax("a line must be a JSON object".to_owned()).into()),
        Err(error) => parse_unusual(line, &error, tables),
    }
}

fn parse_raw(raw: &RawLine<'_>, text: &[u8], tables: &mut Tables) -> Result<Record, InvalidLine> {
    if raw.format.is_some() && raw.r#type.is_none() {
        return Err(Defect::Syntax("a second header: two journals in one file".to_owned()).into());
    }
    let process = raw.process.ok_or(Defect::MissingField("process"))?;
    if process.get() == "\"nemesis\"" {
        return nemesis(serde_json::from_slice(text).map_err(|error| syntax(&error))?);
    }
    let stamp = stamp(raw.i.map(RawValue::get), raw.t.map(RawValue::get))?;
    let client = client(raw, process, tables).map_err(|defect| InvalidLine { stamp: Some(stamp), defect })?;
    Ok(Record { stamp, line: 0, event: Recorded::Client(client) })
}

/// Parses any other line: an event of the nemesis, an incomplete line, or an error.
fn parse_unusual(line: &[u8], error: &serde_json::Error, tables: &mut Tables) -> Result<Line, InvalidLine> {
    let text = line.trim_ascii();
    let has_end = line.ends_with(b"\n");
    match serde_json::from_slice::<Value>(text) {
        Ok(Value::Object(fields)) if fields.get("process").is_some_and(|process| process == "nemesis") => {
            nemesis(fields).map(Line::Record)
        }
        Ok(Value::Object(_)) => Err(syntax(error).into()),
        Ok(_) => Err(Defect::Syntax("a line must be a JSON object".to_owned()).into()),
        Err(_) if text.ends_with(b"\0") && !has_end => parse_before_zeros(text, tables),
        Err(error) if error.is_eof() && !has_end => {
            Ok(Line::CutOff((!text.starts_with(b"{")).then(|| syntax(&error))))
        }
        Err(error) => Err(syntax(&error).into()),
    }
}

/// Parses the last line of a file that ends with zeros, as some file systems leave it after a crash.
fn parse_before_zeros(text: &[u8], tables: &mut Tables) -> Result<Line, InvalidLine> {
    match text.iter().rposition(|&byte| byte != 0) {
        Some(last) => parse(&text[..=last], tables),
        None => Ok(Line::CutOff(Some(Defect::Syntax("only zeros".to_owned())))),
    }
}

fn nemesis(fields: Map<String, Value>) -> Result<Record, InvalidLine> {
    let text = |name: &str| fields.get(name).map(Value::to_string);
    let stamp = stamp(text("i").as_deref(), text("t").as_deref())?;
    let f = fields.get("f").and_then(Value::as_str).ok_or(Defect::MissingField("f"));
    let f = f.map_err(|defect| InvalidLine { stamp: Some(stamp), defect })?.to_owned();
    Ok(Record { stamp, line: 0, event: Recorded::Nemesis(Box::new(Nemesis { f, fields })) })
}

fn stamp(i: Option<&str>, t: Option<&str>) -> Result<Stamp, Defect> {
    let i = i.map(|text| text.parse::<u64>().map_err(|_| whole_number("i"))).transpose()?;
    let t = t.ok_or(Defect::MissingField("t"))?;
    Ok(Stamp { i, t: WrittenTime::parse(t, "t")? })
}

fn client(raw: &RawLine<'_>, process: &RawValue, tables: &mut Tables) -> Result<Client, Defect> {
    let edge = string(raw.r#type.ok_or(Defect::MissingField("type"))?, "type")?;
    let f = string(raw.f.ok_or(Defect::MissingField("f"))?, "f")?;
    let process = process
        .get()
        .parse()
        .map_err(|_| Defect::BadField { field: "process", expected: "an integer, or \"nemesis\"" })?;
    let Tables { words, values } = tables;
    Ok(Client {
        process: Process(process),
        edge: Edge::named(&edge).ok_or_else(|| Defect::UnknownType(edge.into_owned()))?,
        f: Function::named(&f).ok_or_else(|| Defect::UnknownFunction(f.into_owned()))?,
        key: raw.key.map_or(Ok(None), |raw| key(raw, words))?,
        value: raw.value.map_or(Ok(Item::NULL), |value| item(value, values))?,
        error: raw.error.map_or(Ok(None), |error| word_or_null(error, "error", words))?,
        saw: raw.saw.map(|saw| item(saw, values)).transpose()?,
        node: raw.node.map_or(Ok(None), |node| word_or_null(node, "node", words))?,
    })
}

fn item(value: &RawValue, values: &mut Values) -> Result<Item, Defect> {
    ItemSeed(values)
        .deserialize(&mut serde_json::Deserializer::from_str(value.get()))
        .map_err(|error| Defect::Syntax(format!("a value that cannot be used: {}", reason(&error))))
}
