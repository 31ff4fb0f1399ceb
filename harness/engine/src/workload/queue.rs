//! Queues. Every element is unique, so a check can tell whether it was lost or delivered twice.

use contract::Object;
use histories::promise::Consistency;
use histories::{Function, ModelName};
use serde_json::Value;

use super::definition::{Attempt, Definition, Recovered};
use super::elements::{Elements, ReadOp};
use super::register::REGISTER;
use crate::workload::checkers::queue_checker;
use crate::workload::coverage::Situation;

pub(super) const QUEUE: Definition = Definition {
    description: "enqueues and dequeues of unique numbers; judged for linearizability",
    object: Object::Queue,
    model: ModelName::FifoQueue,
    functions: &[Function::Enqueue, Function::Dequeue],
    situations: &[Situation::ReadBack],
    can_show: |consistency| consistency == Consistency::Linearizable,
    checkers: |criteria| vec![queue_checker(criteria.delivery)],
    generator: |settings, rng| OPERATIONS.load(&settings.params(), rng),
    last_write: Attempt::number(Function::Enqueue),
    recovered: Recovered::Answers(Function::Dequeue),
    ..REGISTER
};

const OPERATIONS: Elements = Elements {
    add: Function::Enqueue,
    look: Some(ReadOp { f: Function::Dequeue, percent: 50 }),
    element: Value::from,
};
