//! Several registers and lists that transactions read and change together, such as `[["r", "x", null], ["w", "y", 2], ["append", "z", 3]]`.
//! A transaction takes effect at one instant, so that a valid history is strictly serializable.

use std::collections::BTreeMap;

use serde_json::Value;

use super::from_history::{CallData, FromHistory};
use super::searchable::{Effect, Reading};
use super::{Mismatch, ModelName, change};
use crate::check::Model;
use crate::history::{Ending, History, Operation};
use crate::micro_op::{Kind, MicroOp, key_name};
use crate::op::{Function, Key};
use crate::values::{Datum, Symbol, Values};

#[derive(Debug, Clone)]
pub(crate) struct MultiRegister {
    /// The initial value of each register that is not named in `starts`. With `None` the first read decides it.
    initial: Option<Value>,
    starts: BTreeMap<String, Value>,
    /// Whether no transaction has written an unknown value.
    is_known: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Access {
    Read(String),
    /// The value is unknown if it is `None`.
    Write(String, Option<Value>),
    Append(String, Value),
    /// A transaction whose writes are unknown.
    Anything,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Registers {
    /// The registers that were written, or whose value was decided. The value is unknown if it is `None`.
    held: BTreeMap<String, Option<Value>>,
    /// Whether the value is unknown of the others.
    is_open: bool,
}

impl MultiRegister {
    pub(crate) fn of(history: &History) -> Self {
        let values = history.values();
        let starts = history.starts().map(|(name, start)| (name.to_string(), values.get(start))).collect();
        let registers = Self { initial: Some(values.get(history.initial())), starts, is_known: true };
        let is_known = |access: &Access| !matches!(access, Access::Write(_, None) | Access::Anything);
        let mut unknown = history.operations().iter().filter(Operation::is_indeterminate);
        let is_known = unknown.all(|operation| match registers.read(&operation, values) {
            Ok(Reading::May((accesses, _))) => accesses.iter().all(is_known),
            _ => true,
        });
        Self { is_known, ..registers }
    }

    /// Registers that start with any values.
    pub(crate) fn starting_as_read(self) -> Self {
        Self { initial: None, ..self }
    }

    /// The initial values that the answers of transactions in this order show.
    pub(crate) fn starts_in(&self, calls: impl Iterator<Item = CallData<Self>>) -> Vec<(Key, Value)> {
        let mut registers = self.init();
        let mut starts = Vec::new();
        for (accesses, answers) in calls {
            for (index, access) in accesses.iter().enumerate() {
                let answer = answers.as_ref().and_then(|answers| answers.get(index)?.clone());
                if let (Access::Read(name), Some(answer)) = (access, &answer)
                    && !registers.is_open
                    && !registers.held.contains_key(name)
                    && !answer.is_null()
                {
                    starts.push((Key::from(name.as_str()), answer.clone()));
                }
                self.access(&mut registers, access, answer.as_ref());
            }
        }
        starts
    }

    fn start_of(&self, name: &str) -> Option<Value> {
        self.starts.get(name).or(self.initial.as_ref()).cloned()
    }

    /// Whether the register can give this answer.
    fn access(&self, registers: &mut Registers, access: &Access, answer: Option<&Value>) -> bool {
        let (name, change) = match access {
            Access::Anything => {
                *registers = Registers { held: BTreeMap::new(), is_open: true };
                return true;
            }
            Access::Write(name, value) => {
                registers.held.insert(name.clone(), value.clone());
                return true;
            }
            Access::Append(name, value) => (name, Some(value)),
            Access::Read(name) => (name, None),
        };
        // Lists always start empty.
        let nothing = change.map(|_| Value::Null);
        let start = || if registers.is_open { None } else { self.start_of(name).or(nothing) };
        let held = registers.held.get(name).cloned().unwrap_or_else(start);
        let next = match (change, answer, held) {
            (Some(value), _, held) => held.map(|held| appended(held, value)),
            (None, Some(answer), Some(held)) => {
                return held == *answer || is_empty(&held) && is_empty(answer);
            }
            (None, Some(answer), None) => Some(answer.clone()),
            (None, None, _) => return true,
        };
        registers.held.insert(name.clone(), next);
        true
    }
}

/// A list that does not exist yet may be read as null.
fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_array().is_some_and(Vec::is_empty)
}

fn appended(list: Value, value: &Value) -> Value {
    let items = match list {
        Value::Array(items) => items,
        Value::Null => Vec::new(),
        other => vec![other],
    };
    items.into_iter().chain([value.clone()]).collect()
}

impl Model for MultiRegister {
    type Input = Vec<Access>;
    /// The value of each access; `None` for changes.
    type Output = Vec<Option<Value>>;
    type State = Registers;

    fn init(&self) -> Registers {
        Registers { held: BTreeMap::new(), is_open: false }
    }

    fn step(
        &self,
        registers: &mut Registers,
        accesses: &Vec<Access>,
        answers: Option<&Vec<Option<Value>>>,
    ) -> bool {
        accesses.iter().enumerate().all(|(index, access)| {
            let answer = answers.and_then(|answers| answers.get(index)?.as_ref());
            self.access(registers, access, answer)
        })
    }

    fn effect(&self, accesses: &Vec<Access>) -> Effect {
        let is_read = |access: &Access| matches!(access, Access::Read(_));
        // The first read of an unknown value decides it.
        let is_sure = self.initial.is_some() && self.is_known;
        if is_sure && accesses.iter().all(is_read) { Effect::ReadOnly } else { Effect::Conditional }
    }

    fn heap_bytes(&self, registers: &Registers) -> usize {
        registers.held.iter().map(|(name, value)| name.capacity() + size_of_val(value) * 2).sum()
    }
}

impl FromHistory for MultiRegister {
    fn read(&self, operation: &Operation<'_>, values: &Values) -> Result<Reading<CallData<Self>>, Mismatch> {
        if operation.f != Function::Txn {
            return Err(ModelName::MultiRegister.does_not_support(operation));
        }
        // The answer also has the values that the client chose itself.
        let answered = operation.answer().filter(|answer| matches!(answer, Datum::Many(_)));
        let value = *answered.unwrap_or(&operation.value);
        if value == Datum::NULL || value == Datum::One(Symbol::UNKNOWN) {
            return Ok(change(operation, (vec![Access::Anything], None)));
        }
        let is_unknown = !matches!(operation.ending, Ending::Ok(_));
        let mut asked = accesses(operation, value, values)?;
        let is_read = asked.iter().all(|(access, _)| matches!(access, Access::Read(_)));
        if is_unknown && is_read {
            return Ok(Reading::Nothing);
        }
        if is_unknown {
            for (access, _) in &mut asked {
                if let Access::Write(_, value) = access {
                    *value = value.take().filter(|value| !value.is_null());
                }
            }
        }
        let (input, answers): (Vec<Access>, Vec<Option<Value>>) = asked.into_iter().unzip();
        Ok(change(operation, (input, answered.is_some().then_some(answers))))
    }
}

/// The accesses of a transaction, with the value of each read.
fn accesses(
    operation: &Operation<'_>,
    datum: Datum<'_>,
    values: &Values,
) -> Result<Vec<(Access, Option<Value>)>, Mismatch> {
    let reason = "needs a list of accesses such as [\"r\", \"x\", null] in a `txn`, which read (r), write (w) or append";
    let refused = || ModelName::MultiRegister.mismatch(operation, reason.to_owned());
    let Datum::Many(list) = datum else { return Err(refused()) };
    let mut accesses = Vec::with_capacity(list.len());
    for access in list {
        let MicroOp { kind, key, value } = MicroOp::of(values, *access).ok_or_else(refused)?;
        let register = key_name(values, key).into_owned();
        accesses.push(match kind {
            Kind::Read => (Access::Read(register), Some(values.get(value))),
            Kind::Write => (Access::Write(register, Some(values.get(value))), None),
            Kind::Append => (Access::Append(register, values.get(value)), None),
            Kind::Wait => continue,
        });
    }
    Ok(accesses)
}

/// The registers that a transaction writes, with the values as JSON, whether it took effect or not.
pub(crate) fn written(operation: &Operation<'_>, values: &Values) -> Vec<(String, String)> {
    let accesses = accesses(operation, operation.value, values).unwrap_or_default();
    let write = |(access, _)| match access {
        Access::Write(register, Some(value)) => Some((register, value.to_string())),
        _ => None,
    };
    accesses.into_iter().filter_map(write).collect()
}

/// The registers that a transaction has read, with the values as JSON.
pub(crate) fn answered(operation: &Operation<'_>, values: &Values) -> Vec<(String, String)> {
    let answer = operation.answer().map(|answer| accesses(operation, *answer, values).unwrap_or_default());
    let read = |(access, answer): (Access, Option<Value>)| match access {
        Access::Read(register) => Some((register, answer?.to_string())),
        _ => None,
    };
    answer.unwrap_or_default().into_iter().filter_map(read).collect()
}
