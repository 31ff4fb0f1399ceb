//! A workload that a user's function generates, and that a user's model judges.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use engine::generator::{self, Generator, Next};
use engine::workload::custom::WorkloadCode;
use histories::history::Ending;
use histories::journal::Index;
use histories::promise::Consistency;
use histories::{
    Anomaly, AnomalyKind, Call, Checked, Completion, Function, History, Invocation, Limits, Model, Outcome,
    Process, Verdict, explain_sequential_within, explain_within,
};
use rand_chacha::ChaCha12Rng;
use replication::ClientId;
use serde::Deserialize;

use crate::draw::Draw;
use crate::operation::{Operation, decode, encode};

/// How often the checker may ask whether to continue, which it does after about a thousand steps of its search. A test has hundreds of
/// runs, so none may take long.
const STEPS_MAX: usize = 1_000;

/// It may ask once more for so many calls.
const CALLS_PER_STEP: usize = 50;

/// What helps when a run is too hard to check.
const ADVICE: &str = "Operations without an answer may have taken effect in any combination. If the state only grows, as a log does, \
    implement `Model::can_still_return`; otherwise let them lead to few states, or shorten the `time_limit`";

pub(crate) struct ModelWorkload<M, G> {
    model: M,
    generate: Arc<G>,
}

struct TypedGenerator<O: Operation, G> {
    generate: Arc<G>,
    rng: ChaCha12Rng,
    last_unique: u64,
    /// The last operation of each client that was answered.
    previous: BTreeMap<Process, (O, O::Answer)>,
    failure: Option<String>,
}

/// The operations of a history that may have taken effect.
struct Calls<O: Operation> {
    calls: Vec<Call<O, O::Answer>>,
    /// The process of each.
    clients: Vec<u64>,
    /// Where each is in the history.
    indices: Vec<Index>,
}

impl<M, G> ModelWorkload<M, G> {
    pub(crate) fn new(model: M, generate: G) -> Self {
        Self { model, generate: Arc::new(generate) }
    }
}

impl<M, G, O> WorkloadCode for ModelWorkload<M, G>
where
    M: Model<Input = O, Output = O::Answer, State: Debug> + Send + Sync,
    G: Fn(&mut Draw<'_, O>) -> O + Send + Sync + 'static,
    O: Operation,
{
    fn generator(&self, rng: ChaCha12Rng) -> Box<dyn Generator> {
        let generate = Arc::clone(&self.generate);
        Box::new(TypedGenerator::<O, G> {
            generate,
            rng,
            last_unique: 0,
            previous: BTreeMap::new(),
            failure: None,
        })
    }

    fn judge(&self, history: &History, consistency: Consistency, limits: &Limits<'_>) -> Verdict {
        let calls = match Calls::<O>::of(history) {
            Ok(calls) => calls,
            Err(error) => {
                return Verdict::Unknown(format!(
                    "an operation cannot be read back from its JSON form: {error}"
                ));
            }
        };
        let steps = AtomicUsize::new(0);
        let steps_max = STEPS_MAX + calls.calls.len() / CALLS_PER_STEP;
        let should_continue = || steps.fetch_add(1, Ordering::Relaxed) < steps_max && (limits.may_go_on)();
        let limits = Limits { may_go_on: &should_continue, ..*limits };
        let Calls { calls, clients, indices } = &calls;
        let (explanation, kind) = if consistency == Consistency::Sequential {
            (explain_sequential_within(&self.model, calls, clients, &limits), AnomalyKind::NotSequential)
        } else {
            (explain_within(&self.model, calls, &limits), AnomalyKind::NotLinearizable)
        };
        match explanation.checked() {
            Checked::Linearizable(_) => Verdict::Valid,
            Checked::Unknown(_) => Verdict::Unknown(format!("{}. {ADVICE}", explanation.summary())),
            Checked::Violation(violation) => {
                let ops = violation.proof.iter().map(|call| indices[*call]).collect();
                Verdict::Invalid(vec![Anomaly {
                    kind,
                    key: None,
                    ops,
                    sentence: explanation.summary(),
                    at_ns: None,
                }])
            }
        }
    }
}

impl<M, G> Debug for ModelWorkload<M, G> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::any::type_name::<M>())
    }
}

impl<O: Operation, G: Fn(&mut Draw<'_, O>) -> O> Generator for TypedGenerator<O, G> {
    fn next(&mut self, _: Duration, process: Process) -> Next {
        let op = (self.generate)(&mut Draw {
            client: ClientId(process.0),
            rng: &mut self.rng,
            last_unique: &mut self.last_unique,
            previous: self.previous.get(&process),
        });
        match encode(&op) {
            Ok(step) => {
                Next::Op(generator::Op { f: Function::Txn, key: step.f.as_str().into(), value: step.value })
            }
            Err(error) => {
                self.failure = Some(error);
                Next::Done
            }
        }
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        if let Outcome::Ok(answer) = &completion.outcome
            && let Ok(op) = decode(&invocation.key.0, &invocation.value)
            && let Ok(answer) = O::Answer::deserialize(answer)
        {
            self.previous.insert(invocation.process, (op, answer));
        }
    }

    fn failure(&self) -> Option<String> {
        self.failure.clone()
    }
}

impl<O: Operation> Calls<O> {
    fn of(history: &History) -> serde_json::Result<Self> {
        let values = history.values();
        let mut calls = Vec::new();
        let mut clients = Vec::new();
        let mut indices = Vec::new();
        for operation in history.operations() {
            let output = match operation.ending {
                Ending::Ok(answer) => Some(O::Answer::deserialize(values.json(answer))?),
                Ending::Info { .. } | Ending::Unfinished => None,
                Ending::Fail { .. } => continue,
            };
            let input = decode(operation.key.map_or("", |name| &name.0), &values.json(operation.value))?;
            // A client's next call can have the time at which its last one ended, and must still come after it.
            let start = 2 * operation.call.0 + 1;
            let end = 2 * operation.completed.unwrap_or(operation.call).0;
            calls.push(Call { input, output, start, end });
            clients.push(operation.process.0);
            indices.push(operation.index);
        }
        Ok(Self { calls, clients, indices })
    }
}
