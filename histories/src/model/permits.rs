//! Locks that one holder can acquire several times, locks with fences, and semaphores: each has permits that holders take and return.
//!
//! The argument of `acquire` and `release` names the holder. With null, any process may release what any process acquired. An `acquire` of
//! a fenced lock returns its fence, a number greater than all earlier ones; any other answer contains no fence. Jepsen's `{:client ..
//! :fence ..}` is also accepted.
//!
//! An `acquire` of `{"client": .., "instead-of": FENCE}` also succeeds while the lock is held with this fence, and replaces its holder.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;
use serde_json::Value;

use super::from_history::{CallData, FromHistory};
use super::searchable::{Effect, Reading};
use super::{Mismatch, ModelName, change, is_refusal};
use crate::check::Model;
use crate::history::{History, Operation};
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

#[derive(Debug, Clone)]
pub(crate) struct Permits {
    name: ModelName,
    /// Number of permits.
    count: usize,
}

#[derive(Debug, PartialEq)]
pub(crate) enum PermitCall {
    /// The holder, and the fence of the one that it may replace.
    Acquire(Holder, Option<i64>),
    Release(Holder),
    /// A refused `acquire` or `release`: it changed nothing.
    Refused(Function, Holder),
}

/// The name of a holder; null for no name.
type Holder = Value;

/// The holders of the permits, sorted, and the greatest fence so far.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Held {
    holders: Vec<Holder>,
    fence: i64,
    /// Whether the last holder's fence is not known. It is greater than all before.
    is_newer: bool,
}

impl Held {
    /// Whether the lock may be held with `fence`.
    fn has_fence(&self, fence: i64) -> bool {
        if self.is_newer { self.fence < fence } else { self.fence == fence }
    }
}

impl Permits {
    /// The model with this name. The initial value of a semaphore is the number of its permits.
    pub(crate) fn of(name: ModelName, history: &History) -> Self {
        let initial = history.values().int(history.initial()).and_then(|count| usize::try_from(count).ok());
        let count = match name {
            ModelName::ReentrantLock => usize::MAX,
            ModelName::Semaphore => initial.unwrap_or(1),
            _ => 1,
        };
        Self { name, count }
    }

    fn can_acquire(&self, held: &Held, holder: &Holder) -> bool {
        let is_free = held.holders.len() < self.count;
        is_free && (self.name != ModelName::ReentrantLock || held.holders.iter().all(|other| other == holder))
    }
}

impl Model for Permits {
    type Input = PermitCall;
    /// The fence of a successful `acquire`, if it has one.
    type Output = Option<i64>;
    type State = Held;

    fn init(&self) -> Held {
        Held { holders: Vec::new(), fence: i64::MIN, is_newer: false }
    }

    fn step(&self, held: &mut Held, call: &PermitCall, output: Option<&Option<i64>>) -> bool {
        let index = |held: &Held, holder: &Holder| held.holders.iter().position(|other| other == holder);
        match call {
            PermitCall::Refused(Function::Acquire, holder) => !self.can_acquire(held, holder),
            PermitCall::Refused(_, holder) => index(held, holder).is_none(),
            PermitCall::Acquire(holder, instead_of) => {
                let fence = output.copied().flatten();
                let is_next = fence.is_none_or(|fence| held.fence < fence);
                if instead_of.is_some_and(|instead_of| held.has_fence(instead_of)) {
                    held.holders.clear();
                }
                let can_acquire = self.can_acquire(held, holder);
                held.fence = fence.unwrap_or(held.fence);
                held.is_newer = self.name == ModelName::FencedLock && fence.is_none();
                held.holders.push(holder.clone());
                held.holders.sort_by_cached_key(Value::to_string);
                is_next && can_acquire
            }
            PermitCall::Release(holder) => {
                let index = index(held, holder);
                index.map(|index| held.holders.remove(index)).is_some()
            }
        }
    }

    fn effect(&self, call: &PermitCall) -> Effect {
        match call {
            PermitCall::Refused(..) => Effect::ReadOnly,
            PermitCall::Acquire(..) | PermitCall::Release(_) => Effect::Conditional,
        }
    }

    fn heap_bytes(&self, held: &Held) -> usize {
        held.holders.capacity() * size_of::<Holder>()
    }
}

impl FromHistory for Permits {
    fn read(&self, operation: &Operation<'_>, values: &Values) -> Result<Reading<CallData<Self>>, Mismatch> {
        let Datum::One(value) = operation.value else {
            let reason = format!("needs one holder in `{}`, not an array", operation.f);
            return Err(self.name.mismatch(operation, reason));
        };
        let holder = field(values.get(value), "client");
        let fence = if self.name == ModelName::FencedLock { fence(operation, values) } else { None };
        match operation.f {
            f @ (Function::Acquire | Function::Release) if is_refusal(operation) => {
                Ok(Reading::Must((PermitCall::Refused(f, holder), Some(None))))
            }
            Function::Acquire => {
                let output = operation.answer().map(|_| fence);
                let instead_of = replaced(value, values);
                Ok(change(operation, (PermitCall::Acquire(holder, instead_of), output)))
            }
            Function::Release => {
                let output = operation.answer().map(|_| None);
                Ok(change(operation, (PermitCall::Release(holder), output)))
            }
            _ => Err(self.name.does_not_support(operation)),
        }
    }
}

/// The fence that a successful acquire returned, if it returned one.
pub(crate) fn fence(operation: &Operation<'_>, values: &Values) -> Option<i64> {
    match operation.answer() {
        Some(Datum::One(answer)) if Datum::One(*answer) != operation.value => {
            field(values.get(*answer), "fence").as_i64()
        }
        _ => None,
    }
}

/// The fence of the holder that an `acquire` may replace.
pub(crate) fn replaced(value: Symbol, values: &Values) -> Option<i64> {
    values.get(value).get("instead-of")?.as_i64()
}

/// The holders that operations name, each by the first value that named it: a release may name its fence, too.
#[derive(Debug, Default)]
pub(crate) struct Holders(HashMap<String, Symbol, FxBuildHasher>);

impl Holders {
    pub(crate) fn find(&mut self, value: Symbol, values: &Values) -> Symbol {
        let name = field(values.get(value), "client").to_string();
        *self.0.entry(name).or_insert(value)
    }
}

/// The field `name` of an object; any other value unchanged.
fn field(value: Value, name: &str) -> Value {
    match value {
        Value::Object(mut fields) if fields.contains_key(name) => fields.remove(name).unwrap_or_default(),
        other => other,
    }
}
