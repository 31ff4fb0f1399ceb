//! Checks linearizability by trying every order: slow, short, and written independently of the crate's own models.

use std::collections::BTreeSet;

use histories::history::{Ending, History, Operation, OperationId};
use histories::op::Function;
use histories::{Certificate, ModelName};
use serde_json::{Value, json};

#[path = "oracle/bag.rs"]
mod bag;

/// An operation in the form of the oracle.
pub(crate) struct Step {
    model: ModelName,
    pub(crate) f: Function,
    pub(crate) argument: Value,
    /// `None` if the answer is unknown.
    pub(crate) observed: Option<Observed>,
    call: u64,
    ret: Option<u64>,
    /// Whether it may not have taken effect.
    is_optional: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Observed {
    Answer(Value),
    /// It was evaluated and did not match; with the value that it saw, if known.
    NoMatch(Option<Value>),
}

/// The permits of a semaphore.
pub(crate) const PERMITS: usize = 2;

impl Step {
    /// A step without times.
    pub(crate) fn of(model: ModelName, f: Function, argument: Value, observed: Option<Observed>) -> Self {
        Self { model, f, argument, is_optional: observed.is_none(), observed, call: 0, ret: None }
    }
}

/// Whether some order of the operations explains all answers, separately for each object. Operations that are not `is_required` may have taken
/// effect between their call and their return, or not at all.
pub(crate) fn is_linearizable(
    history: &History,
    model: ModelName,
    is_required: impl Fn(&Operation) -> bool,
) -> bool {
    is_explained(history, model, &start(model), is_required)
}

/// The same for objects that start as `start`.
pub(crate) fn is_explained(
    history: &History,
    model: ModelName,
    start: &Value,
    is_required: impl Fn(&Operation) -> bool,
) -> bool {
    history.by_key().into_values().all(|ids| {
        if model == ModelName::Queue {
            return bag::is_linearizable(history, &ids, &is_required);
        }
        let operations = ids.into_iter().map(|id| history.operation(id));
        let steps: Vec<Step> = operations
            .filter_map(|operation| {
                if is_required(&operation) {
                    step(history, model, &operation)
                } else {
                    loosened(history, model, &operation)
                }
            })
            .collect();
        any_order(&steps, 0, start, &mut BTreeSet::new())
    })
}

/// The defect in the certificates of a history that was judged linearizable.
pub(crate) fn doubt(history: &History, model: ModelName, certificates: &[Certificate]) -> Option<String> {
    let keys = history.by_key();
    if keys.len() != certificates.len() {
        return Some("not a certificate for each key".to_owned());
    }
    keys.into_iter().zip(certificates).find_map(|((key, ids), certificate)| {
        if certificate.key != key {
            return Some("a certificate of another key".to_owned());
        }
        doubt_order(history, model, &ids, certificate)
    })
}

fn doubt_order(
    history: &History,
    model: ModelName,
    ids: &[OperationId],
    certificate: &Certificate,
) -> Option<String> {
    let mut state = start(model);
    let mut latest = 0;
    let mut left: BTreeSet<OperationId> = ids.iter().copied().collect();
    for id in &certificate.order {
        let operation = history.operation(*id);
        if !left.remove(id) {
            return Some(format!("{id:?} stands twice"));
        }
        let Some(step) = step(history, model, &operation) else {
            return Some(format!("{id:?} failed"));
        };
        latest = latest.max(step.call);
        if step.ret.is_some_and(|ret| ret < latest) {
            return Some(format!("{id:?} comes too late"));
        }
        match apply(&step, &state) {
            Some(next) => state = next,
            None => return Some(format!("{id:?} cannot be answered so in {state}")),
        }
    }
    if model == ModelName::Queue && !bag::is_explained_by(history, certificate) {
        return Some("the queue gives other answers".to_owned());
    }
    let unknown = left.iter().copied().filter(|&id| history.operation(id).is_indeterminate());
    if !unknown.eq(certificate.left_out.iter().copied()) {
        return Some("what was left out is not what is missing".to_owned());
    }
    left.iter()
        .find(|&&id| step(history, model, &history.operation(id)).is_some_and(|step| step.observed.is_some()))
        .map(|id| format!("{id:?} is missing"))
}

pub(crate) fn start(model: ModelName) -> Value {
    match model {
        ModelName::Register | ModelName::CasRegister | ModelName::Lock => Value::Null,
        ModelName::Append | ModelName::Set | ModelName::FifoQueue | ModelName::Queue | ModelName::Stack => {
            json!([])
        }
        ModelName::ReentrantLock | ModelName::FencedLock | ModelName::Semaphore => {
            json!({"holders": [], "fence": null})
        }
        ModelName::MultiRegister => json!({}),
        ModelName::Kv => json!(""),
        ModelName::Counter => json!(0),
    }
}

fn loosened(history: &History, model: ModelName, operation: &Operation) -> Option<Step> {
    let step = step(history, model, operation)?;
    let is_refused = matches!(step.observed, Some(Observed::NoMatch(_)));
    (!is_refused).then_some(Step { is_optional: true, ..step })
}

pub(crate) fn step(history: &History, model: ModelName, operation: &Operation) -> Option<Step> {
    let values = history.values();
    let observed = match &operation.ending {
        Ending::Ok(answer) => Some(Observed::Answer(values.json(answer))),
        Ending::Fail { error, saw } if &**error == "precondition-failed" => {
            Some(Observed::NoMatch(saw.as_ref().map(|saw| values.json(saw))))
        }
        Ending::Fail { .. } => return None,
        Ending::Info { .. } | Ending::Unfinished => None,
    };
    let ret = if observed.is_some() { operation.ret.map(|ret| ret.0) } else { None };
    let argument = values.json(operation.value);
    Some(Step { call: operation.call.0, ret, ..Step::of(model, operation.f, argument, observed) })
}

/// Whether the steps that are not yet in `done`, a set of bits, are possible in some order after `state`. `failed` has the states that were
/// already tried.
fn any_order(steps: &[Step], done: u32, state: &Value, failed: &mut BTreeSet<(u32, String)>) -> bool {
    let is_left = |&number: &usize| done >> number & 1 == 0;
    let left = || (0..steps.len()).filter(is_left);
    if left().all(|number| steps[number].is_optional) {
        return true;
    }
    if !failed.insert((done, state.to_string())) {
        return false;
    }
    let due =
        left().filter(|&number| !steps[number].is_optional).filter_map(|number| steps[number].ret).min();
    let latest = (0..steps.len()).filter(|number| !is_left(number)).map(|number| steps[number].call).max();
    left().any(|next| {
        let step = &steps[next];
        let is_in_time = step.ret.zip(latest).is_none_or(|(ret, latest)| latest <= ret);
        let may_come = is_in_time && due.is_none_or(|due| step.call <= due);
        let after = if may_come { apply(&steps[next], state) } else { None };
        after.is_some_and(|after| any_order(steps, done | 1 << next, &after, failed))
    })
}

/// The state after the step; `None` if it cannot have this answer.
pub(crate) fn apply(step: &Step, state: &Value) -> Option<Value> {
    let argument = &step.argument;
    match step.model {
        ModelName::ReentrantLock | ModelName::FencedLock | ModelName::Semaphore => return lock(step, state),
        ModelName::MultiRegister => return transaction(step, state),
        // They are judged as a whole, in `bag`.
        ModelName::Queue => return Some(state.clone()),
        _ => {}
    }
    let answer = match &step.observed {
        Some(Observed::NoMatch(saw)) => return is_refused(step, saw.as_ref(), state).then(|| state.clone()),
        Some(Observed::Answer(answer)) => Some(answer),
        None => None,
    };
    match step.f {
        Function::Acquire => state.is_null().then(|| json!([argument])),
        Function::Release => (*state == json!([argument])).then_some(Value::Null),
        Function::Inc => Some(json!(state.as_i64()? + argument.as_i64().unwrap_or(1))),
        Function::Contains => {
            let is_in = state.as_array()?.contains(argument);
            answer.is_none_or(|answer| *answer == json!(is_in)).then(|| state.clone())
        }
        Function::Pop => {
            let mut items = state.as_array()?.clone();
            let top = items.pop().unwrap_or_default();
            answer.is_none_or(|answer| *answer == top).then_some(Value::Array(items))
        }
        Function::Enqueue | Function::Push => {
            Some(state.as_array()?.iter().chain([argument]).cloned().collect())
        }
        Function::Dequeue => {
            let items = state.as_array()?;
            let first = items.first().unwrap_or(&Value::Null);
            answer.is_none_or(|answer| answer == first).then(|| items.iter().skip(1).cloned().collect())
        }
        Function::Add | Function::Remove => {
            let changes = state.as_array()?.contains(argument) != (step.f == Function::Add);
            if answer.is_some_and(|answer| answer != argument && *answer == json!(!changes)) {
                return None;
            }
            let mut members = state.as_array()?.clone();
            members.retain(|member| member != argument);
            if step.f == Function::Add {
                members.push(argument.clone());
                members.sort_by_key(ToString::to_string);
            }
            Some(Value::Array(members))
        }
        Function::Read if step.model == ModelName::Set => {
            let mut read = answer?.as_array().cloned().unwrap_or_default();
            read.sort_by_key(ToString::to_string);
            (Value::Array(read) == *state).then(|| state.clone())
        }
        Function::Read | Function::Get => answer.is_none_or(|answer| answer == state).then(|| state.clone()),
        Function::Write | Function::Put => Some(argument.clone()),
        Function::Cas => (*state == argument[0]).then(|| argument[1].clone()),
        Function::Append => Some(match state {
            Value::Array(tokens) => tokens.iter().chain([argument]).cloned().collect(),
            Value::String(text) => json!(format!("{text}{}", argument.as_str()?)),
            _ => return None,
        }),
        Function::Drain | Function::Txn => None,
    }
}

/// Whether the object refuses the step, having `saw`.
fn is_refused(step: &Step, saw: Option<&Value>, state: &Value) -> bool {
    match step.f {
        Function::Dequeue | Function::Pop => *state == json!([]),
        Function::Acquire => !state.is_null(),
        Function::Release => *state != json!([step.argument]),
        _ => *state != step.argument[0] && saw.is_none_or(|saw| saw == state),
    }
}

fn lock(step: &Step, state: &Value) -> Option<Value> {
    let holders = state["holders"].as_array()?;
    let fence = state["fence"].as_i64();
    let has_lock = holders.contains(&step.argument);
    let can_acquire = match step.model {
        ModelName::ReentrantLock => holders.is_empty() || has_lock,
        ModelName::FencedLock => holders.is_empty(),
        _ => holders.len() < PERMITS,
    };
    let mut holders = holders.clone();
    match (step.f, &step.observed) {
        (Function::Acquire, Some(Observed::NoMatch(_))) => (!can_acquire).then(|| state.clone()),
        (_, Some(Observed::NoMatch(_))) => (!has_lock).then(|| state.clone()),
        (Function::Acquire, observed) => {
            let new = match observed {
                Some(Observed::Answer(answer)) if step.model == ModelName::FencedLock => answer.as_i64(),
                _ => None,
            };
            holders.push(step.argument.clone());
            holders.sort_by_key(ToString::to_string);
            let is_right = can_acquire && new.is_none_or(|new| fence.is_none_or(|fence| fence < new));
            is_right.then(|| json!({"holders": holders, "fence": new.or(fence)}))
        }
        _ => {
            let index = holders.iter().position(|holder| *holder == step.argument)?;
            holders.remove(index);
            Some(json!({"holders": holders, "fence": fence}))
        }
    }
}

/// The fence that the next holder of a lock gets.
pub(crate) fn next_fence(state: &Value) -> i64 {
    state["fence"].as_i64().unwrap_or(0) + 1
}

fn transaction(step: &Step, state: &Value) -> Option<Value> {
    let (answers, registers) = run(&step.argument, state);
    match &step.observed {
        Some(Observed::Answer(answer)) => (*answer == answers).then_some(registers),
        Some(Observed::NoMatch(_)) => None,
        None => Some(registers),
    }
}

/// What a transaction returns, and the registers after it.
pub(crate) fn run(accesses: &Value, registers: &Value) -> (Value, Value) {
    let mut answers = accesses.clone();
    let mut registers = registers.clone();
    for access in answers.as_array_mut().into_iter().flatten() {
        let register = access[1].as_str().expect("registers have names").to_owned();
        if access[0] == "w" {
            registers[register] = access[2].clone();
        } else {
            access[2] = registers[&register].clone();
        }
    }
    (answers, registers)
}

/// A sanity check of the oracle itself, with histories that a person can judge.
#[test]
fn the_oracle_judges_simple_cases_correctly() {
    use histories::history::Time;
    use histories::op::Outcome;
    let history = |second: Value| {
        let mut builder = History::builder();
        builder.invoke_with(Time(1), 0, Function::Write, "k", json!(1)).unwrap();
        builder.complete_with(Time(2), 0, Outcome::Ok(json!(1))).unwrap();
        builder.invoke_with(Time(3), 0, Function::Write, "k", json!(2)).unwrap();
        builder.invoke_with(Time(4), 1, Function::Read, "k", json!(null)).unwrap();
        builder.complete_with(Time(5), 1, Outcome::Ok(second)).unwrap();
        builder.finish()
    };
    assert!(is_linearizable(&history(json!(1)), ModelName::Register, |_| true));
    assert!(
        is_linearizable(&history(json!(2)), ModelName::Register, |_| true),
        "the pending write may have taken effect"
    );
    assert!(
        !is_linearizable(&history(json!(null)), ModelName::Register, |_| true),
        "the first write was acknowledged before"
    );
}
