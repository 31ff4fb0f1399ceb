//! The log without clients: leaders propose instances of their own, and each node logs when an instance was proposed to it and when it was
//! committed.
//!
//! [`InstanceNode`] wraps a [`Node`]: it steps the node, sends it commands whenever it leads, and reads what the node persists and applies.
//! Each leader's turn has a fixed length, with a limited number of instances.
//!
//! After a restart, the node logs everything it knows again, so that its instance log can be rewritten and has no gap.

use std::fmt;
use std::time::Duration;

use replication::group::{Epoch, Member, Request};
use replication::replica::{Boot, ClientId, Effect, Input, Outbox, Replica};
use replication::service::client_table::RequestNumber;
use replication::service::kv::{KeyValue, Op};
use replication::time::Time;
use serde::{Deserialize, Serialize};

use crate::paxos::ballot::Ballot;
use crate::paxos::event::Event;
use crate::paxos::message::{Record, Timer, Value};
use crate::paxos::{Config, Message, Node};
use crate::slot::Slot;

/// The size of an instance's data in the logs of `node instances`, in bytes.
pub const INSTANCE_BYTES: usize = 1000;

/// Maximum number of a node's instances that are not committed yet.
const OUTSTANDING_MAX: usize = 1024;

/// The configuration of every node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstanceConfig {
    /// The configuration of the log, with the length of a turn.
    pub log: Config,
    /// The size of an instance's data, in bytes; a little more if that is too short to tell instances apart.
    pub bytes: usize,
    /// How long after its start a node proposes instances.
    pub proposes_for: Duration,
}

/// A node that proposes instances while it is the leader.
#[derive(Debug, Clone)]
pub struct InstanceNode {
    node: Node,
    config: InstanceConfig,
    boot: Boot,
    started: Option<Time>,
    /// The ballot of its current turn, and the number of instances proposed in it.
    turn: Option<Ballot>,
    in_turn: u64,
    /// Number of instances proposed since the start, and those of them that are not committed yet.
    made: u64,
    outstanding: usize,
}

/// The events of an instance log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum InstanceEvent {
    /// A proposal arrived or was made, and is durable.
    Generated { data: String, seq: Slot },
    /// The position is decided.
    Committed { data: String, seq: Slot },
}

/// A line of an instance log without its line feed: the event and its time, in milliseconds since the epoch.
#[derive(Debug, Clone, Copy)]
pub struct InstanceLine<'a> {
    pub event: &'a InstanceEvent,
    pub at_ms: u64,
}

impl InstanceNode {
    /// The client under whose name it sends commands. Each incarnation uses another one, because it does not know the commands of earlier
    /// ones.
    fn client(&self) -> ClientId {
        ClientId(self.boot.incarnation.0)
    }

    /// Steps the node and performs its effects.
    fn drive(&mut self, now: Time, input: Input<Node>, out: &mut Outbox<Self>) {
        let mut effects = Outbox::new();
        self.node.step(now, input, &mut effects);
        for effect in effects.drain() {
            self.pass_on(effect, out);
        }
    }

    fn pass_on(&mut self, effect: Effect<Node>, out: &mut Outbox<Self>) {
        match effect {
            Effect::Send { to, message } => out.send(to, message),
            Effect::Reply { to, .. } if to == self.client() => {
                self.outstanding = self.outstanding.saturating_sub(1);
            }
            Effect::Reply { to, response } => out.reply(to, response),
            Effect::Arm { timer, after } => out.arm(timer, after),
            Effect::Disarm(timer) => out.disarm(timer),
            Effect::Persist(record) => {
                let proposed = proposals(&record);
                out.persist(record);
                for (seq, data) in proposed {
                    out.observe(InstanceEvent::Generated { data, seq });
                }
            }
            Effect::Compact(records) => out.compact(records),
            Effect::Observe(Event::Started { committed, .. }) => self.log_earlier_instances(committed, out),
            Effect::Observe(Event::Applied { slot, .. }) => self.log_committed(slot, out),
            Effect::Observe(_) => (),
        }
    }

    /// Logs the instances of earlier incarnations again.
    fn log_earlier_instances(&self, committed: Slot, out: &mut Outbox<Self>) {
        for (seq, value) in self.node.held() {
            if let Some(data) = data(value) {
                out.observe(InstanceEvent::Generated { data, seq });
            }
        }
        for slot in Slot::ZERO.next().run(committed.since(Slot::ZERO)) {
            self.log_committed(slot, out);
        }
    }

    fn log_committed(&self, seq: Slot, out: &mut Outbox<Self>) {
        if let Some(data) = self.node.value(seq).and_then(data) {
            out.observe(InstanceEvent::Committed { data, seq });
        }
    }

    /// Proposes as many instances as allowed.
    fn propose(&mut self, now: Time, out: &mut Outbox<Self>) {
        let leading = self.node.leading();
        if leading != self.turn {
            self.turn = leading;
            self.in_turn = 0;
        }
        let is_over = self.started.is_none_or(|started| self.config.proposes_for <= now.since(started));
        let most = self.config.log.turn.map_or(u64::MAX, |turn| turn.commands_max);
        while leading.is_some() && !is_over && self.in_turn < most && self.outstanding < OUTSTANDING_MAX {
            self.in_turn += 1;
            self.outstanding += 1;
            let request = self.next_request();
            let from = self.client();
            self.drive(now, Input::Request { from, request }, out);
        }
    }

    fn next_request(&mut self) -> Request<Op> {
        self.made += 1;
        let name = format!("{}-{:x}-{}-", self.boot.node, self.boot.incarnation.0, self.made);
        let filling = "x".repeat(self.config.bytes.saturating_sub(name.len()));
        Request {
            number: RequestNumber(self.made),
            op: Op::Put { key: "instance".to_owned(), value: name + &filling },
        }
    }
}

impl Replica for InstanceNode {
    type Config = InstanceConfig;
    type Message = Message;
    type Request = <Node as Replica>::Request;
    type Response = <Node as Replica>::Response;
    type Timer = Timer;
    type Record = Record;
    type Event = InstanceEvent;

    fn recover(config: &InstanceConfig, boot: Boot, records: Vec<Record>) -> Self {
        // All instances are needed for the log, so none may be dropped.
        let log = Config { kept_bytes_max: usize::MAX / 2, ..config.log.clone() };
        Self {
            node: Node::recover(&log, boot, records),
            config: config.clone(),
            boot,
            started: None,
            turn: None,
            in_turn: 0,
            made: 0,
            outstanding: 0,
        }
    }

    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        let input = match input {
            Input::Start => {
                self.started = Some(now);
                Input::Start
            }
            Input::Message { from, message } => Input::Message { from, message },
            Input::Request { from, request } => Input::Request { from, request },
            Input::Timeout(timer) => Input::Timeout(timer),
        };
        self.drive(now, input, out);
        self.propose(now, out);
    }
}

/// It also accepts requests like any other replica.
impl Member for InstanceNode {
    type Service = KeyValue;

    fn in_epoch(_: Epoch, request: Request<Op>) -> Request<Op> {
        request
    }
}

/// The instances that a record contains.
fn proposals(record: &Record) -> Vec<(Slot, String)> {
    let Record::Accepted { first, values, .. } = record else {
        return Vec::new();
    };
    let placed = first.run(values.len()).zip(values);
    placed.filter_map(|(seq, value)| Some((seq, data(value)?))).collect()
}

/// The data of an instance; `None` for a no-op.
fn data(value: &Value) -> Option<String> {
    let Op::Put { value, .. } = &*value.command()?.op else { return None };
    Some(value.clone())
}

impl fmt::Display for InstanceLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, data, seq) = match self.event {
            InstanceEvent::Generated { data, seq } => ("generate", data, seq),
            InstanceEvent::Committed { data, seq } => ("commit", data, seq),
        };
        write!(f, "{word} Instance[{data}] in seq {seq} at {}", self.at_ms)
    }
}
