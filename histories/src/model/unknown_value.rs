//! Objects for which a client chose a value and lost the answer, so that the value is unknown.
//!
//! Such a change takes effect at any time after its call, or never. An unknown value is decided by the first operation that sees it.

use std::collections::BTreeSet;

use super::append::{Append, RecordedOp as ListOp};
use super::counter::{Counter, CounterOp};
use super::from_history::{CallData, FromHistory};
use super::member::{Member, MemberOp};
use super::queue::{Queue, QueueOp};
use super::register::{Register, RegisterOp};
use super::searchable::{Reading, ReadsHistory, Searchable};
use super::set::{RecordedOp as SetOp, Set};
use super::stack::{Stack, StackCall};
use super::{Mismatch, ModelName};
use crate::check::Model;
use crate::history::Operation;
use crate::values::{Symbol, Values};

/// An object of one of the models that [`UnknownValueModel::has`] accepts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UnknownValueModel {
    pub(crate) model: ModelName,
    /// The initial value of a register.
    pub(crate) initial: Symbol,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum UnknownValueOp {
    Register(RegisterOp),
    Append(Symbol),
    ReadList(Vec<Symbol>),
    Member(Symbol, MemberOp),
    ReadSet(Vec<Symbol>),
    Queue(QueueOp),
    Push(Symbol),
    /// The value that was returned, if that is known; null if the stack was empty.
    Pop(Option<Symbol>),
    Count(CounterOp),
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum State {
    Register(Value),
    /// A list, a queue or a stack.
    List(Vec<Value>),
    Set {
        members: BTreeSet<Symbol>,
        /// The additions and removals whose value is not decided yet.
        added: usize,
        removed: usize,
    },
    /// None after an addition of an unknown amount.
    Count(Option<i128>),
}

/// A value in an object.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Value {
    Known(Symbol),
    /// Any value but these.
    Open(BTreeSet<Symbol>),
}

impl Value {
    const fn of(symbol: Symbol) -> Self {
        if symbol.number() == Symbol::UNKNOWN.number() {
            Self::Open(BTreeSet::new())
        } else {
            Self::Known(symbol)
        }
    }

    /// Whether it can be `seen`, which decides it.
    fn is(&mut self, seen: Symbol) -> bool {
        let fits = match self {
            Self::Known(known) => *known == seen,
            Self::Open(others) => !others.contains(&seen),
        };
        *self = if fits { Self::Known(seen) } else { self.clone() };
        fits
    }

    /// Whether it can be another value than `seen`.
    fn differs(&mut self, seen: Symbol) -> bool {
        match self {
            Self::Known(known) => *known != seen,
            Self::Open(others) => {
                others.insert(seen);
                true
            }
        }
    }
}

impl UnknownValueModel {
    /// Whether objects of this model can have unknown values.
    pub(crate) const fn has(model: ModelName) -> bool {
        matches!(
            model,
            ModelName::Register
                | ModelName::CasRegister
                | ModelName::Append
                | ModelName::Set
                | ModelName::Counter
                | ModelName::FifoQueue
                | ModelName::Stack
        )
    }
}

impl Model for UnknownValueModel {
    type Input = UnknownValueOp;
    /// The operation contains the answer.
    type Output = ();
    type State = State;

    fn init(&self) -> State {
        match self.model {
            ModelName::Register | ModelName::CasRegister => State::Register(Value::Known(self.initial)),
            ModelName::Set => State::Set { members: BTreeSet::new(), added: 0, removed: 0 },
            ModelName::Counter => State::Count(Some(0)),
            _ => State::List(Vec::new()),
        }
    }

    fn step(&self, state: &mut State, op: &UnknownValueOp, _: Option<&()>) -> bool {
        match (state, op) {
            (State::Register(held), UnknownValueOp::Register(op)) => register(held, *op),
            (State::List(items), op) => list(items, op),
            (State::Set { members, added, removed }, UnknownValueOp::Member(value, op)) => {
                member(members, (added, removed), *value, *op)
            }
            (State::Set { members, added, removed }, UnknownValueOp::ReadSet(read)) => {
                let read_as_set: BTreeSet<Symbol> = read.iter().copied().collect();
                let more = read_as_set.difference(members).count();
                let less = members.difference(&read_as_set).count();
                let fits = more <= *added && less <= *removed && read_as_set.len() == read.len();
                *added = added.saturating_sub(more);
                *removed = removed.saturating_sub(less);
                *members = read_as_set;
                fits
            }
            (State::Count(count), UnknownValueOp::Count(CounterOp::Inc(amount))) => {
                *count = count.map(|count| count + i128::from(*amount));
                true
            }
            (State::Count(count), UnknownValueOp::Count(CounterOp::Read(value))) => {
                count.replace(i128::from(*value)).is_none_or(|count| count == i128::from(*value))
            }
            (State::Count(count), UnknownValueOp::Count(CounterOp::IncUnknown)) => {
                *count = None;
                true
            }
            (State::Register(_) | State::Set { .. } | State::Count(_), _) => {
                unreachable!("each object has its own operations")
            }
        }
    }

    fn heap_bytes(&self, state: &State) -> usize {
        match state {
            State::Register(_) | State::Count(_) => 0,
            State::List(items) => items.capacity() * size_of::<Value>(),
            State::Set { members, .. } => members.len() * size_of::<Symbol>() * 2,
        }
    }
}

fn register(held: &mut Value, op: RegisterOp) -> bool {
    match op {
        RegisterOp::Read(value) => held.is(value),
        RegisterOp::Write(value) => {
            *held = Value::of(value);
            true
        }
        RegisterOp::Cas { from, to } => {
            let matches = held.is(from);
            *held = Value::of(to);
            matches
        }
        RegisterOp::Differs(value) => held.differs(value),
        RegisterOp::Contradiction => false,
    }
}

fn list(items: &mut Vec<Value>, op: &UnknownValueOp) -> bool {
    match op {
        UnknownValueOp::Append(value)
        | UnknownValueOp::Push(value)
        | UnknownValueOp::Queue(QueueOp::Enqueue(value)) => {
            items.push(Value::of(*value));
            true
        }
        UnknownValueOp::ReadList(read) => {
            items.len() == read.len() && items.iter_mut().zip(read).all(|(item, &read)| item.is(read))
        }
        UnknownValueOp::Queue(QueueOp::Empty) => items.is_empty(),
        UnknownValueOp::Queue(QueueOp::Dequeue(value)) => !items.is_empty() && items.remove(0).is(*value),
        UnknownValueOp::Queue(QueueOp::Take) => {
            items.drain(..items.len().min(1));
            true
        }
        UnknownValueOp::Pop(popped) => match (items.pop(), popped) {
            (_, None) => true,
            (None, Some(value)) => *value == Symbol::NULL,
            // This says that the stack was empty.
            (Some(Value::Open(_)), Some(value)) if *value == Symbol::NULL => false,
            (Some(mut top), Some(value)) => top.is(*value),
        },
        _ => unreachable!("each object has its own operations"),
    }
}

/// An operation on one value of a set. A change of an unknown value can wait until an answer needs it.
fn member(
    members: &mut BTreeSet<Symbol>,
    (added, removed): (&mut usize, &mut usize),
    value: Symbol,
    op: MemberOp,
) -> bool {
    if value == Symbol::UNKNOWN {
        *(if op == MemberOp::Remove { removed } else { added }) += 1;
        return true;
    }
    let mut member = Member { value };
    let is_member = members.contains(&value);
    let after = member.step(is_member, op).or_else(|| {
        let spare = if is_member { removed } else { added };
        *spare = spare.checked_sub(1)?;
        member.step(!is_member, op)
    });
    match after {
        Some(true) => drop(members.insert(value)),
        Some(false) => drop(members.remove(&value)),
        None => {}
    }
    after.is_some()
}

impl FromHistory for UnknownValueModel {
    fn read(&self, operation: &Operation<'_>, values: &Values) -> Result<Reading<CallData<Self>>, Mismatch> {
        let reading = match self.model {
            ModelName::Register => {
                Register::plain(self.initial).read(operation, values)?.map(UnknownValueOp::Register)
            }
            ModelName::CasRegister => {
                Register::with_cas(self.initial).read(operation, values)?.map(UnknownValueOp::Register)
            }
            ModelName::Append => Append::interpret(operation)?.map(|op| match op {
                ListOp::Append(token) => UnknownValueOp::Append(token),
                ListOp::Read(tokens) => UnknownValueOp::ReadList(tokens.to_vec()),
            }),
            ModelName::Set => Set::interpret(operation, values)?.map(|op| match op {
                SetOp::One(value, op) => UnknownValueOp::Member(value, op),
                SetOp::Read(members) => UnknownValueOp::ReadSet(members.to_vec()),
            }),
            ModelName::Counter => Counter.read(operation, values)?.map(UnknownValueOp::Count),
            ModelName::FifoQueue => Queue::default().read(operation, values)?.map(UnknownValueOp::Queue),
            ModelName::Stack => {
                FromHistory::read(&Stack, operation, values)?.map(|(call, popped)| match call {
                    StackCall::Push(value) => UnknownValueOp::Push(value),
                    StackCall::Pop => UnknownValueOp::Pop(popped),
                })
            }
            other => {
                return Err(other.mismatch(operation, "cannot have a value that nobody knows".to_owned()));
            }
        };
        Ok(reading.map(|op| (op, None)))
    }
}
