//! Certificates as files: JSON lines with a header, and then one line for each object.
//!
//! ```text
//! {"format":1,"model":"register","operations":5}
//! {"key":"k1","order":[0,2,1],"left_out":[4]}
//! ```
//!
//! The numbers are the indices of the operations in the history, in the order of their invocations, from 0.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Write};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::checker::certificate::Certificate;
use crate::history::{Defect, History, HistoryError, OperationId};
use crate::model::ModelName;
use crate::op::Key;
use crate::values::one_line;

/// The version of the format.
pub const FORMAT: u32 = 1;

/// Registers and the values that they held at first.
pub type Starts = BTreeMap<Key, Value>;

/// The certificates of a history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certified {
    pub model: ModelName,
    /// The number of operations in the history.
    pub operations: u64,
    /// The initial value of the objects; null for the default.
    pub initial: Value,
    /// The registers that started with a value of their own.
    pub starts: Starts,
    /// One for each object.
    pub certificates: Vec<Certificate>,
}

#[derive(Serialize, Deserialize)]
struct Head {
    format: u32,
    model: String,
    operations: u64,
    #[serde(default, skip_serializing_if = "Value::is_null")]
    initial: Value,
}

#[derive(Serialize, Deserialize)]
struct Line {
    key: Option<Key>,
    /// The registers that started with a value of their own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    starts: Starts,
    order: Vec<u32>,
    left_out: Vec<u32>,
}

impl Certified {
    /// The `certificates` of `history`, with the initial values of its objects.
    #[must_use]
    pub fn of(model: ModelName, history: &History, certificates: Vec<Certificate>) -> Self {
        let values = history.values();
        Self {
            model,
            operations: history.operations().len() as u64,
            initial: values.get(history.initial()),
            starts: history.starts().map(|(key, start)| (key.clone(), values.get(start))).collect(),
            certificates,
        }
    }
}

/// Writes what [`read`] reads.
///
/// # Errors
/// If writing fails.
pub fn write(mut out: impl Write, certified: &Certified) -> io::Result<()> {
    let head = Head {
        format: FORMAT,
        model: certified.model.name().to_owned(),
        operations: certified.operations,
        initial: certified.initial.clone(),
    };
    serde_json::to_writer(&mut out, &head)?;
    for line in lines(certified) {
        out.write_all(b"\n")?;
        serde_json::to_writer(&mut out, &line)?;
    }
    out.write_all(b"\n")?;
    out.flush()
}

fn lines(Certified { starts, certificates, .. }: &Certified) -> Vec<Line> {
    let mut starts = starts.clone();
    let mut lines: Vec<Line> = Vec::with_capacity(certificates.len());
    for certificate in certificates {
        let own = certificate.key.as_ref().and_then(|key| starts.remove_entry(key));
        lines.push(Line { starts: own.into_iter().collect(), ..certificate.into() });
    }
    // The registers of transactions are not objects of their own.
    if let Some(first) = lines.first_mut() {
        first.starts.append(&mut starts);
    }
    lines
}

/// Reads certificates from `input`; `file_name` is used in errors. [`crate::verify()`] checks whether they are valid.
///
/// # Errors
/// The first problem, with its line.
pub fn read(mut input: impl BufRead, file_name: &str) -> Result<Certified, HistoryError> {
    let mut text = Vec::new();
    let mut number = 0;
    let mut next = |text: &mut Vec<u8>| {
        text.clear();
        number += 1;
        let read = input.read_until(b'\n', text);
        let error = |defect| error(file_name, number, defect);
        let length = read.map_err(|problem| error(Defect::Unreadable(problem.to_string())))?;
        Ok::<u64, HistoryError>(if length == 0 { 0 } else { number })
    };
    let line = next(&mut text)?;
    let mut certified = head(&text).map_err(|defect| error(file_name, line.max(1), defect))?;
    loop {
        let line = next(&mut text)?;
        if line == 0 {
            return Ok(certified);
        }
        let mut parsed: Line = parse(&text).map_err(|defect| error(file_name, line, defect))?;
        certified.starts.append(&mut parsed.starts);
        certified.certificates.push(parsed.into());
    }
}

fn head(text: &[u8]) -> Result<Certified, Defect> {
    let Head { format, model, operations, initial } = parse(text)?;
    if format != FORMAT {
        return Err(Defect::UnknownVersion(format.to_string()));
    }
    let model =
        model.parse().map_err(|unknown: crate::model::UnknownModel| Defect::Syntax(unknown.to_string()))?;
    Ok(Certified { model, operations, initial, starts: Starts::new(), certificates: Vec::new() })
}

fn parse<'a, T: Deserialize<'a>>(text: &'a [u8]) -> Result<T, Defect> {
    serde_json::from_slice(text).map_err(|error| {
        let text = error.to_string();
        let reason = one_line(text.split(" at line ").next().unwrap_or_default());
        Defect::Syntax(format!("not a line of a certificate: {reason} at column {}", error.column()))
    })
}

fn error(file: &str, line: u64, defect: Defect) -> HistoryError {
    HistoryError { file: file.to_owned(), line: Some(line), defect }
}

impl From<&Certificate> for Line {
    fn from(certificate: &Certificate) -> Self {
        let numbers = |ids: &[OperationId]| ids.iter().map(|id| id.0).collect();
        Self {
            key: certificate.key.clone(),
            starts: Starts::new(),
            order: numbers(&certificate.order),
            left_out: numbers(&certificate.left_out),
        }
    }
}

impl From<Line> for Certificate {
    fn from(line: Line) -> Self {
        let ids = |numbers: Vec<u32>| numbers.into_iter().map(OperationId).collect();
        Self { key: line.key, order: ids(line.order), left_out: ids(line.left_out) }
    }
}
