//! Append-only lists. Every token is unique, so a read shows which appends took effect, how often, and in which order.

use contract::Object;
use histories::{ExactlyOnce, Function, ModelName};
use serde_json::json;

use super::definition::{Attempt, Definition, of_model};
use super::elements::{Elements, ReadOp};
use super::register::REGISTER;
use crate::workload::coverage::Situation;

pub(super) const APPEND: Definition = Definition {
    description: "unique tokens appended to lists that are read whole; judged for linearizability and exactly-once",
    object: Object::List,
    model: ModelName::Append,
    functions: &[Function::Read, Function::Append],
    situations: &[Situation::ReadBack],
    checkers: |criteria| of_model(criteria, Some(Box::new(ExactlyOnce))),
    generator: |settings, rng| OPERATIONS.load(&settings.params(), rng),
    last_write: Attempt::text(Function::Append),
    ..REGISTER
};

const OPERATIONS: Elements = Elements {
    add: Function::Append,
    look: Some(ReadOp { f: Function::Read, percent: 10 }),
    element: |number| json!(format!("t{number}")),
};
