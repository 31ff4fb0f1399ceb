//! The change from one epoch to the next, which changes the members of the group.
//!
//! The new members are a command in the log (RECONFIGURATION), the last one of its epoch: the primary appends nothing after it. When the
//! old members have committed it, the epoch ends. A replica that executes the command enters the next epoch, in its first view and with a
//! log that ends there. That is one record, so after a crash it is either in the old or in the new epoch. A replica that is not a new
//! member is outside the group. So a replica in an epoch has everything from before it, v and v' always belong to one epoch, and no quorum
//! is counted across two groups.
//!
//! If an epoch has started without a replica, that one *joins*: it first fetches everything from before that epoch.
//! Until all of that has arrived, it is still in its former epoch, also on disk, and keeps its state: it has promised nothing to the new
//! epoch, and the old one may still need it to commit its last command. If no other replica answers, it continues in the old epoch. When
//! everything has arrived, the log, the epoch and the view are replaced at once.

use replication::group::{CommandId, Members, Refusal, Response};
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;

use crate::slot::Slot;
use crate::vr::event::{Event, Reason, Recovery};
use crate::vr::fetch::Fetched;
use crate::vr::handover::Handover;
use crate::vr::message::Message;
use crate::vr::node::{Status, ignore};
use crate::vr::suspicion::Suspicion;
use crate::vr::{Beginning, Node, View};

impl<S: Service> Node<S> {
    /// The change of members `command` was just executed. It ends the epoch, unless it is the change that started it.
    pub(super) fn end_epoch(&mut self, command: CommandId, members: &Members, out: &mut Outbox<Self>) {
        let op = self.commit();
        if op <= self.beginning().op {
            return;
        }
        let prefix = self.log().prefix(op).expect("the last executed command is in the log");
        let beginning = self.beginning().next(members.clone(), op, prefix);
        if let Status::Primary(primary) = &mut self.status {
            let configuration = beginning.configuration();
            primary.note_done(command);
            primary.resign(&Refusal::NewEpoch(configuration.clone()), out);
            out.reply(command.client, Response::Reconfigured { number: command.number, configuration });
        }
        self.store.begin_epoch(beginning, out);
        self.announce_epoch(out);
        self.become_normal(out);
    }

    /// Drops the votes of earlier members, and announces that it is in its epoch. A former member informs the others how the epoch began.
    pub(super) fn announce_epoch(&mut self, out: &mut Outbox<Self>) {
        self.suspicion = Suspicion::default();
        self.handover = Handover::of(self.me, self.beginning());
        out.observe(Event::EpochBegan {
            view: self.store.log_view(),
            members: self.store.members().iter().collect(),
            former: self.store.beginning().former.iter().collect(),
            op: self.store.beginning().op,
            prefix: self.store.beginning().prefix,
        });
        let others = self.store.beginning().concerned().filter(|&node| node != self.me);
        for node in others {
            if self.handover.is_some() {
                self.send_beginning(node, out);
            } else if self.is_member() {
                out.send(node, Message::EpochStarted { view: self.store.view() });
            }
        }
    }

    /// Informs `to` how its epoch began, and which view's log it can fetch from this replica.
    fn send_beginning(&self, to: NodeId, out: &mut Outbox<Self>) {
        if self.can_serve() {
            let view = self.store.log_view();
            let beginning = self.store.beginning().clone();
            out.send(to, Message::StartEpoch { view, beginning });
        }
    }

    /// Reminds the new members that have not confirmed that they are in the epoch.
    pub(super) fn hand_over(&self, out: &mut Outbox<Self>) {
        let Some(handover) = &self.handover else { return };
        for node in handover.missing(self.store.members()) {
            self.send_beginning(node, out);
        }
    }

    pub(super) fn on_epoch_started(&mut self, from: NodeId, view: View, out: &mut Outbox<Self>) {
        if view.epoch < self.store.beginning().epoch {
            return ignore(from, Reason::OldEpoch, out);
        }
        let is_over = self.store.beginning().epoch < view.epoch;
        let Some(handover) = &mut self.handover else { return };
        let is_complete = handover.note(from, self.store.members());
        if is_over || is_complete {
            self.handover = None;
            let view = self.store.beginning().view();
            out.observe(Event::HandedOver { view });
        }
    }

    pub(super) fn on_start_epoch(
        &mut self,
        from: NodeId,
        view: View,
        beginning: Beginning,
        out: &mut Outbox<Self>,
    ) {
        if let Status::Halted = self.status {
            return;
        }
        if beginning.epoch <= self.store.beginning().epoch {
            out.send(from, Message::EpochStarted { view: self.store.view() });
            return self.on_epoch_started(from, view, out);
        }
        if view.epoch != beginning.epoch || from == self.me {
            return ignore(from, Reason::Malformed, out);
        }
        if matches!(&self.status, Status::Joining { beginning: next, .. } if beginning.epoch <= next.epoch) {
            return;
        }

        self.note_recovered(self.view(), Recovery::Peers, out);
        let follows = beginning.epoch == self.store.beginning().epoch.next();
        if follows && self.store.log().prefix(beginning.op) == Some(beginning.prefix) {
            // It has everything from before the epoch, but did not know yet that all of it is committed.
            self.commit_through(beginning.op, out);
        } else {
            self.begin_joining(from, view, beginning, out);
        }
    }

    /// Fetches the missing state of the epoch from `from`, which has the log of `view`.
    fn begin_joining(&mut self, from: NodeId, view: View, beginning: Beginning, out: &mut Outbox<Self>) {
        self.redirect(None, out);
        let after = self.catch_up.begin(from, view, self.commit(), &self.store, &self.config);
        out.observe(Event::Transferring { view, from, after });
        self.catch_up.ask(self.now, out);
        self.change_status(Status::Joining { beginning, silent: 0 });
    }

    pub(super) fn on_joining_beat(&mut self, out: &mut Outbox<Self>) {
        self.fetch_again(out);
        let Status::Joining { silent, .. } = &mut self.status else { return };
        *silent += 1;
        if self.config.suspect_after_beats <= *silent {
            self.resume(out);
        }
    }

    /// Everything that the source had has arrived, and everything through `commit` is committed.
    pub(super) fn finish_joining(
        &mut self,
        beginning: Beginning,
        view: View,
        fetched: Fetched<S>,
        commit: Slot,
        out: &mut Outbox<Self>,
    ) {
        let commit = commit.max(beginning.op);
        self.join(beginning, view, fetched, out);
        if let Status::Backup(_) = self.status {
            let primary = self.store.members().primary_of(view);
            self.acknowledge(primary, view, self.store.log().op(), out);
        }
        self.commit_through(commit, out);
        self.advance_commit(out);
    }

    /// Enters the epoch with the fetched state.
    pub(super) fn join(
        &mut self,
        beginning: Beginning,
        view: View,
        fetched: Fetched<S>,
        out: &mut Outbox<Self>,
    ) {
        let after = fetched.after;
        self.store.join(beginning, view, fetched, &self.config, out);
        self.announce_epoch(out);
        out.observe(self.store.installed(after));
        self.become_normal(out);
    }

    /// Handles a message of another epoch: informs a sender that is behind, and asks one that is ahead.
    pub(super) fn note_other_epoch(&self, from: NodeId, view: View, out: &mut Outbox<Self>) {
        if view.epoch < self.store.beginning().epoch {
            self.send_beginning(from, out);
            return ignore(from, Reason::OldEpoch, out);
        }
        match self.status {
            Status::Joining { .. } | Status::Halted => (),
            Status::Primary(_)
            | Status::Backup(_)
            | Status::ViewChange(_)
            | Status::Transferring
            | Status::Recovering(_)
            | Status::Outside => out.send(from, Message::CheckEpoch { view: self.store.view() }),
        }
        ignore(from, Reason::LaterEpoch, out);
    }
}
