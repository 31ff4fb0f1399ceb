//! Flaws that the protocol code does not know: they change what a node receives, sends or keeps on disk.

use std::collections::BTreeSet;

use replication::group::Command;
use replication::node_id::NodeId;
use replication::replica::{Effect, Input, Outbox};
use replication::service::Service;
use replication::service::kv::{KeyValue, Op};

use super::{Node, Status};
use crate::flawed::Flawed;
use crate::paxos::event::Event;
use crate::paxos::leader::answer_read;
use crate::paxos::message::{Heartbeat, Message, Phase, Record, Timer};
use crate::paxos::rotation::Wait;
use crate::paxos::{Config, Flaw};
use crate::state_transfer::{Received, Wanted};

/// A node that waits for its peers at start-up gives up after this many timeouts.
const SILENCES_MAX: u32 = 8;

/// The state of a node that must hear from every peer before it takes part.
#[derive(Debug, Clone)]
pub(super) struct StartUp {
    /// The peers from which no message has arrived since the start.
    silent: BTreeSet<NodeId>,
    silences: u32,
}

impl Flawed for Node {
    fn filter_input(&mut self, input: Input<Self>, out: &mut Outbox<Self>) -> Option<Input<Self>> {
        let is_done = match &input {
            _ if matches!(self.status, Status::Halted) => false,
            Input::Start => self.await_all_peers(out),
            Input::Message { from, message } => self.awaits_peers(*from, message),
            Input::Request { from, request } => self.serves_locally(&request.clone().of(*from), out),
            Input::Timeout(Timer::LeaderSilent) => self.tolerates_missing_peer(out),
            Input::Timeout(Timer::Heartbeat | Timer::Flush) => false,
        };
        (!is_done).then_some(input)
    }

    fn filter_effect(&self, effect: Effect<Self>) -> Option<Effect<Self>> {
        let me = self.me;
        let config = &self.config;
        match effect {
            Effect::Persist(record) if forgets(&record, me, config) => None,
            Effect::Send { to, message } if drops(&message, to, me, config) => None,
            Effect::Compact(mut records) => {
                if config.has(Flaw::AcceptNotDurable) {
                    records.retain(|record| !forgets(record, me, config));
                }
                Some(Effect::Compact(records))
            }
            other => Some(other),
        }
    }
}

impl Node {
    /// Answers a read from the leader's own state. Returns whether the command needs nothing else.
    fn serves_locally(&self, command: &Command<Op>, out: &mut Outbox<Self>) -> bool {
        let is_local = self.config.has(Flaw::LeaderLocalRead) && self.leading().is_some();
        if !is_local || !matches!(*command.op, Op::Get { .. }) || KeyValue::refuse(&command.op).is_some() {
            return false;
        }
        out.observe(Event::ReadAsked { command: command.id() });
        answer_read(command, &self.log, out);
        true
    }

    /// Starts to wait for every peer. Returns `false`: the node starts like any other.
    fn await_all_peers(&mut self, out: &mut Outbox<Self>) -> bool {
        if !self.config.has(Flaw::StartNeedsAllPeers) {
            return false;
        }
        let start_up = StartUp { silent: self.config.others(self.me).collect(), silences: 0 };
        self.ask(&start_up, out);
        self.start_up = Some(start_up);
        false
    }

    fn ask(&self, start_up: &StartUp, out: &mut Outbox<Self>) {
        let from = self.log.committed().next();
        for &peer in &start_up.silent {
            let wanted = Wanted { bytes_max: 1, received: Received::default() };
            out.send(peer, Message::Fetch { from, wanted });
        }
    }

    /// Records a message of `peer`. Returns whether the node still waits for other peers, and so ignores the message.
    fn awaits_peers(&mut self, peer: NodeId, message: &Message) -> bool {
        let Some(start_up) = &mut self.start_up else {
            return false;
        };
        start_up.silent.remove(&peer);
        if start_up.silent.is_empty() {
            self.start_up = None;
        }
        self.start_up.is_some() && !matches!(message, Message::Fetch { .. })
    }

    /// Returns whether the timeout was only due to a missing peer at start-up. After several of them the node stops for good.
    fn tolerates_missing_peer(&mut self, out: &mut Outbox<Self>) -> bool {
        let Some(start_up) = &mut self.start_up else {
            return false;
        };
        start_up.silences += 1;
        if SILENCES_MAX <= start_up.silences {
            out.disarm(Timer::LeaderSilent);
            let silent: Vec<&str> = start_up.silent.iter().map(NodeId::as_str).collect();
            let why = format!(
                "it has heard nothing from {} in {SILENCES_MAX} time-outs since its start",
                silent.join(" and ")
            );
            out.observe(Event::Halted { why });
            self.status = Status::Halted;
            return true;
        }
        let start_up = start_up.clone();
        self.ask(&start_up, out);
        self.wait_for_leader(Wait::NextSign, out);
        true
    }
}

/// Whether this node forgets `record` when it restarts.
fn forgets(record: &Record, me: NodeId, config: &Config) -> bool {
    match record {
        // It remembers its own ballots: using one twice would be a different bug.
        Record::Promised(ballot) => config.has(Flaw::PromiseNotDurable) && ballot.node != me,
        Record::Accepted { .. } | Record::Learned { .. } => config.has(Flaw::AcceptNotDurable),
        Record::Snapshot { .. } => false,
    }
}

/// Whether a leader drops `message` to `peer`.
fn drops(message: &Message, peer: NodeId, me: NodeId, config: &Config) -> bool {
    match message {
        Message::Heartbeat(Heartbeat { phase: Phase::Preparing, .. })
            if config.has(Flaw::SyncLongerThanTimeout) =>
        {
            true
        }
        Message::Prepare { .. } | Message::Accept(_) | Message::Heartbeat(_) | Message::Confirm { .. } => {
            config.has(Flaw::BroadcastSubset)
                && !config.others(me).take(config.quorum() - 1).any(|heard| heard == peer)
        }
        _ => false,
    }
}
