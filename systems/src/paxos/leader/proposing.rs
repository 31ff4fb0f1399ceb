//! Phase 2: values in flight to the acceptors, and the votes for them.
//!
//! A leader proposes one value in each slot, and repeats it only to nodes that missed it. Slots may be chosen in any order, but are
//! committed without gaps.

use std::collections::{BTreeMap, VecDeque};

use replication::group::Command;
use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::kv::Op;

use super::queue::Queue;
use super::votes::Votes;
use crate::paxos::acceptor::Proposable;
use crate::paxos::ballot::Ballot;
use crate::paxos::event::{Event, Role};
use crate::paxos::log::{Executed, Log};
use crate::paxos::message::{Beat, Message, Proposal, Value};
use crate::paxos::{BATCH_BYTES_MAX, BATCH_SLOTS_MAX, Config, Node, WINDOW_BYTES, WINDOW_SLOTS, rules};
use crate::slot::Slot;

/// A leader's proposals.
#[derive(Debug, Clone)]
pub(super) struct Proposing {
    /// Earlier ballots may have committed slots through this one.
    covered: Slot,
    /// The slot of the next value.
    next: Slot,
    /// The values that the promises reported, in the order of slots. They are proposed before any new command.
    imposed: VecDeque<Value>,
    /// The slots that are proposed but not committed.
    flights: BTreeMap<Slot, InFlight>,
    /// Approximate size of their values, in bytes.
    flying_bytes: usize,
    /// The last heartbeat before the latest commit.
    progressed: Beat,
    /// The number of clients' commands proposed in this turn.
    commands: u64,
    sending: rules::Sending,
}

/// A slot that is proposed but not committed.
#[derive(Debug, Clone)]
struct InFlight {
    votes: Votes,
    /// The last heartbeat before it was first proposed.
    beat: Beat,
    bytes: usize,
}

/// Values for consecutive slots.
#[derive(Debug)]
pub(super) struct Batch {
    pub(super) first: Slot,
    pub(super) values: Vec<Value>,
}

impl Proposing {
    pub(super) fn begin(next: Slot, imposed: VecDeque<Value>) -> Self {
        Self {
            covered: Slot(next.plus(imposed.len()).0.saturating_sub(1)),
            next,
            imposed,
            flights: BTreeMap::new(),
            flying_bytes: 0,
            progressed: Beat::default(),
            commands: 0,
            sending: rules::Sending::default(),
        }
    }

    /// The next values to propose: as many as fit into one message and into the window; `None` if nothing is waiting.
    pub(super) fn next_batch(&mut self, log: &Log, waiting: &mut Queue, config: &Config) -> Option<Batch> {
        if self.is_blocked() {
            return None;
        }
        let ahead = self.next.since(log.committed());
        let room = WINDOW_SLOTS.saturating_sub(ahead.saturating_sub(1)).min(BATCH_SLOTS_MAX);
        let room_bytes = WINDOW_BYTES.saturating_sub(self.flying_bytes).min(BATCH_BYTES_MAX);
        let mut values = Vec::new();
        let mut bytes = 0;
        while values.len() < room && bytes < room_bytes {
            let Some(value) = self.next_value(waiting, config) else {
                break;
            };
            bytes += value.bytes();
            values.push(value);
        }
        let first = self.next;
        self.next = first.plus(values.len());
        (!values.is_empty()).then_some(Batch { first, values })
    }

    /// Records that a slot was committed after `beat`.
    pub(super) fn note_progress(&mut self, beat: Beat) {
        self.progressed = beat;
    }

    /// Number of heartbeats through `beat` in which nothing was committed although there were proposals.
    pub(super) fn stalled_for(&self, beat: Beat) -> u64 {
        let oldest = self.flights.values().next();
        oldest.map_or(0, |flight| beat.since(flight.beat.max(self.progressed)))
    }

    /// Whether everything that earlier ballots may have committed is applied.
    pub(super) fn has_covered(&self, log: &Log) -> bool {
        self.covered <= log.committed()
    }

    /// Whether there is anything to propose.
    pub(super) fn has_work(&self, waiting: &Queue) -> bool {
        !self.imposed.is_empty() || !waiting.is_empty()
    }

    fn next_value(&mut self, waiting: &mut Queue, config: &Config) -> Option<Value> {
        if let Some(value) = self.imposed.pop_front() {
            return Some(value);
        }
        if config.turn.is_some_and(|turn| turn.commands_max <= self.commands) {
            return None;
        }
        let command = waiting.pop()?;
        self.commands += 1;
        Some(Value::Command(command))
    }

    /// Records that `batch` was sent after `beat`. The leader itself accepts it.
    pub(super) fn send(&mut self, batch: &Batch, me: NodeId, beat: Beat, config: &Config) {
        for (slot, value) in batch.first.run(batch.values.len()).zip(&batch.values) {
            let mut votes = Votes::default();
            let bytes = value.bytes();
            votes.add(me, config);
            self.flying_bytes += bytes;
            self.flights.insert(slot, InFlight { votes, beat, bytes });
        }
        self.sending.sent(config.others(me), config);
    }

    /// Records that `voter` has accepted `count` slots from `first` on.
    pub(super) fn vote(&mut self, voter: NodeId, first: Slot, count: u64, config: &Config) {
        let end = Slot(first.0.saturating_add(count));
        if first < end {
            for (_, flight) in self.flights.range_mut(first..end) {
                flight.votes.add(voter, config);
            }
        }
        self.sending.answered(voter);
    }

    /// Commits the slots that a quorum has accepted, up to the first gap.
    pub(super) fn commit(&mut self, log: &mut Log, config: &Config, out: &mut Outbox<Node>) -> Vec<Executed> {
        let mut done = Vec::new();
        while let Some(flight) = self.flights.first_entry()
            && flight.get().votes.are_quorum(config)
        {
            assert_eq!(
                *flight.key(),
                log.committed().next(),
                "a leader has proposed every slot after the decided ones"
            );
            self.flying_bytes -= flight.remove().bytes;
            done.extend(log.commit(Role::Leader, config, out));
        }
        done
    }

    /// The values that were proposed before `beat` and not accepted by `peer`, in messages of limited size.
    pub(super) fn unacknowledged(&self, peer: NodeId, beat: Beat, log: &Log) -> Vec<Batch> {
        let mut batches: Vec<Batch> = Vec::new();
        let mut bytes = 0;
        let lost = self.flights.iter().filter(|(_, flight)| flight.beat < beat && !flight.votes.has(peer));
        for (&slot, flight) in lost {
            let Some(entry) = log.acceptor().entry(slot) else {
                continue;
            };
            match batches.last_mut() {
                Some(batch) if batch.end() == slot && bytes < BATCH_BYTES_MAX => {
                    batch.values.push(entry.value.clone())
                }
                Some(_) | None => {
                    bytes = 0;
                    batches.push(Batch { first: slot, values: vec![entry.value.clone()] });
                }
            }
            bytes += flight.bytes;
        }
        batches
    }

    /// The clients' commands that are proposed but not committed.
    pub(super) fn in_flight<'a>(&'a self, log: &'a Log) -> impl Iterator<Item = &'a Command<Op>> {
        self.flights.keys().filter_map(|&slot| log.acceptor().entry(slot)?.value.command())
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.sending.is_blocked()
    }
}

impl Batch {
    fn end(&self) -> Slot {
        self.first.plus(self.values.len())
    }

    pub(super) fn message(&self, ballot: Ballot, committed: Slot) -> Message {
        Message::Accept(Proposal { ballot, first: self.first, values: self.values.clone(), committed })
    }

    pub(super) fn event(&self, ballot: Ballot) -> Event {
        Event::Proposed { ballot, first: self.first, values: self.values.iter().map(Value::digest).collect() }
    }
}
