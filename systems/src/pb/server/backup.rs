//! A server as a synchronised backup: executes what its primary forwards, in the primary's order.

use replication::replica::Outbox;
use replication::service::Machine;
use replication::service::kv::{KeyValue, Op};

use crate::pb::message::{Command, Message};
use crate::pb::server::execution::{Position, execute};
use crate::pb::view::{Role, View};
use crate::pb::{Config, Node, rules};
use crate::slot::Slot;

/// The data of a synchronised backup.
#[derive(Debug, Clone)]
pub(super) struct Backup {
    pub(super) machine: Machine<KeyValue>,
    /// The last position of the view that was executed.
    executed: Slot,
}

impl Backup {
    /// A backup with the state that its primary had before the first operation of the view.
    pub(super) fn new(machine: Machine<KeyValue>) -> Self {
        Self { machine, executed: Slot::ZERO }
    }

    /// Executes the next commands in order, and confirms how far it is. Skips commands that were executed before, and drops commands after
    /// a gap; the primary sends them again when it sees the answer.
    pub(super) fn on_forward(
        &mut self,
        view: &View,
        first: Slot,
        commands: &[Command<Op>],
        config: &Config,
        out: &mut Outbox<Node>,
    ) {
        for (offset, command) in commands.iter().enumerate() {
            let sequence = first.plus(offset);
            if rules::is_next(sequence, self.executed, config) {
                let position = Position { view: view.number, sequence, role: Role::Backup };
                execute(&mut self.machine, command, position, config, out);
                self.executed = self.executed.max(sequence);
            }
        }
        let answer = Message::Executed { view: view.number, through: self.executed };
        out.send(view.primary.node, answer);
    }
}
