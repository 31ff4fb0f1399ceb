//! Each rule of an oracle has a test with two event logs: one breaks this rule and no other, and one that differs little breaks none.

mod epochs;
mod paxos;
mod pb;
mod rsm;
mod vr;

use std::collections::BTreeMap;
use std::time::Duration;

use contract::Lifetime;
use contract::log_checker::{RunFacts, Traffic};
use contract::oracle::Oracle;
use histories::checker::progress::Window;
use histories::history::{Builder, Time};
use histories::{Anomaly, AnomalyKind, Function, History, Outcome};
use replication::group::Response;
use replication::service::kv::Answer;
use replication::service::{Digest, RequestNumber};
use replication::{ClientId, EventLine, Incarnation, NodeId, Replica};
use serde_json::json;

/// Time between two steps of a script, in nanoseconds.
const STEP_NS: u64 = 1_000_000;

/// The only client that writes.
const CLIENT: u64 = 7;

/// Feeds an oracle with events, and builds the history of the clients beside it.
struct Script<R: Replica> {
    oracle: Box<dyn Oracle<R>>,
    now: u64,
    restarts: BTreeMap<usize, u64>,
    history: Builder,
    quiet: Option<Window>,
    traffic: Option<Traffic>,
}

impl<R: Replica> Script<R> {
    fn new(oracle: impl Oracle<R> + 'static) -> Self {
        let oracle = Box::new(oracle);
        let history = History::builder();
        Self { oracle, now: 0, restarts: BTreeMap::new(), history, quiet: None, traffic: None }
    }

    fn log(mut self, node: usize, event: R::Event) -> Self {
        self.now += STEP_NS;
        let incarnation = Incarnation(100 * node as u64 + self.restarts.get(&node).unwrap_or(&0));
        self.oracle.note(&EventLine { t: self.now, wall: self.now, node: n(node), incarnation, event });
        self
    }

    /// One of `nodes` after another logs the same event.
    fn each(self, nodes: &[usize], event: R::Event) -> Self {
        nodes.iter().fold(self, |script, node| script.log(*node, event.clone()))
    }

    /// `node` is killed, and its next incarnation logs that it has `started`.
    fn restart(mut self, node: usize, started: R::Event) -> Self {
        *self.restarts.entry(node).or_default() += 1;
        self.log(node, started)
    }

    fn wait(mut self, ms: u64) -> Self {
        self.now += ms * 1_000_000;
        self
    }

    /// The client calls an append.
    fn call(mut self) -> Self {
        self.now += STEP_NS;
        let asked = self.history.invoke_with(Time(self.now), CLIENT, Function::Append, "k", json!("x"));
        asked.expect("a client has one operation at a time");
        self
    }

    /// The client receives the answer that its append is done.
    fn done(mut self) -> Self {
        self.now += STEP_NS;
        self.history
            .complete_with(Time(self.now), CLIENT, Outcome::Ok(json!(null)))
            .expect("the client has called");
        self
    }

    /// There is no fault for the next `ms` milliseconds.
    fn quiet(mut self, ms: u64) -> Self {
        self.quiet = Some(Window { from: Time(self.now), to: Time(self.now + ms * 1_000_000) });
        self
    }

    /// The nodes sent `count` messages of a kind in total.
    fn traffic(mut self, kind: &'static str, count: u64) -> Self {
        let traffic = self.traffic.get_or_insert_default();
        traffic.sent.insert(kind, count);
        traffic.within = Duration::from_nanos(self.now);
        self
    }

    /// The network stalled `count` messages in total.
    fn stalls(mut self, count: u64) -> Self {
        self.traffic.get_or_insert_default().stalls = count;
        self
    }

    fn conclude(self) -> Vec<Anomaly> {
        let Self { oracle, history, quiet, traffic, .. } = self;
        let history = &history.finish();
        oracle.conclude(&RunFacts { history, began_ns: 0, clients: Lifetime::Process, quiet, traffic })
    }

    /// The oracle finds nothing wrong.
    #[track_caller]
    fn holds(self) {
        let anomalies = self.conclude();
        assert!(anomalies.is_empty(), "correct events were called wrong: {anomalies:#?}");
    }

    /// The oracle finds exactly one anomaly, and its sentence contains `words`.
    #[track_caller]
    fn breaks(self, kind: AnomalyKind, words: &str) {
        let anomalies = self.conclude();
        let [anomaly] = anomalies.as_slice() else {
            panic!("expected one anomaly ({kind}), found {anomalies:#?}");
        };
        assert_eq!(anomaly.kind, kind, "{anomaly}");
        assert!(anomaly.sentence.contains(words), "{anomaly}");
        assert!(names_time_and_node(anomaly), "{anomaly}");
    }
}

impl<R: Replica<Response = Response<Answer>>> Script<R> {
    /// `node` sends `answer` to the first request of the client.
    fn answer(mut self, node: usize, answer: Answer) -> Self {
        let response = Response::Answered { number: RequestNumber(1), answer };
        self.oracle.answer(self.now, n(node), ClientId(CLIENT), &response);
        self
    }
}

/// Whether the message says when it happened, and at which node. Too many messages or view changes have no single node.
fn names_time_and_node(Anomaly { kind, sentence, .. }: &Anomaly) -> bool {
    let words: Vec<&str> = sentence.split(|char: char| !char.is_alphanumeric()).collect();
    let has_time = words.windows(2).any(|pair| pair[0].parse::<u64>().is_ok() && pair[1] == "s");
    let has_node = (1..=5).any(|node| words.contains(&n(node).as_str()));
    match kind {
        AnomalyKind::Chatter => true,
        AnomalyKind::ViewChurn => has_time,
        _ => has_time && has_node,
    }
}

fn n(number: usize) -> NodeId {
    NodeId::replica(number)
}

fn nodes(numbers: &[usize]) -> Vec<NodeId> {
    numbers.iter().copied().map(n).collect()
}

/// Digest of a text. It stands for a value, a log or a state.
fn digest(text: &str) -> Digest {
    if text.is_empty() { Digest::default() } else { Digest::of(text.as_bytes()) }
}
