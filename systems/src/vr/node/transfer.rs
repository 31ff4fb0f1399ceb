//! State transfer: a replica fetches the entries that it lacks in the log of a view.
//!
//! A replica needs this when its view has started without it. A new primary needs it when its own log is not the newest. Only a replica
//! that has the log of that view answers: either it was last normal in that view, or it has reported its log to the new primary and waits
//! for the view to start.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;

use crate::slot::Slot;
use crate::state_transfer::{Piece, Wanted};
use crate::vr::event::{Event, Reason, Recovery};
use crate::vr::fetch::{Fetch, Fetched};
use crate::vr::node::{Status, ignore};
use crate::vr::{Base, Excerpt, Node, View};

impl<S: Service> Node<S> {
    /// The group is in `view`, with the primary `from`. Fetches the missing entries; until they have arrived, its own log and v' stay
    /// unchanged.
    pub(super) fn begin_transfer(&mut self, view: View, from: NodeId, out: &mut Outbox<Self>) {
        if self.store.view() < view {
            self.leave_for(view, out);
        }
        self.suspicion.settle(self.me);
        // Two logs of the same view are equal as far as both reach. For two different views, that holds only for the committed part.
        let after = if self.store.log_view() == view { self.store.log().op() } else { self.store.commit() };
        let after = self.catch_up.begin(from, view, after, &self.store, &self.config);
        out.observe(Event::Transferring { view, from, after });
        self.catch_up.ask(self.now, out);
        self.change_status(Status::Transferring);
    }

    /// Repeats the request if nothing has arrived for a while.
    pub(super) fn fetch_again(&mut self, out: &mut Outbox<Self>) {
        if self.is_fetching()
            && let Some(fetch) = self.catch_up.fetch()
        {
            fetch.on_beat(self.now, out);
        }
    }

    /// Whether it fetches state now. Otherwise it only keeps what an interrupted fetch has brought.
    const fn is_fetching(&self) -> bool {
        match &self.status {
            Status::Transferring | Status::Joining { .. } => true,
            Status::ViewChange(election) => election.chosen().is_some(),
            Status::Recovering(recovering) => recovering.is_fetching(),
            Status::Primary(_) | Status::Backup(_) | Status::Outside | Status::Halted => false,
        }
    }

    pub(super) fn on_get_state(
        &mut self,
        from: NodeId,
        view: View,
        after: Slot,
        wanted: Wanted,
        out: &mut Outbox<Self>,
    ) {
        if view != self.store.view() && view != self.store.log_view() {
            return ignore(from, Reason::OtherView, out);
        }
        if !self.has_log_of_view_for(from, view) {
            return ignore(from, Reason::OtherStatus, out);
        }
        if let Status::Primary(primary) = &mut self.status
            && primary.note_fetching(from)
        {
            self.suspicion.reset_stall();
        }
        if let Some(answer) = self.catch_up.answer(self.now, view, after, wanted, &self.store, &self.config) {
            out.send(from, answer);
        }
    }

    /// Whether it has the log with which `view` began, or has reported it to `asker` for `view`.
    fn has_log_of_view_for(&self, asker: NodeId, view: View) -> bool {
        let is_reported = matches!(self.status, Status::ViewChange(_))
            && view == self.store.view()
            && asker == self.store.members().primary_of(view);
        is_reported || (self.can_serve() && view == self.store.log_view())
    }

    /// Whether others may fetch its log, which is that of view v'.
    pub(super) const fn can_serve(&self) -> bool {
        match self.status {
            Status::Primary(_)
            | Status::Backup(_)
            | Status::ViewChange(_)
            | Status::Transferring
            | Status::Outside => true,
            Status::Recovering(_) | Status::Joining { .. } | Status::Halted => false,
        }
    }

    pub(super) fn on_new_state(&mut self, from: NodeId, excerpt: Excerpt<S::Op>, out: &mut Outbox<Self>) {
        let Excerpt { view, after, entries, op, commit } = excerpt;
        let Some(fetch) = self.fetch_from(from, view) else {
            return ignore(from, Reason::OtherStatus, out);
        };
        let reached = fetch.reached();
        let fits = fetch.take_entries(after, entries, commit);
        if !fits {
            return ignore(from, Reason::Malformed, out);
        }
        let has_progressed = reached < fetch.reached();

        self.suspicion.hear(self.me);
        if let Status::ViewChange(_) = self.status {
            self.begin_view_if_complete(out);
        } else if let Some(fetched) = self.catch_up.finish_at(op) {
            self.finish_fetch(view, fetched, commit, out);
        }
        // If each copy of a reply caused a request, a network that duplicates messages would multiply them with every round trip.
        if has_progressed {
            self.catch_up.ask(self.now, out);
        }
    }

    pub(super) fn on_new_snapshot(
        &mut self,
        from: NodeId,
        view: View,
        base: Base,
        piece: &Piece,
        out: &mut Outbox<Self>,
    ) {
        let Some(fetch) = self.fetch_from(from, view) else {
            return ignore(from, Reason::OtherStatus, out);
        };
        if fetch.take_piece(base, piece) {
            self.suspicion.hear(self.me);
            self.catch_up.ask(self.now, out);
        }
    }

    /// Everything that the source had has arrived, and everything through `commit` is committed.
    fn finish_fetch(&mut self, view: View, fetched: Fetched<S>, commit: Slot, out: &mut Outbox<Self>) {
        if let Status::Joining { beginning, .. } = &self.status {
            return self.finish_joining(beginning.clone(), view, fetched, commit, out);
        }
        self.note_recovered(view, Recovery::Peers, out);
        self.follow(view, fetched, commit, out);
    }

    /// The current fetch, if it is that of the log of `view` from `from`. A replica that gets replies does not time out.
    fn fetch_from(&mut self, from: NodeId, view: View) -> Option<&mut Fetch<S>> {
        match &mut self.status {
            Status::Recovering(recovering) => recovering.note_progress(),
            Status::Joining { silent, .. } => *silent = 0,
            _ => (),
        }
        let is_fetching = self.is_fetching();
        self.catch_up.fetch().filter(|fetch| is_fetching && fetch.is_of(view, from))
    }
}
