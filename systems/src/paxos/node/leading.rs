//! A node as leader of its own round.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::time::Time;

use super::{Node, Status, ignore};
use crate::paxos::ballot::Ballot;
use crate::paxos::event::{Cause, Reason};
use crate::paxos::leader::{Leader, Missing};
use crate::paxos::message::{Message, Timer};
use crate::paxos::rules;

impl Node {
    /// Starts its own round, which is later than any round it promised before, in any incarnation.
    pub(super) fn lead(&mut self, now: Time, out: &mut Outbox<Self>) {
        let ballot = Ballot { round: self.rotation.round(), node: self.me };
        assert!(self.log.acceptor().promised() < Some(ballot), "a ballot is used once");
        self.log.promise(ballot, out);
        out.disarm(Timer::LeaderSilent);
        let leader = Leader::begin(now, ballot, &self.log, &self.config, out);
        self.status = Status::Leader(Box::new(leader));
        self.continue_preparing(now, out);
    }

    /// Continues phase 1: leads if a quorum has promised, or first fetches the decided values it lacks.
    pub(super) fn continue_preparing(&mut self, now: Time, out: &mut Outbox<Self>) {
        let Status::Leader(leader) = &mut self.status else {
            return;
        };
        let was_leading = leader.is_leading();
        match leader.take_over(&self.log, &self.config, out) {
            Missing::Promises => (),
            Missing::Values(whom) => self.catch_up.ask(now, whom, &self.log, out),
            Missing::Nothing if was_leading => (),
            Missing::Nothing => {
                self.rotation.reset();
                leader.pump(&mut self.log, &self.config, out);
            }
        }
    }

    /// Records progress of the catch-up that a preparing leader waits for.
    pub(super) fn note_progress(&mut self, now: Time) {
        if let Status::Leader(leader) = &mut self.status {
            leader.note_progress(now);
        }
    }

    /// Handles a node's answer to this leader.
    pub(super) fn on_answer(&mut self, now: Time, from: NodeId, answer: Message, out: &mut Outbox<Self>) {
        let Status::Leader(leader) = &mut self.status else {
            return ignore(from, Reason::OldBallot, out);
        };
        let log = &mut self.log;
        let config = &self.config;
        match answer {
            Message::Promise(report) if rules::counts_promise(report.ballot, leader.ballot(), config) => {
                leader.hear(now, from);
                leader.on_promise(now, from, report, config, out);
                self.continue_preparing(now, out);
            }
            Message::Accepted { ballot, first, count } if ballot == leader.ballot() => {
                leader.hear(now, from);
                leader.on_accepted(from, first, count, log, config, out);
            }
            Message::HeartbeatAck { ballot, beat } if ballot == leader.ballot() => {
                leader.hear(now, from);
                leader.on_heartbeat_ack(from, beat, log, config, out);
            }
            Message::Confirmed { ballot, question } if ballot == leader.ballot() => {
                leader.hear(now, from);
                leader.on_confirmed(from, question, log, config, out);
            }
            _ => ignore(from, Reason::OldBallot, out),
        }
    }

    /// Proposes the commands that have arrived since the last proposal.
    pub(super) fn on_flush(&mut self, out: &mut Outbox<Self>) {
        if let Status::Leader(leader) = &mut self.status {
            leader.pump(&mut self.log, &self.config, out);
        }
    }

    /// Sends a heartbeat. Starts the next round instead if the leader makes no progress or its turn is over.
    pub(super) fn on_heartbeat_due(&mut self, now: Time, out: &mut Outbox<Self>) {
        let Status::Leader(leader) = &mut self.status else {
            return;
        };
        if leader.has_failed(now, &self.config) {
            return self.rotate(now, Cause::NoQuorum, out);
        }
        if leader.has_turn_ended(now, &self.config) {
            return self.rotate(now, Cause::TurnOver, out);
        }
        leader.beat(self.log.committed(), &self.config, out);
        self.continue_preparing(now, out);
    }
}
