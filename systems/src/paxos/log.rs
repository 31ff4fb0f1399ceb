//! One node's replicated log: its acceptor, how far the log is decided, and the state machine that has applied it that far.
//!
//! Invariants:
//! * What the acceptor promises or accepts is persisted before a method returns, so before any other node hears of it.
//! * Every slot through [`Log::committed`] is decided and applied, in order. A decided slot after a gap waits.
//! * An entry at or before `committed` holds the chosen value. Values that are accepted or learned there later are the same.

use std::collections::BTreeMap;

use replication::group::Command;
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Applied, CLIENTS_MAX, Machine};

use crate::paxos::acceptor::{Acceptor, Entry, Proposable};
use crate::paxos::ballot::{Ballot, Round};
use crate::paxos::event::{Event, Reason, Role};
use crate::paxos::message::{Placed, Promise, Record, Value};
use crate::paxos::{AHEAD_BYTES_MAX, AHEAD_SLOTS_MAX, Config, Node, rules};
use crate::slot::Slot;

mod disk;

/// The log of one node.
#[derive(Debug, Clone)]
pub(super) struct Log {
    acceptor: Acceptor<Value>,
    committed: Slot,
    machine: Machine<KeyValue>,
    /// Size of the last durable snapshot, in bytes.
    snapshot_bytes: usize,
}

/// An applied command with its result.
#[derive(Debug)]
pub(super) struct Executed {
    pub(super) command: Command<Op>,
    pub(super) applied: Applied<Answer>,
}

impl Log {
    pub(super) fn empty() -> Self {
        Self {
            acceptor: Acceptor::default(),
            committed: Slot::ZERO,
            machine: Machine::new(CLIENTS_MAX),
            snapshot_bytes: 0,
        }
    }

    pub(super) const fn acceptor(&self) -> &Acceptor<Value> {
        &self.acceptor
    }

    /// The round of its highest promise.
    pub(super) fn round(&self) -> Round {
        self.acceptor.promised().map_or(Round::ZERO, |ballot| ballot.round)
    }

    /// Every slot through this one is decided and applied.
    pub(super) const fn committed(&self) -> Slot {
        self.committed
    }

    pub(super) const fn machine(&self) -> &Machine<KeyValue> {
        &self.machine
    }

    // As an acceptor.

    /// Promises, durably, to accept nothing below `ballot`.
    pub(super) fn promise(&mut self, ballot: Ballot, out: &mut Outbox<Node>) {
        if self.acceptor.promise(ballot) {
            out.persist(Record::Promised(ballot));
            out.observe(Event::Promised { ballot, committed: self.committed });
        }
    }

    /// Accepts `values` in consecutive slots from `first` on, durably. Slots that are no longer kept are decided and need no record.
    pub(super) fn accept(
        &mut self,
        ballot: Ballot,
        first: Slot,
        mut values: Vec<Value>,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        let decided = self.acceptor.forgotten().next().since(first).min(values.len());
        values.drain(..decided);
        if values.is_empty() {
            return;
        }
        let first = first.plus(decided);
        let digests = values.iter().map(Value::digest).collect();
        if !self.acceptor.has_accepted(ballot, first, values.len()) {
            let record =
                Record::Accepted { ballot, first, values: values.clone(), committed: self.committed };
            out.persist(record);
            if rules::keeps_promise(config) {
                self.acceptor.accept(ballot, first, values);
            } else {
                self.acceptor.replay(ballot, first, values);
            }
        }
        // Logged again with every answer, because an earlier incarnation may have died before it could log this.
        out.observe(Event::Accepted { ballot, first, values: digests });
    }

    /// The reason why `values` cannot be accepted from `first` on, if there is one.
    pub(super) fn rejection(
        &self,
        ballot: Ballot,
        first: Slot,
        values: &[Value],
        config: &Config,
    ) -> Option<Reason> {
        let ahead = first.plus(values.len()).since(self.committed.next());
        let (_, kept_bytes) = self.acceptor.size();
        let bytes_max = config.kept_bytes_max.max(self.snapshot_bytes).saturating_add(AHEAD_BYTES_MAX);
        if AHEAD_SLOTS_MAX < ahead || bytes_max < kept_bytes {
            return Some(Reason::TooFarAhead);
        }
        self.acceptor.contradicts(ballot, first, values).then_some(Reason::Malformed)
    }

    /// The accepted values in the undecided slots.
    pub(super) fn undecided(&self, config: &Config) -> BTreeMap<Slot, Entry<Value>> {
        let first = rules::reported_from(self.committed.next(), self.committed, config);
        self.acceptor.entries(first..).map(|(slot, entry)| (slot, entry.clone())).collect()
    }

    /// The same from `from` on, as a part of the promise of `ballot`: about `page_bytes_max` bytes, and at least one entry.
    pub(super) fn page(&self, ballot: Ballot, from: Slot, config: &Config) -> Promise {
        let mut bytes = 0;
        let mut page = Promise { ballot, from, committed: self.committed, entries: Vec::new(), next: None };
        for (slot, entry) in self.acceptor.entries(rules::reported_from(from, self.committed, config)..) {
            if config.page_bytes_max <= bytes {
                page.next = Some(slot);
                break;
            }
            bytes += entry.value.bytes();
            page.entries.push(Placed { slot, entry: entry.clone() });
        }
        page
    }

    // As a learner.

    /// Learns from node `from` that `entries` were chosen in consecutive slots from `first` on, and applies those that continue the decided
    /// part.
    pub(super) fn learn(
        &mut self,
        from: NodeId,
        first: Slot,
        mut entries: Vec<Entry<Value>>,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        let next = self.committed.next();
        let known = next.since(first);
        if next < first || entries.len() <= known {
            return;
        }
        entries.drain(..known);
        let count = entries.len();
        out.persist(Record::Learned { first: next, entries: entries.clone() });
        let values = entries.iter().map(|entry| entry.value.digest()).collect();
        out.observe(Event::Learned { from, first: next, values });
        self.acceptor.learn(next, entries);
        for _ in 0..count {
            self.commit(Role::Follower, config, out);
        }
    }

    /// The leader of `ballot` reports that every slot through `through` is decided. Commits the values that were accepted at that same
    /// ballot, and stops at the first slot that is empty or has a value of another ballot, which may differ from the chosen one.
    pub(super) fn follow(&mut self, ballot: Ballot, through: Slot, config: &Config, out: &mut Outbox<Node>) {
        while self.committed < through {
            let next = self.committed.next();
            if self.acceptor.entry(next).is_some_and(|held| rules::is_chosen(held, ballot, config)) {
                self.commit(Role::Follower, config, out);
            } else if rules::waits_at_hole(config) {
                return;
            } else {
                self.committed = next;
            }
        }
    }

    /// Applies the next slot, which must be decided.
    ///
    /// # Panics
    /// When the slot holds no value: a node that decides a slot has its value.
    pub(super) fn commit(&mut self, role: Role, config: &Config, out: &mut Outbox<Node>) -> Option<Executed> {
        let slot = self.committed.next();
        let entry = self.acceptor.entry(slot).expect("a slot is decided by a node that holds its value");
        let value = entry.value.digest();
        let ballot = entry.ballot;
        let command = entry.value.command().cloned();
        self.committed = slot;
        let done = command.map(|command| {
            let applied = rules::apply(&mut self.machine, &command, config);
            Executed { command, applied }
        });
        out.observe(Event::Applied {
            slot,
            value,
            ballot,
            role,
            command: done.as_ref().map(|done| done.command.id()),
            outcome: done.as_ref().map(|done| done.applied.outcome()),
            digest: self.machine.digest(),
        });
        done
    }

    /// The decided entries from `from` on: about `bytes_max` bytes, and at least one; `None` if they are no longer kept.
    pub(super) fn chosen(&self, from: Slot, bytes_max: usize) -> Option<Vec<Entry<Value>>> {
        if from <= self.acceptor.forgotten() {
            return None;
        }
        let mut bytes = 0;
        let fits = |(_, entry): &(Slot, &Entry<Value>)| {
            let fits = bytes == 0 || bytes < bytes_max;
            bytes += entry.value.bytes();
            fits
        };
        let decided = self.acceptor.entries(from..).take_while(|(slot, _)| *slot <= self.committed);
        Some(decided.take_while(fits).map(|(_, entry)| entry.clone()).collect())
    }
}
