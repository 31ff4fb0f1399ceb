//! A replica as primary: appends commands to its log, sends them to the backups, and answers when enough backups have confirmed them.
//!
//! With batching, commands that arrive while others are in transit to the backups wait. They are sent together when the others are
//! committed, or when there are enough of them. So under load, many commands share one round trip and one write to the disk. Without load,
//! no command waits.

use std::collections::{BTreeMap, VecDeque};

use replication::group::{Command, CommandId, Members, Refusal, Response};
use replication::node_id::NodeId;
use replication::quorum;
use replication::replica::{ClientId, Outbox};
use replication::service::client_table::Known;
use replication::service::{Applied, Footprint, RequestNumber, Service};
use replication::time::Time;

use crate::slot::Slot;
use crate::vr::event::{Event, Reason};
use crate::vr::message::{Beat, Message};
use crate::vr::store::Store;
use crate::vr::{
    BATCH_OPS_MAX, Batching, COMMANDS_MAX, Config, Entry, MEMBERS_MAX, Node, Operation, View, rules,
};

mod progress;

use progress::Progress;

/// Number of heartbeats that are remembered for leases. Answers to older ones grant no lease.
const BEATS_MAX: usize = 64;

#[derive(Debug, Clone)]
pub(super) struct Primary<S: Service> {
    /// The last slot of the log when the view started, or when this incarnation became primary.
    began_at: Slot,
    backups: BTreeMap<NodeId, Progress>,
    /// Commands that are accepted, but not in the log yet.
    waiting: VecDeque<Command<Operation<S::Op>>>,
    /// The last request of each client that was accepted and not yet executed.
    pending: BTreeMap<ClientId, RequestNumber>,
    /// The number of the last heartbeat that was due.
    beat: Beat,
    /// The send times of the latest heartbeats.
    beats: BTreeMap<Beat, Time>,
    /// Whether it hears too few backups, or too few confirm its entries. The backups may still hear it and would wait for it in vain, so it
    /// sends no heartbeats.
    is_silent: bool,
}

/// A backup's answer (PREPAREOK).
#[derive(Debug, Clone, Copy)]
pub(super) struct Confirmation {
    pub(super) through: Slot,
    /// The last heartbeat that it received.
    pub(super) beat: Beat,
    /// Its own heartbeat number.
    pub(super) at: Beat,
}

impl<S: Service> Primary<S> {
    /// The primary `me`, whose backups have confirmed nothing yet. Its last heartbeat was `beat`.
    pub(super) fn new(me: NodeId, store: &Store<S>, beat: Beat) -> Self {
        let began_at = store.log().op();
        let backups = store.members().others(me).map(|node| (node, Progress::new(began_at, beat.next())));
        let unfinished = store.log().prefixes_after(store.commit());
        Self {
            began_at,
            backups: backups.collect(),
            waiting: VecDeque::new(),
            pending: unfinished.map(|(entry, _)| (entry.command.client, entry.command.number)).collect(),
            beat,
            beats: BTreeMap::new(),
            is_silent: false,
        }
    }

    /// Answers or refuses a client's command, or lets it wait for a slot.
    pub(super) fn on_command(
        &mut self,
        now: Time,
        command: Command<Operation<S::Op>>,
        store: &mut Store<S>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) {
        match &*command.op {
            Operation::Service(op) => match store.machine().look_up(command.client, command.number) {
                Known::Answered(answer) => command.answer(Applied::Before(answer.clone()), out),
                Known::Stale => command.refuse(Refusal::Stale, out),
                Known::Expired => command.refuse(Refusal::Expired, out),
                Known::New if self.may_read_locally(now, op, store, config) => {
                    store.read(command.id(), op, out)
                }
                Known::New => self.accept(command, store, out),
            },
            Operation::Members(next) if may_follow(next, store.members(), config) => {
                self.accept(command, store, out)
            }
            Operation::Members(_) => command.refuse(Refusal::NoSuchGroup, out),
        }
    }

    /// Whether `op` is a read, enough backups have promised to stay, and everything that earlier views may have committed is executed.
    fn may_read_locally(&self, now: Time, op: &S::Op, store: &Store<S>, config: &Config) -> bool {
        let (Footprint::Reads, Some(lease)) = (S::footprint(op), rules::lease(config)) else { return false };
        let others = store.members().majority() - 1;
        let since = quorum::reached_by(others, self.backups.values().filter_map(|backup| backup.granted));
        let is_held = since.map_or(others == 0, |since| now < since + rules::trusted(lease, config));
        is_held && self.began_at <= store.commit()
    }

    fn accept(&mut self, command: Command<Operation<S::Op>>, store: &Store<S>, out: &mut Outbox<Node<S>>) {
        let is_second_change =
            is_change(&command) && (store.is_closing() || self.waiting.iter().any(is_change));
        let is_full = COMMANDS_MAX <= self.waiting.len() + store.unfinished();
        match self.pending.get(&command.client) {
            // It is in progress. The client gets its answer when the command is executed.
            Some(pending) if command.number == *pending => (),
            Some(pending) if command.number < *pending => command.refuse(Refusal::Stale, out),
            _ if self.is_silent => command.refuse(Refusal::Redirect { leader: None }, out),
            _ if is_second_change || is_full => command.refuse(Refusal::Busy, out),
            _ => {
                self.pending.insert(command.client, command.number);
                self.waiting.push_back(command);
            }
        }
    }

    /// Appends the next batch of waiting commands, and sends it in messages of limited size. Returns whether one was due.
    pub(super) fn append_batch(
        &mut self,
        store: &mut Store<S>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) -> bool {
        let due = if store.is_closing() { 0 } else { self.batch_due(config.batching, store.unfinished()) };
        let view = store.view();
        let mut entries = self.take(due).into_iter().map(|command| Entry { view, command }).peekable();
        while entries.peek().is_some() {
            let after = store.log().op();
            store.append(view, &mut entries, config.entries_bytes_max, out);
            for (&node, backup) in self.backups.iter_mut().filter(|(_, backup)| backup.sent == after) {
                out.send(node, next_entries(backup, store, usize::MAX, self.beat));
            }
        }
        0 < due
    }

    /// Number of commands to append now, while `unfinished` others are in transit.
    fn batch_due(&self, batching: Batching, unfinished: usize) -> usize {
        match batching {
            Batching::Off => self.waiting.len().min(1),
            Batching::On if unfinished == 0 || BATCH_OPS_MAX <= self.waiting.len() => {
                self.waiting.len().min(BATCH_OPS_MAX)
            }
            Batching::On => 0,
        }
    }

    /// Takes the next `count` waiting commands, but none after a change of members.
    fn take(&mut self, count: usize) -> Vec<Command<Operation<S::Op>>> {
        let last = self.waiting.iter().take(count).position(is_change);
        self.waiting.drain(..last.map_or(count, |last| last + 1)).collect()
    }

    /// A backup answers. Sends it the next entries if it lacks some.
    pub(super) fn on_confirmation(
        &mut self,
        from: NodeId,
        Confirmation { through, beat, at }: Confirmation,
        store: &Store<S>,
        config: &Config,
        out: &mut Outbox<Node<S>>,
    ) -> Result<(), Reason> {
        let op = store.log().op();
        if op < through {
            return Err(Reason::Malformed);
        }
        let backup = self.backups.get_mut(&from).ok_or(Reason::Malformed)?;
        backup.at = Some(at);
        backup.granted = self.beats.get(&beat).copied().max(backup.granted);
        // After a restart, backups still answer the last heartbeat of the former incarnation. If its number is higher, every duplicated or
        // overtaken answer would seem to prove a loss, and cause another copy of the entries.
        let beat = if beat <= self.beat { beat } else { Beat::ZERO };
        if backup.on_answer(through, beat, op) {
            out.send(from, next_entries(backup, store, config.entries_bytes_max, self.beat));
        }
        Ok(())
    }

    /// The last slot that enough replicas have in their logs, if it is not committed yet.
    pub(super) fn replicated(&self, store: &Store<S>, config: &Config) -> Option<Slot> {
        let logs = self.backups.values().map(|backup| backup.acked).chain([store.log().op()]);
        quorum::reached_by(rules::commit_quorum(store.members(), config), logs)
            .filter(|&op| store.commit() < op)
    }

    /// Records that an accepted command was executed.
    pub(super) fn note_done(&mut self, CommandId { client, number }: CommandId) {
        if self.pending.get(&client) == Some(&number) {
            self.pending.remove(&client);
        }
    }

    /// It is no longer primary: refuses the requests of all waiting clients.
    pub(super) fn resign(&self, refusal: &Refusal, out: &mut Outbox<Node<S>>) {
        for (&client, &number) in &self.pending {
            let refusal = refusal.clone();
            out.reply(client, Response::Refused { number, refusal });
        }
    }

    /// A backup that fetches missing entries is alive, although it confirms nothing in the meantime. Returns whether `from` is a backup.
    pub(super) fn note_fetching(&mut self, from: NodeId) -> bool {
        self.backups.get_mut(&from).map(|backup| backup.silent = 0).is_some()
    }

    /// The heartbeat `beat` is due.
    pub(super) fn tick(&mut self, beat: Beat) {
        self.beat = beat;
        for backup in self.backups.values_mut() {
            backup.silent = backup.silent.saturating_add(1);
        }
    }

    /// Number of replicas, including itself, from which a message arrived within `beats` heartbeats.
    pub(super) fn heard(&self, beats: u32) -> usize {
        1 + self.backups.values().filter(|backup| backup.silent < beats).count()
    }

    pub(super) fn send_beat(&mut self, now: Time, store: &Store<S>, out: &mut Outbox<Node<S>>) {
        self.is_silent = false;
        self.beats.insert(self.beat, now);
        if BEATS_MAX < self.beats.len() {
            self.beats.pop_first();
        }
        let view = store.view();
        let commit = store.commit();
        let beat = self.beat;
        for (&node, backup) in &self.backups {
            out.send(node, Message::Commit { view, commit, beat, echo: backup.at });
        }
    }

    /// Accepts no commands until it sends a heartbeat again.
    pub(super) fn fall_silent(&mut self, view: View, out: &mut Outbox<Node<S>>) {
        if !std::mem::replace(&mut self.is_silent, true) {
            out.observe(Event::FellSilent { view });
        }
    }
}

/// The message with the entries that `backup` gets next, after the heartbeat `beat`.
fn next_entries<S: Service>(
    backup: &mut Progress,
    store: &Store<S>,
    bytes_max: usize,
    beat: Beat,
) -> Message<S::Op> {
    let view = store.view();
    let after = backup.sent;
    let commit = store.commit();
    let Some(entries) = store.log().after(after, bytes_max) else { return Message::Compacted { view } };
    backup.note_sent(after.plus(entries.len()), beat.next());
    Message::Prepare { view, after, entries, commit }
}

/// Whether a group of `members` can change to the `next` ones.
fn may_follow(next: &Members, members: &Members, config: &Config) -> bool {
    next.count() <= MEMBERS_MAX
        && next.iter().all(|node| config.is_configured(node) || members.contains(node))
}

fn is_change<O>(command: &Command<Operation<O>>) -> bool {
    matches!(*command.op, Operation::Members(_))
}
