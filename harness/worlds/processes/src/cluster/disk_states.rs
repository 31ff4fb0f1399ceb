//! What power losses have done to the disks of processes, and the states from which the nodes had to recover.

use std::collections::VecDeque;

use disks::{PowerCut, Volume};
use nemesis::lab::Evidence;
use nemesis_policy::{Damage, FaultId, NodeLoss};
use replication::NodeId;

/// Beyond these limits the oldest states are dropped. States share their unchanged pages, so they usually need far less memory.
const STATES_MAX: usize = 256;
const STATES_BYTES_MAX: u64 = 2 << 30;

/// The disk of a node when it started after a power loss.
#[derive(Debug, Clone)]
pub struct DiskState {
    pub fault: FaultId,
    pub node: NodeId,
    pub volume: Volume,
}

/// The power losses of a run.
#[derive(Debug, Default)]
pub struct DiskStates {
    /// What the nemesis has not been told yet.
    damage: Damage,
    /// The losses whose nodes have not been started since.
    unrecovered: Vec<(FaultId, NodeId)>,
    states: VecDeque<DiskState>,
}

impl DiskStates {
    pub fn note_loss(&mut self, fault: FaultId, node: NodeId, PowerCut { evidence, loss }: PowerCut) {
        if evidence == Evidence::Missing {
            self.damage.seen_instead = Some(format!("the disk of {node} kept a file that was not synced"));
        }
        self.damage.losses.push(NodeLoss { node, loss, before_recovery: None });
        self.unrecovered.push((fault, node));
    }

    /// Records whether a rollback, a truncation or bit rot that has just ended did what it should.
    pub fn note_rollback(&mut self, node: NodeId, evidence: Evidence) {
        if evidence == Evidence::Missing {
            self.damage.seen_instead =
                Some(format!("the disk of {node} was not rolled back, truncated or corrupted"));
        }
    }

    /// `node` is about to start with this `volume`.
    pub fn note_start(&mut self, node: NodeId, volume: impl Fn() -> Option<Volume>) {
        for (fault, _) in self.unrecovered.extract_if(.., |(_, down)| *down == node) {
            self.states.extend(volume().map(|volume| DiskState { fault, node, volume }));
        }
        let mut bytes: u64 = self.states.iter().map(|state| state.volume.used_bytes()).sum();
        while STATES_MAX < self.states.len() || STATES_BYTES_MAX < bytes {
            bytes -= self.states.pop_front().map_or(bytes, |oldest| oldest.volume.used_bytes());
        }
    }

    pub fn take_damage(&mut self) -> Damage {
        std::mem::take(&mut self.damage)
    }

    /// Oldest first.
    pub fn all(&self) -> Vec<DiskState> {
        self.states.iter().cloned().collect()
    }
}
