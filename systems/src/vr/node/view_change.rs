//! The change from one view to the next, in the order of its steps: replicas vote (STARTVIEWCHANGE), leave their view and report their logs
//! (DOVIEWCHANGE), the next primary chooses one, and all take it (STARTVIEW).

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;

use crate::slot::Slot;
use crate::vr::election::{Choice, Election};
use crate::vr::event::{Event, Reason};
use crate::vr::fetch::Fetched;
use crate::vr::message::{Message, Report, Role, Stance};
use crate::vr::node::{Status, ignore};
use crate::vr::{Excerpt, Node, View, rules};

impl<S: Service> Node<S> {
    /// Votes for the next view if it has had no sign of life for `beats` heartbeats.
    pub(super) fn vote_after(&mut self, beats: u32, out: &mut Outbox<Self>) {
        if self.suspicion.is_silent_for(beats) {
            self.vote(out);
        }
    }

    /// Votes for the next view.
    pub(super) fn vote(&mut self, out: &mut Outbox<Self>) {
        let view = self.store.view().next();
        if self.suspicion.vote(self.me, view) {
            out.observe(Event::Suspected { view });
        }
        if !rules::waits_for_votes(&self.config) {
            return self.enter(view, out);
        }
        let stance = Stance::Votes;
        self.store.send_to_others(&Message::StartViewChange { view, stance }, out);
        self.count_votes(out);
    }

    pub(super) fn on_start_view_change(
        &mut self,
        from: NodeId,
        view: View,
        stance: Stance,
        out: &mut Outbox<Self>,
    ) {
        if !self.takes_part() {
            return ignore(from, Reason::Recovering, out);
        }
        if view == self.store.view() {
            return;
        }
        if view < self.store.view() {
            return ignore(from, Reason::OldView, out);
        }

        self.suspicion.note(from, view);
        match stance {
            Stance::Votes => self.count_votes(out),
            Stance::Left => self.enter(view, out),
        }
    }

    fn count_votes(&mut self, out: &mut Outbox<Self>) {
        let voted = self.suspicion.voted_by(self.store.members().majority());
        if let Some(view) = voted.filter(|&view| self.store.view() < view) {
            self.enter(view, out);
        }
    }

    /// Leaves its view for `view`, unless it has promised to stay longer.
    fn enter(&mut self, view: View, out: &mut Outbox<Self>) {
        assert!(self.store.view() < view, "a view is left for a later one");
        if self.promise.binds(self.now) {
            return;
        }
        self.leave_for(view, out);
        self.suspicion.leave(self.me);
        self.begin_view_change(out);
    }

    /// Leaves for `view`: from now on it takes part in no earlier view, durably.
    pub(super) fn leave_for(&mut self, view: View, out: &mut Outbox<Self>) {
        self.redirect(self.store.other_primary(view), out);
        self.store.leave_for(view, out);
    }

    /// Informs all replicas that it has left for its view, and reports to the primary.
    pub(super) fn begin_view_change(&mut self, out: &mut Outbox<Self>) {
        self.change_status(Status::ViewChange(Election::default()));
        let view = self.store.view();
        let report = self.store.report(&self.config);
        out.observe(Event::Reported { view, report });
        self.announce_change(out);
        if self.store.role() == Role::Primary {
            self.note_report(self.me, report, out);
        }
    }

    fn announce_change(&self, out: &mut Outbox<Self>) {
        let view = self.store.view();
        let stance = Stance::Left;
        self.store.send_to_others(&Message::StartViewChange { view, stance }, out);
        if let Some(primary) = self.store.other_primary(view) {
            let report = self.store.report(&self.config);
            out.send(primary, Message::DoViewChange { view, report });
        }
    }

    pub(super) fn on_view_change_beat(&mut self, out: &mut Outbox<Self>) {
        self.announce_change(out);
        self.fetch_again(out);
        self.vote_after(self.suspicion.timeout_beats(self.config.suspect_after_beats), out);
    }

    pub(super) fn on_do_view_change(
        &mut self,
        from: NodeId,
        view: View,
        report: Report,
        out: &mut Outbox<Self>,
    ) {
        if !self.takes_part() {
            return ignore(from, Reason::Recovering, out);
        }
        if view < self.store.view() {
            return ignore(from, Reason::OldView, out);
        }
        if self.store.members().primary_of(view) != self.me {
            return ignore(from, Reason::Stranger, out);
        }
        // A replica that reports has left its view, because enough replicas had voted.
        if self.store.view() < view {
            self.enter(view, out);
        }
        if self.store.view() == view {
            self.note_report(from, report, out);
        }
    }

    /// When enough replicas have reported, the view begins with the newest log.
    fn note_report(&mut self, from: NodeId, report: Report, out: &mut Outbox<Self>) {
        let Status::ViewChange(election) = &mut self.status else { return };
        if !election.note(from, report, self.store.members()) {
            return;
        }
        match election.choose(self.me, self.store.view(), &self.config, out) {
            Choice::Own => self.begin_view(Fetched::nothing(self.log().op()), out),
            Choice::Other { source, after } => {
                self.catch_up.begin(source, self.view(), after, &self.store, &self.config);
                self.catch_up.ask(self.now, out);
                self.begin_view_if_complete(out);
            }
        }
    }

    /// Another part of the chosen log has arrived.
    pub(super) fn begin_view_if_complete(&mut self, out: &mut Outbox<Self>) {
        if let Status::ViewChange(election) = &self.status
            && let Some(fetched) = election.chosen().and_then(|op| self.catch_up.finish_at(op))
        {
            self.begin_view(fetched, out);
        }
    }

    /// Becomes the primary of its view, with the chosen log.
    fn begin_view(&mut self, fetched: Fetched<S>, out: &mut Outbox<Self>) {
        let Status::ViewChange(election) = &self.status else { return };
        let commit = election.commit();
        let commit_min = election.commit_min();
        self.install(self.store.view(), fetched, out);
        self.send_start_view(commit_min, commit, out);
        self.commit_through(commit, out);
        self.advance_commit(out);
    }

    /// Informs all replicas that the view has started, with as much of the log as fits into one message.
    fn send_start_view(&self, after: Slot, commit: Slot, out: &mut Outbox<Self>) {
        let view = self.store.view();
        let op = self.store.log().op();
        let after = after.max(self.store.log().base().op).min(op);
        let entries = self.store.log().after(after, self.config.entries_bytes_max).unwrap_or_default();
        let message = Message::StartView(Excerpt { view, after, entries, op, commit: commit.min(op) });
        self.store.send_to_others(&message, out);
    }

    pub(super) fn on_start_view(&mut self, from: NodeId, excerpt: Excerpt<S::Op>, out: &mut Outbox<Self>) {
        let Excerpt { view, after, entries, op, commit } = excerpt;
        if from != self.store.members().primary_of(view) {
            return ignore(from, Reason::Stranger, out);
        }
        if !self.takes_part() {
            return ignore(from, Reason::Recovering, out);
        }
        if rules::has_passed_start(view, &self.store, &self.config) {
            return ignore(from, Reason::OldView, out);
        }

        if !self.store.is_completed_by(after, entries.len(), op) {
            return self.begin_transfer(view, from, out);
        }
        self.redirect(Some(from), out);
        let known = self.store.commit().since(after);
        let fetched = Fetched::of(self.store.commit(), entries.into_iter().skip(known).collect());
        self.follow(view, fetched, commit, out);
    }

    /// Becomes a backup of `view` with the state fetched from its primary.
    pub(super) fn follow(&mut self, view: View, fetched: Fetched<S>, commit: Slot, out: &mut Outbox<Self>) {
        self.install(view, fetched, out);
        self.acknowledge(self.store.members().primary_of(view), view, self.log().op(), out);
        self.commit_through(commit, out);
    }

    /// Becomes normal in `view`, with its log.
    fn install(&mut self, view: View, fetched: Fetched<S>, out: &mut Outbox<Self>) {
        let after = fetched.after;
        self.catch_up.give_up();
        self.store.install(view, fetched, &self.config, out);
        out.observe(self.store.installed(after));
        self.become_normal(out);
    }
}
