//! A node as leader: it collects promises, proposes the values that they report again, and then gets clients' commands accepted, slot by
//! slot.
//!
//! It uses one ballot that no other node and no earlier incarnation has used. The node has durably promised that ballot before any other
//! node hears of it. The promises alone decide what the leader may propose in a slot ([`Preparing`]). The votes of distinct nodes alone
//! decide when it may commit ([`Proposing`]).
//!
//! It repeats nothing to a silent peer. Heartbeats show whether the peer is alive, and only messages that were sent before an answered
//! heartbeat can have been lost.

use std::collections::BTreeMap;
use std::time::Duration;

use replication::group::{Command, Refusal, Response};
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::kv::{KeyValue, Op};
use replication::service::{Footprint, Service};
use replication::time::Time;

use crate::paxos::ballot::Ballot;
use crate::paxos::event::Event;
use crate::paxos::log::{Executed, Log};
use crate::paxos::message::{Beat, Heartbeat, Message, Phase, Promise, Question, Timer};
use crate::paxos::{Config, Node, Reads, rules};
use crate::slot::Slot;

mod confirming;
mod preparing;
mod proposing;
mod queue;
mod votes;

use confirming::Confirming;
use preparing::Preparing;
use proposing::Proposing;
use queue::Queue;

/// The state of a leader, or of a node that is collecting promises to become one.
#[derive(Debug, Clone)]
pub(super) struct Leader {
    ballot: Ballot,
    began: Time,
    beat: Beat,
    peers: BTreeMap<NodeId, Peer>,
    /// Commands that wait for a slot, in order.
    waiting: Queue,
    /// Reads that wait until a quorum has confirmed this leader.
    confirming: Confirming,
    stage: Stage,
}

#[derive(Debug, Clone)]
enum Stage {
    Preparing(Preparing),
    Leading(Proposing),
}

/// The leader's state for another node.
#[derive(Debug, Clone, Copy)]
struct Peer {
    /// The time of its last answer in this ballot.
    heard: Option<Time>,
    /// The last heartbeat it answered.
    answered: Beat,
    /// The last heartbeat before proposals were sent to it again.
    resent: Beat,
}

/// What a leader still needs before it may propose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Missing {
    /// More promises.
    Promises,
    /// Decided values, from this node.
    Values(NodeId),
    /// Nothing: it leads.
    Nothing,
}

impl Leader {
    /// Asks for promises at `ballot`, which this node itself has just promised.
    pub(super) fn begin(
        now: Time,
        ballot: Ballot,
        log: &Log,
        config: &Config,
        out: &mut Outbox<Node>,
    ) -> Self {
        assert_eq!(log.acceptor().promised(), Some(ballot), "a leader has promised its own ballot");
        out.observe(Event::Preparing { ballot });
        let unheard = Peer { heard: None, answered: Beat::default(), resent: Beat::default() };
        let leader = Self {
            ballot,
            began: now,
            beat: Beat::default(),
            peers: config.others(ballot.node).map(|peer| (peer, unheard)).collect(),
            waiting: Queue::default(),
            confirming: Confirming::default(),
            stage: Stage::Preparing(Preparing::begin(now, ballot.node, log, config)),
        };
        leader.send_to_all(&Message::Prepare { ballot, from: Slot::ZERO }, out);
        out.arm(Timer::Heartbeat, config.beat_interval);
        leader
    }

    pub(super) const fn ballot(&self) -> Ballot {
        self.ballot
    }

    pub(super) const fn is_leading(&self) -> bool {
        matches!(self.stage, Stage::Leading(_))
    }

    /// Whether a quorum, including this node, has answered within `span`.
    pub(super) fn hears_quorum(&self, now: Time, span: Duration, config: &Config) -> bool {
        let heard = |peer: &&Peer| peer.heard.is_some_and(|heard| now.since(heard) < span);
        config.quorum() <= 1 + self.peers.values().filter(heard).count()
    }

    pub(super) fn hear(&mut self, now: Time, from: NodeId) {
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.heard = Some(now);
        }
    }

    fn send_to_all(&self, message: &Message, out: &mut Outbox<Node>) {
        for &peer in self.peers.keys() {
            out.send(peer, message.clone());
        }
    }

    // Phase 1.

    /// A node has promised, and reports the values that it accepted.
    pub(super) fn on_promise(
        &mut self,
        now: Time,
        from: NodeId,
        report: Promise,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        if let Stage::Preparing(preparing) = &mut self.stage
            && let Some(next) = preparing.note(now, from, report, self.beat, config)
        {
            out.send(from, Message::Prepare { ballot: self.ballot, from: next });
        }
    }

    /// Starts to lead if a quorum has promised. Otherwise returns what is missing.
    pub(super) fn take_over(&mut self, log: &Log, config: &Config, out: &mut Outbox<Node>) -> Missing {
        let Stage::Preparing(preparing) = &mut self.stage else {
            return Missing::Nothing;
        };
        let Some(target) = preparing.target(config) else {
            return Missing::Promises;
        };
        if log.committed() < target.committed {
            return Missing::Values(target.node);
        }
        let quorum = preparing.quorum();
        let (imposed, through) = preparing.impose(log, &mut self.waiting, config);
        let ballot = self.ballot;
        let committed = log.committed();
        out.observe(Event::TookOver { ballot, quorum, committed, imposed: through });
        self.stage = Stage::Leading(Proposing::begin(committed.next(), imposed));
        Missing::Nothing
    }

    /// Records that the catch-up which it needs before it can lead has made progress.
    pub(super) fn note_progress(&mut self, now: Time) {
        if let Stage::Preparing(preparing) = &mut self.stage {
            preparing.note_progress(now);
        }
    }

    // Phase 2.

    pub(super) fn on_command(&mut self, command: Command<Op>, config: &Config, out: &mut Outbox<Node>) {
        let taken = match (config.reads, KeyValue::footprint(&command.op)) {
            (Reads::Confirmed, Footprint::Reads) => {
                out.observe(Event::ReadAsked { command: command.id() });
                self.confirming.push(command)
            }
            (Reads::ThroughLog, _) | (Reads::Confirmed, Footprint::Writes) => self.waiting.push(command),
        };
        match taken {
            Ok(()) => out.arm(Timer::Flush, Duration::ZERO),
            Err(command) => command.refuse(Refusal::Busy, out),
        }
    }

    /// Proposes waiting commands until the limit of commands in flight is reached.
    pub(super) fn pump(&mut self, log: &mut Log, config: &Config, out: &mut Outbox<Node>) {
        let Stage::Leading(proposing) = &mut self.stage else {
            return;
        };
        while let Some(batch) = proposing.next_batch(log, &mut self.waiting, config) {
            out.observe(batch.event(self.ballot));
            let message = batch.message(self.ballot, log.committed());
            for peer in responsive_peers(&self.peers, self.beat) {
                out.send(peer, message.clone());
            }
            proposing.send(&batch, self.ballot.node, self.beat, config);
            log.accept(self.ballot, batch.first, batch.values, config, out);
        }
        let question = self.confirming.next_confirm();
        self.ask_all(question, out);
        // A single node is a quorum.
        if config.quorum() == 1 {
            self.commit(log, config, out);
        }
    }

    fn ask_all(&self, question: Option<Question>, out: &mut Outbox<Node>) {
        if let Some(question) = question {
            self.send_to_all(&Message::Confirm { ballot: self.ballot, question }, out);
        }
    }

    /// A node confirms that it still follows this leader.
    pub(super) fn on_confirmed(
        &mut self,
        from: NodeId,
        question: Question,
        log: &Log,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        self.confirming.confirm(from, question);
        self.answer_reads(log, config, out);
        let question = self.confirming.next_confirm();
        self.ask_all(question, out);
    }

    /// Answers the confirmed reads, once everything that they must reflect is applied.
    fn answer_reads(&mut self, log: &Log, config: &Config, out: &mut Outbox<Node>) {
        match &self.stage {
            Stage::Leading(proposing) if proposing.has_covered(log) => (),
            Stage::Leading(_) | Stage::Preparing(_) => return,
        }
        for command in self.confirming.confirmed(config) {
            answer_read(&command, log, out);
        }
    }

    /// A node has accepted `count` slots from `first` on.
    pub(super) fn on_accepted(
        &mut self,
        from: NodeId,
        first: Slot,
        count: u64,
        log: &mut Log,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        let Stage::Leading(proposing) = &mut self.stage else {
            return;
        };
        proposing.vote(from, first, count, config);
        self.commit(log, config, out);
    }

    /// Commits the slots that a quorum has accepted, in order, and answers the clients.
    pub(super) fn commit(&mut self, log: &mut Log, config: &Config, out: &mut Outbox<Node>) {
        let Stage::Leading(proposing) = &mut self.stage else {
            return;
        };
        let before = log.committed();
        let done = proposing.commit(log, config, out);
        if before < log.committed() {
            proposing.note_progress(self.beat);
        }
        for Executed { command, applied } in done {
            command.answer(applied, out);
        }
        self.answer_reads(log, config, out);
        log.compact_when_long(config, out);
        if let Stage::Leading(proposing) = &self.stage
            && proposing.has_work(&self.waiting)
        {
            self.pump(log, config, out);
        }
    }

    /// Everything that was sent to a node before `beat` has arrived or was lost. What the node has not accepted since is sent again.
    pub(super) fn on_heartbeat_ack(
        &mut self,
        from: NodeId,
        beat: Beat,
        log: &Log,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else {
            return;
        };
        peer.answered = peer.answered.max(beat);
        let proposing = match &mut self.stage {
            Stage::Leading(proposing) => proposing,
            Stage::Preparing(preparing) => {
                let ballot = self.ballot;
                return if let Some(slot) = preparing.lost(from, beat, self.beat) {
                    out.send(from, Message::Prepare { ballot, from: slot });
                };
            }
        };
        if beat <= peer.resent || !rules::repeats(config) {
            return;
        }
        let lost = proposing.unacknowledged(from, beat, log);
        if lost.is_empty() {
            return;
        }
        peer.resent = self.beat;
        for batch in lost {
            out.send(from, batch.message(self.ballot, log.committed()));
        }
    }

    /// Sends the next heartbeat.
    pub(super) fn beat(&mut self, committed: Slot, config: &Config, out: &mut Outbox<Node>) {
        self.beat = self.beat.next();
        let phase = match self.stage {
            Stage::Preparing(_) => Phase::Preparing,
            Stage::Leading(_) => Phase::Leading,
        };
        let heartbeat = Heartbeat { ballot: self.ballot, phase, beat: self.beat, committed };
        self.send_to_all(&Message::Heartbeat(heartbeat), out);
        if phase == Phase::Leading {
            let question = self.confirming.repeat_confirm();
            self.ask_all(question, out);
        }
        out.arm(Timer::Heartbeat, config.beat_interval);
    }

    /// Whether it has made no progress for so long that another node should lead.
    pub(super) fn has_failed(&self, now: Time, config: &Config) -> bool {
        let limit = config.step_down_timeout();
        match &self.stage {
            Stage::Preparing(preparing) => limit <= now.since(preparing.progressed(self.began, config)),
            Stage::Leading(proposing) => {
                // Heartbeats may arrive while proposals or confirmation requests do not.
                let stalled_for = proposing.stalled_for(self.beat).max(self.confirming.stalled_for());
                let is_stalled = config.stall_beats() <= stalled_for;
                limit <= now.since(self.began)
                    && (is_stalled || !self.hears_quorum(now, limit, config))
                    && !proposing.is_blocked()
            }
        }
    }

    pub(super) fn has_turn_ended(&self, now: Time, config: &Config) -> bool {
        config.turn.is_some_and(|turn| turn.lasts <= now.since(self.began))
    }

    /// Redirects the waiting clients to the next leader. Their commands may have been chosen or not; this node does not know.
    pub(super) fn step_down(self, next: Option<NodeId>, log: &Log, out: &mut Outbox<Node>) {
        let refusal = Refusal::Redirect { leader: next };
        if let Stage::Leading(proposing) = &self.stage {
            for command in proposing.in_flight(log) {
                command.refuse(refusal.clone(), out);
            }
        }
        for command in self.waiting.iter() {
            command.refuse(refusal.clone(), out);
        }
        self.confirming.step_down(&refusal, out);
        out.disarm(Timer::Heartbeat);
        out.disarm(Timer::Flush);
    }
}

/// A peer that has not answered this many heartbeats gets only heartbeats.
const LAG_BEATS_MAX: u64 = 5;

/// The peers that get proposals: those that answer heartbeats without much delay. More messages to the others would only queue on the way
/// and delay them further. When such a peer answers again, it gets what it missed.
fn responsive_peers(peers: &BTreeMap<NodeId, Peer>, beat: Beat) -> Vec<NodeId> {
    let listens = |peer: &Peer| peer.heard.is_some() && beat.since(peer.answered) <= LAG_BEATS_MAX;
    peers.iter().filter(|(_, peer)| listens(peer)).map(|(node, _)| *node).collect()
}

/// Answers a read from the applied state.
pub(super) fn answer_read(command: &Command<Op>, log: &Log, out: &mut Outbox<Node>) {
    let answer = log.machine().service().read(&command.op).expect("only reads wait for confirmation");
    out.observe(Event::ReadAnswered { command: command.id(), after: log.committed() });
    let number = command.number;
    out.reply(command.client, Response::Answered { number, answer });
}
