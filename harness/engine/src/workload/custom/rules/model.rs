//! The rule `model`: the operations are those of a known kind of object, and are linearizable.

use std::collections::BTreeMap;

use histories::history::{Builder, Ending, Operation, PRECONDITION_FAILED};
use histories::journal::Index;
use histories::{Checker, Function, History, Limits, Linearizable, ModelName, Outcome, Verdict};
use nemesis_policy::UnknownName;
use record::results::Gap;
use serde_json::Value;

use crate::workload::coverage::Situation;
use crate::workload::custom::amount::Amount;
use crate::workload::custom::answered::name;
use crate::workload::custom::identity::{Identity, look_up};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Edge {
    Call,
    End,
}

/// Turns the operations of a workload into those of a model.
struct Translation<'a> {
    model: ModelName,
    history: &'a History,
    /// All calls and ends, in chronological order.
    events: Vec<(Operation<'a>, Edge)>,
    /// The values in arguments. An answer may spell them in another way.
    sent: BTreeMap<Identity, Value>,
}

pub(super) fn check(model: ModelName, history: &History, limits: &Limits<'_>) -> Verdict {
    let translation = Translation::new(model, history);
    let mut verdict = match translation.history() {
        Ok(translated) => Linearizable::new(model).check(&translated, limits).verdict,
        Err(reason) => Verdict::Unknown(reason),
    };
    if let Verdict::Invalid(anomalies) = &mut verdict {
        let named = anomalies.iter_mut().flat_map(|anomaly| &mut anomaly.ops);
        named.for_each(|index: &mut Index| *index = translation.events[index.0 as usize].0.index);
    }
    verdict
}

/// What the built-in workload of the same model would miss in the history.
pub(super) fn gaps(model: ModelName, history: &History) -> Vec<Gap> {
    let Ok(translated) = Translation::new(model, history).history() else { return Vec::new() };
    let is_lock = model.functions().contains(&Function::Acquire);
    let mut situations = vec![if is_lock { Situation::ContendedLock } else { Situation::ReadBack }];
    if translated.operations().iter().any(|operation| operation.f == Function::Cas) {
        situations.push(Situation::RefusedCas);
    }
    situations.into_iter().filter_map(|situation| situation.gap_in(&translated)).collect()
}

/// The operation of `model` with this name.
pub(in crate::workload::custom) fn function(model: ModelName, name: &str) -> Result<Function, UnknownName> {
    let functions = || model.functions().iter().copied();
    let unknown = || UnknownName::new("operation of the model", name, functions().map(|f| f.to_string()));
    functions().find(|f| f.name() == name).ok_or_else(unknown)
}

impl<'a> Translation<'a> {
    fn new(model: ModelName, history: &'a History) -> Self {
        let operations = || history.operations().iter();
        let calls = operations().map(|operation| (operation.call, operation, Edge::Call));
        let ends = operations().filter_map(|operation| Some((operation.completed?, operation, Edge::End)));
        let mut events: Vec<_> = calls.chain(ends).collect();
        events.sort_by_key(|(time, operation, edge)| (*time, operation.index, *edge));
        let events = events.into_iter().map(|(_, operation, edge)| (operation, edge)).collect();

        let mut sent = BTreeMap::new();
        for operation in operations() {
            let (_, argument) = keyed(history.values().json(operation.value));
            for value in argument.as_array().into_iter().flatten().chain([&argument]) {
                sent.entry(Identity::of(value)).or_insert_with(|| value.clone());
            }
        }
        Self { model, history, events, sent }
    }

    /// `Err` says why an operation is not one of the model.
    fn history(&self) -> Result<History, String> {
        let mut builder = Builder::new(self.history.clock());
        for (operation, edge) in &self.events {
            let f = function(self.model, name(operation)).map_err(|error| error.to_string())?;
            let (key, argument) = keyed(self.history.values().json(operation.value));
            let process = operation.process.0;
            let added = match (edge, operation.completed) {
                (Edge::End, Some(end)) => {
                    builder.complete_with(end, process, self.outcome(f, operation, argument))
                }
                _ => builder.invoke_with(operation.call, process, f, &key, self.as_sent(argument)),
            };
            added.map_err(|defect| defect.to_string())?;
        }
        Ok(builder.finish())
    }

    fn outcome(&self, f: Function, operation: &Operation<'_>, argument: Value) -> Outcome {
        let answer = match operation.ending {
            Ending::Ok(answer) => self.history.values().json(answer),
            Ending::Fail { error, .. } => return Outcome::Fail { error: error.to_owned(), saw: None },
            Ending::Info { error } => return Outcome::Info { error: error.to_owned() },
            Ending::Unfinished => unreachable!("it has no end"),
        };
        if contract::client::is_conditional(f) && answer == Value::Bool(false) {
            Outcome::Fail { error: PRECONDITION_FAILED.to_owned(), saw: None }
        } else if f.has_answer() || self.model == ModelName::FencedLock {
            Outcome::Ok(self.as_sent(answer))
        } else {
            Outcome::Ok(self.as_sent(argument))
        }
    }

    /// `value` in the spelling in which clients first sent it. Counters and fencing tokens are integers that nobody sent.
    fn as_sent(&self, value: Value) -> Value {
        if matches!(self.model, ModelName::Counter | ModelName::FencedLock) {
            return Amount::of(&value).and_then(|amount| amount.as_integer()).map_or(value, Value::from);
        }
        match (look_up(&self.sent, &value), value) {
            // The answers of `contains` and the texts of a string are no values that were sent.
            (_, value @ Value::Bool(_)) => value,
            (_, value) if self.model == ModelName::Kv => value,
            (_, Value::Array(items)) => items.into_iter().map(|item| self.as_sent(item)).collect(),
            (Some((_, sent)), _) => sent.clone(),
            (None, value) => value,
        }
    }
}

/// The object and the value of an argument such as `{"key": "a", "value": 7}`. Without a key there is one object.
fn keyed(argument: Value) -> (String, Value) {
    match argument.get("key") {
        Some(Value::String(key)) => (key.clone(), argument["value"].clone()),
        Some(key) => (key.to_string(), argument["value"].clone()),
        None => (String::new(), argument),
    }
}
