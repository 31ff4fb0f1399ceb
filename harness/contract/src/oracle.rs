//! Oracles: they judge a system by what its nodes wrote into their event logs.
//!
//! A history only shows what clients saw. Many bugs break the system before any client notices: two nodes act as primary of one view, a
//! replica differs from the others, an answer depends on a write that only one node has. An oracle reads the event logs of all nodes in
//! chronological order. It believes what a node says it did, and derives everything else itself: what was committed, who was elected.
//!
//! Simulations pass each event to the oracle as it happens. After a run with real processes, [`LogFileChecker`] reads the log files.
//!
//! A node writes its events after its records are durable, and before it sends anything that follows them. So a kill can lose any number of
//! its last events while the disk keeps what they were about, but no other node or client has heard of them. The first event after a restart
//! says what is on the disk, and an oracle accepts every state that such unlogged steps can have reached.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use histories::{Anomaly, AnomalyKind, Operation, Process};
use record::results::InvolvedNodes;
use record::story::FINDINGS_PER_KIND_MAX;
use replication::group::CommandId;
use replication::service::RequestNumber;
use replication::{ClientId, EventLine, NodeId, Replica};

use crate::Lifetime;
use crate::log_checker::{LogChecker, LogReport, RunFacts};

/// Checks the events of a system's nodes against the rules of its protocol.
pub trait Oracle<R: Replica>: Debug {
    /// Receives the next event. Events come in chronological order, and those of one node in the order in which they happened.
    fn note(&mut self, line: &EventLine<R::Event>);

    /// Receives an answer that `from` sent to a client at time `t` of the event logs. Only simulations can report answers.
    fn answer(&mut self, t: u64, from: NodeId, to: ClientId, response: &R::Response);

    /// Returns everything that was wrong in the finished run.
    fn conclude(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly>;

    /// The nodes that took part in these anomalies. Reports use them to choose the faults that may be the cause.
    fn involved_nodes(&self, _hindsight: &RunFacts<'_>) -> Vec<InvolvedNodes> {
        Vec::new()
    }
}

/// Feeds an oracle from the log files of a finished run.
#[derive(Debug)]
pub struct LogFileChecker<R: Replica, O> {
    oracle: O,
    lines: Vec<EventLine<R::Event>>,
}

/// The violations found so far.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    /// Time of the current event, by the clock of the event logs.
    now: u64,
    violations: Vec<Violation>,
    /// Their sentences, by kind. One that is repeated later is the same violation.
    sentences: BTreeMap<AnomalyKind, BTreeSet<String>>,
}

#[derive(Debug, Clone)]
struct Violation {
    /// By the clock of the event logs.
    t: u64,
    kind: AnomalyKind,
    nodes: BTreeSet<NodeId>,
    /// The request of a client that it is about.
    request: Option<CommandId>,
    sentence: String,
}

impl<R: Replica, O: Oracle<R>> LogFileChecker<R, O> {
    /// `oracle` must not have received any event yet.
    pub const fn new(oracle: O) -> Self {
        Self { oracle, lines: Vec::new() }
    }
}

impl<R: Replica, O: Oracle<R>> LogChecker for LogFileChecker<R, O> {
    fn read(&mut self, node: NodeId, line: &str) {
        // A kill can tear the last line of a log. Nothing that depends on that event has left the node, so the line can be ignored.
        if let Ok(line) = serde_json::from_str::<EventLine<R::Event>>(line)
            && line.node == node
        {
            self.lines.push(line);
        }
    }

    fn check_logs(&mut self, run_facts: &RunFacts<'_>) -> LogReport {
        // A stable sort keeps events of one node in order if their times are equal.
        self.lines.sort_by_key(|line| line.t);
        for line in &self.lines {
            self.oracle.note(line);
        }
        let anomalies = self.oracle.conclude(run_facts);
        let involved_nodes = self.oracle.involved_nodes(run_facts);
        LogReport { events: self.lines.len() as u64, anomalies, involved_nodes, ..LogReport::default() }
    }
}

impl Findings {
    /// The time of the current event, by the clock of the event logs.
    pub const fn now(&self) -> u64 {
        self.now
    }

    /// Whether nothing has been found.
    pub const fn is_empty(&self) -> bool {
        self.violations.is_empty()
    }

    /// Sets the time of the current event, by the clock of the event logs.
    pub const fn advance_to(&mut self, t: u64) {
        self.now = t;
    }

    /// Adds a violation that the current event shows. `sentence` names the nodes, what they did, and what was expected; the time is added
    /// in front of it.
    pub fn add(&mut self, kind: AnomalyKind, nodes: impl IntoIterator<Item = NodeId>, sentence: String) {
        self.push(kind, nodes.into_iter().collect(), None, sentence);
    }

    /// The same for a violation in the handling of `request`. Reports then show what its client saw.
    pub fn add_about(
        &mut self,
        request: CommandId,
        kind: AnomalyKind,
        nodes: impl IntoIterator<Item = NodeId>,
        sentence: String,
    ) {
        self.push(kind, nodes.into_iter().collect(), Some(request), sentence);
    }

    fn push(
        &mut self,
        kind: AnomalyKind,
        nodes: BTreeSet<NodeId>,
        request: Option<CommandId>,
        sentence: String,
    ) {
        let sentences = self.sentences.entry(kind).or_default();
        if sentences.len() < FINDINGS_PER_KIND_MAX && !sentences.contains(&sentence) {
            sentences.insert(sentence.clone());
            self.violations.push(Violation { t: self.now, kind, nodes, request, sentence });
        }
    }

    /// Adds a violation at time `t` of the event logs, in which `nodes` took part.
    pub fn add_involving(
        &mut self,
        t: u64,
        kind: AnomalyKind,
        nodes: impl IntoIterator<Item = NodeId>,
        sentence: String,
    ) {
        self.now = t;
        self.add(kind, nodes, sentence);
    }

    /// The nodes that took part in each violation, with the times of the history.
    pub fn involved_nodes(&self, run_facts: &RunFacts<'_>) -> Vec<InvolvedNodes> {
        let involved = |Violation { t, kind, nodes, .. }: &Violation| InvolvedNodes {
            kind: *kind,
            at_ns: t.saturating_sub(run_facts.began_ns),
            nodes: nodes.clone(),
        };
        self.violations.iter().map(involved).collect()
    }

    /// The violations, with the times of the history.
    pub fn anomalies(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly> {
        let named: BTreeSet<CommandId> = self.violations.iter().filter_map(|found| found.request).collect();
        let operations: BTreeMap<CommandId, Operation<'_>> =
            requests(run_facts).filter(|(id, _)| named.contains(id)).take(named.len()).collect();
        let anomaly = |found: &Violation| {
            let t = found.t;
            let sentence = format!("at {}, {}", time(t, run_facts), found.sentence);
            let anomaly = match found.request.and_then(|request| operations.get(&request)) {
                Some(operation) => anomaly_about(operation, found.kind, sentence),
                None => anomaly(found.kind, sentence),
            };
            Anomaly { at_ns: Some(t.saturating_sub(run_facts.began_ns)), ..anomaly }
        };
        self.violations.iter().map(anomaly).collect()
    }
}

/// All operations with the request that each caused. Each process counts its requests from 1. There are none if a client served several
/// processes, because it then answered some operations itself.
pub fn requests<'a>(run_facts: &'a RunFacts<'_>) -> impl Iterator<Item = (CommandId, Operation<'a>)> {
    let operations = run_facts.history.operations();
    let known = if run_facts.clients == Lifetime::Process { operations.len() } else { 0 };
    let mut counts: BTreeMap<Process, u64> = BTreeMap::new();
    operations.iter().take(known).map(move |operation| {
        let count = counts.entry(operation.process).or_default();
        *count += 1;
        (CommandId { client: ClientId(operation.process.0), number: RequestNumber(*count) }, operation)
    })
}

/// An anomaly in the handling of an `operation` of a client.
pub fn anomaly_about(operation: &Operation<'_>, kind: AnomalyKind, sentence: String) -> Anomaly {
    let key = operation.key.map(ToString::to_string);
    Anomaly { key, ops: vec![operation.index], ..anomaly(kind, sentence) }
}

/// An anomaly without operations of clients as evidence.
pub const fn anomaly(kind: AnomalyKind, sentence: String) -> Anomaly {
    Anomaly { kind, key: None, ops: Vec::new(), sentence, at_ns: None }
}

/// Time `t` of the event logs in seconds since the start of the history, like the times of operations.
pub fn time(t: u64, run_facts: &RunFacts<'_>) -> String {
    format!("{:.3} s", (t as f64 - run_facts.began_ns as f64) / 1e9)
}
