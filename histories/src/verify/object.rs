//! Objects that change in place. They are implemented separately from the models, so that an error in a model cannot confirm itself.

use std::collections::VecDeque;

use hashbrown::HashSet;
use rustc_hash::FxBuildHasher;

use crate::check::Model;
use crate::history::{Ending, Operation, PRECONDITION_FAILED};
use crate::model::Mismatch;
use crate::model::from_history::FromHistory;
use crate::model::searchable::Reading;
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

pub(super) trait Object {
    /// Applies `operation`. An error if the object does not support it.
    fn apply(&mut self, operation: &Operation<'_>, values: &Values) -> Result<Applied, Mismatch>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Applied {
    /// The object gives this answer, if there was one.
    Yes,
    /// It would give another answer.
    OtherAnswer,
    /// The operation had no effect and contains no information.
    NoEffect,
}

impl From<bool> for Applied {
    fn from(is_answer: bool) -> Self {
        if is_answer { Self::Yes } else { Self::OtherAnswer }
    }
}

/// The outcome of an operation, in a form for all objects.
#[derive(Debug, Clone, Copy)]
enum Known<'a> {
    Answer(Datum<'a>),
    /// The operation was evaluated and refused; with the state of the object, if known.
    Declined(Option<Datum<'a>>),
    Unknown,
}

impl Known<'_> {
    /// Whether the operation changed the object, if the answer is a truth value and not just the argument.
    fn reported_change(self, argument: Symbol, values: &Values) -> Option<bool> {
        match self {
            Self::Answer(Datum::One(said)) if said == argument => None,
            Self::Answer(Datum::One(said) | Datum::Many(&[_, said])) => values.bool(said),
            Self::Answer(_) | Self::Declined(_) | Self::Unknown => None,
        }
    }
}

/// `None` if the operation had no effect.
fn known<'a>(operation: &Operation<'a>) -> Option<Known<'a>> {
    match operation.ending {
        Ending::Ok(answer) => Some(Known::Answer(answer)),
        Ending::Fail { error, saw } if error == PRECONDITION_FAILED => Some(Known::Declined(saw)),
        Ending::Fail { .. } => None,
        Ending::Info { .. } | Ending::Unfinished => Some(Known::Unknown),
    }
}

/// Starts as null.
#[derive(Debug)]
pub(super) struct Register(pub(super) Symbol);

impl Object for Register {
    fn apply(&mut self, operation: &Operation<'_>, _: &Values) -> Result<Applied, Mismatch> {
        let held = Datum::One(self.0);
        Ok(match (operation.f, known(operation), operation.value) {
            (Function::Read, Some(Known::Answer(answer)), _) => Applied::from(answer == held),
            (Function::Write, Some(Known::Answer(_) | Known::Unknown), Datum::One(value)) => {
                self.0 = value;
                Applied::Yes
            }
            (Function::Cas, Some(Known::Answer(_) | Known::Unknown), Datum::Many(&[old, new])) => {
                let matches = self.0 == old;
                self.0 = if matches { new } else { self.0 };
                Applied::from(matches)
            }
            (Function::Cas, Some(Known::Declined(saw)), Datum::Many(&[old, _])) => {
                Applied::from(self.0 != old && saw.is_none_or(|saw| saw == held))
            }
            _ => Applied::NoEffect,
        })
    }
}

/// Starts empty.
#[derive(Debug, Default)]
pub(super) struct List(Vec<Symbol>);

impl Object for List {
    fn apply(&mut self, operation: &Operation<'_>, _: &Values) -> Result<Applied, Mismatch> {
        Ok(match (operation.f, known(operation), operation.value) {
            (Function::Read, Some(Known::Answer(Datum::Many(tokens))), _) => Applied::from(tokens == self.0),
            (Function::Read, Some(Known::Answer(answer)), _) => {
                Applied::from(answer == Datum::NULL && self.0.is_empty())
            }
            (Function::Append, Some(Known::Answer(_) | Known::Unknown), Datum::One(token)) => {
                self.0.push(token);
                Applied::Yes
            }
            _ => Applied::NoEffect,
        })
    }
}

/// Starts empty.
#[derive(Debug)]
pub(super) enum Text {
    /// A string that was put, as a whole.
    One(Symbol),
    Joined(String),
}

impl Default for Text {
    fn default() -> Self {
        Self::Joined(String::new())
    }
}

impl Text {
    fn content<'a>(&'a self, values: &'a Values) -> &'a str {
        match self {
            Self::One(symbol) => values.text(*symbol).unwrap_or_default(),
            Self::Joined(text) => text,
        }
    }

    fn is(&self, answer: Symbol, values: &Values) -> bool {
        matches!(self, Self::One(held) if *held == answer)
            || values.text(answer) == Some(self.content(values))
    }
}

impl Object for Text {
    fn apply(&mut self, operation: &Operation<'_>, values: &Values) -> Result<Applied, Mismatch> {
        let string = |datum| match datum {
            Datum::One(symbol) => Some(symbol).filter(|&symbol| values.is_text(symbol)),
            Datum::Many(_) => None,
        };
        Ok(match (operation.f, known(operation)) {
            (Function::Get, Some(Known::Answer(Datum::One(answer)))) => {
                Applied::from(self.is(answer, values))
            }
            (Function::Get, Some(Known::Answer(Datum::Many(_)))) => Applied::OtherAnswer,
            (Function::Put, Some(Known::Answer(_) | Known::Unknown)) => match string(operation.value) {
                Some(put) => {
                    *self = Self::One(put);
                    Applied::Yes
                }
                None => Applied::NoEffect,
            },
            (Function::Append, Some(Known::Answer(_) | Known::Unknown)) => match string(operation.value) {
                Some(tail) => {
                    let tail = values.text(tail).unwrap_or_default();
                    match self {
                        Self::One(held) => {
                            *self = Self::Joined([values.text(*held).unwrap_or_default(), tail].concat())
                        }
                        Self::Joined(text) => text.push_str(tail),
                    }
                    Applied::Yes
                }
                None => Applied::NoEffect,
            },
            _ => Applied::NoEffect,
        })
    }
}

/// Starts empty.
#[derive(Debug, Default)]
pub(super) struct Set(HashSet<Symbol, FxBuildHasher>);

impl Set {
    fn is(&self, members: &[Symbol]) -> bool {
        let mut seen: HashSet<Symbol, FxBuildHasher> = HashSet::default();
        let is_member = |member: &Symbol| self.0.contains(member) && seen.insert(*member);
        members.len() == self.0.len() && members.iter().all(is_member)
    }
}

impl Object for Set {
    fn apply(&mut self, operation: &Operation<'_>, values: &Values) -> Result<Applied, Mismatch> {
        Ok(match (operation.f, known(operation), operation.value) {
            (Function::Read, Some(Known::Answer(Datum::Many(members))), _) => Applied::from(self.is(members)),
            (Function::Read, Some(Known::Answer(answer)), _) => {
                Applied::from(answer == Datum::NULL && self.0.is_empty())
            }
            (Function::Contains, Some(Known::Answer(answer)), Datum::One(value)) => {
                let said = match answer {
                    Datum::One(said) | Datum::Many(&[_, said]) => values.bool(said),
                    Datum::Many(_) => None,
                };
                Applied::from(said == Some(self.0.contains(&value)))
            }
            (Function::Add, Some(known @ (Known::Answer(_) | Known::Unknown)), Datum::One(value)) => {
                let is_new = self.0.insert(value);
                Applied::from(known.reported_change(value, values).is_none_or(|said| said == is_new))
            }
            (Function::Remove, Some(known @ (Known::Answer(_) | Known::Unknown)), Datum::One(value)) => {
                let was_member = self.0.remove(&value);
                Applied::from(known.reported_change(value, values).is_none_or(|said| said == was_member))
            }
            _ => Applied::NoEffect,
        })
    }
}

/// Starts free.
#[derive(Debug, Default)]
pub(super) struct Lock(Option<Symbol>);

impl Object for Lock {
    fn apply(&mut self, operation: &Operation<'_>, _: &Values) -> Result<Applied, Mismatch> {
        let Datum::One(holder) = operation.value else {
            return Ok(Applied::NoEffect);
        };
        let is_free = self.0.is_none();
        let is_holder = self.0 == Some(holder);
        Ok(match (operation.f, known(operation)) {
            (Function::Acquire, Some(Known::Answer(_) | Known::Unknown)) => {
                self.0.get_or_insert(holder);
                Applied::from(is_free)
            }
            (Function::Release, Some(Known::Answer(_) | Known::Unknown)) => {
                self.0 = None;
                Applied::from(is_holder)
            }
            (Function::Acquire, Some(Known::Declined(_))) => Applied::from(!is_free),
            (Function::Release, Some(Known::Declined(_))) => Applied::from(!is_holder),
            _ => Applied::NoEffect,
        })
    }
}

/// Starts as 0. An increment without an amount is by 1.
#[derive(Debug, Default)]
pub(super) struct Counter(i128);

impl Object for Counter {
    fn apply(&mut self, operation: &Operation<'_>, values: &Values) -> Result<Applied, Mismatch> {
        let amount = |datum| match datum {
            Datum::One(symbol) => values.int(symbol).map(i128::from),
            Datum::Many(_) => None,
        };
        Ok(match (operation.f, known(operation)) {
            (Function::Read, Some(Known::Answer(Datum::NULL))) => Applied::from(self.0 == 0),
            (Function::Read, Some(Known::Answer(answer))) => Applied::from(amount(answer) == Some(self.0)),
            (Function::Inc | Function::Add, Some(Known::Answer(_) | Known::Unknown)) => {
                let by = if operation.value == Datum::NULL { Some(1) } else { amount(operation.value) };
                self.0 += by.unwrap_or_default();
                Applied::from(by.is_some())
            }
            _ => Applied::NoEffect,
        })
    }
}

/// Starts empty.
#[derive(Debug, Default)]
pub(super) struct Queue(VecDeque<Symbol>);

impl Object for Queue {
    fn apply(&mut self, operation: &Operation<'_>, _: &Values) -> Result<Applied, Mismatch> {
        Ok(match (operation.f, known(operation), operation.value) {
            (Function::Enqueue, Some(Known::Answer(_) | Known::Unknown), Datum::One(value)) => {
                self.0.push_back(value);
                Applied::Yes
            }
            (Function::Dequeue, Some(Known::Declined(_) | Known::Answer(Datum::NULL)), _) => {
                Applied::from(self.0.is_empty())
            }
            (Function::Dequeue, Some(Known::Answer(answer)), _) => {
                Applied::from(self.0.pop_front().map(Datum::One) == Some(answer))
            }
            (Function::Dequeue, Some(Known::Unknown), _) => {
                self.0.pop_front();
                Applied::Yes
            }
            _ => Applied::NoEffect,
        })
    }
}

/// An object without its own implementation: it behaves like the model.
pub(super) struct Modelled<M: Model> {
    model: M,
    state: M::State,
}

impl<M: Model> Modelled<M> {
    pub(super) fn new(model: M) -> Self {
        Self { state: model.init(), model }
    }
}

impl<M: FromHistory> Object for Modelled<M> {
    fn apply(&mut self, operation: &Operation<'_>, values: &Values) -> Result<Applied, Mismatch> {
        match self.model.read(operation, values)? {
            Reading::Must((input, output)) | Reading::May((input, output)) => {
                Ok(Applied::from(self.model.step(&mut self.state, &input, output.as_ref())))
            }
            Reading::Nothing => Ok(Applied::NoEffect),
        }
    }
}
