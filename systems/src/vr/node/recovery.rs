//! Recovery after a restart: the replica finds out which view the others are in.
//!
//! Its records contain everything that it ever promised, so it could continue as if it had only been slow. It asks first because the others
//! have probably advanced. f + 1 of them must answer this same attempt, including the primary of the newest view that any of them names.
//! Until then, it takes no part in the protocol. If too few answer in time, it continues with its own records. Otherwise, a group whose
//! replicas were all restarted would wait forever.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;

use crate::vr::event::{Event, Reason, Recovery};
use crate::vr::message::{Message, Nonce};
use crate::vr::node::{Status, ignore};
use crate::vr::recovering::{Answer, Recovering};
use crate::vr::{Node, View, rules};

impl<S: Service> Node<S> {
    pub(super) fn begin_recovery(&mut self, out: &mut Outbox<Self>) {
        let incarnation = self.incarnation;
        self.attempt_recovery(Nonce { incarnation, attempt: 1 }, out);
        if self.store.members().majority() == 1 {
            self.recover_from_disk(out);
        }
    }

    fn attempt_recovery(&mut self, nonce: Nonce, out: &mut Outbox<Self>) {
        self.catch_up.give_up();
        self.change_status(Status::Recovering(Recovering::new(nonce)));
        out.observe(Event::Recovering { nonce });
        self.ask_for_views(nonce, out);
    }

    fn ask_for_views(&self, nonce: Nonce, out: &mut Outbox<Self>) {
        let view = self.store.view();
        self.store.send_to_others(&Message::Recovery { nonce, view }, out);
    }

    pub(super) fn on_recovery_beat(&mut self, out: &mut Outbox<Self>) {
        let Status::Recovering(recovering) = &mut self.status else {
            return;
        };
        let nonce = recovering.nonce();
        let silent = recovering.tick();
        if recovering.is_fetching() {
            self.fetch_again(out);
        } else {
            self.ask_for_views(nonce, out);
        }
        if silent < self.config.suspect_after_beats {
            return;
        }
        if rules::has_disk(&self.config) {
            self.recover_from_disk(out);
        } else {
            self.attempt_recovery(Nonce { attempt: nonce.attempt + 1, ..nonce }, out);
        }
    }

    /// Too few have answered: continues with its own records.
    fn recover_from_disk(&mut self, out: &mut Outbox<Self>) {
        self.note_recovered(self.view(), Recovery::Disk, out);
        self.resume(out);
    }

    /// Its recovery ends, if it is recovering.
    pub(super) fn note_recovered(&self, view: View, by: Recovery, out: &mut Outbox<Self>) {
        if let Status::Recovering(recovering) = &self.status {
            out.observe(Event::Recovered { view, by, nonce: recovering.nonce() });
        }
    }

    /// Answers another replica that recovers. Only a normal replica knows the view.
    pub(super) fn on_recovery(&mut self, from: NodeId, nonce: Nonce, out: &mut Outbox<Self>) {
        let Some(role) = self.normal() else {
            return ignore(from, Reason::OtherStatus, out);
        };
        let view = self.store.view();
        out.send(from, Message::RecoveryResponse { nonce, view, role });
    }

    pub(super) fn on_recovery_response(
        &mut self,
        from: NodeId,
        nonce: Nonce,
        answer: Answer,
        out: &mut Outbox<Self>,
    ) {
        let Status::Recovering(recovering) = &mut self.status else {
            return ignore(from, Reason::OtherStatus, out);
        };
        if nonce != recovering.nonce() {
            return ignore(from, Reason::OtherNonce, out);
        }
        let quorum = rules::recovery_quorum(self.store.members(), &self.config);
        if let Some(view) = recovering.note(from, answer, self.store.view(), quorum) {
            self.join_view(view, out);
        }
    }

    /// The others are in `view`. Fetches its log unless it has it.
    fn join_view(&mut self, view: View, out: &mut Outbox<Self>) {
        if self.log_view() == view && rules::has_disk(&self.config) {
            self.note_recovered(view, Recovery::Peers, out);
            return self.resume(out);
        }
        let primary = self.store.members().primary_of(view);
        self.catch_up.begin(primary, view, self.commit(), &self.store, &self.config);
        self.catch_up.ask(self.now, out);
    }
}
