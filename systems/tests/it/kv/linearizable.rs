//! Passes what the clients of a key-value store saw to the checkers of `histories`.

use std::collections::BTreeMap;

use histories::history::{Builder, Clock, Time};
use histories::{
    Checked, Function, Invocation, Limits, Linearizable, Model, ModelName, Outcome, Process, Verdict,
};
use replication::service::Service;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::{Conclusion, Session};
use serde_json::{Value, json};

use crate::world::Call;

/// The store itself as a model. A state is an encoded store.
struct Store;

/// Why the answers are not those of a single store that executes each call at one moment between its beginning and its end.
pub(crate) fn not_linearizable<S: Session<Op = Op, Answer = Answer>>(calls: &[Call<S>]) -> Option<String> {
    let mut keys: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for Call { op, called, ended, .. } in calls {
        let (output, end) = match ended {
            Some((_, Conclusion::NeverSent)) => continue,
            Some((at, Conclusion::Answered(answer))) => (Some(answer.clone()), at.as_nanos()),
            Some((_, Conclusion::Unknown)) | None => (None, u64::MAX),
        };
        let call = histories::Call { input: op.clone(), output, start: called.as_nanos(), end };
        keys.entry(op.key()).or_default().push(call);
    }
    keys.iter().find_map(|(key, calls)| {
        let is_text = calls.iter().all(|call| matches!(call.input, Op::Append { .. } | Op::Get { .. }));
        let wrong = if is_text { judge_text(key, calls) } else { search(calls) };
        wrong.map(|why| format!("key {key} is not linearizable: {why}"))
    })
}

/// A search would try every order of concurrent appends. The checker of texts reads the order from the values.
fn judge_text(key: &str, calls: &[histories::Call<Op, Answer>]) -> Option<String> {
    let moments = (0..).zip(calls).flat_map(|(process, call)| {
        let end = call.output.as_ref().map(|answer| (call.end, process, &call.input, Some(answer)));
        [(call.start, process, &call.input, None)].into_iter().chain(end)
    });
    let mut moments = moments.collect::<Vec<_>>();
    let mut history = Builder::new(Clock::Ranks);
    moments.sort_by_key(|&(at, ..)| at);
    for (at, (_, process, op, answer)) in (1..).map(Time).zip(moments) {
        let (f, value) = match (op, answer) {
            (Op::Append { value, .. }, _) => (Function::Append, json!(value)),
            (_, Some(Answer::Value(read))) => (Function::Get, json!(read.as_deref().unwrap_or_default())),
            _ => (Function::Get, Value::Null),
        };
        let noted = match answer {
            None => history.invoke(at, &Invocation { process: Process(process), f, key: key.into(), value }),
            Some(_) => history.complete_with(at, process, Outcome::Ok(value)),
        };
        noted.unwrap();
    }
    match Linearizable::new(ModelName::Kv).judge(&history.finish(), &Limits::default()).unwrap().verdict {
        Verdict::Invalid(anomalies) => Some(anomalies[0].sentence.clone()),
        Verdict::Unknown(why) if calls.iter().any(|call| call.output.is_some()) => panic!("undecided: {why}"),
        Verdict::Valid | Verdict::Unknown(_) => None,
    }
}

fn search(calls: &[histories::Call<Op, Answer>]) -> Option<String> {
    match histories::check(&Store, calls) {
        Checked::Linearizable(_) => None,
        Checked::Violation(violation) => Some(format!("no order explains {:?}", calls[violation.call])),
        Checked::Unknown(why) => panic!("undecided: {why}"),
    }
}

impl Model for Store {
    type Input = Op;
    type Output = Answer;
    type State = Vec<u8>;

    fn init(&self) -> Vec<u8> {
        postcard::to_stdvec(&KeyValue::default()).unwrap()
    }

    fn step(&self, state: &mut Vec<u8>, op: &Op, given: Option<&Answer>) -> bool {
        let mut store: KeyValue = postcard::from_bytes(state).unwrap();
        let answer = store.apply(op);
        *state = postcard::to_stdvec(&store).unwrap();
        given.is_none_or(|given| *given == answer)
    }
}
