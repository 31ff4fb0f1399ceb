//! Reads an event as part of an operation of a custom workload. Its values are what a client would have sent as JSON.

use serde_json::{Map, Value};

use super::event::{FIELDS, Position};
use super::form::Form;
use crate::history::builder::ClientEvent;
use crate::history::builder::pairs::Named;
use crate::history::{Builder, Defect, Time};
use crate::journal::{Edge, Index};
use crate::op::{Function, Key, Process};

/// Maelstrom's operation whose completion holds the whole reply, and the field of the reply that has the answer.
const ECHO: &str = "echo";

/// An event of a client.
pub(super) struct CustomEvent<'a> {
    pub(super) process: Process,
    pub(super) edge: Edge,
    pub(super) name: &'a str,
    pub(super) value: &'a Form<'a>,
    pub(super) error: Option<String>,
    /// All its fields.
    pub(super) fields: &'a [(Form<'a>, Form<'a>)],
}

impl CustomEvent<'_> {
    pub(super) fn record(self, builder: &mut Builder, position: Position) -> Result<(), Defect> {
        let value = json(self.value);
        let fields = self.added_fields();
        match self.edge {
            Edge::Invoke => {
                let process = self.process;
                self.record_with(&value, builder, position)?;
                builder.annotate(process, fields, None);
                Ok(())
            }
            Edge::Ok => {
                let answer = self.answer(value, builder);
                builder.annotate(self.process, fields, None);
                self.record_with(&answer, builder, position)
            }
            Edge::Fail | Edge::Info => {
                let is_new = !value.is_null() && builder.open_argument(self.process).as_ref() != Some(&value);
                builder.annotate(self.process, fields, is_new.then_some(value));
                self.record_with(&Value::Null, builder, position)
            }
        }
    }

    fn record_with(self, value: &Value, builder: &mut Builder, position: Position) -> Result<(), Defect> {
        let event = ClientEvent {
            index: Index(position.index),
            t: Time(position.time),
            line: position.line,
            process: self.process,
            edge: self.edge,
            f: Function::Txn,
            key: Some(Key::from(self.name)),
            named: Named::Said,
            value: builder.values_mut().intern_item(value),
            error: self.error,
            saw: None,
        };
        builder.record(event)
    }

    /// The answer in the `value` of a completion.
    fn answer(&self, value: Value, builder: &Builder) -> Value {
        let is_reply = self.name == ECHO
            && value.get(ECHO).is_some()
            && builder.open_argument(self.process).as_ref() != Some(&value);
        if is_reply { value[ECHO].clone() } else { value }
    }

    fn added_fields(&self) -> Map<String, Value> {
        let fields = self.fields.iter().map(|(name, value)| (name.text(), value));
        let added = fields.filter(|(name, _)| !FIELDS.contains(&&**name));
        added.map(|(name, value)| (name.into_owned(), json(value))).collect()
    }
}

/// `form` as JSON, with each keyword as the string of its name.
fn json(form: &Form<'_>) -> Value {
    match form {
        Form::Keyword(name) => Value::from(*name),
        Form::Sequence(items) => items.iter().map(json).collect(),
        Form::Map(pairs) => {
            Value::Object(pairs.iter().map(|(key, value)| (key.text().into_owned(), json(value))).collect())
        }
        scalar => scalar.json(),
    }
}
