//! A node as follower: handles the messages of leaders.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::time::Time;

use super::{Follower, Node, Status, ignore};
use crate::paxos::ballot::{Ballot, Round};
use crate::paxos::event::{Cause, Reason};
use crate::paxos::message::{Heartbeat, Message, Phase, Proposal, Question};
use crate::paxos::rotation::Wait;
use crate::paxos::rules;
use crate::slot::Slot;

impl Node {
    /// A new leader asks for a promise. The promise is durable before the answer is sent.
    pub(super) fn on_prepare(
        &mut self,
        now: Time,
        from: NodeId,
        ballot: Ballot,
        slot: Slot,
        out: &mut Outbox<Self>,
    ) {
        if self.ignores_candidate(now, from, ballot) {
            return ignore(from, Reason::LeaderHeard, out);
        }
        let is_following = self.try_follow(now, from, ballot, out);
        if !is_following {
            return;
        }
        self.log.promise(ballot, out);
        out.send(from, Message::Promise(self.log.page(ballot, slot, &self.config)));
    }

    pub(super) fn on_accept(&mut self, now: Time, from: NodeId, proposal: Proposal, out: &mut Outbox<Self>) {
        let Proposal { ballot, first, values, committed } = proposal;
        if rules::keeps_promise(&self.config) {
            let is_following = self.try_follow(now, from, ballot, out);
            if !is_following {
                return;
            }
        }
        match self.log.rejection(ballot, first, &values, &self.config) {
            None => {
                let count = values.len() as u64;
                self.log.accept(ballot, first, values, &self.config, out);
                out.send(from, Message::Accepted { ballot, first, count });
            }
            Some(reason) => ignore(from, reason, out),
        }
        self.commit_through(ballot, committed, out);
    }

    pub(super) fn on_heartbeat(
        &mut self,
        now: Time,
        from: NodeId,
        heartbeat: Heartbeat,
        out: &mut Outbox<Self>,
    ) {
        let Heartbeat { ballot, phase, beat, committed } = heartbeat;
        // A node that leads has the promises of a quorum, so that quorum has left the former leader. A node that is still preparing may be
        // the only one that does not hear the former leader.
        if phase == Phase::Preparing && self.ignores_candidate(now, from, ballot) {
            return ignore(from, Reason::LeaderHeard, out);
        }
        let is_following = self.try_follow(now, from, ballot, out);
        if !is_following {
            return;
        }
        if phase == Phase::Leading {
            self.rotation.reset();
        }
        out.send(from, Message::HeartbeatAck { ballot, beat });
        self.commit_through(ballot, committed, out);
        if self.log.committed() < committed {
            self.catch_up.ask(now, from, &self.log, out);
        }
    }

    /// Answers the question whether this node still follows the leader.
    pub(super) fn on_confirm(
        &mut self,
        now: Time,
        from: NodeId,
        ballot: Ballot,
        question: Question,
        out: &mut Outbox<Self>,
    ) {
        let is_following = self.try_follow(now, from, ballot, out);
        if is_following {
            out.send(from, Message::Confirmed { ballot, question });
        }
    }

    /// Whether `from` wants to lead a later round although the current leader is alive.
    fn ignores_candidate(&self, now: Time, from: NodeId, ballot: Ballot) -> bool {
        self.rotation.round() < ballot.round && self.protects_leader(now, from)
    }

    fn commit_through(&mut self, ballot: Ballot, through: Slot, out: &mut Outbox<Self>) {
        self.log.follow(ballot, through, &self.config, out);
        self.log.compact_when_long(&self.config, out);
    }

    /// Follows the leader of `ballot` from now on, unless this node is already in a later round. Returns whether it does.
    fn try_follow(&mut self, now: Time, from: NodeId, ballot: Ballot, out: &mut Outbox<Self>) -> bool {
        if ballot.node != from || ballot.round.leader(&self.config.members) != from {
            ignore(from, Reason::Malformed, out);
            return false;
        }
        let round: Round = self.rotation.round();
        if ballot.round < round || self.log.acceptor().refuses(ballot) {
            out.send(from, Message::Nack { ballot, round });
            return false;
        }
        if round < ballot.round {
            self.adopt(now, ballot.round, Cause::Larger, out);
        }
        if let Status::Follower(follower) = &mut self.status {
            *follower = Follower { heard: Some(now), ..Follower::default() };
        }
        self.wait_for_leader(Wait::NextSign, out);
        true
    }
}
