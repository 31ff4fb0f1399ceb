//! When a node proposes another view, and how the attempt continues.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;
use replication::time::Time;

use super::{Node, Status};
use crate::paxos::{Ballot, Entry};
use crate::rsm::event::Event;
use crate::rsm::message::{Message, Record, Timer};
use crate::rsm::rules;
use crate::rsm::view::{View, ViewNumber};

/// A proposal that was accepted but not decided is proposed again after this many times the timeout.
const UNDECIDED_TIMEOUTS_MAX: u32 = 2;

/// A node that missed this many ticks was paused itself.
const MISSED_TICKS_MAX: u32 = 3;

impl<S: Service> Node<S> {
    pub(super) fn on_tick(&mut self, now: Time, out: &mut Outbox<Self>) {
        out.arm(Timer::Tick, self.config.beat_interval);
        if self.config.beat_interval * MISSED_TICKS_MAX <= now.since(self.last_tick) {
            self.reset_after_pause(now);
        }
        self.last_tick = now;
        match &mut self.status {
            Status::Primary(primary) => {
                primary.sending.drop_unasked(now);
                primary.beat(self.view.number, out);
            }
            Status::Backup(_) | Status::Joiner(_) => self.fetch_again(now, out),
            Status::Restarted | Status::Halted => (),
        }
        if let Some(members) = self.wanted_members(now).or_else(|| self.undecided_members(now)) {
            self.attempt(now, members, out);
        }
    }

    /// This node was paused, so it does not know which nodes were silent in the meantime.
    pub(super) fn reset_after_pause(&mut self, now: Time) {
        match &mut self.status {
            Status::Primary(primary) => primary.failure_detector.reset_after_pause(now),
            Status::Backup(backup) => backup.failure_detector.reset_after_pause(now),
            Status::Joiner(_) | Status::Restarted | Status::Halted => (),
        }
    }

    /// The members of the next view, if there should be one: one node less, or one more.
    fn wanted_members(&self, now: Time) -> Option<Vec<NodeId>> {
        let timeout = self.config.failure_timeout;
        match &self.status {
            Status::Primary(primary) => {
                let gone = primary.failure_detector.suspect(now, timeout, &self.config);
                let smaller = gone.map(|gone| self.view.without(gone));
                smaller.or_else(|| Some(self.view.with(primary.joiner()?)))
            }
            Status::Backup(backup) => {
                // Each backup waits for a different time, because simultaneous proposals would disturb each other.
                let rank = self.view.others(self.view.primary).position(|member| member == self.me)?;
                let timeout = timeout + timeout * rank as u32 / 4;
                let gone = backup.failure_detector.suspect(now, timeout, &self.config)?;
                Some(self.view.without(gone))
            }
            Status::Restarted => Some(self.view.members.clone()),
            Status::Joiner(_) | Status::Halted => None,
        }
    }

    /// The members of a next view that this node accepted long ago, and that was not decided.
    ///
    /// A later proposer would have to propose this view again, and by then a member of it may be dead. So it is decided while all of them
    /// are alive. A node that it leaves out joins again.
    fn undecided_members(&mut self, now: Time) -> Option<Vec<NodeId>> {
        let accepted = if self.view.has(self.me) { self.agreement.accepted(&self.view) } else { None };
        let Some(accepted) = accepted else {
            self.undecided_since = None;
            return None;
        };
        let since = *self.undecided_since.get_or_insert(now);
        let is_old = self.config.failure_timeout * UNDECIDED_TIMEOUTS_MAX <= now.since(since);
        is_old.then_some(accepted.value.members)
    }

    /// Proposes a view with these members, unless an attempt is in progress or the last one has just failed.
    fn attempt(&mut self, now: Time, members: Vec<NodeId>, out: &mut Outbox<Self>) {
        if let Some(began) = self.agreement.attempting() {
            if self.config.failure_timeout <= now.since(began) {
                self.fail_attempt(now);
            }
            return;
        }
        if now < self.proposes_after {
            return;
        }
        let ballot = self.agreement.begin(now, self.me, members);
        self.promise(ballot, out);
        for member in self.view.others(self.me) {
            out.send(member, Message::Prepare { view: self.view.number, ballot });
        }
        let accepted = self.agreement.accepted(&self.view);
        let synced = self.synced.view;
        self.on_promise(now, self.me, ballot, accepted, synced, out);
    }

    /// The next attempt begins after a pause of random length, so that two proposers do not disturb each other forever.
    fn fail_attempt(&mut self, now: Time) {
        self.agreement.give_up();
        self.proposes_after = now + self.config.failure_timeout.mul_f64(self.rng.f64() / 2.0);
    }

    fn promise(&mut self, ballot: Ballot, out: &mut Outbox<Self>) {
        if self.agreement.acceptor.promise(ballot) {
            out.persist(Record::Promised(ballot));
            out.observe(Event::Promised { view: self.view.number, ballot });
        }
    }

    pub(super) fn on_prepare(&mut self, from: NodeId, ballot: Ballot, out: &mut Outbox<Self>) {
        if self.agreement.acceptor.refuses(ballot) {
            return self.refuse_ballot(from, out);
        }
        self.promise(ballot, out);
        let view = self.view.number;
        let synced = self.synced.view;
        let accepted = self.agreement.accepted(&self.view);
        out.send(from, Message::Promise { view, ballot, accepted, synced });
    }

    fn refuse_ballot(&self, from: NodeId, out: &mut Outbox<Self>) {
        if let Some(promised) = self.agreement.acceptor.promised() {
            out.send(from, Message::Nack { view: self.view.number, promised });
        }
    }

    pub(super) fn on_promise(
        &mut self,
        now: Time,
        from: NodeId,
        ballot: Ballot,
        accepted: Option<Entry<View>>,
        synced: ViewNumber,
        out: &mut Outbox<Self>,
    ) {
        let next = self.agreement.on_promise(from, ballot, accepted, synced, &self.view, &self.config);
        let Some(next) = next else { return };
        if self.agreement.acceptor.refuses(ballot) {
            return self.fail_attempt(now);
        }
        out.observe(Event::Proposed { ballot, next: next.clone() });
        for member in self.view.others(self.me) {
            out.send(member, Message::Accept { view: self.view.number, ballot, next: next.clone() });
        }
        self.accept(ballot, next, out);
        self.on_accepted(now, self.me, ballot, out);
    }

    fn accept(&mut self, ballot: Ballot, next: View, out: &mut Outbox<Self>) {
        out.persist(Record::Accepted { ballot, next: next.clone() });
        self.agreement.acceptor.accept(ballot, self.view.number.next().slot(), vec![next.clone()]);
        out.observe(Event::Accepted { ballot, next });
    }

    pub(super) fn on_accept(&mut self, from: NodeId, ballot: Ballot, next: View, out: &mut Outbox<Self>) {
        if self.agreement.acceptor.refuses(ballot) {
            return self.refuse_ballot(from, out);
        }
        let answer = Message::Accepted { view: self.view.number, ballot };
        if !rules::writes_first(&self.config) {
            out.send(from, answer);
            return self.accept(ballot, next, out);
        }
        self.accept(ballot, next, out);
        out.send(from, answer);
    }

    pub(super) fn on_accepted(&mut self, now: Time, from: NodeId, ballot: Ballot, out: &mut Outbox<Self>) {
        let Some(next) = self.agreement.on_accepted(from, ballot, &self.view, &self.config) else {
            return;
        };
        for &node in self.config.nodes.iter().filter(|&&node| node != self.me) {
            out.send(node, Message::NewView(next.clone()));
        }
        self.install(now, next, out);
    }

    pub(super) fn on_nack(&mut self, now: Time, promised: Ballot) {
        if self.agreement.refused(promised) {
            self.fail_attempt(now);
        }
    }
}
