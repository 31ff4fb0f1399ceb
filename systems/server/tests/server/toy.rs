//! A system that replicates nothing. Its nodes answer requests, store text, send messages and ping each other.

use std::time::Duration;

use replication::{
    Boot, Conclusion, Input, NodeId, Outbox, Replica, Session, SessionInput, SessionOutbox, Time,
};
use serde::{Deserialize, Serialize};

/// Interval between the ticks of a node, in which it pings the others.
pub(crate) const TICK: Duration = Duration::from_millis(20);

/// Time after which a client repeats a request, if it does.
const RETRY: Duration = Duration::from_millis(100);

/// Time after which a client gives up.
const TIMEOUT: Duration = Duration::from_mins(2);

#[derive(Debug, Clone)]
pub(crate) struct Toy {
    /// The nodes to ping.
    members: Vec<NodeId>,
    boot: Boot,
    kept: Vec<String>,
    ticks: u64,
    told: Vec<(NodeId, usize)>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Message {
    Ping(u64),
    Told(Vec<u8>),
}

/// A request to a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Ask {
    /// Return the same bytes.
    Echo(Vec<u8>),
    /// Store this text.
    Keep(String),
    /// Return all stored texts.
    Kept,
    /// Send this many bytes to another node.
    Tell(NodeId, usize),
    /// Return how many bytes each node has sent, in order.
    Told,
    /// Return the seed of this incarnation.
    Seed,
    /// Do not answer.
    Silence,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Answer {
    Echo(Vec<u8>),
    Kept(Vec<String>),
    Told(Vec<(NodeId, usize)>),
    Seed(u64),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Event {
    Started { kept: usize },
    Ticked(u64),
    Heard { from: NodeId, ping: u64 },
}

impl Replica for Toy {
    type Config = Vec<NodeId>;
    type Message = Message;
    type Request = (u64, Ask);
    type Response = (u64, Answer);
    type Timer = ();
    type Record = String;
    type Event = Event;

    fn recover(members: &Vec<NodeId>, boot: Boot, kept: Vec<String>) -> Self {
        Self { members: members.clone(), boot, kept, ticks: 0, told: Vec::new() }
    }

    fn step(&mut self, _now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        match input {
            Input::Start => {
                out.observe(Event::Started { kept: self.kept.len() });
                out.arm((), TICK);
            }
            Input::Timeout(()) => self.tick(out),
            Input::Message { from, message: Message::Ping(ping) } => out.observe(Event::Heard { from, ping }),
            Input::Message { from, message: Message::Told(bytes) } => self.told.push((from, bytes.len())),
            Input::Request { from, request: (number, ask) } => {
                if let Some(answer) = self.answer(ask, out) {
                    out.reply(from, (number, answer));
                }
            }
        }
    }
}

impl Toy {
    fn tick(&mut self, out: &mut Outbox<Self>) {
        self.ticks += 1;
        out.arm((), TICK);
        out.observe(Event::Ticked(self.ticks));
        for &member in self.members.iter().filter(|&&member| member != self.boot.node) {
            out.send(member, Message::Ping(self.ticks));
        }
    }

    fn answer(&mut self, ask: Ask, out: &mut Outbox<Self>) -> Option<Answer> {
        match ask {
            Ask::Echo(bytes) => Some(Answer::Echo(bytes)),
            Ask::Keep(text) => {
                out.persist(text.clone());
                self.kept.push(text);
                Some(Answer::Kept(Vec::new()))
            }
            Ask::Kept => Some(Answer::Kept(self.kept.clone())),
            Ask::Tell(to, length) => {
                out.send(to, Message::Told(vec![7; length]));
                Some(Answer::Told(Vec::new()))
            }
            Ask::Told => Some(Answer::Told(self.told.clone())),
            Ask::Seed => Some(Answer::Seed(self.boot.seed)),
            Ask::Silence => None,
        }
    }
}

/// Sends a request to one node, and again whenever that node is unreachable. Nodes do not recognise duplicates, so by default a request is not
/// repeated just because its answer is late.
#[derive(Debug, Clone, Default)]
pub(crate) struct ToySession {
    number: u64,
    current: Option<(NodeId, Ask)>,
    /// Every node that was unreachable, in order.
    pub(crate) unreachable: Vec<NodeId>,
    /// Answers to earlier operations.
    pub(crate) late: usize,
    timeout: Option<Duration>,
    retry: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Wait {
    Retry,
    Timeout,
}

impl ToySession {
    /// A session that gives up its first operation after `timeout`.
    pub(crate) fn with_timeout(timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..Self::default() }
    }

    /// A session that also repeats a request whose answer is late.
    pub(crate) fn repeating() -> Self {
        Self { retry: Some(RETRY), ..Self::default() }
    }

    fn ask(&self, out: &mut SessionOutbox<Self>) {
        if let Some((node, ask)) = &self.current {
            out.send(*node, (self.number, ask.clone()));
            if let Some(retry) = self.retry {
                out.arm(Wait::Retry, retry);
            }
        }
    }

    fn conclude(&mut self, conclusion: Conclusion<Answer>, out: &mut SessionOutbox<Self>) {
        self.current = None;
        out.disarm(Wait::Retry);
        out.disarm(Wait::Timeout);
        out.conclude(conclusion);
    }
}

impl Session for ToySession {
    type Replica = Toy;
    type Op = (NodeId, Ask);
    type Answer = Answer;
    type Timer = Wait;

    fn step(&mut self, _now: Time, input: SessionInput<Self>, out: &mut SessionOutbox<Self>) {
        match input {
            SessionInput::Invoke(op) => {
                assert!(self.current.is_none(), "a session has one operation at a time");
                self.number += 1;
                self.current = Some(op);
                out.arm(Wait::Timeout, self.timeout.take().unwrap_or(TIMEOUT));
                self.ask(out);
            }
            SessionInput::Response { response: (number, answer), .. } => {
                if self.current.is_some() && number == self.number {
                    self.conclude(Conclusion::Answered(answer), out);
                } else {
                    self.late += 1;
                }
            }
            SessionInput::Unreachable(node) => {
                self.unreachable.push(node);
                self.ask(out);
            }
            SessionInput::Timeout(Wait::Retry) => self.ask(out),
            SessionInput::Timeout(Wait::Timeout) => self.conclude(Conclusion::Unknown, out),
        }
    }
}
