//! A number with additions and reads. It starts as 0. Jepsen calls an increment `add`.

use std::collections::BTreeSet;

use super::searchable::{Effect, Reading, ReadsHistory, Searchable};
use super::{Mismatch, ModelName, change};
use crate::history::Operation;
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counter;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum CounterOp {
    Inc(i64),
    Read(i64),
    /// An addition of an unknown amount.
    IncUnknown,
}

/// Maximum number of states from which a proof starts.
const ANY_STATES_MAX: usize = 4096;

impl Counter {
    /// An increment without an amount is by 1.
    fn interpret(operation: &Operation, values: &Values) -> Result<Reading<CounterOp>, Mismatch> {
        let needs = |what: &str| ModelName::Counter.mismatch(operation, format!("needs {what}"));
        match (operation.f, operation.value, operation.answer().copied()) {
            (Function::Inc | Function::Add, Datum::NULL, _) => Ok(change(operation, CounterOp::Inc(1))),
            (Function::Inc | Function::Add, Datum::One(Symbol::UNKNOWN), _) => {
                Ok(change(operation, CounterOp::IncUnknown))
            }
            (Function::Inc | Function::Add, Datum::One(amount), _) => values
                .int(amount)
                .map(|amount| change(operation, CounterOp::Inc(amount)))
                .ok_or_else(|| needs("an integer in an increment")),
            (Function::Inc | Function::Add, Datum::Many(_), _) => Err(needs("an integer in an increment")),
            (Function::Read, _, None) => Ok(Reading::Nothing),
            // A counter that does not exist yet.
            (Function::Read, _, Some(Datum::NULL)) => Ok(Reading::Must(CounterOp::Read(0))),
            (Function::Read, _, Some(Datum::One(value))) => values
                .int(value)
                .map(|value| Reading::Must(CounterOp::Read(value)))
                .ok_or_else(|| needs("an integer from a `read`")),
            (Function::Read, _, Some(_)) => Err(needs("an integer from a `read`")),
            _ => Err(ModelName::Counter.does_not_support(operation)),
        }
    }
}

impl ReadsHistory for Counter {
    fn read(&mut self, operation: &Operation, values: &Values) -> Result<Reading<CounterOp>, Mismatch> {
        Self::interpret(operation, values)
    }
}

impl Searchable for Counter {
    /// Wide enough for the sum of all amounts.
    type State = i128;
    type Op = CounterOp;

    fn init(&self) -> i128 {
        0
    }

    fn step(&mut self, state: i128, op: CounterOp) -> Option<i128> {
        match op {
            CounterOp::Inc(amount) => Some(state + i128::from(amount)),
            CounterOp::Read(value) => (state == i128::from(value)).then_some(state),
            CounterOp::IncUnknown => unreachable!("`UnknownValueModel` handles such counters"),
        }
    }

    fn effect(&self, op: CounterOp) -> Effect {
        match op {
            CounterOp::Inc(_) | CounterOp::IncUnknown => Effect::Always,
            CounterOp::Read(_) => Effect::ReadOnly,
        }
    }

    /// The answers of reads, minus what can have been added before.
    fn any_state(&mut self, ops: &[CounterOp]) -> Option<Vec<i128>> {
        let mut states = BTreeSet::from([0]);
        states.extend(ops.iter().filter_map(|op| match *op {
            CounterOp::Read(value) => Some(i128::from(value)),
            CounterOp::Inc(_) | CounterOp::IncUnknown => None,
        }));
        for op in ops {
            let CounterOp::Inc(amount) = *op else { continue };
            let before: Vec<i128> = states.iter().map(|state| state - i128::from(amount)).collect();
            states.extend(before);
            if states.len() > ANY_STATES_MAX {
                return None;
            }
        }
        Some(states.into_iter().collect())
    }

    fn show(&self, state: i128, _: &Values) -> String {
        state.to_string()
    }
}
