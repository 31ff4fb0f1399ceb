//! Counters that grow by one.

use contract::Object;
use histories::promise::Consistency;
use histories::{Function, ModelName};
use serde_json::json;

use super::definition::{Attempt, Definition};
use super::elements::{Elements, ReadOp};
use super::register::REGISTER;
use crate::workload::coverage::Situation;

pub(super) const COUNTER: Definition = Definition {
    description: "increments and reads of counters; judged for linearizability",
    object: Object::Counter,
    model: ModelName::Counter,
    functions: &[Function::Read, Function::Inc],
    situations: &[Situation::ReadBack],
    can_show: |consistency| matches!(consistency, Consistency::Linearizable | Consistency::Eventual),
    generator: |settings, rng| OPERATIONS.load(&settings.params(), rng),
    last_write: Attempt::number(Function::Inc),
    ..REGISTER
};

const OPERATIONS: Elements = Elements {
    add: Function::Inc,
    look: Some(ReadOp { f: Function::Read, percent: 20 }),
    element: |_| json!(1),
};
