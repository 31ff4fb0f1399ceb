//! What a replica has: its epoch, its views, its log, and the state after the committed part of the log.
//!
//! Invariants:
//! * Every change of epoch, view or log is persisted before a method returns, so before any other replica hears of it.
//! * Only [`Store::install`] replaces entries, and only [`Store::execute_next`] executes them.

use replication::group::{Command, CommandId, Members, Response};
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::{Applied, CLIENTS_MAX, Machine, Outcome, Service};

use crate::slot::Slot;
use crate::state_transfer::Whole;
use crate::vr::checkpoint::Checkpoint;
use crate::vr::event::{Event, Logged};
use crate::vr::fetch::{Fetched, Snapshot};
use crate::vr::message::{Message, Record, Report, Role};
use crate::vr::{
    Base, Beginning, Config, ENTRIES_BYTES_MAX, Entry, KEPT_BYTES_MAX, Log, Node, Operation, View, rules,
};

mod disk;

/// The state of a replica that outlives its statuses.
#[derive(Debug, Clone)]
pub(super) struct Store<S: Service> {
    me: NodeId,
    /// Its epoch. It takes part in no earlier one.
    beginning: Beginning,
    /// v. It takes part in no earlier view.
    view: View,
    /// v': the last view in which it was normal.
    log_view: View,
    log: Log<S::Op>,
    /// The state after executing everything up to `commit`.
    machine: Machine<S>,
    /// k. After a restart, the last slot of the snapshot, until others send a newer value.
    commit: Slot,
    checkpoint: Checkpoint,
}

/// A command that was executed.
pub(super) struct Executed<S: Service> {
    pub(super) command: Command<Operation<S::Op>>,
    /// The result; `None` for a change of members.
    pub(super) applied: Option<Applied<S::Answer>>,
}

impl<S: Service> Store<S> {
    /// v: the view it is in, or is changing to.
    pub(super) const fn view(&self) -> View {
        self.view
    }

    /// v': the last view in which it was normal.
    pub(super) const fn log_view(&self) -> View {
        self.log_view
    }

    pub(super) const fn log(&self) -> &Log<S::Op> {
        &self.log
    }

    /// k: everything through this slot is committed and executed.
    pub(super) const fn commit(&self) -> Slot {
        self.commit
    }

    /// The state after executing everything up to `commit`.
    pub(super) const fn machine(&self) -> &Machine<S> {
        &self.machine
    }

    /// Its role in its view.
    pub(super) fn role(&self) -> Role {
        if self.beginning.members.primary_of(self.view) == self.me { Role::Primary } else { Role::Backup }
    }

    pub(super) fn send_to_others(&self, message: &Message<S::Op>, out: &mut Outbox<Node<S>>) {
        for node in self.beginning.members.others(self.me) {
            out.send(node, message.clone());
        }
    }

    /// The beginning of its epoch, with the members.
    pub(super) const fn beginning(&self) -> &Beginning {
        &self.beginning
    }

    /// Whether it is a member in its epoch.
    pub(super) fn is_member(&self) -> bool {
        self.beginning.members.contains(self.me)
    }

    /// Whether the last command of the epoch is in the log. Then nothing may follow.
    pub(super) fn is_closing(&self) -> bool {
        self.log.ends_with_members() && self.beginning.op < self.log.op()
    }

    pub(super) const fn members(&self) -> &Members {
        &self.beginning.members
    }

    pub(super) const fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    /// The primary of `view`, if that is another replica.
    pub(super) fn other_primary(&self, view: View) -> Option<NodeId> {
        Some(self.members().primary_of(view)).filter(|&primary| primary != self.me)
    }

    /// Number of commands that are in the log and not yet executed.
    pub(super) fn unfinished(&self) -> usize {
        self.log.op().since(self.commit)
    }

    pub(super) fn report(&self, config: &Config) -> Report {
        Report { log_view: rules::reported_view(self, config), op: self.log.op(), commit: self.commit }
    }

    /// From now on it takes part in no view before `view`.
    pub(super) fn leave_for(&mut self, view: View, out: &mut Outbox<Node<S>>) {
        self.view = view;
        out.persist(Record::View(view));
        out.observe(Event::ViewEntered { view });
    }

    /// Appends the next of the `entries` of `view`, until they have `bytes_max` bytes.
    pub(super) fn append(
        &mut self,
        view: View,
        mut entries: impl Iterator<Item = Entry<S::Op>>,
        bytes_max: usize,
        out: &mut Outbox<Node<S>>,
    ) {
        let after = self.log.op();
        let before = self.log.bytes();
        let mut appended = Vec::new();
        while self.log.bytes() - before < bytes_max.max(1)
            && let Some(entry) = entries.next()
        {
            self.log.push(entry.clone());
            appended.push(entry);
        }
        out.persist(Record::Appended { after, entries: appended });
        out.observe(Event::Appended { view, after, entries: self.logged(after).collect() });
    }

    /// Whether `count` entries after `after` are all that it lacks of a log that ends at `op`.
    pub(super) fn is_completed_by(&self, after: Slot, count: usize, op: Slot) -> bool {
        after <= self.commit && self.commit <= op && after.plus(count) == op
    }

    /// Takes the log of `view`, which consists of its own committed part and what it has fetched.
    pub(super) fn install(
        &mut self,
        view: View,
        fetched: Fetched<S>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) {
        rules::before_installing(self, view, &fetched, config);
        let Fetched { snapshot, after, entries } = fetched;
        let replaces_all = snapshot.is_some() || self.log_view.epoch < view.epoch;
        if let Some(snapshot) = snapshot {
            self.take_over(*snapshot, out);
        }
        self.log.truncate(after);
        entries.iter().for_each(|entry| self.log.push(entry.clone()));
        self.view = view;
        self.log_view = view;
        if replaces_all || ENTRIES_BYTES_MAX < self.log.bytes_after(after) {
            out.compact(self.records());
        } else {
            out.persist(Record::Installed { view, after, entries });
        }
    }

    /// The event of an installation that replaced everything after `after`.
    pub(super) fn installed(&self, after: Slot) -> Event {
        Event::Installed { view: self.view, role: self.role(), after, entries: self.logged(after).collect() }
    }

    /// Enters an epoch that begins at the end of the log, in its first view.
    pub(super) fn begin_epoch(&mut self, beginning: Beginning, out: &mut Outbox<Node<S>>) {
        out.persist(Record::Epoch(beginning.clone()));
        self.view = beginning.view();
        self.log_view = beginning.view();
        self.beginning = beginning;
    }

    /// Enters an epoch that has begun without this replica, with the log of its `view`.
    pub(super) fn join(
        &mut self,
        beginning: Beginning,
        view: View,
        fetched: Fetched<S>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) {
        self.beginning = beginning;
        self.install(view, fetched, config, out);
    }

    /// Executes the next command, which must be committed. `acts_as` is the role of a replica whose status is normal.
    pub(super) fn execute_next(
        &mut self,
        acts_as: Option<Role>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) -> Executed<S> {
        let op = self.commit.next();
        let command = self.log.get(op).expect("what is not executed yet is in the log").command.clone();
        let applied = match &*command.op {
            Operation::Members(_) => None,
            Operation::Service(op) => {
                Some(rules::apply(&mut self.machine, command.id(), op, acts_as, config))
            }
        };
        self.commit = op;
        self.checkpoint.note(self.log.bytes_at(op));
        let CommandId { client, number } = command.id();
        let digest = self.machine.digest();
        let outcome = applied.as_ref().map_or(Outcome::Now, Applied::outcome);
        out.observe(Event::Executed {
            view: self.view,
            op,
            role: self.role(),
            client,
            number,
            outcome,
            digest,
        });
        Executed { command, applied }
    }

    /// Answers the read `op` from its own state.
    pub(super) fn read(
        &mut self,
        CommandId { client, number }: CommandId,
        op: &S::Op,
        out: &mut Outbox<Node<S>>,
    ) {
        out.observe(Event::ReadLocally { view: self.view, op: self.commit, client, number });
        let answer = self.machine.service_mut().apply(op);
        out.reply(client, Response::Answered { number, answer });
    }

    /// Takes a snapshot if one is due, and drops the beginning of the log. Keeps some entries before the snapshot, and those after `needed`.
    pub(super) fn compact_when_due(
        &mut self,
        needed: Option<Slot>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) {
        let op = self.commit;
        if self.checkpoint.is_due(op, config.checkpoint_ops)
            && let Some(prefix) = self.log.prefix(op)
        {
            self.checkpoint = Checkpoint::new(Base { op, prefix }, Whole::new(self.machine.snapshot()));
            let old = Slot(op.0.saturating_sub(config.checkpoint_ops as u64));
            self.log.forget_through(old.min(needed.unwrap_or(op)));
            self.log.forget_while(|log| KEPT_BYTES_MAX < log.bytes() && log.base().op < op);
            out.compact(self.records());
            out.observe(Event::Checkpointed { op, digest: self.machine.digest(), base: self.log.base().op });
        }
    }

    /// Undoes the commands that were executed since the last snapshot.
    pub(super) fn return_to_snapshot(&mut self) {
        let fresh = Machine::new(CLIENTS_MAX);
        self.machine = Machine::restore(self.checkpoint.whole.bytes()).unwrap_or(fresh);
        self.commit = self.checkpoint.base.op;
    }

    pub(super) fn assert_invariants(&self) {
        let op = self.log.op();
        let commit = self.commit;
        let snapshot = self.checkpoint.base.op;
        assert!(self.log_view <= self.view, "the last normal view is not later than the view");
        assert!(self.log_view.epoch == self.beginning.epoch, "the log is of this epoch");
        assert!(self.view.epoch == self.beginning.epoch, "the view is of this epoch");
        assert!(self.beginning.op <= op, "the log holds everything from before this epoch");
        assert!(self.log.base().op <= snapshot, "the log begins at the snapshot or before");
        assert!(snapshot <= commit && commit <= op, "the snapshot and the log hold everything committed");
    }

    /// Replaces everything through `base` by a snapshot.
    fn take_over(&mut self, snapshot: Snapshot<S>, out: &mut Outbox<Node<S>>) {
        let Snapshot { base, machine, whole } = snapshot;
        out.observe(Event::SnapshotInstalled { base, digest: machine.digest() });
        self.log = Log::new(base);
        self.machine = machine;
        self.commit = base.op;
        self.checkpoint = Checkpoint::new(base, whole);
    }

    /// The entries after `op`, in the form of the event log.
    fn logged(&self, op: Slot) -> impl Iterator<Item = Logged> {
        self.log.prefixes_after(op).map(|(entry, prefix)| Logged {
            stamp: entry.view,
            client: entry.command.client,
            number: entry.command.number,
            prefix,
        })
    }
}

#[cfg(test)]
mod tests {
    use replication::replica::{ClientId, Effect};
    use replication::service::{Footprint, RequestNumber};
    use serde::{Deserialize, Serialize};

    use super::*;

    #[derive(Debug, Default, Serialize, Deserialize)]
    struct Huge;

    impl Clone for Huge {
        fn clone(&self) -> Self {
            panic!("the whole state was copied")
        }
    }

    impl Service for Huge {
        type Op = ();
        type Answer = ();

        fn refuse((): &()) -> Option<()> {
            None
        }

        fn footprint((): &()) -> Footprint {
            Footprint::Reads
        }

        fn apply(&mut self, (): &()) {}
    }

    #[test]
    fn a_read_does_not_copy_the_state() {
        let me = NodeId::replica(1);
        let mut out = Outbox::new();
        let mut store = Store::<Huge>::new(me, &Config::new(vec![me]));
        store.read(CommandId { client: ClientId(1), number: RequestNumber(1) }, &(), &mut out);
        assert!(out.drain().any(|effect| matches!(effect, Effect::Reply { .. })));
    }
}
