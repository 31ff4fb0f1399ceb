//! The log on disk: replays it, and replaces it by a snapshot when it has become too long.
//!
//! How far the log is decided is written only together with acceptances. So a restarted node may know less than before, but never considers
//! anything decided that was not.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Machine;

use crate::paxos::acceptor::{Entry, Proposable};
use crate::paxos::event::{Event, Role};
use crate::paxos::log::Log;
use crate::paxos::message::{Record, Value};
use crate::paxos::{Config, Node, SNAPSHOT_RECORD_BYTES_MAX};
use crate::slot::Slot;
use crate::state_transfer::{Arrival, Incoming, Whole};

/// The disk holds a damaged snapshot. The node must not continue without it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::paxos) struct Unreadable;

impl Log {
    /// The log that results from `records`.
    pub(in crate::paxos) fn recover(config: &Config, records: Vec<Record>) -> Result<Self, Unreadable> {
        let mut recovered = Self::empty();
        let mut incoming = Incoming::default();
        let mut decided = Slot::ZERO;
        for record in records {
            match record {
                Record::Promised(ballot) => recovered.acceptor.replay_promise(ballot),
                Record::Accepted { ballot, first, values, committed } => {
                    recovered.acceptor.replay(ballot, first, values);
                    decided = decided.max(committed);
                }
                Record::Learned { first, entries } => {
                    decided = decided.max(Slot(first.plus(entries.len()).0.saturating_sub(1)));
                    recovered.acceptor.learn(first, entries);
                }
                Record::Snapshot { through, piece } => match incoming.accept(&piece) {
                    Arrival::Partial | Arrival::Known => (),
                    Arrival::Whole(bytes) => recovered.begin_at(through, &bytes)?,
                    Arrival::Broken => return Err(Unreadable),
                },
            }
        }
        recovered.apply_through(decided, config);
        Ok(recovered)
    }

    /// Replaces the state by `snapshot`, and drops the slots through its last one.
    fn begin_at(&mut self, through: Slot, snapshot: &[u8]) -> Result<(), Unreadable> {
        self.machine = Machine::restore(snapshot).ok_or(Unreadable)?;
        self.snapshot_bytes = snapshot.len();
        self.committed = through;
        self.acceptor.forget(through);
        Ok(())
    }

    /// Applies decided slots without events: an earlier incarnation has logged them.
    fn apply_through(&mut self, decided: Slot, config: &Config) {
        let mut unheard = Outbox::new();
        while self.committed < decided && self.acceptor.entry(self.committed.next()).is_some() {
            self.commit(Role::Follower, config, &mut unheard);
        }
    }

    /// Replaces decided slots by a durable snapshot when they take too much memory. Keeps the last ones for nodes that lag a little.
    pub(in crate::paxos) fn compact_when_long(&mut self, config: &Config, out: &mut Outbox<Node>) {
        // Writing a snapshot takes time in proportion to its size, so a large snapshot is written less often.
        let limit = config.kept_bytes_max.max(self.snapshot_bytes);
        let (_, kept_bytes) = self.acceptor.size();
        if kept_bytes <= limit || self.committed <= self.acceptor.forgotten() {
            return;
        }
        let through = self.last_to_forget(limit / 4);
        if self.acceptor.forgotten() < through {
            self.acceptor.forget(through);
            self.compact(out);
        }
    }

    /// The last slot to drop so that about `bytes` of decided values are kept.
    fn last_to_forget(&self, bytes: usize) -> Slot {
        let mut kept = 0;
        let fits = |(_, entry): &(Slot, &Entry<Value>)| {
            kept += entry.value.bytes();
            kept <= bytes
        };
        let decided = self.acceptor.entries(..=self.committed).rev();
        decided.take_while(fits).last().map_or(self.committed, |(slot, _)| Slot(slot.0 - 1))
    }

    /// Replaces everything on disk by the current state, the promise, and the values accepted after that state.
    fn compact(&mut self, out: &mut Outbox<Node>) {
        let whole = Whole::new(self.machine.snapshot());
        self.snapshot_bytes = whole.bytes().len();
        let through = self.committed;
        let pieces = whole.pieces(SNAPSHOT_RECORD_BYTES_MAX);
        let snapshot = pieces.map(|piece| Record::Snapshot { through, piece });
        let promise = self.acceptor.promised().map(Record::Promised);
        out.compact(snapshot.chain(promise).chain(self.undecided_records()).collect());
        let (kept, kept_bytes) = self.acceptor.size();
        out.observe(Event::Compacted {
            through,
            forgotten: self.acceptor.forgotten(),
            kept: kept as u64,
            kept_bytes: kept_bytes as u64,
        });
    }

    fn undecided_records(&self) -> Vec<Record> {
        let record = |(first, entry): (Slot, &Entry<Value>)| Record::Accepted {
            ballot: entry.ballot,
            first,
            values: vec![entry.value.clone()],
            committed: self.committed,
        };
        self.acceptor.entries(self.committed.next()..).map(record).collect()
    }

    /// Replaces the state by that of another node, durably, if that one is further ahead and undamaged.
    pub(in crate::paxos) fn install(
        &mut self,
        from: NodeId,
        through: Slot,
        snapshot: &[u8],
        out: &mut Outbox<Node>,
    ) {
        if through <= self.committed || self.begin_at(through, snapshot).is_err() {
            return;
        }
        let digest = self.machine.digest();
        self.compact(out);
        out.observe(Event::Installed { from, through, digest });
    }
}
