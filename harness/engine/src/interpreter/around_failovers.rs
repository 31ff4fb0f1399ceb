//! What clients do under `churn`, whose load is [`Pacing::AroundFailovers`].
//!
//! While the primary is being replaced, the clients wait, so that logs stay as the partition has left them. After half of the partitions,
//! each client first sends one operation to the removed primary. Those writes stay in a log that no majority has.

use std::collections::BTreeSet;
use std::time::Duration;

use contract::client::node_of;
use histories::Process;
use nemesis_policy::Pacing;
use record::fault::FaultRecord;
use replication_core::NodeId;

use super::Interpreter;
use crate::Case;

/// A client that is still busy so long after a partition sends nothing to the removed primary.
const BURST_TIME_MAX: Duration = Duration::from_millis(200);

#[derive(Debug, Default)]
pub(super) struct AroundFailovers {
    /// The node that has acknowledged the latest write.
    last_server: Option<NodeId>,
    /// `None` before the first partition.
    turn: Option<Turn>,
}

/// The time since the latest partition.
#[derive(Debug)]
struct Turn {
    fault: u64,
    began: Duration,
    /// The removed node that is taken to have been the primary.
    deposed: NodeId,
    /// The indexes of the clients that have yet to send their operation to that node.
    senders: BTreeSet<u64>,
    /// Whether that node was asked for a write that it has missed.
    was_asked: bool,
}

impl AroundFailovers {
    pub(super) fn if_needed(case: &Case) -> Option<Self> {
        (case.choices().load == Pacing::AroundFailovers).then(Self::default)
    }

    pub(super) const fn note_server(&mut self, node: NodeId) {
        self.last_server = Some(node);
    }

    /// A removed node to ask, now that `server` has acknowledged a write. There is one for each partition.
    pub(super) fn take_deposed(&mut self, server: Option<NodeId>) -> Option<NodeId> {
        let turn = self.turn.as_mut()?;
        if turn.was_asked || server == Some(turn.deposed) {
            return None;
        }
        turn.was_asked = true;
        Some(turn.deposed)
    }

    fn note_cut(&mut self, cut: &FaultRecord, primary: Option<NodeId>, clients: u64) {
        let Some(&first) = cut.nodes.first() else { return };
        if self.turn.as_ref().is_some_and(|turn| turn.fault == cut.id) {
            return;
        }
        let began = Duration::from_nanos(cut.begin_ns);
        let deposed = primary.or(self.last_server).filter(|node| cut.nodes.contains(node));
        let has_lost_primary = deposed.is_some() || primary.is_none();
        // The time decides, because the number of a fault changes when its schedule is shrunk.
        let has_burst = has_lost_primary && began.as_millis().is_multiple_of(2);
        let senders = if has_burst { (0..clients).collect() } else { BTreeSet::new() };
        self.turn =
            Some(Turn { fault: cut.id, began, deposed: deposed.unwrap_or(first), senders, was_asked: false });
    }
}

impl Interpreter<'_> {
    pub(super) fn follow_cuts(&mut self) {
        let primary = self.faults.primary().and_then(|primary| primary.latest());
        if let Some(load) = &mut self.around_failovers
            && let Some(cut) = self.faults.latest_cut()
        {
            load.note_cut(cut, primary, self.processes.size());
        }
    }

    /// If `process` has to send an operation to the removed primary now: the process that does so, which may be its successor.
    pub(super) fn sender_to_deposed(&mut self, process: Process) -> Option<Process> {
        let now = self.now();
        let turn = self.around_failovers.as_mut()?.turn.as_mut()?;
        let is_due = turn.senders.remove(&self.processes.client_index(process));
        if !is_due || turn.began + BURST_TIME_MAX < now {
            return None;
        }
        let deposed = turn.deposed;
        let nodes = self.test.roster().replicas;
        let chooses_nodes = self.displaced.is_some() && !self.lock_holders.contains(&process);
        if !chooses_nodes || node_of(&nodes, self.processes.size(), process) == deposed {
            return Some(process);
        }
        self.move_to(process, deposed)
    }
}
