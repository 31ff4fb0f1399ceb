use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tribunal_test::{ClientTable, Io, NodeId, Protocol, Request};
use tribunal_test::{Draw, Effect, Model, Operation, TestPlan, Workload};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
enum CounterOp {
    Read,
    Increment,
}

impl Operation for CounterOp {
    /// The count after the operation.
    type Answer = u64;
}

fn execute(count: &mut u64, op: &CounterOp) -> u64 {
    if *op == CounterOp::Increment {
        *count += 1;
    }
    *count
}

struct Counter;

impl Model for Counter {
    type Input = CounterOp;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    /// `answer` is `None` if the client never got one.
    fn step(&self, count: &mut u64, op: &CounterOp, answer: Option<&u64>) -> bool {
        let expected = execute(count, op);
        answer.is_none_or(|answer| *answer == expected)
    }

    /// Optional, but the check is much faster if it knows which operations only read.
    fn effect(&self, op: &CounterOp) -> Effect {
        if *op == CounterOp::Read { Effect::ReadOnly } else { Effect::Conditional }
    }
}

fn generate(draw: &mut Draw<'_, CounterOp>) -> CounterOp {
    draw.one_of(&[CounterOp::Read, CounterOp::Increment])
}

// The protocol.

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Ballot(u64, Option<NodeId>);

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Value {
    count: u64,
    clients: ClientTable<u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Acceptor {
    promised: Ballot,
    accepted: Ballot,
    value: Value,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
enum Message {
    Prepare(Ballot),
    Promise(Acceptor),
    Accept(Ballot, Value),
    Accepted(Ballot),
}

#[derive(Default)]
struct CasPaxos {
    acceptor: Acceptor,
    requests: Vec<Request<CounterOp>>,
    ballot: Ballot,
    phase: Phase,
    /// The other nodes that have voted in this phase.
    votes: BTreeSet<NodeId>,
}

#[derive(Default)]
enum Phase {
    #[default]
    Idle,
    /// The acceptor with the highest accepted ballot so far.
    Preparing(Acceptor),
    Accepting(Vec<(Request<CounterOp>, u64)>),
}

impl CasPaxos {
    fn store(&mut self, acceptor: Acceptor, io: &mut Io<'_, Self, CounterOp>) {
        io.replace_records(vec![acceptor.clone()]);
        self.acceptor = acceptor;
    }

    fn prepare(&mut self, io: &mut Io<'_, Self, CounterOp>) {
        if self.requests.is_empty() {
            self.phase = Phase::Idle;
            return;
        }
        self.ballot = Ballot(self.acceptor.promised.0 + 1, Some(io.me()));
        self.store(Acceptor { promised: self.ballot, ..self.acceptor.clone() }, io);
        self.phase = Phase::Preparing(self.acceptor.clone());
        self.votes.clear();
        io.broadcast(&Message::Prepare(self.ballot));
        let timeout = io.random(Duration::from_millis(50), Duration::from_millis(300));
        io.arm((), timeout);
    }

    fn on_majority(&mut self, io: &mut Io<'_, Self, CounterOp>) {
        self.votes.clear();
        match std::mem::take(&mut self.phase) {
            Phase::Preparing(Acceptor { mut value, .. }) if self.acceptor.promised == self.ballot => {
                let mut answers = Vec::new();
                for request in std::mem::take(&mut self.requests) {
                    let answer = value.clients.apply(&request, |op| execute(&mut value.count, op));
                    answers.extend(answer.map(|answer| (request, answer)));
                }
                self.phase = Phase::Accepting(answers);
                let ballot = self.ballot;
                self.store(Acceptor { promised: ballot, accepted: ballot, value: value.clone() }, io);
                io.broadcast(&Message::Accept(ballot, value));
            }
            Phase::Accepting(answers) => {
                answers.into_iter().for_each(|(request, answer)| io.answer(&request, answer));
                self.prepare(io);
            }
            Phase::Preparing(_) | Phase::Idle => {}
        }
    }
}

impl Protocol<CounterOp> for CasPaxos {
    type Message = Message;
    type Record = Acceptor;
    type Timer = ();

    const NAME: &'static str = "cas-paxos";

    fn start(mut records: Vec<Acceptor>, _: &mut Io<'_, Self, CounterOp>) -> Self {
        Self { acceptor: records.pop().unwrap_or_default(), ..Self::default() }
    }

    fn on_request(&mut self, request: Request<CounterOp>, io: &mut Io<'_, Self, CounterOp>) {
        self.requests.push(request);
        if matches!(self.phase, Phase::Idle) {
            self.prepare(io);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self, CounterOp>) {
        match (message, &mut self.phase) {
            (Message::Prepare(ballot), _) if self.acceptor.promised < ballot => {
                self.store(Acceptor { promised: ballot, ..self.acceptor.clone() }, io);
                io.send(from, Message::Promise(self.acceptor.clone()));
            }
            (Message::Accept(ballot, value), _) if self.acceptor.promised <= ballot => {
                self.store(Acceptor { promised: ballot, accepted: ballot, value }, io);
                io.send(from, Message::Accepted(ballot));
            }
            (Message::Promise(theirs), Phase::Preparing(highest)) if theirs.promised == self.ballot => {
                if highest.accepted < theirs.accepted {
                    *highest = theirs;
                }
                self.votes.insert(from);
            }
            (Message::Accepted(ballot), Phase::Accepting(_)) if ballot == self.ballot => {
                self.votes.insert(from);
            }
            _ => {}
        }
        if io.majority() <= self.votes.len() + 1 {
            self.on_majority(io);
        }
    }

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self, CounterOp>) {
        self.prepare(io);
    }
}

#[test]
#[ignore = "long"]
fn the_counter_is_linearizable() {
    TestPlan::new(Workload::of_model(Counter, generate, &[CounterOp::Read])).check::<CasPaxos>();
}
