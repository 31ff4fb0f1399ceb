//! Draws the operations of a workload of the user's own.

use std::collections::BTreeMap;
use std::time::Duration;

use foreign::dialogue::Dialogue;
use histories::{Completion, Function, Invocation, Outcome, Process};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha12Rng;
use serde::Deserialize;
use serde_json::{Value, json};

use super::OwnWorkload;
use super::file::{Choice, Step};
use super::template::fill;
use crate::generator::{Generator, Next, Op};

/// Time between two checks whether the first operations have been done.
const GLANCE: Duration = Duration::from_millis(10);

/// Draws operations.
#[derive(Debug)]
pub struct OwnLoad {
    workload: OwnWorkload,
    rng: ChaCha12Rng,
    /// The last unique number.
    last: u64,
    /// Number of first operations that were done.
    begun: usize,
    is_beginning: bool,
    program: Option<Program>,
    failure: Option<String>,
}

/// A program that draws the operations.
#[derive(Debug)]
struct Program {
    dialogue: Dialogue,
    seed: u64,
    /// What became of each process' last operation.
    outcomes: BTreeMap<Process, Value>,
}

/// What such a program answers.
#[derive(Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
enum Drawn {
    Operation(Step),
    Wait { wait_s: f64 },
    Done { done: bool },
}

impl OwnLoad {
    /// The load of `workload`, drawn from `rng`, or by its program, which is told the `seed`.
    #[must_use]
    pub fn new(workload: OwnWorkload, seed: u64, rng: ChaCha12Rng) -> Self {
        let started =
            workload.file().program.as_ref().map(|command| Dialogue::start(command, workload.folder()));
        let failure = started.iter().find_map(|started| Some(started.as_ref().err()?.to_string()));
        let program = started.and_then(Result::ok).map(|dialogue| Program {
            dialogue,
            seed,
            outcomes: BTreeMap::new(),
        });
        Self { workload, rng, last: 0, begun: 0, is_beginning: false, program, failure }
    }

    /// Each operation that the file names, once: those of `before` first, and those of `last` at the end.
    #[must_use]
    pub fn samples(workload: &OwnWorkload) -> Vec<Op> {
        let (file, mut load) =
            (workload.file(), Self::new(workload.clone(), 1, ChaCha12Rng::seed_from_u64(1)));
        let drawn = file.operations.iter().map(|(f, it)| Step { f: f.clone(), value: it.value.clone() });
        let steps = file.before.iter().cloned().chain(drawn).chain(file.last.iter().cloned());
        steps.map(|step| load.op(&step)).collect()
    }

    fn draw(&mut self) -> Op {
        let file = self.workload.file();
        let operations: Vec<_> = file.operations.iter().collect();
        let drawn = operations.choose_weighted(&mut self.rng, |(_, operation)| operation.weight);
        let (f, operation) = drawn.expect("a file without a program has operations with weights above 0");
        let step = Step { f: (*f).clone(), value: operation.value.clone() };
        self.op(&step)
    }

    /// The operation `step`, with drawn values instead of names.
    fn op(&mut self, step: &Step) -> Op {
        let Self { workload, rng, last, .. } = self;
        let value = fill(&step.value, &mut |name| match workload.file().draw.get(name) {
            Some(Choice::OneOf(values)) => values.choose(rng).cloned().unwrap_or_default(),
            Some(Choice::Range { from, to }) => json!(rng.random_range(*from..=*to)),
            Some(Choice::Unique(_)) => {
                *last += 1;
                json!(last)
            }
            None => Value::Null,
        });
        Op { f: Function::Txn, key: step.f.as_str().into(), value }
    }

    fn ask(&mut self, now: Duration, process: Process) -> Next {
        let program = self.program.as_mut().expect("it is asked only if there is one");
        let question = json!({
            "process": process.0,
            "time_s": now.as_secs_f64(),
            "seed": program.seed,
            "last": program.outcomes.get(&process),
        });
        let drawn = program.dialogue.ask(&question).and_then(|answer| {
            serde_json::from_str(&answer)
                .map_err(|_| format!("the program that draws operations said {answer:?}"))
        });
        match drawn {
            Ok(Drawn::Operation(step)) => Next::Op(self.op(&step)),
            Ok(Drawn::Wait { wait_s }) => {
                let wait = Duration::try_from_secs_f64(wait_s).unwrap_or(GLANCE);
                Next::Rest(now + wait.max(GLANCE))
            }
            Ok(Drawn::Done { done: true }) => Next::Done,
            Ok(Drawn::Done { done: false }) => Next::Rest(now + GLANCE),
            Err(error) => {
                self.failure = Some(error);
                Next::Done
            }
        }
    }
}

impl Generator for OwnLoad {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        if self.failure.is_some() {
            return Next::Done;
        }
        if let Some(first) = self.workload.file().before.get(self.begun).cloned() {
            if self.is_beginning {
                return Next::Rest(now + GLANCE);
            }
            self.is_beginning = true;
            return Next::Op(self.op(&first));
        }
        if self.program.is_some() { self.ask(now, process) } else { Next::Op(self.draw()) }
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        if self.is_beginning {
            self.is_beginning = false;
            self.begun += usize::from(matches!(completion.outcome, Outcome::Ok(_)));
        } else if let Some(program) = &mut self.program {
            let (name, answer) = match &completion.outcome {
                Outcome::Ok(answer) => ("ok", answer.clone()),
                Outcome::Fail { error, .. } => ("fail", json!(error)),
                Outcome::Info { error } => ("info", json!(error)),
            };
            let outcome = json!({"f": invocation.key.0, "value": invocation.value, name: answer});
            program.outcomes.insert(invocation.process, outcome);
        }
    }

    fn failure(&self) -> Option<String> {
        self.failure.clone()
    }
}
