//! What a node can do.

use std::fmt::{Debug, Display};
use std::time::Duration;

use foreign::event::Event;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use replication::group::{Refusal, Response};
use replication::service::kv::Answer;
use replication::{NodeId, Outbox, Time};

use crate::hosted::Hosted;
use crate::protocol::{Protocol, Request};

/// A node's only way to act, and to observe anything other than its input.
#[derive(Debug)]
pub struct Io<'a, P: Protocol> {
    pub(crate) me: NodeId,
    pub(crate) nodes: &'a [NodeId],
    pub(crate) now: Time,
    pub(crate) time_of_day: Duration,
    pub(crate) rng: &'a mut ChaCha8Rng,
    pub(crate) out: &'a mut Outbox<Hosted<P>>,
}

impl<P: Protocol> Io<'_, P> {
    /// The id of this node.
    #[must_use]
    pub const fn me(&self) -> NodeId {
        self.me
    }

    /// All nodes, including this one, always in the same order.
    #[must_use]
    pub fn nodes(&self) -> &[NodeId] {
        self.nodes
    }

    /// All nodes but this one.
    #[must_use]
    pub fn others(&self) -> Vec<NodeId> {
        self.nodes.iter().copied().filter(|node| *node != self.me).collect()
    }

    /// The size of a majority.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    /// The node's monotonic clock. It runs at nearly the same rate as those of the others, but has a different offset.
    #[must_use]
    pub const fn now(&self) -> Time {
        self.now
    }

    /// The wall-clock time since 1970. It is the same on all nodes, unless the nemesis `clock` changes it.
    #[must_use]
    pub const fn time_of_day(&self) -> Duration {
        self.time_of_day
    }

    /// A random time between `least` and `most`.
    pub fn random(&mut self, least: Duration, most: Duration) -> Duration {
        self.rng.random_range(least..=most)
    }

    /// Sends `message` to `to`. It may get lost.
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        self.out.send(to, message);
    }

    /// Sends `message` to all other nodes.
    pub fn broadcast(&mut self, message: &P::Message) {
        for node in self.nodes.iter().filter(|node| **node != self.me) {
            self.out.send(*node, message.clone());
        }
    }

    /// Answers `request`.
    pub fn answer(&mut self, request: &Request, answer: Answer) {
        self.out.reply(request.client, Response::Answered { number: request.number, answer });
    }

    /// Redirects the client to `leader`, or to any other node. The request must have no effect.
    pub fn refuse(&mut self, request: &Request, leader: Option<NodeId>) {
        let refusal = Refusal::Redirect { leader };
        self.out.reply(request.client, Response::Refused { number: request.number, refusal });
    }

    /// Makes `timer` expire after this time. If it is already armed, it is reset.
    pub fn arm(&mut self, timer: P::Timer, after: Duration) {
        self.out.arm(timer, after);
    }

    /// Disarms `timer`.
    pub fn disarm(&mut self, timer: P::Timer) {
        self.out.disarm(timer);
    }

    /// Makes `record` durable before any later effect happens.
    pub fn persist(&mut self, record: P::Record) {
        self.out.persist(record);
    }

    /// Atomically replaces all stored records with `records`, before any later effect happens.
    pub fn replace_records(&mut self, records: Vec<P::Record>) {
        self.out.compact(records);
    }

    /// Reports that this node is now the leader. Faults target leaders.
    pub fn lead(&mut self) {
        self.out.observe(Event::BecamePrimary);
    }

    /// Reports that this node is no longer the leader.
    pub fn follow(&mut self) {
        self.out.observe(Event::LostPrimary);
    }

    /// Reports the final value of `subject`, such as `entry 7` or `the leader of term 3`. The run is invalid if any node reports another
    /// value, whether or not a client notices. Values are compared by their `Debug` output.
    pub fn decide(&mut self, subject: impl Display, value: impl Debug) {
        self.out.observe(Event::Decided { subject: subject.to_string(), value: format!("{value:?}") });
    }

    /// Writes `text` to the log that reports show.
    pub fn log(&mut self, text: impl Into<String>) {
        self.out.observe(Event::Said(text.into()));
    }
}
