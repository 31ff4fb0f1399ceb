//! State that is being fetched from another replica. It is stored separately until it is complete; until then, the replica's own state does
//! not change.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::{Machine, Service};
use replication::time::Time;

use crate::slot::Slot;
use crate::state_transfer::{Arrival, Fetching, Pace, Piece, Whole};
use crate::vr::log::{Base, Entry};
use crate::vr::message::Message;
use crate::vr::node::Node;
use crate::vr::view::View;

/// A fetch in progress.
#[derive(Debug, Clone)]
pub(super) struct Fetch<S: Service> {
    source: NodeId,
    view: View,
    fetched: Fetched<S>,
    fetching: Fetching,
    /// Everything through this slot is committed, according to the source.
    committed: Slot,
}

/// The received state.
#[derive(Debug, Clone)]
pub(super) struct Fetched<S: Service> {
    /// Replaces everything through `after`.
    pub(super) snapshot: Option<Box<Snapshot<S>>>,
    /// The entries follow this slot.
    pub(super) after: Slot,
    pub(super) entries: Vec<Entry<S::Op>>,
}

/// A complete snapshot.
#[derive(Debug, Clone)]
pub(super) struct Snapshot<S: Service> {
    pub(super) base: Base,
    pub(super) machine: Machine<S>,
    pub(super) whole: Whole,
}

impl<S: Service> Fetched<S> {
    /// An empty state after `op`.
    pub(super) const fn nothing(op: Slot) -> Self {
        Self::of(op, Vec::new())
    }

    pub(super) const fn of(after: Slot, entries: Vec<Entry<S::Op>>) -> Self {
        Self { snapshot: None, after, entries }
    }

    /// The last slot that it contains.
    pub(super) fn reached(&self) -> Slot {
        self.after.plus(self.entries.len())
    }
}

impl<S: Service> Fetch<S> {
    /// Fetches what follows `after` in the log of `view` from `source`.
    pub(super) fn new(source: NodeId, view: View, after: Slot, pace: Pace) -> Self {
        let fetched = Fetched::nothing(after);
        let fetching = Fetching::new(pace);
        Self { source, view, fetched, fetching, committed: Slot::ZERO }
    }

    /// Continues with the log of another `view` at `source`. Committed entries are the same there, and are kept.
    pub(super) fn redirected_to(mut self, source: NodeId, view: View) -> Self {
        let kept = self.committed.since(self.fetched.after);
        self.fetched.entries.truncate(kept);
        self.fetching.answered();
        Self { source, view, ..self }
    }

    /// Whether the fetched state continues the state after `commit`.
    pub(super) fn continues(&self, commit: Slot) -> bool {
        match &self.fetched.snapshot {
            Some(_) => commit < self.fetched.after,
            None => commit == self.fetched.after,
        }
    }

    /// Whether it fetches the log of `view` from `source`.
    pub(super) fn is_of(&self, view: View, source: NodeId) -> bool {
        (self.view, self.source) == (view, source)
    }

    pub(super) fn reached(&self) -> Slot {
        self.fetched.reached()
    }

    pub(super) fn finish(self) -> Fetched<S> {
        self.fetched
    }

    /// Asks for the next part.
    pub(super) fn ask(&mut self, now: Time, out: &mut Outbox<Node<S>>) {
        let view = self.view;
        let after = self.reached();
        let wanted = self.fetching.ask(now);
        out.send(self.source, Message::GetState { view, after, wanted });
    }

    /// Repeats the request if nothing has arrived for a while.
    pub(super) fn on_beat(&mut self, now: Time, out: &mut Outbox<Node<S>>) {
        if self.fetching.is_due_again(now) {
            self.ask(now, out);
        }
    }

    /// Adds entries of a source that knows everything through `commit` to be committed. Returns whether they fit.
    pub(super) fn take_entries(&mut self, after: Slot, entries: Vec<Entry<S::Op>>, commit: Slot) -> bool {
        let known = self.reached().since(after);
        if self.reached() < after || entries.len() < known {
            return false;
        }
        self.fetched.entries.extend(entries.into_iter().skip(known));
        self.committed = commit.max(self.committed);
        self.fetching.answered();
        true
    }

    /// Adds a piece of a snapshot. Returns whether to ask for the next piece now.
    pub(super) fn take_piece(&mut self, base: Base, piece: &Piece) -> bool {
        if base.op <= self.reached() {
            return false;
        }
        match self.fetching.accept(piece) {
            Arrival::Partial => true,
            Arrival::Known | Arrival::Broken => false,
            Arrival::Whole(bytes) => self.take_snapshot(base, bytes),
        }
    }

    fn take_snapshot(&mut self, base: Base, bytes: Vec<u8>) -> bool {
        let Some(machine) = Machine::restore(&bytes) else {
            return false;
        };
        let whole = Whole::new(bytes);
        self.fetched = Fetched {
            snapshot: Some(Box::new(Snapshot { base, machine, whole })),
            ..Fetched::nothing(base.op)
        };
        true
    }
}
