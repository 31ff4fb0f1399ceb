//! Sets. Every element is unique, so a read shows whether it was lost.

use contract::Object;
use histories::{Function, ModelName};
use serde_json::Value;

use super::definition::{Attempt, Definition};
use super::elements::{Elements, ReadOp};
use super::register::REGISTER;
use crate::workload::coverage::Situation;

pub(super) const SET: Definition = Definition {
    description: "unique numbers added to sets that are read whole; judged for linearizability",
    object: Object::Set,
    model: ModelName::Set,
    functions: &[Function::Read, Function::Add],
    situations: &[Situation::ReadBack],
    generator: |settings, rng| OPERATIONS.load(&settings.params(), rng),
    last_write: Attempt::number(Function::Add),
    ..REGISTER
};

const OPERATIONS: Elements = Elements {
    add: Function::Add,
    look: Some(ReadOp { f: Function::Read, percent: 10 }),
    element: Value::from,
};
