//! Reads without a slot: a leader answers them from its applied state, once a quorum has confirmed that it still leads.
//!
//! Why this is correct: a write that was answered before the read arrived was already committed, at this ballot or at another one. If it
//! was this ballot, the leader has applied the write. If it was an earlier one, its slot is among those that the promises to this leader
//! covered, and the leader commits all of them before it answers anything. If it was a later one, a quorum had promised that ballot before
//! the read arrived. At least one node of it is also in every quorum that could confirm this leader afterwards, and that node does not
//! confirm (the read index of Raft, Ongaro, *Consensus*, 2014, section 6.4). This relies on no clock.
//!
//! Reads that arrive while a question is in flight share the next question.

use std::collections::{BTreeMap, VecDeque};

use replication::group::{Command, Refusal};
use replication::node_id::NodeId;
use replication::quorum;
use replication::replica::Outbox;
use replication::service::kv::Op;

use crate::paxos::message::Question;
use crate::paxos::{Config, Node, QUEUE_OPS_MAX};

/// The waiting reads of one leader.
#[derive(Debug, Clone, Default)]
pub(super) struct Confirming {
    /// The last question that was sent.
    asked: Question,
    /// The last question that each peer has answered.
    answered: BTreeMap<NodeId, Question>,
    /// In the order of their questions.
    waiting: VecDeque<Waiting>,
}

#[derive(Debug, Clone)]
struct Waiting {
    command: Command<Op>,
    /// The first question that was sent after the read arrived.
    question: Question,
}

impl Confirming {
    /// Adds `command`, unless too many are waiting; then it is returned.
    pub(super) fn push(&mut self, command: Command<Op>) -> Result<(), Command<Op>> {
        if QUEUE_OPS_MAX <= self.waiting.len() {
            return Err(command);
        }
        let question = self.asked.next();
        self.waiting.push_back(Waiting { command, question });
        Ok(())
    }

    /// The question to send now, if reads are waiting for it and none is in flight.
    pub(super) fn next_confirm(&mut self) -> Option<Question> {
        let is_in_flight = self.waiting.front()?.question <= self.asked;
        if is_in_flight { None } else { self.repeat_confirm() }
    }

    /// The question to send even if another may be in flight, because that one may have been lost.
    pub(super) fn repeat_confirm(&mut self) -> Option<Question> {
        self.waiting.front()?;
        self.asked = self.asked.next();
        Some(self.asked)
    }

    /// `peer` still followed this leader when it received `question`.
    pub(super) fn confirm(&mut self, peer: NodeId, question: Question) {
        let answered = self.answered.entry(peer).or_default();
        *answered = question.max(*answered);
    }

    /// The reads that a quorum, including the leader, has confirmed.
    pub(super) fn confirmed(&mut self, config: &Config) -> Vec<Command<Op>> {
        let others = config.quorum() - 1;
        let through = if others == 0 {
            Some(self.asked)
        } else {
            quorum::reached_by(others, self.answered.values().copied())
        };
        let is_confirmed = |read: &Waiting| Some(read.question) <= through;
        let count = self.waiting.iter().take_while(|read| is_confirmed(read)).count();
        self.waiting.drain(..count).map(|read| read.command).collect()
    }

    /// Number of questions without enough answers since the oldest read arrived; at least one is sent with each heartbeat.
    pub(super) fn stalled_for(&self) -> u64 {
        self.waiting.front().map_or(0, |read| self.asked.0.saturating_sub(read.question.0))
    }

    /// Refuses all waiting reads.
    pub(super) fn step_down(&self, refusal: &Refusal, out: &mut Outbox<Node>) {
        for read in &self.waiting {
            read.command.refuse(refusal.clone(), out);
        }
    }
}

#[cfg(test)]
mod tests {
    use replication::group::{Command, Request};
    use replication::node_id::NodeId;
    use replication::replica::ClientId;
    use replication::service::client_table::RequestNumber;
    use replication::service::kv::Op;

    use super::Confirming;
    use crate::paxos::Config;
    use crate::paxos::message::Question;

    fn read(client: u64) -> Command<Op> {
        Request { number: RequestNumber(1), op: Op::Get { key: "a".to_owned() } }.of(ClientId(client))
    }

    #[test]
    fn a_read_waits_until_a_quorum_answers_a_question_that_was_sent_after_it_arrived() {
        let config = Config::new((1..=5).map(NodeId::replica).collect());
        let mut confirming = Confirming::default();
        confirming.push(read(1)).expect("nothing waits");
        assert_eq!(confirming.next_confirm(), Some(Question(1)));
        confirming.push(read(2)).expect("hardly anything waits");
        assert_eq!(confirming.next_confirm(), None, "one is in flight");
        confirming.confirm(NodeId::replica(2), Question(1));
        confirming.confirm(NodeId::replica(2), Question(1));
        assert_eq!(confirming.confirmed(&config), []);
        confirming.confirm(NodeId::replica(3), Question(1));
        assert_eq!(confirming.confirmed(&config), [read(1)]);
        assert_eq!(confirming.next_confirm(), Some(Question(2)));
        assert_eq!(confirming.confirmed(&config), []);
    }

    #[test]
    fn a_lost_question_is_sent_again() {
        let config = Config::new((1..=3).map(NodeId::replica).collect());
        let mut confirming = Confirming::default();
        assert_eq!(confirming.repeat_confirm(), None);
        confirming.push(read(1)).expect("nothing waits");
        assert_eq!(confirming.next_confirm(), Some(Question(1)));
        assert_eq!(confirming.repeat_confirm(), Some(Question(2)));
        confirming.confirm(NodeId::replica(3), Question(2));
        assert_eq!(confirming.confirmed(&config), [read(1)]);
    }
}
