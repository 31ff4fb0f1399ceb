//! Messages between primary and backup. A server checks whether the sender has the right role in the view of the message, and handles the
//! message as primary or as backup.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::kv::{KeyValue, Op};
use replication::service::{Digest, Machine};

use crate::pb::Node;
use crate::pb::event::{Event, Reason};
use crate::pb::message::{Command, Message, SyncPiece};
use crate::pb::server::backup::Backup;
use crate::pb::server::{Server, Status, ignore};
use crate::pb::view::{Role, View, ViewNumber};
use crate::slot::Slot;
use crate::state_transfer::{Arrival, Piece};

impl Server {
    /// A primary sends a piece of the state that the backup of its view needs.
    pub(super) fn on_sync(&mut self, from: NodeId, piece: &SyncPiece, out: &mut Outbox<Node>) {
        let number = piece.view.number;
        if from != piece.view.primary.node || !self.config.servers.contains(&from) {
            return ignore(from, Reason::Stranger, out);
        }
        // Do not enter a view without a role for this server: after a restart it may be older than the last view of the earlier
        // incarnation.
        if piece.view.role_of(self.me) == Role::Backup {
            self.enter(piece.view.clone(), out);
        }
        if self.view.as_ref() != Some(&piece.view) {
            return self.refuse_peer(from, number, out);
        }

        match &mut self.status {
            Status::Joining(_) => self.on_piece(from, number, &piece.piece, out),
            Status::Backup(_) => out.send(from, Message::Synchronised { view: number }),
            Status::Idle => self.refuse_peer(from, number, out),
            Status::Primary(_) => ignore(from, Reason::OtherStage, out),
        }
    }

    /// Asks for the next piece if this one brought progress. An empty piece asks how much has arrived, and is always answered.
    fn on_piece(&mut self, from: NodeId, view: ViewNumber, piece: &Piece, out: &mut Outbox<Node>) {
        let Status::Joining(incoming) = &mut self.status else {
            return;
        };
        let machine = match incoming.accept(piece) {
            Arrival::Whole(state) => Machine::restore(&state),
            Arrival::Known if !piece.bytes.is_empty() => return,
            Arrival::Partial | Arrival::Known => {
                return out.send(from, Message::SyncProgress { view, received: incoming.received() });
            }
            Arrival::Broken => None,
        };
        match machine {
            Some(machine) => self.join(from, view, machine, piece.digest, out),
            None => ignore(from, Reason::Malformed, out),
        }
    }

    /// From now on, this server is a backup with the complete state.
    fn join(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        machine: Machine<KeyValue>,
        snapshot: Digest,
        out: &mut Outbox<Node>,
    ) {
        out.observe(Event::Synchronised { view, from, snapshot, digest: machine.digest() });
        self.status = Status::Backup(Backup::new(machine));
        self.acknowledged = view;
        out.send(from, Message::Synchronised { view });
    }

    /// Handles an answer of a backup in `view` to its primary.
    pub(super) fn on_answer(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        answer: &Message,
        out: &mut Outbox<Node>,
    ) {
        let Some(primary) = self.status.primary_with_backup(from, view) else {
            return ignore(from, Reason::OtherView, out);
        };
        match *answer {
            Message::SyncProgress { received, .. } => primary.on_progress(received, &self.config, out),
            Message::Executed { through, .. } => primary.on_executed(through, &self.config, out),
            Message::Synchronised { .. } if !primary.is_ready() => {
                primary.on_synchronised(&self.config, out);
                self.acknowledge(out);
            }
            _ => ignore(from, Reason::OtherStage, out),
        }
    }

    /// A primary forwards commands.
    pub(super) fn on_forward(
        &mut self,
        from: NodeId,
        number: ViewNumber,
        first: Slot,
        commands: &[Command<Op>],
        out: &mut Outbox<Node>,
    ) {
        match (&self.view, &mut self.status) {
            (Some(view), Status::Backup(backup)) if view.number == number && view.primary.node == from => {
                backup.on_forward(view, first, commands, &self.config, out);
            }
            _ => self.refuse_peer(from, number, out),
        }
    }

    /// The peer is not the backup of this server's view, and may know a later one. Any other refusal was delayed. It may have been sent to
    /// an earlier incarnation of this server that knew a later view than the peer.
    pub(super) fn on_refused(
        &mut self,
        from: NodeId,
        refused: ViewNumber,
        newest: Option<View>,
        out: &mut Outbox<Node>,
    ) {
        if !self.config.servers.contains(&from) {
            return ignore(from, Reason::Stranger, out);
        }
        if self.status.primary_with_backup(from, refused).is_none() {
            return ignore(from, Reason::OtherView, out);
        }

        if let Some(view) = newest {
            self.enter(view, out);
        }
    }

    pub(super) fn refuse_peer(&self, to: NodeId, view: ViewNumber, out: &mut Outbox<Node>) {
        out.send(to, Message::Refused { view, newest: self.view.clone() });
    }
}
