//! Flaws that the protocol code does not know: they change what a replica finds on its disk, or handle an input in its place.

use replication::group::CommandId;
use replication::node_id::NodeId;
use replication::replica::{Input, Outbox};
use replication::service::{Footprint, Service};

use crate::flawed::Flawed;
use crate::slot::Slot;
use crate::vr::event::Recovery;
use crate::vr::fetch::Fetched;
use crate::vr::message::{Message, Record, Role, Stance};
use crate::vr::node::Status;
use crate::vr::{Beginning, Config, Entry, Excerpt, Flaw, Node, Operation, Request, rules};

impl<S: Service> Flawed for Node<S> {
    /// A replica without a disk finds nothing.
    fn filter_records(config: &Config, records: Vec<Record<S::Op>>) -> Vec<Record<S::Op>> {
        if rules::has_disk(config) { records } else { Vec::new() }
    }

    fn filter_input(&mut self, mut input: Input<Self>, out: &mut Outbox<Self>) -> Option<Input<Self>> {
        match &mut input {
            Input::Message { from, message } => {
                self.misread(message);
                (!self.mishandles(*from, message, out)).then_some(input)
            }
            Input::Request { from, request: Request { request, .. } } => match &request.op {
                Operation::Service(op) if self.reads_locally(op) => {
                    self.store.read(CommandId { client: *from, number: request.number }, op, out);
                    None
                }
                Operation::Service(_) | Operation::Members(_) => Some(input),
            },
            Input::Start | Input::Timeout(_) => Some(input),
        }
    }
}

impl<S: Service> Node<S> {
    /// A recovering replica takes any answer for one to this attempt, or leaves its view after any vote.
    fn misread(&self, message: &mut Message<S::Op>) {
        let (Some(flaw), Status::Recovering(attempt)) = (self.config.flaw, &self.status) else { return };
        match (flaw, message) {
            (Flaw::RecoveryNoNonce, Message::RecoveryResponse { nonce, .. }) => *nonce = attempt.nonce(),
            (Flaw::RecoveringParticipates, Message::StartViewChange { stance, .. }) => *stance = Stance::Left,
            _ => (),
        }
    }

    /// Handles `message` against the protocol. Returns whether it did.
    fn mishandles(&mut self, from: NodeId, message: &Message<S::Op>, out: &mut Outbox<Self>) -> bool {
        let (Some(flaw), view) = (self.config.flaw, message.view()) else { return false };
        let has_just_left = view == self.log_view() && matches!(self.status, Status::ViewChange(_));
        match (flaw, message) {
            (Flaw::RecoveryStrictlyGreater, Message::Recovery { .. }) if self.view() <= view => (),
            (Flaw::EpochWithoutTransfer, Message::StartEpoch { beginning, .. })
                if self.view().epoch < view.epoch =>
            {
                self.join_at_once(beginning, out)
            }
            _ if view.epoch != self.view().epoch => return false,
            (Flaw::OldViewPrepare, Message::Prepare { after, entries, commit, .. }) if has_just_left => {
                self.on_prepare(from, view, *after, entries.clone(), *commit, out)
            }
            (Flaw::PrepareKnownBySender, Message::Prepare { after, entries, .. })
                if view < self.view() && self.has_other_entries(from, *after, entries) =>
            {
                self.replace_entries(from, *after, entries, out)
            }
            (Flaw::StateTransferTruncates, _) if self.would_transfer(message) => {
                self.follow(view, Fetched::nothing(self.commit()), self.commit(), out)
            }
            _ => return false,
        }
        true
    }

    fn reads_locally(&self, op: &S::Op) -> bool {
        let is_read = matches!(S::footprint(op), Footprint::Reads) && S::refuse(op).is_none();
        self.config.has(Flaw::ReadWithoutLease) && is_read && self.normal() == Some(Role::Primary)
    }

    /// Enters the epoch with whatever the log contains.
    fn join_at_once(&mut self, beginning: &Beginning, out: &mut Outbox<Self>) {
        self.note_recovered(self.view(), Recovery::Peers, out);
        self.catch_up.give_up();
        let op = self.log().op();
        let prefix = self.log().prefix(op).unwrap_or_default();
        self.join(Beginning { op, prefix, ..beginning.clone() }, beginning.view(), Fetched::nothing(op), out);
    }

    /// Whether it is a backup of `from`, and has others than these `entries` after `after`.
    fn has_other_entries(&self, from: NodeId, after: Slot, entries: &[Entry<S::Op>]) -> bool {
        let follows = self.normal() == Some(Role::Backup) && self.leader() == Some(from);
        let first = entries.first().zip(self.log().get(after.next()));
        let differs = first.is_some_and(|(theirs, mine)| theirs.view != mine.view);
        follows && differs && self.store.checkpoint().base.op <= after
    }

    fn replace_entries(&mut self, from: NodeId, after: Slot, new: &[Entry<S::Op>], out: &mut Outbox<Self>) {
        if after < self.commit() {
            self.store.return_to_snapshot();
        }
        self.store.install(self.view(), Fetched::of(after, new.to_vec()), &self.config, out);
        out.observe(self.store.installed(after));
        self.acknowledge(from, self.view(), self.log().op(), out);
    }

    /// Whether `message` makes a correct replica fetch the log of a later view.
    fn would_transfer(&self, message: &Message<S::Op>) -> bool {
        let lacks_entries = match message {
            Message::Prepare { .. } | Message::Commit { .. } | Message::Compacted { .. } => true,
            Message::StartView(Excerpt { after, entries, op, .. }) => {
                !self.store.is_completed_by(*after, entries.len(), *op)
            }
            _ => false,
        };
        lacks_entries
            && self.takes_part()
            && self.view() <= message.view()
            && self.log_view() < message.view()
    }
}
