//! What clients saw, as a history of one list.

use histories::history::{Builder, Clock, Ending, Time};
use histories::{Function, History, Limits, Linearizable, ModelName, Outcome, Verdict};
use replication::service::kv::{Answer, Op};
use replication::{ClientId, Conclusion};
use serde_json::{Value, json};

/// The call or the end of a client's operation.
#[derive(Debug, Clone)]
pub(crate) struct Edge {
    pub(crate) client: ClientId,
    pub(crate) op: Op,
    /// `None` for the call.
    pub(crate) end: Option<Conclusion<Answer>>,
}

/// What clients saw so far.
#[derive(Debug)]
pub(crate) struct ClientHistory {
    /// Calls that follow each other directly happen at one moment, and so do ends. They are sorted by client.
    pub(crate) edges: Vec<Edge>,
    pub(crate) history: History,
}

impl ClientHistory {
    /// The history of `edges`, which are in chronological order.
    pub(crate) fn new(mut edges: Vec<Edge>) -> Self {
        let mut builder = Builder::new(Clock::Ranks);
        let moments = edges.chunk_by_mut(|one, next| one.end.is_some() == next.end.is_some());
        for (time, moment) in (1..).map(Time).zip(moments) {
            moment.sort_by_key(|edge| edge.client);
            moment.iter().for_each(|edge| edge.record(time, &mut builder));
        }
        Self { edges, history: builder.finish() }
    }

    /// Number of operations that were answered.
    pub(crate) fn answered(&self) -> usize {
        let operations = self.history.operations().iter();
        operations.filter(|operation| matches!(operation.ending, Ending::Ok(_))).count()
    }

    /// Why it is not linearizable.
    pub(crate) fn contradictions(&self) -> Vec<String> {
        if self.answered() == 0 {
            return Vec::new();
        }
        let report = Linearizable::new(ModelName::Append).judge(&self.history, &Limits::default());
        match report.expect("all operations are appends and reads").verdict {
            Verdict::Valid => Vec::new(),
            Verdict::Invalid(anomalies) => anomalies.into_iter().map(|anomaly| anomaly.sentence).collect(),
            Verdict::Unknown(reason) => vec![format!("undecided: {reason}")],
        }
    }
}

impl Edge {
    fn record(&self, time: Time, builder: &mut Builder) {
        let (f, value) = match &self.op {
            Op::Append { value, .. } => (Function::Append, json!(value.trim_end())),
            _ => (Function::Read, Value::Null),
        };
        let noted = match &self.end {
            None => builder.invoke_with(time, self.client.0, f, self.op.key(), value),
            Some(conclusion) => builder.complete_with(time, self.client.0, outcome(conclusion, value)),
        };
        noted.expect("every operation is called before it ends");
    }
}

/// What the client of an operation with this argument learned.
fn outcome(conclusion: &Conclusion<Answer>, argument: Value) -> Outcome {
    match conclusion {
        Conclusion::NeverSent => Outcome::Fail { error: "never-sent".to_owned(), saw: None },
        Conclusion::Unknown => Outcome::Info { error: "timeout".to_owned() },
        Conclusion::Answered(Answer::Value(list)) => {
            let list = list.as_deref().unwrap_or_default();
            Outcome::Ok(list.split_terminator(' ').map(Value::from).collect())
        }
        Conclusion::Answered(_) => Outcome::Ok(argument),
    }
}
