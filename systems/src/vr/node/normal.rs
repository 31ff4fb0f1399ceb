//! Normal operation: the primary appends commands, the backups confirm them, and all execute what is committed.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;

use crate::slot::Slot;
use crate::vr::event::{Event, Reason};
use crate::vr::message::{Beat, Message};
use crate::vr::node::{Status, ignore};
use crate::vr::primary::Confirmation;
use crate::vr::store::Executed;
use crate::vr::{ECHO_AGE_SILENCES, Entry, Node, Operation, View, rules};

impl<S: Service> Node<S> {
    /// A primary appends waiting commands to the log as far as batching allows.
    pub(super) fn append_waiting(&mut self, out: &mut Outbox<Self>) {
        while let Status::Primary(primary) = &mut self.status {
            let has_appended = primary.append_batch(&mut self.store, &self.config, out);
            if !has_appended {
                return;
            }
            self.advance_commit(out);
        }
    }

    /// Appends the missing entries of the primary that it follows. Two entries of one view in the same slot are equal.
    pub(super) fn on_prepare(
        &mut self,
        from: NodeId,
        view: View,
        after: Slot,
        entries: Vec<Entry<S::Op>>,
        commit: Slot,
        out: &mut Outbox<Self>,
    ) {
        let top = self.log().op();
        let end = after.plus(entries.len());
        if after <= top && top < end {
            self.store.append(view, entries.into_iter().skip(top.since(after)), usize::MAX, out);
        }
        self.acknowledge(from, view, rules::confirmed(self.log().op(), end, &self.config), out);
        self.commit_through(commit, out);
    }

    /// Confirms to the primary that everything through `through` is in its log.
    pub(super) fn acknowledge(&mut self, to: NodeId, view: View, through: Slot, out: &mut Outbox<Self>) {
        let beat = match &mut self.status {
            Status::Backup(backup) => backup.confirm(view, through, out),
            _ => Beat::ZERO,
        };
        out.send(to, Message::PrepareOk { view, through, beat, at: self.beat });
    }

    pub(super) fn on_prepare_ok(
        &mut self,
        from: NodeId,
        view: View,
        ok: Confirmation,
        out: &mut Outbox<Self>,
    ) {
        let counted = match &mut self.status {
            _ if view != self.store.view() => Err(Reason::OldView),
            Status::Primary(primary) => primary.on_confirmation(from, ok, &self.store, &self.config, out),
            _ => Err(Reason::OtherStatus),
        };
        if let Err(reason) = counted {
            return ignore(from, reason, out);
        }
        self.advance_commit(out);
        self.append_waiting(out);
    }

    /// A primary commits the entries that enough replicas have in their logs.
    pub(super) fn advance_commit(&mut self, out: &mut Outbox<Self>) {
        if let Status::Primary(primary) = &self.status
            && let Some(op) = primary.replicated(&self.store, &self.config)
        {
            out.observe(Event::Committed { view: self.view(), op });
            self.commit_through(op, out);
        }
    }

    /// Everything through `commit` is committed: executes the commands that are in the log. A primary answers the clients.
    pub(super) fn commit_through(&mut self, commit: Slot, out: &mut Outbox<Self>) {
        let commit = commit.min(self.store.log().op());
        while self.store.commit() < commit {
            self.execute_next(out);
        }
        self.store.compact_when_due(self.catch_up.needed(), &self.config, out);
    }

    fn execute_next(&mut self, out: &mut Outbox<Self>) {
        let Executed { command, applied } = self.store.execute_next(self.normal(), &self.config, out);
        match (&*command.op, applied, &mut self.status) {
            (_, Some(applied), Status::Primary(primary)) => {
                primary.note_done(command.id());
                command.answer(applied, out);
            }
            (Operation::Members(members), _, _) => self.end_epoch(command.id(), members, out),
            (Operation::Service(_), _, _) => (),
        }
    }

    pub(super) fn on_primary_beat(&mut self, out: &mut Outbox<Self>) {
        let Status::Primary(primary) = &mut self.status else { return };
        let beats = self.config.suspect_after_beats;
        let store = &self.store;
        primary.tick(self.beat);
        self.suspicion.watch_commits(store.commit(), store.log().op());
        if store.members().majority() <= primary.heard(beats) && !self.suspicion.has_stalled(beats) {
            self.suspicion.hear(self.me);
            return primary.send_beat(self.now, store, out);
        }
        primary.fall_silent(store.view(), out);
        self.vote(out);
    }

    /// A heartbeat of the primary that it follows.
    pub(super) fn on_commit(
        &mut self,
        from: NodeId,
        commit: Slot,
        beat: Beat,
        echo: Option<Beat>,
        out: &mut Outbox<Self>,
    ) {
        if let Status::Backup(backup) = &mut self.status {
            backup.hear(beat);
        }
        self.note_primary_alive(echo);
        self.promise.renew(self.now, &self.config);
        self.acknowledge(from, self.view(), self.log().op(), out);
        self.commit_through(commit, out);
    }

    /// Records that the primary is alive, if it has received a recent message of this replica. A slow link may deliver heartbeats long
    /// after their sender died.
    fn note_primary_alive(&mut self, echo: Option<Beat>) {
        let beats = self.config.suspect_after_beats.saturating_mul(ECHO_AGE_SILENCES);
        if echo.is_some_and(|echo| echo.is_recent(self.beat, beats)) {
            self.suspicion.hear(self.me);
        }
    }

    /// Whether this replica follows `from` as the primary of `view`. If it should but does not yet, it starts to.
    pub(super) fn try_follow(&mut self, from: NodeId, view: View, out: &mut Outbox<Self>) -> bool {
        match &self.status {
            _ if from != self.store.members().primary_of(view) => ignore(from, Reason::Stranger, out),
            _ if !self.takes_part() => ignore(from, Reason::Recovering, out),
            _ if view < self.view() => ignore(from, Reason::OldView, out),
            Status::Backup(_) if view == self.view() => return true,
            Status::Transferring if view == self.view() => (),
            _ => self.begin_transfer(view, from, out),
        }
        false
    }
}
