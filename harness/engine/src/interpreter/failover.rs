//! What clients do around a failover, so that they ask the right nodes at the right time.

use contract::client::node_of;
use histories::{Completion, Function, Invocation, Outcome, Process};
use replication::NodeId;
use serde_json::Value;

use super::{Interpreter, server_of};
use crate::generator::Op;
use crate::runner::progress::Phase;

/// Clients wait for a new primary for at most this multiple of the time in which the system claims to notice a silent node.
const STANDBY_DETECTORS: u32 = 3;

impl Interpreter<'_> {
    /// Whether `process` holds back its next operation until there is a new primary. Every fourth client does, and under `churn` all do.
    /// Otherwise all of them would wait for a timeout at the old primary, and nobody would ask the new one while it is still catching up.
    pub(super) fn awaits_failover(&mut self, process: Process) -> bool {
        let since = self.faults.primary().and_then(|primary| primary.failing_over_since());
        let is_failing_over =
            since.is_some_and(|since| self.since(since) < STANDBY_DETECTORS * self.test.system.detector());
        let now = self.now();
        match &mut self.around_failovers {
            Some(load) if is_failing_over => {
                load.note_failover(now);
                true
            }
            Some(load) => load.waits_after_election(now),
            None => is_failing_over && self.processes.client_index(process) % 4 == 1,
        }
    }

    pub(super) fn returns_to_its_node(&mut self, process: Process) -> bool {
        let client_index = self.processes.client_index(process);
        let now = self.now();
        let active_faults = self.faults.active_count();
        !self.lock_holders.contains(&process)
            && self
                .displaced
                .as_mut()
                .is_some_and(|displaced| displaced.returns(client_index, now, active_faults))
    }

    /// After a change of primary: the first read of the client that replaces `process`.
    pub(super) fn read_by_new_client(&mut self, process: Process) -> Option<Invocation> {
        let client_index = self.processes.client_index(process);
        if !self.primaries.as_mut()?.replaces(client_index) {
            return None;
        }
        let key = self.last_written.as_ref().or_else(|| self.touched.recent(client_index))?.clone();
        self.context.world.retire(process);
        // Its successor talks to the next node. If it stayed there, some node might never be asked again.
        self.note_move(process);
        let op = Op { f: Function::Read, key, value: Value::Null };
        Some(op.by(self.processes.replace(process)))
    }

    /// After the first `write` of a new primary: a read of its key from the old one, by a client that replaces the writer.
    pub(super) fn read_from_deposed_primary(
        &mut self,
        write: &Invocation,
        completion: &Completion,
    ) -> Option<Invocation> {
        let has_written = write.f != Function::Read && matches!(completion.outcome, Outcome::Ok(_));
        let chooses_nodes = self.displaced.is_some();
        if !has_written || !chooses_nodes || self.phase != Phase::Load {
            return None;
        }
        let server = server_of(completion);
        let primaries = self.primaries.as_mut()?;
        let is_primary_known = self.faults.primary().is_none_or(|primary| primary.latest().is_some());
        let deposed = match &mut self.around_failovers {
            Some(load) if !is_primary_known => load.take_deposed(server)?,
            Some(_) | None => primaries.take_deposed(server)?,
        };
        let reader = self.move_to(write.process, deposed)?;
        Some(Op { f: Function::Read, key: write.key.clone(), value: Value::Null }.by(reader))
    }

    /// Replaces the free `process` by a successor that talks to `node`, and is the next to get an operation.
    pub(super) fn move_to(&mut self, process: Process, node: NodeId) -> Option<Process> {
        let nodes = self.test.roster().replicas;
        let asks_node = |successor: &Process| node_of(&nodes, self.processes.size(), *successor) == node;
        let successor = self.processes.successors(process).take(nodes.len()).find(asks_node)?;
        self.context.world.retire(process);
        self.note_move(process);
        self.processes.replace_with(process, successor);
        Some(successor)
    }
}
