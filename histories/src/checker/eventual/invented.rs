//! Finds a read that has returned something that nobody had written by then. No replica can hold that, however far it lags behind.
//!
//! Every write that was called counts, also one that failed. An operation whose argument was not recorded can explain any value.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::register::written;
use super::{Content, LastRead, Object};
use crate::history::Operation;
use crate::op::Function;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind};

/// The first call that writes or adds each value.
struct FirstCalls(HashMap<Symbol, u32, FxBuildHasher>);

/// The lowest and the highest count that the increments up to some call can give.
#[derive(Debug, Clone, Copy, Default)]
struct Bounds {
    call: u32,
    lowest: i128,
    highest: i128,
}

/// The error says that the memory does not suffice.
pub(super) fn first(object: &Object<'_>) -> Result<Option<Anomaly>, String> {
    let Some(Ok(content)) = object.reads().next().map(|read| object.content(read.answer)) else {
        return Ok(None);
    };
    object.limits.allow::<Bounds>(object.ids.len())?;
    Ok(match content {
        Content::Value => of_register(object),
        Content::Number => of_counter(object),
        Content::List | Content::Set => of_elements(object),
    })
}

fn of_elements(object: &Object<'_>) -> Option<Anomaly> {
    let added = FirstCalls::of(object, added);
    for read in object.reads() {
        let elements = match &read.answer {
            Datum::One(Symbol::NULL) => &[],
            Datum::One(element) => std::slice::from_ref(element),
            Datum::Many(elements) => *elements,
        };
        if let Some(element) = object.deadline.limit(elements).find(|it| !added.explain(**it, read)) {
            let sentence = format!("a read has {}, which had not been added", object.value(*element));
            return Some(object.anomaly(AnomalyKind::Phantom, &[read.id], sentence));
        }
    }
    None
}

/// Unless the history says what a register held at first, that is the first value which no write explains.
fn of_register(object: &Object<'_>) -> Option<Anomaly> {
    let writes = FirstCalls::of(object, written);
    let stated = object.history.start_of(object.key);
    let mut start = (stated != Symbol::NULL).then_some(stated);
    for read in object.reads() {
        let Datum::One(value) = read.answer else { continue };
        if writes.explain(value, read) {
            continue;
        }
        let start = *start.get_or_insert(value);
        if value != start && value != Symbol::NULL {
            let sentence = format!("a read returned {}, which had not been written", object.value(value));
            return Some(object.anomaly(AnomalyKind::Phantom, &[read.id], sentence));
        }
    }
    None
}

fn of_counter(object: &Object<'_>) -> Option<Anomaly> {
    let values = object.history.values();
    let mut all_bounds = vec![Bounds::default()];
    let mut bounds = Bounds::default();
    for (_, operation) in object.operations() {
        let (Function::Inc | Function::Add, Datum::One(amount)) = (operation.f, operation.value) else {
            continue;
        };
        // Without an argument it adds 1.
        let amount = if amount == Symbol::NULL { 1 } else { i128::from(values.int(amount)?) };
        bounds = Bounds {
            call: operation.order.call,
            lowest: bounds.lowest + amount.min(0),
            highest: bounds.highest + amount.max(0),
        };
        all_bounds.push(bounds);
    }
    for read in object.reads() {
        let Datum::One(value) = read.answer else { continue };
        let Some(count) = values.int(value) else { continue };
        let called = all_bounds[1..].partition_point(|bounds| bounds.call < read.ret);
        let Bounds { lowest, highest, .. } = all_bounds[called];
        if !(lowest..=highest).contains(&i128::from(count)) {
            let sentence = format!(
                "a read returned {count}, but the increments until then allow only {lowest} to {highest}"
            );
            return Some(object.anomaly(AnomalyKind::Phantom, &[read.id], sentence));
        }
    }
    None
}

fn added(operation: &Operation<'_>) -> Option<Symbol> {
    match (operation.f, operation.value) {
        (Function::Append | Function::Add, Datum::One(element)) => Some(element),
        _ => None,
    }
}

impl FirstCalls {
    fn of(object: &Object<'_>, value_of: fn(&Operation<'_>) -> Option<Symbol>) -> Self {
        let mut calls = HashMap::default();
        for (_, operation) in object.operations() {
            if let Some(value) = value_of(&operation) {
                calls.entry(value).or_insert(operation.order.call);
            }
        }
        Self(calls)
    }

    fn explain(&self, value: Symbol, read: LastRead<'_>) -> bool {
        [value, Symbol::UNKNOWN].iter().any(|value| self.0.get(value).is_some_and(|call| *call < read.ret))
    }
}
