//! How a node gets the decided values that it lacks: value by value or, if they are no longer kept, as a snapshot in pieces. The node that
//! lacks them asks.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::time::Time;

use crate::paxos::log::Log;
use crate::paxos::message::Message;
use crate::paxos::{Config, FIRST_PAGE_BYTES, FIRST_PIECE_BYTES, Node};
use crate::slot::Slot;
use crate::state_transfer::{Arrival, Fetching, Outgoing, Pace, Piece, Wanted, Whole};

/// Both sides of catching up: fetching from other nodes and answering them.
#[derive(Debug, Clone)]
pub(super) struct CatchUp {
    /// The node that was asked and has not answered yet.
    asked: Option<NodeId>,
    fetching: Fetching,
    /// The snapshots that other nodes are fetching, each with its last slot.
    outgoing: Outgoing<Slot>,
}

impl CatchUp {
    pub(super) fn new(config: &Config) -> Self {
        let pace = Pace {
            wait: config.resend_after,
            wait_max: config.election_timeout_max,
            bytes: FIRST_PAGE_BYTES.min(config.page_bytes_max),
            bytes_max: config.page_bytes_max,
        };
        Self { asked: None, fetching: Fetching::new(pace), outgoing: Outgoing::default() }
    }

    /// Asks `whom` for the decided values that `log` lacks, unless the answer to the last request may still come.
    pub(super) fn ask(&mut self, now: Time, whom: NodeId, log: &Log, out: &mut Outbox<Node>) {
        if self.asked == Some(whom) && !self.fetching.is_due_again(now) {
            return;
        }
        self.asked = Some(whom);
        out.send(whom, Message::Fetch { from: log.committed().next(), wanted: self.fetching.ask(now) });
    }

    /// An answer has arrived: the next request may be sent at once.
    pub(super) fn answered(&mut self) {
        if self.asked.take().is_some() {
            self.fetching.answered();
        }
    }

    /// The node has caught up. The next time it starts with small requests again, because the links may be slower by then.
    pub(super) const fn reset(&mut self) {
        self.fetching.restart();
    }

    /// Answers a node that asks for decided values.
    pub(super) fn on_fetch(
        &mut self,
        now: Time,
        whom: NodeId,
        (from, wanted): (Slot, Wanted),
        log: &Log,
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        if let Some(entries) = log.chosen(from, wanted.bytes_within(config.page_bytes_max)) {
            return out.send(whom, Message::Chosen { first: from, entries, committed: log.committed() });
        }
        let piece_max = if wanted.received.bytes == 0 { FIRST_PIECE_BYTES } else { config.piece_bytes_max };
        let helps = |through| from <= through;
        let newest = || (log.committed(), Whole::new(log.machine().snapshot()));
        if let Some((through, piece)) = self.outgoing.piece(now, wanted, piece_max, helps, newest) {
            out.send(whom, Message::Snapshot { through, piece });
        }
    }

    /// Adds a piece of a snapshot.
    pub(super) fn on_piece(&mut self, piece: &Piece) -> Arrival {
        let arrival = self.fetching.accept(piece);
        if matches!(arrival, Arrival::Partial | Arrival::Whole(_)) {
            self.asked = None;
        }
        arrival
    }
}
