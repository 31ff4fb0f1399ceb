//! What a node can do.

use std::fmt::{self, Debug, Display};
use std::time::Duration;

use rand::RngExt;
use replication::group::{Refusal, Response};
use replication::service::kv::Op;
use replication::{NodeId, Outbox, Time};

use crate::event::Event;
use crate::hosted::{Context, Hosted, Timer, emitter};
use crate::operation::Operation;
use crate::protocol::{Protocol, Request};
use crate::wire::Frame;

/// A node's only way to act, and to observe anything other than its input.
pub struct Io<'a, P: Protocol<O>, O: Operation = Op> {
    pub(crate) context: &'a mut Context<P, O>,
    pub(crate) now: Time,
    pub(crate) out: &'a mut Outbox<Hosted<P, O>>,
}

impl<P: Protocol<O>, O: Operation> Io<'_, P, O> {
    /// The id of this node.
    #[must_use]
    pub const fn me(&self) -> NodeId {
        self.context.me
    }

    /// All nodes, including this one and those that may join later, always in the same order.
    #[must_use]
    pub fn nodes(&self) -> &[NodeId] {
        &self.context.config.nodes
    }

    /// The members with which the cluster is created. Unless the protocol changes its members, these are all nodes.
    #[must_use]
    pub fn initial_members(&self) -> &[NodeId] {
        &self.nodes()[..self.context.config.initial_members]
    }

    /// All nodes but this one.
    #[must_use]
    pub fn others(&self) -> Vec<NodeId> {
        self.nodes().iter().copied().filter(|node| *node != self.me()).collect()
    }

    /// The size of a majority of the initial members.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.initial_members().len() / 2 + 1
    }

    /// The node's monotonic clock. It runs at nearly the same rate as those of the others, but has a different offset.
    #[must_use]
    pub const fn now(&self) -> Time {
        self.now
    }

    /// The wall-clock time since 1970. It is the same on all nodes, unless the nemesis `clock` changes it.
    #[must_use]
    pub const fn time_of_day(&self) -> Duration {
        self.context.time_of_day
    }

    /// A random time between `least` and `most`.
    pub fn random(&mut self, least: Duration, most: Duration) -> Duration {
        self.context.rng.random_range(least..=most)
    }

    /// Sends `message` to `to`. It may get lost.
    #[inline]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        match &mut self.context.connections {
            Some(connections) => connections.send(to, message, &mut emitter(self.out)),
            None => self.out.send(to, Frame::plain(message)),
        }
    }

    /// Sends `message` to all other nodes.
    pub fn broadcast(&mut self, message: &P::Message) {
        for index in 0..self.nodes().len() {
            let node = self.nodes()[index];
            if node != self.me() {
                self.send(node, message.clone());
            }
        }
    }

    /// Answers `request`.
    pub fn answer(&mut self, request: &Request<O>, answer: O::Answer) {
        self.out.reply(request.client, Response::Answered { number: request.number, answer });
    }

    /// Redirects the client to `leader`, or to any other node. The request must have no effect.
    pub fn refuse(&mut self, request: &Request<O>, leader: Option<NodeId>) {
        let refusal = Refusal::Redirect { leader };
        self.out.reply(request.client, Response::Refused { number: request.number, refusal });
    }

    /// Makes `timer` expire after this time. If it is already armed, it is reset.
    pub fn arm(&mut self, timer: P::Timer, after: Duration) {
        self.out.arm(Timer::Protocol(timer), after);
    }

    /// Disarms `timer`.
    pub fn disarm(&mut self, timer: P::Timer) {
        self.out.disarm(Timer::Protocol(timer));
    }

    /// Makes `record` durable before any later effect happens.
    pub fn persist(&mut self, record: P::Record) {
        self.out.persist(record);
    }

    /// Atomically replaces all stored records with `records`, before any later effect happens.
    pub fn replace_records(&mut self, records: Vec<P::Record>) {
        self.out.compact(records);
    }

    /// Reports that this node is now the leader. Faults target leaders. A leaderless protocol never calls this.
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

    /// Reports that `members` are now in effect. Each change has a greater `epoch` than the one before, and the initial members have 0.
    pub fn report_members(&mut self, epoch: u64, members: &[NodeId]) {
        let mut members = members.to_vec();
        members.sort();
        self.context.members = Some(members.clone());
        self.out.observe(Event::Members { epoch, members });
    }

    /// Reports that `situation` has occurred.
    ///
    /// # Panics
    /// When it is not one of [`Protocol::SOMETIMES`].
    #[track_caller]
    pub fn reached(&mut self, situation: &str) {
        let Some(index) = P::SOMETIMES.iter().position(|known| *known == situation) else {
            panic!("{situation:?} is not listed in Protocol::SOMETIMES");
        };
        self.context.config.setup.reach(index);
        self.transcribe(format_args!("reaches: {situation}"));
    }

    /// Adds a line to the transcript, if the run has one.
    #[inline]
    pub(crate) fn transcribe(&self, text: fmt::Arguments<'_>) {
        if let Some(transcript) = &self.context.config.setup.transcript {
            transcript.add_input(text);
        }
    }
}

impl<P: Protocol<O>, O: Operation> Debug for Io<'_, P, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Io").field("me", &self.me()).field("now", &self.now).finish_non_exhaustive()
    }
}
