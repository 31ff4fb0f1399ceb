//! State transfer: a node fetches the state of the primary. A backup does this when a view begins. A node that wants to join does it before
//! it becomes a member, so that the view change is short.

use replication::group::Command;
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::{Machine, Service};
use replication::time::Time;

use super::backup::Backup;
use super::{Node, Status, ignore};
use crate::rsm::event::{Event, Reason, Role};
use crate::rsm::message::Message;
use crate::rsm::state::{State, StateId};
use crate::rsm::{JOIN_LAG_MAX, rules};
use crate::state_transfer::{Arrival, Fetching, Piece, Wanted, Whole};

impl<S: Service> Node<S> {
    fn fetching(&mut self) -> Option<&mut Fetching> {
        match &mut self.status {
            Status::Backup(Backup { fetching, .. }) => fetching.as_mut(),
            Status::Joiner(fetching) => Some(fetching),
            Status::Primary(_) | Status::Restarted | Status::Halted => None,
        }
    }

    /// Asks the primary for the next part, if anything is missing.
    pub(super) fn fetch(&mut self, now: Time, out: &mut Outbox<Self>) {
        let view = self.view.number;
        let state = self.state.id();
        let goal = self.goal;
        let Some(wanted) = self.fetching().map(|fetching| fetching.ask(now)) else { return };
        out.send(self.view.primary, Message::Fetch { view, state, wanted, goal });
    }

    /// Repeats the request if no answer has come. A node that is not a member also asks all others for the current view, because the
    /// primary that it knows may be dead.
    pub(super) fn fetch_again(&mut self, now: Time, out: &mut Outbox<Self>) {
        if self.fetching().is_none_or(|fetching| !fetching.is_due_again(now)) {
            return;
        }
        self.fetch(now, out);
        if let Status::Joiner(_) = self.status {
            let me = self.me;
            let primary = self.view.primary;
            for &node in self.config.nodes.iter().filter(|&&node| node != me && node != primary) {
                out.send(node, Message::GetView { view: self.view.number });
            }
        }
    }

    /// Answers a node that asks for commands or a snapshot.
    pub(super) fn on_fetch(
        &mut self,
        now: Time,
        from: NodeId,
        state: StateId,
        (wanted, goal): (Wanted, Option<StateId>),
        out: &mut Outbox<Self>,
    ) {
        let is_member = self.view.has(from);
        let view = self.view.number;
        let mine = self.state.id();
        let Status::Primary(primary) = &mut self.status else {
            return ignore(from, Reason::OtherRole, out);
        };
        if is_member && primary.is_serving() {
            // A late copy: all members are in sync.
            return;
        }
        if is_member && !rules::compares(state, mine, &self.config) {
            return out
                .send(from, Message::Commands { view, after: state, commands: Vec::new(), goal: state });
        }
        if let Some(commands) = self.state.since(state, wanted.bytes_within(self.config.page_bytes_max)) {
            let hears = goal.is_some();
            if !is_member && hears && mine.executed.since(state.executed) <= JOIN_LAG_MAX {
                primary.admit(from);
            }
            return out.send(from, Message::Commands { view, after: state, commands, goal: mine });
        }
        // A snapshot is useful only if all commands after it are still kept.
        let helps = |position: StateId| self.state.since(position, 1).is_some();
        primary.sending.keep(helps);
        let newest = || (mine, Whole::new(rules::snapshot(self.state.machine(), &self.config)));
        let limit = self.config.piece_bytes_max;
        if let Some((state, piece)) = primary.sending.piece(now, wanted, limit, helps, newest) {
            out.send(from, Message::Snapshot { view, state, piece });
        }
    }

    /// The primary sends the commands that follow this node's state.
    pub(super) fn on_commands(
        &mut self,
        now: Time,
        from: NodeId,
        after: StateId,
        commands: Vec<Command<S::Op>>,
        goal: StateId,
        out: &mut Outbox<Self>,
    ) {
        let is_next = from == self.view.primary && after == self.state.id();
        if !is_next || self.fetching().is_none() {
            return ignore(from, Reason::OtherRole, out);
        }
        // The primary takes in a new member only if it knows that its answers arrive.
        let is_first = self.goal.replace(goal).is_none();
        let has_progressed = !commands.is_empty();
        if has_progressed {
            self.note_progress(now, from);
            self.persist_commands(commands.clone(), out);
            for command in &commands {
                self.execute(command, Role::Backup, self.view.beginning(), out);
            }
            self.compact_when_long(out);
        }
        if self.state.id() == goal && self.view.has(self.me) {
            self.get_in_sync(now, out);
        } else if has_progressed || is_first {
            self.fetch(now, out);
        }
    }

    fn note_progress(&mut self, now: Time, primary: NodeId) {
        if let Some(fetching) = self.fetching() {
            fetching.answered();
        }
        if let Status::Backup(backup) = &mut self.status {
            backup.failure_detector.progress(now, primary);
        }
    }

    /// This backup has the state in which the view begins.
    fn get_in_sync(&mut self, now: Time, out: &mut Outbox<Self>) {
        let Status::Backup(backup) = &mut self.status else {
            return;
        };
        backup.fetching = None;
        backup.failure_detector.progress(now, self.view.primary);
        self.note_synced(out);
        out.observe(Event::Synced { view: self.view.number, state: self.state.id() });
        self.report_executed(out);
    }

    /// A piece of the primary's state arrives.
    pub(super) fn on_snapshot(
        &mut self,
        now: Time,
        from: NodeId,
        state: StateId,
        piece: &Piece,
        out: &mut Outbox<Self>,
    ) {
        if from != self.view.primary {
            return ignore(from, Reason::OtherRole, out);
        }
        let Some(fetching) = self.fetching() else {
            return ignore(from, Reason::OtherRole, out);
        };
        let arrival = fetching.accept(piece);
        self.goal = Some(state);
        match arrival {
            // A copy must not start a second stream of pieces.
            Arrival::Known => return,
            Arrival::Partial | Arrival::Broken => (),
            Arrival::Whole(bytes) => self.replace_state(from, state, &bytes, out),
        }
        if let Status::Backup(backup) = &mut self.status {
            backup.failure_detector.progress(now, from);
        }
        self.fetch(now, out);
    }

    fn replace_state(&mut self, from: NodeId, state: StateId, snapshot: &[u8], out: &mut Outbox<Self>) {
        match Machine::restore(snapshot) {
            Some(machine) if machine.digest() == state.digest => {
                self.state = State::of(state.executed, machine);
                self.compact(out);
                out.observe(Event::Replaced { from, state });
            }
            Some(_) | None => ignore(from, Reason::Malformed, out),
        }
    }
}
