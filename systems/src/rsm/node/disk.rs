//! What a node keeps on disk: its promises, its view, and its state as a snapshot and the commands after it.

use std::collections::VecDeque;

use fastrand::Rng;
use replication::codec;
use replication::group::Command;
use replication::replica::{Boot, Outbox};
use replication::service::{CLIENTS_MAX, Machine, Service};
use replication::time::Time;

use super::backup::Backup;
use super::primary::Primary;
use super::{Node, Status};
use crate::rsm::agreement::Agreement;
use crate::rsm::event::Event;
use crate::rsm::message::Record;
use crate::rsm::state::State;
use crate::rsm::view::{View, Viewstamp};
use crate::rsm::{Config, SNAPSHOT_RECORD_BYTES_MAX, rules};
use crate::slot::Slot;
use crate::state_transfer::{Arrival, Incoming, Whole};

/// The disk holds a damaged snapshot.
struct Unreadable;

impl<S: Service> Node<S> {
    /// The node that `records` describe. Without records it is new: the first node of the cluster begins alone, and the others join it.
    pub(super) fn restored(config: &Config, boot: Boot, records: Vec<Record<S::Op>>) -> Self {
        let is_new = records.is_empty();
        let founder = config.nodes.first().copied().unwrap_or(boot.node);
        let mut node = Self {
            config: config.clone(),
            me: boot.node,
            incarnation: boot.incarnation,
            rng: Rng::with_seed(boot.seed),
            view: View::first(founder),
            synced: Viewstamp::default(),
            agreement: Agreement::default(),
            state: State::of(Slot::ZERO, Machine::new(CLIENTS_MAX)),
            status: Status::Restarted,
            goal: None,
            last_tick: Time::ZERO,
            proposes_after: Time::ZERO,
            undecided_since: None,
            written_bytes: 0,
            snapshot_bytes: 0,
        };
        let replayed = node.replay(records);
        node.status = match replayed {
            Err(Unreadable) => Status::Halted,
            Ok(()) if is_new && founder == node.me => {
                Status::Primary(Primary::new(Time::ZERO, std::iter::empty(), Vec::new()))
            }
            Ok(()) if node.view.primary == node.me => Status::Restarted,
            Ok(()) if node.view.has(node.me) => {
                let mut backup = Backup::new(Time::ZERO, node.view.primary, config);
                if node.synced.view == node.view.number {
                    backup.fetching = None;
                }
                Status::Backup(backup)
            }
            Ok(()) => Status::Joiner(config.fetching()),
        };
        node
    }

    fn replay(&mut self, records: Vec<Record<S::Op>>) -> Result<(), Unreadable> {
        let mut incoming = Incoming::default();
        for record in records {
            match record {
                Record::Promised(ballot) => self.agreement.acceptor.replay_promise(ballot),
                Record::Accepted { ballot, next } => {
                    self.agreement.acceptor.replay(ballot, next.number.slot(), vec![next]);
                }
                Record::Installed(view) => {
                    self.agreement.install(&view);
                    self.view = view;
                }
                Record::Synced(stamp) => self.synced = stamp,
                Record::Commands(commands) => {
                    self.synced.number = self.synced.number.plus(commands.len());
                    for command in &commands {
                        self.state.execute(command, self.config.kept_bytes_max, &self.config);
                    }
                }
                Record::Snapshot { executed, piece } => match incoming.accept(&piece) {
                    Arrival::Partial | Arrival::Known => (),
                    Arrival::Broken => return Err(Unreadable),
                    Arrival::Whole(bytes) => {
                        let machine = Machine::restore(&bytes).ok_or(Unreadable)?;
                        self.state = State::of(executed, machine);
                    }
                },
            }
        }
        Ok(())
    }

    /// Makes commands durable before anything that follows.
    pub(super) fn persist_commands(&mut self, commands: Vec<Command<S::Op>>, out: &mut Outbox<Self>) {
        self.written_bytes += codec::payload(&commands).len();
        self.synced.number = self.synced.number.plus(commands.len());
        if rules::writes_commands(&self.config) {
            out.persist(Record::Commands(commands));
        }
    }

    /// It is in sync in the current view, and has executed none of its requests yet.
    pub(super) fn note_synced(&mut self, out: &mut Outbox<Self>) {
        self.synced = self.view.beginning();
        out.persist(Record::Synced(self.synced));
    }

    /// Replaces the records on disk by a snapshot when they exceed the limit, or the size of the last snapshot if that is larger.
    pub(super) fn compact_when_long(&mut self, out: &mut Outbox<Self>) {
        if self.config.kept_bytes_max.max(self.snapshot_bytes) < self.written_bytes {
            self.compact(out);
        }
    }

    /// Replaces everything on disk by the current state.
    pub(super) fn compact(&mut self, out: &mut Outbox<Self>) {
        let forwarded: VecDeque<Command<S::Op>> = match &self.status {
            Status::Primary(primary) => primary.forwarded.clone(),
            Status::Backup(_) | Status::Joiner(_) | Status::Restarted | Status::Halted => VecDeque::new(),
        };
        let number = self.synced.number.0.saturating_sub(forwarded.len() as u64);
        let synced = Viewstamp { number: Slot(number), ..self.synced };
        let executed = self.state.id().executed;
        let whole = Whole::new(self.state.machine().snapshot());
        self.snapshot_bytes = whole.bytes().len();
        self.written_bytes = 0;

        let mut records = vec![Record::Installed(self.view.clone())];
        records.extend(self.agreement.acceptor.promised().map(Record::Promised));
        let accepted = self.agreement.accepted(&self.view);
        records.extend(accepted.map(|entry| Record::Accepted { ballot: entry.ballot, next: entry.value }));
        let pieces = whole.pieces(SNAPSHOT_RECORD_BYTES_MAX);
        records.extend(pieces.map(|piece| Record::Snapshot { executed, piece }));
        records.push(Record::Synced(synced));
        records.push(Record::Commands(forwarded.into()));
        out.compact(records);
        out.observe(Event::Compacted { state: self.state.id() });
    }
}
