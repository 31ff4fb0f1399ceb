//! A stack. It starts empty. A `pop` that returns null, or is refused with `precondition-failed`, found it empty.

use super::from_history::{CallData, FromHistory};
use super::searchable::Reading;
use super::{Mismatch, ModelName, change, is_refusal};
use crate::check::Model;
use crate::history::Operation;
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

pub(crate) struct Stack;

#[derive(Debug, PartialEq)]
pub(crate) enum StackCall {
    Push(Symbol),
    Pop,
}

impl Model for Stack {
    type Input = StackCall;
    /// The value that a `pop` returned; null if the stack was empty.
    type Output = Symbol;
    type State = Vec<Symbol>;

    fn init(&self) -> Vec<Symbol> {
        Vec::new()
    }

    fn step(&self, stack: &mut Vec<Symbol>, call: &StackCall, popped: Option<&Symbol>) -> bool {
        match call {
            StackCall::Push(value) => {
                stack.push(*value);
                true
            }
            StackCall::Pop => {
                let top = stack.pop().unwrap_or(Symbol::NULL);
                popped.is_none_or(|&popped| popped == top)
            }
        }
    }

    fn heap_bytes(&self, stack: &Vec<Symbol>) -> usize {
        stack.capacity() * size_of::<Symbol>()
    }
}

impl FromHistory for Stack {
    fn read(&self, operation: &Operation<'_>, _: &Values) -> Result<Reading<CallData<Self>>, Mismatch> {
        let needs = |what: &str| ModelName::Stack.mismatch(operation, format!("needs {what}"));
        match (operation.f, operation.value, operation.answer().copied()) {
            (Function::Push, Datum::One(value), _) if value != Symbol::NULL => {
                Ok(change(operation, (StackCall::Push(value), None)))
            }
            (Function::Push, ..) => Err(needs("one value in a `push`")),
            (Function::Pop, _, None) if is_refusal(operation) => {
                Ok(Reading::Must((StackCall::Pop, Some(Symbol::NULL))))
            }
            (Function::Pop, _, None) => Ok(change(operation, (StackCall::Pop, None))),
            (Function::Pop, _, Some(Datum::One(value))) => Ok(Reading::Must((StackCall::Pop, Some(value)))),
            (Function::Pop, _, Some(Datum::Many(_))) => Err(needs("one value from a `pop`")),
            _ => Err(ModelName::Stack.does_not_support(operation)),
        }
    }
}
