//! Executes a command at its position. Nothing else changes a server's store.

use replication::replica::Outbox;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::service::{Applied, Machine};

use crate::pb::event::Event;
use crate::pb::message::Command;
use crate::pb::view::{Role, ViewNumber};
use crate::pb::{Config, Node, rules};
use crate::slot::Slot;

/// The position of a command, and the role in which it is executed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Position {
    pub(super) view: ViewNumber,
    pub(super) sequence: Slot,
    pub(super) role: Role,
}

/// Executes `command`, unless it was executed before.
pub(super) fn execute(
    machine: &mut Machine<KeyValue>,
    command: &Command<Op>,
    position: Position,
    config: &Config,
    out: &mut Outbox<Node>,
) -> Applied<Answer> {
    let Command { client, number: request, .. } = *command;
    let applied = rules::apply(machine, command, position.role, config);
    let Position { view, sequence, role } = position;
    let outcome = applied.outcome();
    let digest = machine.digest();
    out.observe(Event::Executed { view, sequence, role, client, request, outcome, digest });
    applied
}
