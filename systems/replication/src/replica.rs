//! The sans-IO interface of a node: all input goes into one function, which returns an ordered list of effects.
//!
//! A replica opens no socket, reads no clock, and its seed is its only source of randomness. The program that runs it (a real process or a
//! simulation) passes it an [`Input`] and performs the [`Effect`]s strictly in order. [`Effect::Persist`] is a barrier: nothing after it
//! happens before the record is durable. [`Effect::Compact`] is one, too.

use std::fmt::Debug;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::node_id::NodeId;
use crate::time::Time;

/// A client's session, unique as long as any of its messages may still be in transit. A new session gets a larger number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, serde::Deserialize)]
pub struct ClientId(pub u64);

/// One incarnation of a node: a process from its start to its end. Each start draws a new number, so that a restarted node is not mistaken
/// for the one that died.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, serde::Deserialize)]
pub struct Incarnation(pub u64);

/// The parameters of a node's start.
#[derive(Debug, Clone, Copy)]
pub struct Boot {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub seed: u64,
}

/// A deterministic node of a replicated system.
pub trait Replica: Clone + Debug {
    /// The configuration of every node of the cluster.
    type Config: Clone + Debug;
    /// The messages between nodes.
    type Message: Clone + Debug + Serialize + DeserializeOwned;
    /// The requests of clients.
    type Request: Clone + Debug + Serialize + DeserializeOwned;
    /// The responses to clients.
    type Response: Clone + Debug + Serialize + DeserializeOwned;
    /// The timers. Arming an armed timer moves it.
    type Timer: Copy + Debug + Ord;
    /// The durable records. They are appended to a log that [`Replica::recover`] replays.
    type Record: Clone + Debug + Serialize + DeserializeOwned;
    /// The events for its event log, for operators and for the analysis of a run.
    type Event: Clone + Debug + Serialize + DeserializeOwned;

    /// The node at its start, restored from the records of earlier incarnations (none at the first start).
    fn recover(config: &Self::Config, boot: Boot, records: Vec<Self::Record>) -> Self;

    /// Handles one input at `now` of the node's own clock. The first input is always [`Input::Start`].
    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>);

    /// Offers the time of day before each step, as the time since 1970. It may jump, so a protocol does well to ignore it.
    fn see_time_of_day(&mut self, _read: impl FnOnce() -> Duration) {}
}

/// An input of a node.
#[derive(Debug, Clone)]
pub enum Input<R: Replica> {
    /// The node starts.
    Start,
    /// A message of another node arrived. Messages may be lost, late, reordered and doubled.
    Message { from: NodeId, message: R::Message },
    /// A client's request arrived.
    Request { from: ClientId, request: R::Request },
    /// A timer that was armed and not disarmed has run out.
    Timeout(R::Timer),
}

/// An effect that a node asks for.
#[derive(Debug, Clone)]
pub enum Effect<R: Replica> {
    /// Send a message to another node; it may get lost.
    Send { to: NodeId, message: R::Message },
    /// Answer a client; the answer may get lost.
    Reply { to: ClientId, response: R::Response },
    /// Make `timer` run out after this time.
    Arm { timer: R::Timer, after: Duration },
    /// Disarm `timer`.
    Disarm(R::Timer),
    /// Make `record` durable before anything that follows.
    Persist(R::Record),
    /// Replace all durable records by these, before anything that follows. A crash leaves either the old ones or these.
    Compact(Vec<R::Record>),
    /// Write `event` to the node's event log.
    Observe(R::Event),
}

/// The ordered list of effects of one step.
#[derive(Debug)]
pub struct Outbox<R: Replica> {
    effects: Vec<Effect<R>>,
}

impl<R: Replica> Default for Outbox<R> {
    fn default() -> Self {
        Self { effects: Vec::new() }
    }
}

impl<R: Replica> Outbox<R> {
    /// An empty outbox.
    pub fn new() -> Self {
        Self::default()
    }

    pub fn send(&mut self, to: NodeId, message: R::Message) {
        self.effects.push(Effect::Send { to, message });
    }

    /// Answer the client `to`.
    pub fn reply(&mut self, to: ClientId, response: R::Response) {
        self.effects.push(Effect::Reply { to, response });
    }

    /// Make `timer` run out after this time; an armed one is moved.
    pub fn arm(&mut self, timer: R::Timer, after: Duration) {
        self.effects.push(Effect::Arm { timer, after });
    }

    pub fn disarm(&mut self, timer: R::Timer) {
        self.effects.push(Effect::Disarm(timer));
    }

    /// Make `record` durable before anything that follows.
    pub fn persist(&mut self, record: R::Record) {
        self.effects.push(Effect::Persist(record));
    }

    /// Replace all durable records by `records`, before anything that follows.
    pub fn compact(&mut self, records: Vec<R::Record>) {
        self.effects.push(Effect::Compact(records));
    }

    /// Write `event` to the event log.
    pub fn observe(&mut self, event: R::Event) {
        self.effects.push(Effect::Observe(event));
    }

    /// Add any effect.
    pub fn push(&mut self, effect: Effect<R>) {
        self.effects.push(effect);
    }

    /// The effects so far, in order; the outbox is empty afterwards.
    pub fn drain(&mut self) -> std::vec::Drain<'_, Effect<R>> {
        self.effects.drain(..)
    }
}
