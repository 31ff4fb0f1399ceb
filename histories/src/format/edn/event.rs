//! Reads an event from a map of EDN.

use std::collections::BTreeSet;

use serde_json::Value;

use super::clients::Clients;
use super::custom::CustomEvent;
use super::error::reason;
use super::form::Form;
use crate::bank::TRANSFER;
use crate::history::builder::ClientEvent;
use crate::history::builder::pairs::Named;
use crate::history::time_unit::{WrittenTime, bad_time};
use crate::history::{Builder, Defect, Time};
use crate::journal::{Edge, Index, Nemesis};
use crate::micro_op::{Kind, is_deletion};
use crate::op::{Function, Key, Process};
use crate::values::{Item, Values};

/// The known fields of an event.
#[derive(Debug, Default)]
pub(super) struct Raw<'a> {
    pub(super) index: Option<u64>,
    pub(super) time: Option<WrittenTime>,
    /// Whether the time is -1, which `jepsen.history` writes for one that is missing.
    pub(super) is_timeless: bool,
    edge: Option<&'a Form<'a>>,
    pub(super) f: Option<&'a Form<'a>>,
    process: Option<&'a Form<'a>>,
    value: Option<&'a Form<'a>>,
    key: Option<&'a Form<'a>>,
    error: Option<&'a Form<'a>>,
    saw: Option<&'a Form<'a>>,
    is_final: bool,
    fields: &'a [(Form<'a>, Form<'a>)],
    /// Whether it has a field that means nothing here.
    has_other_fields: bool,
}

/// What the name of an operation says beside its function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variant {
    Usual,
    Transfer,
    Deletion,
}

/// Whether the file has an invocation, or it is made from its completion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Call {
    Recorded,
    Missing,
}

/// The number, time and line of an event.
#[derive(Debug, Clone, Copy)]
pub(in crate::format) struct Position {
    pub(in crate::format) index: u64,
    pub(in crate::format) time: u64,
    pub(in crate::format) line: u64,
}

pub(super) const FIELDS: [&str; 9] =
    ["index", "time", "type", "f", "process", "value", "key", "error", "saw"];

impl Form<'_> {
    /// The names of the fields that mean nothing in an event.
    pub(super) fn unknown_fields(&self) -> impl Iterator<Item = &str> {
        let fields = if let Self::Map(fields) = self { &fields[..] } else { &[] };
        fields
            .iter()
            .filter_map(|(name, _)| match name {
                Self::Keyword(name) => Some(*name),
                Self::Text(name) => Some(name.as_ref()),
                _ => None,
            })
            .filter(|name| !FIELDS.contains(name))
    }
}

impl<'a> Raw<'a> {
    pub(super) fn of(fields: &'a [(Form<'a>, Form<'a>)]) -> Result<Self, Defect> {
        let mut raw = Self { fields, ..Self::default() };
        for (name, value) in fields {
            let (Form::Keyword(_) | Form::Text(_)) = name else { continue };
            match &*name.text() {
                "index" | "time" if *value == Form::Nil => {}
                "index" if *value == Form::Int(-1) => {}
                "index" => raw.index = Some(whole_number(value, "index")?),
                "time" if *value == Form::Int(-1) => raw.is_timeless = true,
                "time" => raw.time = Some(time(value)?),
                "type" => raw.edge = Some(value),
                "f" => raw.f = Some(value),
                "process" => raw.process = Some(value),
                "value" => raw.value = Some(value),
                "key" => raw.key = Some(value),
                "error" => raw.error = Some(value),
                "saw" => raw.saw = Some(value),
                "final?" => raw.is_final = *value == Form::Bool(true),
                // Jepsen's tests add their own fields.
                _ => raw.has_other_fields = true,
            }
        }
        Ok(raw)
    }

    /// Whether the map is an event at all.
    pub(super) const fn is_event(&self) -> bool {
        self.f.is_some() && self.process.is_some()
    }

    /// Whether it is a transaction or a transfer, by its name or its value.
    pub(super) fn is_transaction(&self) -> bool {
        let is_named = self.f.is_some_and(|f| [Function::Txn.name(), TRANSFER].contains(&name(&f.text())));
        is_named || self.value.is_some_and(has_accesses)
    }

    /// The name of the operation, unless the event is one of the nemesis.
    pub(super) fn operation_name(&self) -> Option<&'a str> {
        let word = |form: &'a Form<'a>| match form {
            Form::Keyword(word) | Form::Symbol(word) => Some(*word),
            Form::Text(word) => Some(name(word)),
            _ => None,
        };
        if self.process.and_then(word) == Some(NEMESIS) { None } else { self.f.and_then(word) }
    }

    /// Whether the operation has one of these `names`, or is a transaction whose first micro-operation has.
    pub(super) fn is_among(&self, names: &BTreeSet<String>) -> bool {
        let Some(f) = self.operation_name() else { return false };
        if f != Function::Txn.name() {
            return names.contains(f);
        }
        let Some(Form::Sequence(micro_ops)) = self.value else { return false };
        let Some(Form::Sequence(first)) = micro_ops.first() else { return false };
        first.first().is_some_and(|f| names.contains(name(&f.text())))
    }

    pub(super) fn enter(
        self,
        builder: &mut Builder,
        clients: &mut Clients,
        position: Position,
    ) -> Result<(), Defect> {
        let Some(process) = self.client(builder, clients)? else {
            let f = self.f.ok_or(Defect::MissingField("f"))?.text();
            return builder.nemesis(Index(position.index), Time(position.time), self.nemesis(&f));
        };
        let edge = self.edge()?;
        // The mark may be on either event, and the operation is open only between them.
        if self.is_final {
            builder.mark_final(process);
        }
        if builder.is_custom() {
            self.enter_custom(builder, process, edge, position)?;
        } else {
            self.enter_function(builder, process, edge, position)?;
        }
        if self.is_final {
            builder.mark_final(process);
        }
        Ok(())
    }

    fn enter_custom(
        &self,
        builder: &mut Builder,
        process: Process,
        edge: Edge,
        position: Position,
    ) -> Result<(), Defect> {
        let f = self.f.ok_or(Defect::MissingField("f"))?.text();
        let value = self.value.unwrap_or(&Form::Nil);
        CustomEvent { process, edge, name: name(&f), value, error: self.reason(), fields: self.fields }
            .record(builder, position)
    }

    fn enter_function(
        &self,
        builder: &mut Builder,
        process: Process,
        edge: Edge,
        position: Position,
    ) -> Result<(), Defect> {
        let open = if edge == Edge::Invoke { None } else { builder.open_f(process) };
        let (f, variant) = self.function(builder, open)?;
        if edge != Edge::Invoke && open.is_none() {
            let mut call = self.event(builder, (process, Edge::Invoke, f, variant), position, Call::Missing);
            if f.takes_no_argument() {
                call.value = Item::NULL;
            }
            builder.record_missing_call(call)?;
            if self.is_final {
                builder.mark_final(process);
            }
        }
        let event = self.event(builder, (process, edge, f, variant), position, Call::Recorded);
        builder.record(event)
    }

    fn reason(&self) -> Option<String> {
        self.error.filter(|error| **error != Form::Nil).map(reason)
    }

    fn edge(&self) -> Result<Edge, Defect> {
        let edge = self.edge.ok_or(Defect::MissingField("type"))?.text();
        Edge::named(name(&edge)).ok_or_else(|| Defect::UnknownType(edge.into_owned()))
    }

    /// The process of the event; `None` for the nemesis.
    fn client(&self, builder: &Builder, clients: &mut Clients) -> Result<Option<Process>, Defect> {
        if self.f.is_none() && self.process.is_none() && !self.is_transaction() {
            return Err(Defect::MissingField("f"));
        }
        let is_transaction = self.is_transaction() || builder.has_transactions();
        Ok(Some(match self.process {
            Some(Form::Int(number)) => Process(u64::try_from(*number).map_err(|_| BAD_PROCESS)?),
            Some(Form::Large(number)) => Process(*number),
            // Some programs write every field of JSON as a string.
            Some(Form::Text(text)) if text.parse::<u64>().is_ok() => {
                Process(text.parse().map_err(|_| BAD_PROCESS)?)
            }
            Some(client @ (Form::Keyword(_) | Form::Symbol(_) | Form::Text(_))) => {
                let client = client.text();
                let is_info = self.edge.is_none_or(|edge| name(&edge.text()) == "info");
                let is_known = clients.find(&client).is_some() || self.value.is_some_and(has_accesses);
                // The nemesis has no completions.
                if name(&client) == NEMESIS || is_info && !is_known {
                    return Ok(None);
                }
                clients.named(&client)
            }
            // Another field may be the process, and the other events may have one.
            None if !is_transaction
                && (self.has_other_fields || clients.names.len() < builder.operations()) =>
            {
                return Err(Defect::MissingField("process"));
            }
            None if self.edge()? == Edge::Invoke => clients.invoke(self.shape()),
            None => clients.complete(&self.shape()),
            Some(_) => return Err(BAD_PROCESS),
        }))
    }

    /// What an invocation and its completion have in common: everything but the answers of reads.
    fn shape(&self) -> String {
        let f = self.f.map(Form::text).unwrap_or_default();
        match self.value {
            Some(value @ Form::Sequence(accesses)) if has_accesses(value) => {
                let without_answer = |access: &Form<'_>| match access {
                    Form::Sequence(parts) if kind(access) == Some(Kind::Read) => parts[1].json(),
                    _ => access.json(),
                };
                accesses.iter().map(without_answer).collect::<Value>().to_string()
            }
            Some(value) if !Function::named(name(&f)).is_some_and(Function::takes_no_argument) => {
                format!("{f} {}", value.json())
            }
            _ => f.into_owned(),
        }
    }

    /// The function of an event that completes the operation `open`, or none.
    fn function(&self, builder: &mut Builder, open: Option<Function>) -> Result<(Function, Variant), Defect> {
        let value = self.value.unwrap_or(&Form::Nil);
        let has_accesses =
            has_accesses(value) || pair(Function::Txn, value).is_some_and(|(_, inner)| inner.has_accesses());
        // elle-cli's histories have only transactions, and no `:f`.
        let is_transaction = has_accesses || open == Some(Function::Txn);
        let Some(f) = self.f.map(Form::text) else {
            let is_list = matches!(value, Form::Sequence(accesses) if accesses.iter().all(is_list));
            return if is_transaction || is_list {
                Ok((Function::Txn, Variant::Usual))
            } else {
                Err(Defect::MissingField("f"))
            };
        };
        let function = match (Function::named(name(&f)), name(&f)) {
            (Some(function @ (Function::Read | Function::Write)), _) if has_accesses => {
                builder.note_renamed_transaction();
                function
            }
            (Some(function), _) => function,
            (None, TRANSFER) => {
                builder.note_transfer();
                return Ok((Function::Txn, Variant::Transfer));
            }
            (None, _) if is_transaction => Function::Txn,
            (None, "read-init") => {
                builder.note_causal_test();
                Function::Read
            }
            (None, "r") => Function::Read,
            (None, "w") => Function::Write,
            (None, other) if is_deletion(other) && (open.is_some() || self.names_no_element()) => {
                builder.note_deletion();
                return Ok((Function::Write, Variant::Deletion));
            }
            (None, _) => return Err(Defect::UnknownFunction(f.into_owned())),
        };
        Ok((function, Variant::Usual))
    }

    /// Whether the value is nil, perhaps after a key. Any other value of a deletion could be a key as well as an element of a set.
    fn names_no_element(&self) -> bool {
        match self.value {
            None | Some(Form::Nil) => true,
            Some(Form::Sequence(pair)) => matches!(pair[..], [_, Form::Nil]),
            Some(_) => false,
        }
    }

    fn event(
        &self,
        builder: &mut Builder,
        (process, edge, f, variant): (Process, Edge, Function, Variant),
        position: Position,
        call: Call,
    ) -> ClientEvent {
        let value = self.value.unwrap_or(&Form::Nil);
        // The answer of a read may be a list of two elements.
        let may_be_pair = call == Call::Recorded || !f.takes_no_argument() || builder.reads_have_keys();
        let mut parsed = match variant {
            Variant::Transfer => {
                KeyAndValue { key: Some(Key::from(TRANSFER)), is_named: true, ..KeyAndValue::plain(value) }
            }
            _ if !may_be_pair && self.key.is_none() => KeyAndValue::plain(value),
            Variant::Usual | Variant::Deletion => self.key_and_value(edge, f, builder.paired_key(process)),
        };
        if variant == Variant::Deletion {
            parsed.value = Argument::Whole(&Form::Nil);
        }
        let values = builder.values_mut();
        let named = match parsed.before {
            Some(form) if edge == Edge::Invoke => Named::Before(form.symbol(values)),
            _ if parsed.is_named => Named::Said,
            _ => Named::Apart,
        };
        ClientEvent {
            index: Index(position.index),
            t: Time(position.time),
            line: position.line,
            process,
            edge,
            f,
            key: parsed.key,
            named,
            value: parsed.value.item(values),
            error: self.reason(),
            saw: self.saw.map(|saw| saw.item(values)),
        }
    }

    fn nemesis(&self, f: &str) -> Nemesis {
        let value = self.value.map_or(Value::Null, Form::json);
        let fields = [("f", Value::from(f)), ("value", value)];
        let fields = fields.map(|(name, value)| (name.to_owned(), value)).into_iter().collect();
        Nemesis { f: f.to_owned(), fields }
    }

    /// The key and the value. The invocation shows whether they form a pair.
    fn key_and_value(&self, edge: Edge, f: Function, open_key: Option<Key>) -> KeyAndValue<'a> {
        let value = self.value.unwrap_or(&Form::Nil);
        if let Some(key) = self.key {
            // An explicit nil means that the value is not a pair with a key.
            let key = (*key != Form::Nil).then(|| Key::from(&*key.text()));
            return KeyAndValue { key, is_named: true, ..KeyAndValue::plain(value) };
        }
        let pair = pair(f, value);
        if edge == Edge::Invoke {
            let Some((before, value)) = pair else { return KeyAndValue::plain(value) };
            let key = Key::from(&*before.text());
            return KeyAndValue { key: Some(key), is_named: false, before: Some(before), value };
        }
        let is_same = |before: &Form<'_>| open_key.as_ref().is_some_and(|key| *before.text() == *key.0);
        let value = match pair {
            Some((before, value)) if is_same(before) => value,
            _ => Argument::Whole(value),
        };
        KeyAndValue { key: open_key, is_named: false, before: None, value }
    }
}

/// The key and the value of an event.
#[derive(Debug, Clone)]
struct KeyAndValue<'a> {
    key: Option<Key>,
    /// Whether the key stands apart from the value, even if there is none.
    is_named: bool,
    /// The key, if it stands before the value.
    before: Option<&'a Form<'a>>,
    value: Argument<'a>,
}

/// What follows the key.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Argument<'a> {
    Whole(&'a Form<'a>),
    /// The old and the new value, as in `[key old new]`.
    Pair(&'a [Form<'a>]),
}

impl<'a> KeyAndValue<'a> {
    const fn plain(value: &'a Form<'a>) -> Self {
        Self { key: None, is_named: false, before: None, value: Argument::Whole(value) }
    }
}

impl Argument<'_> {
    fn has_accesses(self) -> bool {
        matches!(self, Self::Whole(form) if has_accesses(form))
    }

    fn item(self, values: &mut Values) -> Item {
        match self {
            Self::Whole(form) => form.item(values),
            Self::Pair(forms) => Form::list(forms, values),
        }
    }
}

/// The key and the value of an invocation, if it is such a pair.
fn pair<'a>(f: Function, value: &'a Form<'a>) -> Option<(&'a Form<'a>, Argument<'a>)> {
    let Form::Sequence(items) = value else { return None };
    match (f, &items[..]) {
        (Function::Txn, [Form::Sequence(_), ..]) => None,
        (Function::Read | Function::Write, _) if has_accesses(value) => None,
        (Function::Cas, [key, _, _]) => Some((key, Argument::Pair(&items[1..]))),
        // The argument of a compare-and-set is also a pair, but of two plain values.
        (Function::Cas, [key, inner @ (Form::Sequence(_) | Form::Nil)]) => {
            Some((key, Argument::Whole(inner)))
        }
        (Function::Cas, _) => None,
        (_, [key, inner]) => Some((key, Argument::Whole(inner))),
        _ => None,
    }
}

/// A name without the colon that JSON keeps if it was made from EDN.
fn name(text: &str) -> &str {
    text.strip_prefix(':').unwrap_or(text)
}

/// Whether `form` is a list of at least one access.
fn has_accesses(form: &Form<'_>) -> bool {
    matches!(form, Form::Sequence(accesses) if !accesses.is_empty() && accesses.iter().all(|access| kind(access).is_some()))
}

/// The kind of the access that `form` is.
fn kind(form: &Form<'_>) -> Option<Kind> {
    let Form::Sequence(parts) = form else { return None };
    let [f @ (Form::Keyword(_) | Form::Symbol(_) | Form::Text(_)), _, ..] = &parts[..] else { return None };
    Kind::named(name(&f.text()))
}

const fn is_list(form: &Form<'_>) -> bool {
    matches!(form, Form::Sequence(_))
}

const NEMESIS: &str = "nemesis";

const BAD_PROCESS: Defect =
    Defect::BadField { field: "process", expected: "a non-negative integer, a keyword or a string" };

fn time(form: &Form<'_>) -> Result<WrittenTime, Defect> {
    match form {
        // Unlike `Display`, this keeps the fraction of 2.0.
        Form::Float(seconds) => WrittenTime::parse(&format!("{seconds:?}"), "time"),
        Form::Notation(seconds) => WrittenTime::parse(seconds.trim_end_matches('M'), "time"),
        _ => whole_number(form, "time").map(WrittenTime::Integer).map_err(|_| bad_time("time")),
    }
}

fn whole_number(form: &Form<'_>, field: &'static str) -> Result<u64, Defect> {
    match form {
        Form::Int(number) => u64::try_from(*number).ok(),
        Form::Large(number) => Some(*number),
        _ => None,
    }
    .ok_or(Defect::BadField { field, expected: "a non-negative integer" })
}
