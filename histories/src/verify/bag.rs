//! Replays orders of unordered queues.
//!
//! A drain stands where it found the queue empty. Its dequeues may have come earlier, but not before its call. So when an operation finds
//! the queue empty, each value that is left must be returned by a drain that had been called and stands later, or an operation of unknown
//! outcome that stands earlier has taken it. Each operation takes effect as late as the order allows.

use std::collections::BTreeMap;

use super::error::VerifyError;
use super::object::{Applied, Object};
use crate::checker::certificate::Certificate;
use crate::history::{Ending, History, Operation, PRECONDITION_FAILED};
use crate::model::Mismatch;
use crate::op::Function;
use crate::values::{Datum, Symbol, Values};

/// What a client knows about its operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Observation<'a> {
    PutIn(Symbol),
    /// It put in an unknown value, or nothing.
    MayHavePutIn,
    Got(Symbol),
    FoundNothing,
    /// It got these, and then found nothing.
    GotAll(&'a [Symbol]),
    MayHaveGotOne,
    MayHaveGotMany,
    /// Queues do not give such answers.
    Nonsense,
}

/// `None` if the operation had no effect.
fn observation<'a>(operation: &Operation<'a>) -> Option<Observation<'a>> {
    Some(match (operation.f, operation.ending) {
        (Function::Dequeue, Ending::Fail { error, .. }) if error == PRECONDITION_FAILED => {
            Observation::FoundNothing
        }
        (_, Ending::Fail { .. }) => return None,
        (Function::Enqueue, ending) => match (operation.value, ending) {
            (Datum::One(Symbol::UNKNOWN), Ending::Info { .. } | Ending::Unfinished) => {
                Observation::MayHavePutIn
            }
            (Datum::NULL | Datum::Many(_) | Datum::One(Symbol::UNKNOWN), _) => Observation::Nonsense,
            (Datum::One(value), _) => Observation::PutIn(value),
        },
        (Function::Dequeue | Function::Drain, Ending::Ok(Datum::NULL)) => Observation::FoundNothing,
        (Function::Dequeue, Ending::Ok(Datum::One(value))) => Observation::Got(value),
        (Function::Drain, Ending::Ok(Datum::Many(values))) => Observation::GotAll(values),
        (Function::Dequeue, Ending::Info { .. } | Ending::Unfinished) => Observation::MayHaveGotOne,
        (Function::Drain, Ending::Info { .. } | Ending::Unfinished) => Observation::MayHaveGotMany,
        _ => Observation::Nonsense,
    })
}

/// An object that gives any answer. It serves to check everything about a certificate except the answers.
#[derive(Debug, Default)]
pub(super) struct AnyBag;

impl Object for AnyBag {
    fn apply(&mut self, operation: &Operation<'_>, _: &Values) -> Result<Applied, Mismatch> {
        Ok(match observation(operation) {
            None => Applied::NoEffect,
            Some(said) => Applied::from(said != Observation::Nonsense),
        })
    }
}

/// Verifies the answers. Everything else about the certificate must have been checked.
pub(super) fn verify_answers(history: &History, certificate: &Certificate) -> Result<(), VerifyError> {
    let order: Vec<Operation<'_>> = certificate.order.iter().map(|&id| history.operation(id)).collect();
    let mut latest: Vec<u32> = order.iter().map(|operation| operation.order.ret).collect();
    for position in (1..latest.len()).rev() {
        latest[position - 1] = latest[position - 1].min(latest[position]);
    }
    let is_drain = |&position: &usize| order[position].f == Function::Drain;
    let mut drains: Vec<usize> = (0..order.len()).filter(is_drain).collect();
    drains.sort_unstable_by_key(|&position| order[position].order.call);
    let mut drains = drains.into_iter().peekable();
    let mut bag = Bag::default();
    for (position, operation) in order.iter().enumerate() {
        while let Some(drain) = drains.next_if(|&drain| order[drain].order.call < latest[position]) {
            bag.begin(drain, observation(&order[drain]));
        }
        if !bag.apply(position, observation(operation)) {
            return Err(VerifyError::OtherAnswer(operation.index));
        }
    }
    Ok(())
}

/// The number of copies of each value.
#[derive(Debug, Default)]
struct Bag {
    inside: BTreeMap<Symbol, u64>,
    /// The values that drains have not taken yet, and the position of the drain.
    to_drain: BTreeMap<(Symbol, usize), u64>,
    /// The number of values that may have been put in.
    unknown_in: u64,
    /// The number of values that may have been taken out. [`u64::MAX`] means any number.
    unknown_out: u64,
}

impl Bag {
    /// A drain begins to dequeue.
    fn begin(&mut self, position: usize, said: Option<Observation<'_>>) {
        if let Some(Observation::GotAll(values)) = said {
            for &value in values {
                *self.to_drain.entry((value, position)).or_default() += 1;
            }
        }
    }

    /// Applies the operation that stands at `position`; false if the queue would give another answer.
    fn apply(&mut self, position: usize, said: Option<Observation<'_>>) -> bool {
        match said {
            Some(Observation::PutIn(value)) => *self.inside.entry(value).or_default() += 1,
            Some(Observation::MayHavePutIn) => self.unknown_in += 1,
            Some(Observation::Got(value)) => return self.take(value),
            Some(Observation::FoundNothing) => return self.is_empty(),
            Some(Observation::GotAll(values)) => {
                // What is missing here was taken before, when another operation found the queue empty.
                let mut rest = values.iter().filter(|&&value| less(&mut self.to_drain, (value, position)));
                let rest: Vec<Symbol> = rest.by_ref().copied().collect();
                return rest.into_iter().all(|value| self.take(value)) && self.is_empty();
            }
            Some(Observation::MayHaveGotOne) => self.unknown_out = self.unknown_out.saturating_add(1),
            Some(Observation::MayHaveGotMany) => self.unknown_out = u64::MAX,
            Some(Observation::Nonsense) | None => return false,
        }
        true
    }

    fn take(&mut self, value: Symbol) -> bool {
        less(&mut self.inside, value) || subtract(&mut self.unknown_in)
    }

    /// Whether everything that is left was taken by drains that stand later, or by operations of unknown outcome. Drains that stand earlier
    /// than others take first.
    fn is_empty(&mut self) -> bool {
        std::mem::take(&mut self.inside).into_iter().all(|(value, count)| {
            (0..count).all(|_| {
                let drain = self.to_drain.range((value, 0)..=(value, usize::MAX)).next().map(|(&key, _)| key);
                drain.is_some_and(|drain| less(&mut self.to_drain, drain))
                    || self.unknown_out == u64::MAX
                    || subtract(&mut self.unknown_out)
            })
        })
    }
}

/// Takes one off the count of `key`; false if there is none.
fn less<K: Ord>(counts: &mut BTreeMap<K, u64>, key: K) -> bool {
    let Some(count) = counts.get_mut(&key) else { return false };
    *count -= 1;
    if *count == 0 {
        counts.remove(&key);
    }
    true
}

fn subtract(count: &mut u64) -> bool {
    let left = count.checked_sub(1);
    *count = left.unwrap_or_default();
    left.is_some()
}
