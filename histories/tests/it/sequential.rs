//! Compares the checker for sequential consistency with an oracle that tries every order, on random histories of two objects.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use histories::checker::sequential::Sequential;
use histories::history::{History, OperationId, Time};
use histories::op::{Function, Outcome, Process};
use histories::{Checker, Limits, ModelName, Verdict};
use serde_json::{Value, json};

use crate::cross_check::show;
use crate::oracle::{self, Step};

/// Histories of each kind; the environment variable `HISTORIES_FUZZ` sets another number.
const HISTORIES: u64 = 10_000;

const KEYS: [&str; 2] = ["x", "y"];

/// The operations of one client that have not taken effect, each with its object.
struct Program {
    steps: Vec<(String, Step)>,
}

/// Whether the operations of all programs are possible in some order, from the given number of each on. `failed` has the indexes that were
/// already tried.
fn any_order(
    programs: &[Program],
    done: &[usize],
    objects: &BTreeMap<String, Value>,
    failed: &mut BTreeSet<String>,
) -> bool {
    if programs.iter().zip(done).all(|(program, done)| program.steps.len() == *done) {
        return true;
    }
    if !failed.insert(format!("{done:?} {objects:?}")) {
        return false;
    }
    (0..programs.len()).any(|client| {
        let Some((key, step)) = programs[client].steps.get(done[client]) else { return false };
        let mut next = done.to_vec();
        next[client] += 1;
        let is_skipped = step.observed.is_none() && any_order(programs, &next, objects, failed);
        is_skipped
            || oracle::apply(step, &objects[key]).is_some_and(|state| {
                let mut objects = objects.clone();
                objects.insert(key.clone(), state);
                any_order(programs, &next, &objects, failed)
            })
    })
}

fn is_sequential(history: &History, model: ModelName) -> bool {
    let mut programs: BTreeMap<Process, Program> = BTreeMap::new();
    for id in (0..).map(OperationId).take(history.operations().len()) {
        let operation = history.operation(id);
        if let Some(step) = oracle::step(history, model, &operation) {
            let key = operation.key.expect("every operation has a key").to_string();
            let program = programs.entry(operation.process).or_insert_with(|| Program { steps: Vec::new() });
            program.steps.push((key, step));
        }
    }
    let programs: Vec<Program> = programs.into_values().collect();
    let objects = KEYS.iter().map(|key| (key.to_string(), oracle::start(model))).collect();
    any_order(&programs, &vec![0; programs.len()], &objects, &mut BTreeSet::new())
}

/// A history of clients that read replicas which may be behind, so that some answers are old.
fn random(rng: &mut Rng, model: ModelName) -> History {
    let mut builder = History::builder();
    let clients = rng.u64(2..5);
    let mut names: Vec<u64> = (0..clients).collect();
    let mut past: Vec<BTreeMap<&str, Value>> = vec![KEYS.map(|key| (key, oracle::start(model))).into()];
    // The latest state that each client has seen; now and then it sees an earlier one.
    let mut seen = vec![0; names.len()];
    for number in 0..rng.u64(3..10) {
        let client = rng.usize(0..names.len());
        let key = rng.choice(KEYS).expect("there are two");
        let from = if rng.u32(0..8) == 0 { 0 } else { seen[client] };
        seen[client] = rng.usize(from..past.len());
        let mut latest = past.last().expect("it began somehow").clone();
        let old = past[seen[client]][key].clone();
        let (f, argument, outcome) = match (model, rng.u32(0..5)) {
            (_, 0 | 1) => (Function::Read, Value::Null, Outcome::Ok(old)),
            (ModelName::CasRegister, 2) => {
                let expected = if rng.bool() { latest[key].clone() } else { old };
                let matches = expected == latest[key];
                let saw = rng.bool().then(|| latest[key].clone());
                if matches {
                    latest.insert(key, json!(number));
                }
                let refused = Outcome::Fail { error: "precondition-failed".to_owned(), saw };
                let argument = json!([expected, number]);
                (Function::Cas, argument.clone(), if matches { Outcome::Ok(argument) } else { refused })
            }
            (ModelName::CasRegister, _) => {
                latest.insert(key, json!(number));
                (Function::Write, json!(number), Outcome::Ok(json!(number)))
            }
            _ => {
                let f = if model == ModelName::Append { Function::Append } else { Function::Add };
                let items = latest.get_mut(key).and_then(Value::as_array_mut).expect("it is a list");
                items.push(json!(number));
                (f, json!(number), Outcome::Ok(json!(number)))
            }
        };
        let process = names[client];
        let time = 2 * number;
        builder.invoke_with(Time(time), process, f, key, argument).expect("it is well formed");
        let is_unknown = rng.u32(0..8) == 0;
        let outcome = if is_unknown { Outcome::Info { error: "timeout".to_owned() } } else { outcome };
        builder.complete_with(Time(time + 1), process, outcome).expect("it is well formed");
        if is_unknown {
            names[client] += clients;
        }
        if !(is_unknown && rng.bool()) {
            past.push(latest);
        }
    }
    builder.finish()
}

fn agree(model: ModelName) {
    let asked = std::env::var("HISTORIES_FUZZ").ok().and_then(|text| text.parse().ok());
    let mut valid = 0;
    let mut invalid = 0;
    let mut unknown = 0;
    for seed in 0..asked.unwrap_or(skipped::by_size(HISTORIES / 10, HISTORIES)) {
        let history = random(&mut Rng::with_seed(seed), model);
        let expected = is_sequential(&history, model);
        match Sequential::new(model).check(&history, &Limits::default()).verdict {
            Verdict::Valid => {
                valid += 1;
                assert!(expected, "seed {seed}: valid, but no order explains it\n{}", show(&history));
            }
            Verdict::Invalid(anomalies) => {
                invalid += 1;
                assert!(!expected, "seed {seed}: {}, but it is valid\n{}", anomalies[0], show(&history));
            }
            Verdict::Unknown(reason) => {
                unknown += 1;
                let is_known_limit = reason.contains("vacuous") || reason.contains("no contradiction");
                assert!(is_known_limit, "seed {seed}: {reason}\n{}", show(&history));
            }
        }
    }
    println!("{model}: {valid} valid, {invalid} invalid, {unknown} unknown");
    assert!(100 * unknown < valid.min(invalid), "{valid} valid, {invalid} invalid, {unknown} unknown");
}

#[test]
#[ignore = "long"]
fn registers_agree_with_the_oracle() {
    agree(ModelName::CasRegister);
}

#[test]
fn lists_agree_with_the_oracle() {
    agree(ModelName::Append);
}

#[test]
#[ignore = "long"]
fn sets_agree_with_the_oracle() {
    agree(ModelName::Set);
}
