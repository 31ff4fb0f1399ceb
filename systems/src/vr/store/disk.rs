//! Reads a replica's records after a restart, and rewrites them when there are many.

use replication::group::{Epoch, Members};
use replication::node_id::NodeId;
use replication::service::{CLIENTS_MAX, Machine, Service};

use crate::slot::Slot;
use crate::state_transfer::{Arrival, Incoming, Whole};
use crate::vr::checkpoint::Checkpoint;
use crate::vr::message::Record;
use crate::vr::store::Store;
use crate::vr::{Base, Beginning, Config, ENTRIES_BYTES_MAX, Entry, Log, PIECE_BYTES_MAX, View};

/// The records contradict each other.
pub(in crate::vr) struct Contradiction;

impl<S: Service> Store<S> {
    /// The state of the replica `me` before its first start.
    pub(in crate::vr) fn new(me: NodeId, config: &Config) -> Self {
        Self {
            me,
            beginning: Beginning::first(Members::new(config.members.iter().copied())),
            view: View::FIRST,
            log_view: View::FIRST,
            log: Log::new(Base::default()),
            machine: Machine::new(CLIENTS_MAX),
            commit: Slot::ZERO,
            checkpoint: Checkpoint::default(),
        }
    }

    /// Reads `records`, up to the first contradiction.
    pub(in crate::vr) fn recover(&mut self, records: Vec<Record<S::Op>>) -> Result<(), Contradiction> {
        let mut incoming = Incoming::default();
        records.into_iter().try_for_each(|record| self.replay(record, &mut incoming))?;
        self.check()
    }

    /// Everything that is durable, in as few records as possible.
    pub(super) fn records(&self) -> Vec<Record<S::Op>> {
        let base = self.checkpoint.base;
        let mut records = Vec::new();
        if Slot::ZERO < base.op {
            let pieces = self.checkpoint.whole.pieces(PIECE_BYTES_MAX);
            records.extend(pieces.map(|piece| Record::Snapshot { base, piece }));
        }
        records.push(Record::Begins(self.log.base()));
        if Epoch::FIRST < self.beginning.epoch {
            records.push(Record::Epoch(self.beginning.clone()));
        }
        let mut after = self.log.base().op;
        records.push(Record::Installed { view: self.log_view, after, entries: Vec::new() });
        while after < self.log.op() {
            let entries = self.log.after(after, ENTRIES_BYTES_MAX);
            let entries = entries.expect("a log has what follows its base");
            let next = after.plus(entries.len());
            records.push(Record::Appended { after, entries });
            after = next;
        }
        records.push(Record::View(self.view));
        records
    }

    fn replay(&mut self, record: Record<S::Op>, incoming: &mut Incoming) -> Result<(), Contradiction> {
        match record {
            Record::Snapshot { base, piece } => match incoming.accept(&piece) {
                Arrival::Partial | Arrival::Known => (),
                Arrival::Broken => return Err(Contradiction),
                Arrival::Whole(bytes) => self.restore(base, bytes)?,
            },
            Record::Begins(base) => self.log = Log::new(base),
            Record::View(view) => self.view = view,
            Record::Installed { view, after, entries } => {
                self.view = view;
                self.log_view = view;
                self.continue_log(after, entries)?;
            }
            Record::Epoch(beginning) => {
                self.view = beginning.view();
                self.log_view = beginning.view();
                self.beginning = beginning;
            }
            Record::Appended { after, entries } => self.continue_log(after, entries)?,
        }
        Ok(())
    }

    fn restore(&mut self, base: Base, bytes: Vec<u8>) -> Result<(), Contradiction> {
        self.machine = Machine::restore(&bytes).ok_or(Contradiction)?;
        self.commit = base.op;
        self.checkpoint = Checkpoint::new(base, Whole::new(bytes));
        Ok(())
    }

    fn continue_log(&mut self, after: Slot, entries: Vec<Entry<S::Op>>) -> Result<(), Contradiction> {
        if after < self.log.base().op || self.log.op() < after {
            return Err(Contradiction);
        }
        self.log.truncate(after);
        entries.into_iter().for_each(|entry| self.log.push(entry));
        Ok(())
    }

    /// The log must continue the snapshot and reach the beginning of the epoch.
    fn check(&self) -> Result<(), Contradiction> {
        let snapshot = self.checkpoint.base.op;
        let last = snapshot.max(self.beginning.op);
        let reaches = self.log.base().op <= snapshot && last <= self.log.op();
        if reaches { Ok(()) } else { Err(Contradiction) }
    }
}
