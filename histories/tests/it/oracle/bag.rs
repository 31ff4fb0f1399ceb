//! Queues that do not keep their order, by definition: a drain is a series of dequeues, and the last one finds the queue empty.

use std::collections::BTreeSet;

use histories::Certificate;
use histories::history::{Ending, History, Operation, OperationId};
use histories::op::Function;
use histories::values::{Datum, Symbol};

/// Something that happens at one instant.
struct Part {
    act: Act,
    call: u64,
    ret: Option<u64>,
    is_optional: bool,
    /// The parts that must have happened before, as bits.
    after: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Act {
    Put(Symbol),
    PutAny,
    Take(Symbol),
    TakeAny,
    /// Like [`Act::TakeAny`], but any number of times.
    TakeMany,
    /// The queue is empty.
    Nothing,
    /// The operation has a place in a certificate.
    Stand,
}

/// Whether some order of the operations `ids` explains all answers.
pub(super) fn is_linearizable(
    history: &History,
    ids: &[OperationId],
    is_required: impl Fn(&Operation<'_>) -> bool,
) -> bool {
    let mut parts = Vec::new();
    for operation in ids.iter().map(|&id| history.operation(id)) {
        let first = parts.len();
        let mut acts = acts(&operation);
        if is_required(&operation) {
            let last = acts.pop();
            parts.extend(acts.into_iter().map(|act| part(&operation, act)));
            let after = bits(first, parts.len());
            parts.extend(last.map(|act| Part { after, ..part(&operation, act) }));
        } else {
            acts.retain(|act| *act != Act::Nothing);
            parts.extend(acts.into_iter().map(|act| Part { is_optional: true, ..part(&operation, act) }));
        }
    }
    explains(&parts, 0, &[], &mut BTreeSet::new())
}

/// Whether the order of a certificate explains all answers. An operation of unknown outcome may take effect later than where it stands.
pub(super) fn is_explained_by(history: &History, certificate: &Certificate) -> bool {
    let mut parts = Vec::new();
    let mut stood = 0;
    for operation in certificate.order.iter().map(|&id| history.operation(id)) {
        let mut acts = acts(&operation);
        let first = parts.len();
        let last = acts.pop().expect("every operation in the order has an effect");
        if matches!(last, Act::PutAny | Act::TakeAny | Act::TakeMany) {
            parts.push(Part { after: stood, is_optional: false, ..part(&operation, Act::Stand) });
            stood = 1 << first;
            parts.push(Part { after: stood, ..part(&operation, last) });
        } else {
            // The dequeues of a drain may have come earlier.
            parts.extend(acts.into_iter().map(|act| part(&operation, act)));
            let after = bits(first, parts.len()) | stood;
            stood = 1 << parts.len();
            parts.push(Part { after, is_optional: false, ..part(&operation, last) });
        }
    }
    explains(&parts, 0, &[], &mut BTreeSet::new())
}

/// What an operation does, in this order.
fn acts(operation: &Operation<'_>) -> Vec<Act> {
    match (operation.f, operation.value, operation.ending) {
        (Function::Dequeue, _, Ending::Fail { error: "precondition-failed", .. }) => vec![Act::Nothing],
        (_, _, Ending::Fail { .. }) => vec![],
        (Function::Enqueue, Datum::One(Symbol::UNKNOWN), _) => vec![Act::PutAny],
        (Function::Enqueue, Datum::One(value), _) => vec![Act::Put(value)],
        (_, _, Ending::Ok(Datum::NULL)) => vec![Act::Nothing],
        (_, _, Ending::Ok(Datum::One(value))) => vec![Act::Take(value)],
        (_, _, Ending::Ok(Datum::Many(values))) => {
            values.iter().map(|&value| Act::Take(value)).chain([Act::Nothing]).collect()
        }
        (Function::Drain, ..) => vec![Act::TakeMany],
        _ => vec![Act::TakeAny],
    }
}

fn part(operation: &Operation<'_>, act: Act) -> Part {
    Part {
        act,
        call: operation.call.0,
        ret: operation.ret.map(|ret| ret.0),
        is_optional: operation.is_indeterminate(),
        after: 0,
    }
}

fn bits(from: usize, until: usize) -> u64 {
    (from..until).fold(0, |bits, bit| bits | 1 << bit)
}

/// Whether the parts that are not yet `done` are possible in some order. `failed` has what was already tried.
fn explains(parts: &[Part], done: u64, bag: &[Symbol], failed: &mut BTreeSet<(u64, Vec<Symbol>)>) -> bool {
    assert!(parts.len() <= 64, "a small history");
    let is_done = |part: usize| done >> part & 1 == 1;
    let left = || parts.iter().enumerate().filter(|&(number, _)| !is_done(number)).map(|(_, part)| part);
    if left().all(|part| part.is_optional) {
        return true;
    }
    if !failed.insert((done, bag.to_vec())) {
        return false;
    }
    let due = left().filter(|part| !part.is_optional).filter_map(|part| part.ret).min();
    let latest = (0..parts.len()).filter(|&part| is_done(part)).map(|part| parts[part].call).max();
    parts.iter().enumerate().any(|(number, part)| {
        let is_possible = (!is_done(number) || part.act == Act::TakeMany)
            && part.after & !done == 0
            && due.is_none_or(|due| part.call <= due)
            && part.ret.zip(latest).is_none_or(|(ret, latest)| latest <= ret);
        is_possible
            && after(parts, part.act, bag).iter().any(|bag| explains(parts, done | 1 << number, bag, failed))
    })
}

/// The possible contents after `act`.
fn after(parts: &[Part], act: Act, bag: &[Symbol]) -> Vec<Vec<Symbol>> {
    let with = |value: Symbol| {
        let mut bag = [bag, &[value]].concat();
        bag.sort_unstable();
        bag
    };
    let without = |index: usize| [&bag[..index], &bag[index + 1..]].concat();
    match act {
        Act::Put(value) => vec![with(value)],
        Act::PutAny => {
            let taken = parts.iter().filter_map(|part| match part.act {
                Act::Take(value) => Some(value),
                _ => None,
            });
            taken.map(with).collect()
        }
        Act::Take(value) => bag.iter().position(|&other| other == value).map(without).into_iter().collect(),
        Act::TakeAny | Act::TakeMany => (0..bag.len()).map(without).collect(),
        Act::Nothing if !bag.is_empty() => vec![],
        Act::Nothing | Act::Stand => vec![bag.to_vec()],
    }
}
