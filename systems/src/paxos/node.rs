//! A node: handles every input, counts the rounds, and is either leader or follower in the current round. A leader accepts no other node's
//! proposals, and a follower proposes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::group::{Epoch, Member, Refusal, Request, Response};
use replication::node_id::NodeId;
use replication::replica::{Boot, ClientId, Incarnation, Input, Outbox, Replica};
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Machine, Service};
use replication::time::Time;

use crate::paxos::acceptor::Entry;
use crate::paxos::ballot::{Ballot, Round};
use crate::paxos::catch_up::CatchUp;
use crate::paxos::event::{Cause, Event, Reason};
use crate::paxos::leader::Leader;
use crate::paxos::log::Log;
use crate::paxos::message::{Message, Record, Timer, Value};
use crate::paxos::rotation::{Rotation, Wait};
use crate::paxos::{Config, rules};
use crate::slot::Slot;
use crate::state_transfer::{Arrival, Piece};

mod flawed;
mod following;
mod leading;

use flawed::StartUp;

/// A node of the cluster.
#[derive(Debug, Clone)]
pub struct Node {
    config: Config,
    me: NodeId,
    incarnation: Incarnation,
    rotation: Rotation,
    log: Log,
    catch_up: CatchUp,
    status: Status,
    /// The time of the last message from each peer.
    heard: BTreeMap<NodeId, Time>,
    /// The peers it waits for before it takes part. Used only by a flaw.
    start_up: Option<StartUp>,
}

/// The role of a node in the current round.
#[derive(Debug, Clone)]
pub(super) enum Status {
    Follower(Follower),
    Leader(Box<Leader>),
    /// It has stopped for good.
    Halted,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Follower {
    /// The time of the last message from the leader of this round.
    heard: Option<Time>,
    /// The nodes that miss this leader, too, including this one. Empty unless this node has asked them.
    agreeing: BTreeSet<NodeId>,
}

impl Node {
    fn handle(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        match input {
            Input::Start => self.on_start(out),
            _ if matches!(self.status, Status::Halted) => (),
            Input::Message { from, message } => self.on_message(now, from, message, out),
            Input::Request { from, request } => self.on_request(from, request, out),
            Input::Timeout(timer) => self.on_timeout(now, timer, out),
        }
    }

    fn on_start(&mut self, out: &mut Outbox<Self>) {
        out.observe(Event::Started {
            node: self.me,
            incarnation: self.incarnation,
            promised: self.log.acceptor().promised(),
            committed: self.log.committed(),
            digest: self.log.machine().digest(),
        });
        if let Status::Halted = self.status {
            return out.observe(Event::Halted { why: "the records on its disk are damaged".to_owned() });
        }
        self.wait_for_leader(Wait::NextSign, out);
    }

    fn on_message(&mut self, now: Time, from: NodeId, message: Message, out: &mut Outbox<Self>) {
        if from == self.me || !self.config.members.contains(&from) {
            return ignore(from, Reason::Stranger, out);
        }
        self.hear(now, from, out);
        match message {
            Message::NewRound { round } => self.on_new_round(now, from, round, out),
            Message::Suspect { round } => self.on_suspect(now, from, round, out),
            Message::Agree { round } => self.on_agree(now, from, round, out),
            Message::Nack { ballot, round } => self.on_nack(now, from, ballot, round, out),
            Message::Prepare { ballot, from: slot } => self.on_prepare(now, from, ballot, slot, out),
            Message::Accept(proposal) => self.on_accept(now, from, proposal, out),
            Message::Heartbeat(heartbeat) => self.on_heartbeat(now, from, heartbeat, out),
            Message::Confirm { ballot, question } => self.on_confirm(now, from, ballot, question, out),
            Message::Promise(_)
            | Message::Accepted { .. }
            | Message::HeartbeatAck { .. }
            | Message::Confirmed { .. } => {
                self.on_answer(now, from, message, out);
            }
            Message::Fetch { from: slot, wanted } => {
                self.catch_up.on_fetch(now, from, (slot, wanted), &self.log, &self.config, out);
            }
            Message::Chosen { first, entries, committed } => {
                self.on_chosen(now, from, first, entries, committed, out)
            }
            Message::Snapshot { through, piece } => self.on_snapshot(now, from, through, &piece, out),
        }
    }

    /// Records that `from` is alive. If it was silent for long, resets the waiting times that have grown since.
    fn hear(&mut self, now: Time, from: NodeId, out: &mut Outbox<Self>) {
        let before = self.heard.insert(from, now);
        let was_heard = before.is_some_and(|before| now.since(before) < self.config.election_timeout_max);
        if was_heard || self.hears_leader(now) || !self.rotation.has_longer_timeouts(&self.config) {
            return;
        }
        self.rotation.reset();
        if let Status::Follower(_) = &self.status {
            self.wait_for_leader(Wait::FirstSign, out);
        }
    }

    fn on_request(&mut self, from: ClientId, request: Request<Op>, out: &mut Outbox<Self>) {
        let command = request.of(from);
        if let Some(answer) = KeyValue::refuse(&command.op) {
            let number = command.number;
            return out.reply(from, Response::Answered { number, answer });
        }
        match &mut self.status {
            Status::Leader(leader) => leader.on_command(command, &self.config, out),
            Status::Follower(_) => {
                let leader = self.leader();
                command.refuse(Refusal::Redirect { leader }, out);
            }
            Status::Halted => (),
        }
    }

    fn on_timeout(&mut self, now: Time, timer: Timer, out: &mut Outbox<Self>) {
        match (timer, &self.status) {
            (Timer::LeaderSilent, Status::Follower(_)) => self.on_silence(now, out),
            (Timer::Heartbeat, Status::Leader(_)) => self.on_heartbeat_due(now, out),
            (Timer::Flush, Status::Leader(_)) => self.on_flush(out),
            (Timer::LeaderSilent | Timer::Heartbeat | Timer::Flush, _) => (),
        }
    }

    // Rounds.

    /// The leader has been silent for too long. Perhaps only this node misses it, so it asks the others before it leaves the round: the
    /// leader would have to follow it.
    fn on_silence(&mut self, now: Time, out: &mut Outbox<Self>) {
        let round = self.rotation.round();
        out.observe(Event::Suspected { round: round.next() });
        if !rules::waits_for_agreement(&self.config) {
            return self.rotate(now, Cause::Timeout, out);
        }
        self.status = Status::Follower(Follower { heard: None, agreeing: BTreeSet::from([self.me]) });
        for peer in self.config.others(self.me) {
            out.send(peer, Message::Suspect { round });
        }
        self.wait_for_leader(Wait::FirstSign, out);
        self.count_agreement(now, self.me, out);
    }

    /// A node misses the leader of its round. If this node does, too, it agrees that the next round begins. A round that is new to
    /// this node gets its chance first: its leader may have heard of it only now, too, and each round would end as soon as it begins.
    fn on_suspect(&mut self, now: Time, from: NodeId, round: Round, out: &mut Outbox<Self>) {
        if self.rotation.round() != round {
            return self.on_new_round(now, from, round, out);
        }
        let follows = matches!(self.status, Status::Follower(_));
        if !follows || self.hears_leader(now) {
            return;
        }
        out.observe(Event::Suspected { round: round.next() });
        out.send(from, Message::Agree { round });
        self.count_agreement(now, from, out);
    }

    /// A node agrees that the round after `round` begins.
    fn on_agree(&mut self, now: Time, from: NodeId, round: Round, out: &mut Outbox<Self>) {
        if round == self.rotation.round() {
            self.count_agreement(now, from, out);
        } else {
            ignore(from, Reason::OldBallot, out);
        }
    }

    /// `node` misses the leader of this round. If this node has asked for that, it starts the next round when a quorum does.
    fn count_agreement(&mut self, now: Time, node: NodeId, out: &mut Outbox<Self>) {
        if let Status::Follower(Follower { agreeing, .. }) = &mut self.status
            && !agreeing.is_empty()
        {
            agreeing.insert(node);
            if self.config.quorum() <= agreeing.len() {
                self.rotate(now, Cause::Timeout, out);
            }
        }
    }

    /// Starts the next round, and informs all peers.
    fn rotate(&mut self, now: Time, cause: Cause, out: &mut Outbox<Self>) {
        self.enter(now, self.rotation.round().next(), cause, out);
    }

    fn enter(&mut self, now: Time, round: Round, cause: Cause, out: &mut Outbox<Self>) {
        // If this node leads that round, its `Prepare` informs them.
        if round.leader(&self.config.members) != self.me {
            for peer in self.config.others(self.me) {
                out.send(peer, Message::NewRound { round });
            }
        }
        self.adopt(now, round, cause, out);
    }

    /// A node is in another round. While messages of the leader arrive, only the leader itself can end its turn.
    fn on_new_round(&mut self, now: Time, from: NodeId, round: Round, out: &mut Outbox<Self>) {
        let mine = self.rotation.round();
        if round < mine {
            return out.send(from, Message::NewRound { round: mine });
        }
        if round == mine {
            return;
        }
        if self.protects_leader(now, from) {
            return ignore(from, Reason::LeaderHeard, out);
        }
        match self.status {
            // Its followers would go on protecting it.
            Status::Leader(_) => self.enter(now, round, Cause::Larger, out),
            Status::Follower(_) | Status::Halted => self.adopt(now, round, Cause::Larger, out),
        }
    }

    /// A node refuses this leader because it is in a later round. It will never accept anything in this round again, so the turn ends.
    fn on_nack(&mut self, now: Time, from: NodeId, ballot: Ballot, round: Round, out: &mut Outbox<Self>) {
        match &self.status {
            Status::Leader(leader) if leader.ballot() == ballot && self.rotation.round() < round => {
                self.enter(now, round, Cause::Larger, out);
            }
            Status::Leader(_) | Status::Follower(_) | Status::Halted => ignore(from, Reason::OldBallot, out),
        }
    }

    /// Enters `round`, which is later than the current one, and leads it if it is this node's turn.
    fn adopt(&mut self, now: Time, round: Round, cause: Cause, out: &mut Outbox<Self>) {
        self.rotation.move_to(round);
        let leader = round.leader(&self.config.members);
        let former = std::mem::replace(&mut self.status, Status::Follower(Follower::default()));
        if let Status::Leader(former) = former {
            let ballot = former.ballot();
            out.observe(Event::SteppedDown { ballot, cause });
            let next = Some(leader).filter(|&next| next != self.me);
            former.step_down(next, &self.log, out);
        }
        out.observe(Event::Rotated { round, leader, cause });
        if leader == self.me {
            self.lead(now, out);
        } else {
            self.wait_for_leader(Wait::FirstSign, out);
        }
    }

    pub(super) fn wait_for_leader(&mut self, wait: Wait, out: &mut Outbox<Self>) {
        let timeout = self.rotation.timeout(wait, &self.config);
        out.arm(Timer::LeaderSilent, timeout);
    }

    /// Whether a message of this round's leader arrived recently; on the leader, whether a quorum answered recently.
    fn hears_leader(&self, now: Time) -> bool {
        let span: Duration = self.config.leader_protection();
        match &self.status {
            Status::Follower(follower) => follower.heard.is_some_and(|heard| now.since(heard) < span),
            Status::Leader(leader) => leader.hears_quorum(now, span, &self.config),
            Status::Halted => true,
        }
    }

    /// Whether the current leader is alive, so that `from` cannot end its turn. Only the leader itself can.
    fn protects_leader(&self, now: Time, from: NodeId) -> bool {
        self.hears_leader(now) && self.leader() != Some(from)
    }

    /// The leader of this round, if it is another node.
    fn leader(&self) -> Option<NodeId> {
        let leader = self.rotation.round().leader(&self.config.members);
        Some(leader).filter(|&leader| leader != self.me)
    }

    // Catching up.

    fn on_chosen(
        &mut self,
        now: Time,
        from: NodeId,
        first: Slot,
        entries: Vec<Entry<Value>>,
        committed: Slot,
        out: &mut Outbox<Self>,
    ) {
        if self.leading().is_some() {
            return ignore(from, Reason::OtherStage, out);
        }
        let before = self.log.committed();
        self.log.learn(from, first, entries, &self.config, out);
        if self.log.committed() == before {
            return;
        }
        self.note_progress(now);
        self.catch_up.answered();
        self.log.compact_when_long(&self.config, out);
        if self.log.committed() < committed {
            self.catch_up.ask(now, from, &self.log, out);
        } else {
            self.catch_up.reset();
        }
        self.continue_preparing(now, out);
    }

    fn on_snapshot(&mut self, now: Time, from: NodeId, through: Slot, piece: &Piece, out: &mut Outbox<Self>) {
        if self.leading().is_some() || through <= self.log.committed() {
            return ignore(from, Reason::OtherStage, out);
        }
        self.note_progress(now);
        let before = self.rotation.round();
        self.yield_leadership(now, from, out);
        match self.catch_up.on_piece(piece) {
            Arrival::Whole(snapshot) => self.log.install(from, through, &snapshot, out),
            // While `from` takes over, further pieces would only delay its messages.
            Arrival::Partial if self.rotation.round() == before => {
                self.catch_up.ask(now, from, &self.log, out);
            }
            Arrival::Partial | Arrival::Known | Arrival::Broken => (),
        }
        self.continue_preparing(now, out);
    }

    /// A node that would lead needs a snapshot of `from`. No client is answered until it is complete, and disks may be slow, so `from` leads
    /// instead. If no node could lead for a long time, `from` may be cut off from the others, and this node gets the snapshot first.
    fn yield_leadership(&mut self, now: Time, from: NodeId, out: &mut Outbox<Self>) {
        if matches!(self.status, Status::Leader(_)) && !self.rotation.is_leaderless_for_long(&self.config) {
            let round = self.rotation.round().next_of(from, &self.config.members);
            self.enter(now, round, Cause::Behind, out);
        }
    }

    // For observers.

    /// The ballot at which it leads, if a quorum has promised.
    pub fn leading(&self) -> Option<Ballot> {
        match &self.status {
            Status::Leader(leader) if leader.is_leading() => Some(leader.ballot()),
            Status::Leader(_) | Status::Follower(_) | Status::Halted => None,
        }
    }

    /// Every slot through this one is decided and applied.
    pub const fn committed(&self) -> Slot {
        self.log.committed()
    }

    /// The state after all decided slots.
    pub const fn machine(&self) -> &Machine<KeyValue> {
        self.log.machine()
    }

    /// The value in `slot`, if it is still kept: the decided one, or else the last accepted one.
    pub fn value(&self, slot: Slot) -> Option<&Value> {
        self.log.acceptor().entry(slot).map(|entry| &entry.value)
    }

    /// All values in memory, by slot.
    pub fn held(&self) -> impl Iterator<Item = (Slot, &Value)> {
        self.log.acceptor().entries(..).map(|(slot, entry)| (slot, &entry.value))
    }

    /// Number of slots in memory, and their approximate size in bytes.
    pub fn kept(&self) -> (usize, usize) {
        self.log.acceptor().size()
    }
}

impl Replica for Node {
    type Config = Config;
    type Message = Message;
    type Request = Request<Op>;
    type Response = Response<Answer>;
    type Timer = Timer;
    type Record = Record;
    type Event = Event;

    fn recover(config: &Config, boot: Boot, records: Vec<Record>) -> Self {
        let (log, status) = match Log::recover(config, records) {
            Ok(log) => (log, Status::Follower(Follower::default())),
            // The node must not continue as if it had promised nothing.
            Err(_) => (Log::empty(), Status::Halted),
        };
        Self {
            config: config.clone(),
            me: boot.node,
            incarnation: boot.incarnation,
            // An earlier incarnation may have led the round of the promise. No incarnation leads it again, because a leader always starts a
            // new round.
            rotation: Rotation::new(log.round(), boot.seed),
            log,
            catch_up: CatchUp::new(config),
            status,
            heard: BTreeMap::new(),
            start_up: None,
        }
    }

    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        match self.config.flaw {
            None => self.handle(now, input, out),
            Some(_) => {
                crate::flawed::step(self, input, out, |node, input, out| node.handle(now, input, out));
            }
        }
    }
}

impl Member for Node {
    type Service = KeyValue;

    fn in_epoch(_: Epoch, request: Request<Op>) -> Request<Op> {
        request
    }
}

fn ignore(from: NodeId, reason: Reason, out: &mut Outbox<Node>) {
    out.observe(Event::Ignored { from, reason });
}
