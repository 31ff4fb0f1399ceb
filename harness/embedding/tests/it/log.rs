//! A service of a user's own: a log of unique entries. Every combination of unanswered appends leads to another state.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tribunal_test::{
    ClientTable, Consistency, Draw, Effect, Family, Faults, Io, Model, NodeId, Operation, Protocol, Request,
    TestPlan, Workload,
};

use crate::{assert_contains, failure};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum LogOp {
    Append(u64),
    Read,
}

impl Operation for LogOp {
    /// The entries; none for an append.
    type Answer = Vec<u64>;
}

impl LogOp {
    fn apply(&self, entries: &mut Vec<u64>) -> Vec<u64> {
        match self {
            Self::Append(entry) => {
                entries.push(*entry);
                Vec::new()
            }
            Self::Read => entries.clone(),
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum LogModel {
    Plain,
    /// It implements `can_still_return`.
    Growing,
}

impl Model for LogModel {
    type Input = LogOp;
    type Output = Vec<u64>;
    type State = Vec<u64>;

    fn init(&self) -> Vec<u64> {
        Vec::new()
    }

    fn step(&self, entries: &mut Vec<u64>, op: &LogOp, answer: Option<&Vec<u64>>) -> bool {
        let expected = op.apply(entries);
        answer.is_none_or(|answer| *answer == expected)
    }

    fn effect(&self, op: &LogOp) -> Effect {
        if *op == LogOp::Read { Effect::ReadOnly } else { Effect::Always }
    }

    fn can_still_return(&self, entries: &Vec<u64>, op: &LogOp, answer: &Vec<u64>) -> bool {
        *self == Self::Plain || *op != LogOp::Read || answer.starts_with(entries)
    }

    /// Outside the full suite, a hard search ends at the limit of memory, which is quicker to reach than that of steps.
    fn heap_bytes(&self, _: &Vec<u64>) -> usize {
        if *self == Self::Plain { skipped::by_size(100_000, 0) } else { 0 }
    }

    fn describe_call(&self, op: &LogOp, _: Option<&Vec<u64>>) -> Option<String> {
        let LogOp::Append(entry) = op else { return None };
        Some(format!("append of {entry}"))
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Behaviour {
    Correct,
    /// Each client has one node, which answers reads from a copy that has at least the client's own appends.
    ReadsLocally,
    /// The copy lacks the client's last append.
    MissesOwnAppends,
    /// The first node stores nothing.
    Forgets,
}

/// Every node passes requests on to the first one, which stores them and sends its log to the others.
struct Relay {
    behaviour: Behaviour,
    entries: Vec<u64>,
    clients: ClientTable<Vec<u64>>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
enum Message {
    Request(Request<LogOp>),
    Answer { request: Request<LogOp>, answer: Vec<u64>, entries: Vec<u64> },
}

impl Relay {
    fn new(behaviour: Behaviour, records: &[Request<LogOp>]) -> Self {
        let mut node = Self { behaviour, entries: Vec::new(), clients: ClientTable::default() };
        for request in records {
            node.clients.apply(request, |op| op.apply(&mut node.entries));
        }
        node
    }

    fn execute(&mut self, request: &Request<LogOp>, io: &mut Io<'_, Self, LogOp>) -> Option<Vec<u64>> {
        if request.op == LogOp::Read {
            return Some(self.entries.clone());
        }
        if self.behaviour != Behaviour::Forgets {
            io.persist(request.clone());
        }
        self.clients.apply(request, |op| op.apply(&mut self.entries))
    }
}

impl Protocol<LogOp> for Relay {
    type Message = Message;
    type Record = Request<LogOp>;
    type Timer = ();

    const NAME: &'static str = "relay";
    const SPARES: Option<usize> = Some(0);
    const HAS_LEADER: bool = false;

    fn start(records: Vec<Request<LogOp>>, _: &mut Io<'_, Self, LogOp>) -> Self {
        Self::new(Behaviour::Correct, &records)
    }

    fn on_request(&mut self, request: Request<LogOp>, io: &mut Io<'_, Self, LogOp>) {
        let first = io.nodes()[0];
        let reads_locally = matches!(self.behaviour, Behaviour::ReadsLocally | Behaviour::MissesOwnAppends);
        let home = io.nodes()[request.client.0 as usize % io.nodes().len()];
        if reads_locally && io.me() != home {
            io.refuse(&request, Some(home));
        } else if io.me() != first && !(reads_locally && request.op == LogOp::Read) {
            io.send(first, Message::Request(request));
        } else if let Some(answer) = self.execute(&request, io) {
            io.answer(&request, answer);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self, LogOp>) {
        match message {
            Message::Request(request) => {
                let before = self.entries.clone();
                let Some(answer) = self.execute(&request, io) else { return };
                let entries =
                    if self.behaviour == Behaviour::MissesOwnAppends { before } else { self.entries.clone() };
                io.send(from, Message::Answer { request, answer, entries });
            }
            Message::Answer { request, answer, entries } => {
                if self.entries.len() < entries.len() {
                    self.entries = entries;
                }
                io.answer(&request, answer);
            }
        }
    }

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self, LogOp>) {}
}

fn plan(model: LogModel, runs: u64) -> TestPlan<LogOp> {
    let generate = |draw: &mut Draw<'_, LogOp>| {
        if draw.number(0..4) == 0 { LogOp::Read } else { LogOp::Append(draw.unique()) }
    };
    let time_limit = Duration::from_secs(skipped::by_size(3, 10));
    TestPlan { runs, time_limit, ..TestPlan::new(Workload::of_model(model, generate, &[LogOp::Read])) }
}

fn check(plan: &TestPlan<LogOp>, behaviour: Behaviour) {
    plan.check_with(move |records, _| Relay::new(behaviour, &records));
}

#[test]
#[ignore = "long"]
fn a_correct_log_is_judged_under_faults() {
    plan(LogModel::Growing, skipped::by_size(6, 200)).check::<Relay>();
}

#[test]
#[ignore = "long"]
fn a_lost_append_is_told_in_the_words_of_the_model() {
    let plan = TestPlan { faults: Faults::Families(vec![Family::Kill]), ..plan(LogModel::Growing, 50) };
    let message = failure(|| check(&plan, Behaviour::Forgets));
    assert_contains(
        &message,
        &["no order explains Read -> [", "Proof: no order explains these calls", "append of "],
    );
}

#[test]
#[ignore = "long"]
fn a_run_that_is_too_hard_to_check_fails_the_test_as_unknown() {
    // Appends time out while the first node is paused, and only the last read tells in which order they took effect.
    let scenario = "[[fault]]\nfrom = '0s'\nuntil = '4s'\nfault = 'pause'\ntarget = ['n1']\n\
                    [[fault]]\nfrom = '4500ms'\nuntil = '6s'\nfault = 'pause'\ntarget = ['n3']";
    let workload = Workload::of_model(LogModel::Plain, |draw| LogOp::Append(draw.unique()), &[LogOp::Read]);
    let faults = Faults::Scenario(scenario.to_owned());
    let plan = TestPlan { faults, runs: 1, time_limit: Duration::from_secs(6), ..TestPlan::new(workload) };
    let message = failure(|| plan.check::<Relay>());
    assert_contains(
        &message,
        &["1 of 1 runs could not be judged", "TRIBUNAL_SEED=1", "Model::can_still_return"],
    );
}

#[test]
#[ignore = "long"]
fn stale_reads_are_sequentially_consistent_unless_they_miss_own_appends() {
    let linearizable = TestPlan { faults: Faults::Families(Vec::new()), ..plan(LogModel::Growing, 4) };
    assert_contains(&failure(|| check(&linearizable, Behaviour::ReadsLocally)), &["relay broke a promise"]);
    let sequential = TestPlan { consistency: Consistency::Sequential, ..linearizable };
    check(&sequential, Behaviour::ReadsLocally);
    let message = failure(|| check(&sequential, Behaviour::MissesOwnAppends));
    assert_contains(
        &message,
        &["relay broke a promise", "No order keeps the calls of each client", "by client"],
    );
}

#[test]
#[ignore = "long"]
fn stale_reads_stay_sequentially_consistent_under_faults() {
    // A node that is killed forgets its copy, so its clients would go back in time.
    let faults = Faults::Named("partition,pause".to_owned());
    let plan = plan(LogModel::Growing, skipped::by_size(6, 200));
    check(&TestPlan { consistency: Consistency::Sequential, faults, ..plan }, Behaviour::ReadsLocally);
}

#[test]
fn a_level_that_a_model_cannot_show_is_refused_with_advice() {
    for consistency in [Consistency::Eventual, "serializable".parse().unwrap()] {
        let plan = TestPlan { consistency, ..plan(LogModel::Growing, 1) };
        assert_contains(&failure(|| plan.check::<Relay>()), &["linearizable or sequential", "workload file"]);
    }
}
