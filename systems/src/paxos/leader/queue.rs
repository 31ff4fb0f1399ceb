//! Clients' commands that wait for a slot, in order. Number and size are limited.

use std::collections::VecDeque;

use replication::group::Command;
use replication::service::kv::Op;

use crate::paxos::{QUEUE_BYTES_MAX, QUEUE_OPS_MAX};

/// The waiting commands.
#[derive(Debug, Clone, Default)]
pub(super) struct Queue {
    commands: VecDeque<Command<Op>>,
    bytes: usize,
}

impl Queue {
    /// Adds `command`, unless the limit is reached; then it is returned.
    pub(super) fn push(&mut self, command: Command<Op>) -> Result<(), Command<Op>> {
        let bytes = self.bytes + command.op.bytes();
        if QUEUE_OPS_MAX <= self.commands.len() || QUEUE_BYTES_MAX < bytes {
            return Err(command);
        }
        self.bytes = bytes;
        self.commands.push_back(command);
        Ok(())
    }

    pub(super) fn pop(&mut self) -> Option<Command<Op>> {
        let command = self.commands.pop_front()?;
        self.bytes -= command.op.bytes();
        Some(command)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.commands.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Command<Op>> {
        self.commands.iter()
    }
}
