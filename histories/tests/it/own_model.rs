//! Tests `check` with a model of the caller, compared with the oracle on random histories.

use fastrand::Rng;
use histories::history::{History, Operation};
use histories::{Call, Checked, Effect, Function, Limits, Model, ModelName, Violation, check, check_within};
use serde_json::{Value, json};

use crate::cross_check::show;
use crate::generate::{Sort, random};
use crate::oracle::{self, Observed, Step};

/// Any kind of object, as defined by the oracle. States are JSON texts.
struct Oracle(ModelName);

impl Model for Oracle {
    type Input = (Function, Value);
    type Output = Observed;
    type State = String;

    fn init(&self) -> String {
        oracle::start(self.0).to_string()
    }

    fn step(&self, state: &mut String, (f, argument): &(Function, Value), output: Option<&Observed>) -> bool {
        let before: Value = serde_json::from_str(state).expect("states are JSON");
        let step = Step::of(self.0, *f, argument.clone(), output.cloned());
        let after = oracle::apply(&step, &before);
        *state = after.as_ref().unwrap_or(&before).to_string();
        after.is_some()
    }

    fn effect(&self, (f, _): &(Function, Value)) -> Effect {
        match f {
            Function::Read | Function::Get | Function::Contains => Effect::ReadOnly,
            Function::Write | Function::Put => Effect::Overwrite,
            _ => Effect::Conditional,
        }
    }

    fn heap_bytes(&self, state: &String) -> usize {
        state.capacity()
    }
}

type Calls = Vec<Call<(Function, Value), Observed>>;

/// The calls of a history with a single object, and the operation of each.
fn calls(history: &History, model: ModelName) -> (Calls, Vec<Operation<'_>>) {
    let operations = history.operations().iter();
    let call = |operation: Operation<'_>| {
        let step = oracle::step(history, model, &operation)?;
        let start = operation.call.0;
        let end = operation.ret.unwrap_or(operation.call).0;
        Some(Call { input: (step.f, step.argument), output: step.observed, start, end })
    };
    operations.filter_map(|operation| Some((call(operation)?, operation))).unzip()
}

fn agrees(history: &History, model: ModelName) -> Result<bool, String> {
    let (calls, operations) = calls(history, model);
    let oracle_finds = |proof: &[usize]| {
        let is_named = |operation: &Operation<'_>| {
            proof.is_empty() || proof.iter().any(|&call| operations[call].index == operation.index)
        };
        oracle::is_linearizable(history, model, is_named)
    };
    match check(&Oracle(model), &calls) {
        Checked::Linearizable(order) => {
            let mut state = Oracle(model).init();
            let mut latest = 0;
            for &index in &order {
                let Call { input, output, start, end } = &calls[index];
                latest = latest.max(*start);
                let is_in_time = output.is_none() || latest <= *end;
                if !is_in_time || !Oracle(model).step(&mut state, input, output.as_ref()) {
                    return Err(format!("the order {order:?} fails at {index}"));
                }
            }
            let is_missing = |&index: &usize| calls[index].output.is_some() && !order.contains(&index);
            match (0..calls.len()).find(is_missing) {
                Some(missing) => Err(format!("the order {order:?} lacks {missing}")),
                None => Ok(true),
            }
        }
        Checked::Violation(Violation { call, proof, .. }) => {
            if proof.contains(&call) && !oracle_finds(&proof) {
                Ok(false)
            } else {
                Err(format!("{proof:?} prove nothing about {call}"))
            }
        }
        Checked::Unknown(reason) => Err(reason),
    }
}

#[test]
fn a_model_of_the_caller_agrees_with_the_oracle() {
    let mut valid = 0;
    let histories = skipped::by_size(80, 4_800);
    for seed in 0..histories {
        // A drain does not take effect at one instant.
        let sorts: Vec<Sort> =
            Sort::ALL.into_iter().filter(|sort| sort.model() != ModelName::Queue).collect();
        let sort = sorts[seed as usize % sorts.len()];
        let history = random(&mut Rng::with_seed(seed), sort);
        match agrees(&history, sort.model()) {
            Ok(is_linearizable) => {
                assert_eq!(
                    is_linearizable,
                    oracle::is_linearizable(&history, sort.model(), |_| true),
                    "{sort:?} seed {seed}\n{}",
                    show(&history)
                );
                valid += u64::from(is_linearizable);
            }
            Err(problem) => panic!("{sort:?} seed {seed}: {problem}\n{}", show(&history)),
        }
    }
    assert!(
        (histories / 3..histories * 2 / 3).contains(&valid),
        "{valid} of {histories} histories are linearizable"
    );
}

#[test]
fn without_time_the_answer_is_unknown() {
    // The search would have to try all orders of the additions.
    let add = |amount| Call { input: (Function::Inc, json!(amount)), output: None, start: 0, end: 0 };
    let read = Call {
        input: (Function::Read, Value::Null),
        output: Some(Observed::Answer(json!(-1))),
        start: 0,
        end: 0,
    };
    let calls: Vec<_> = (0..20).map(|index| add(1 << index)).chain([read]).collect();
    let limits = Limits { may_go_on: &|| false, ..Limits::default() };
    let checked = check_within(&Oracle(ModelName::Counter), &calls, &limits);
    assert_eq!(checked, Checked::Unknown("time ran out".to_owned()));
}
