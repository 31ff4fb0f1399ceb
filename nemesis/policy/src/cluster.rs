//! The interface through which the nemesis acts on a world.

use std::io;
use std::time::Duration;

use replication::NodeId;

use crate::FileSystem;
use crate::action::Action;
use crate::cluster_state::ClusterState;
use crate::damage::Damage;
use crate::episode::FaultId;
use crate::fault::StalledThread;
use crate::link::Link;
use crate::roster::Roster;
use crate::runbook::UnfinishedTask;
use crate::trigger::{Occurrence, Trigger};

/// Whether a fault is really in effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verification {
    Holds,
    /// It is not in effect; the text says what was seen instead.
    DoesNot(String),
    /// The system was asked to change and has not done so yet; the text says why that is fine.
    NotYet(String),
}

/// What the operator has achieved.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OperatorNews {
    /// Each of its faults has one outcome, which may come after the end of the fault. An error says why it was not completed.
    pub outcomes: Vec<(FaultId, Result<(), String>)>,
    /// The members that clients may use, if they have changed.
    pub in_service: Option<Vec<NodeId>>,
    /// The oldest task in progress. `None` if there is nothing left to do.
    pub unfinished: Option<UnfinishedTask>,
}

/// A cluster into which faults can be injected. Faults may overlap: a link stays cut and a node stays down until the last fault that
/// demands it has ended.
pub trait Cluster {
    /// The nodes of the run.
    fn roster(&self) -> &Roster;

    /// The roles of the nodes now.
    fn cluster_state(&mut self) -> ClusterState;

    /// Does `action`, as fault `id`.
    fn inject(&mut self, id: FaultId, action: &Action) -> io::Result<()>;

    /// Checks whether fault `id` is really in effect.
    fn verify(&mut self, id: FaultId, action: &Action) -> Verification;

    /// Whether nodes have sent each other datagrams. Only then can their programs see a message twice, or out of order on one link.
    fn uses_datagrams(&self) -> bool {
        false
    }

    /// Whether nodes open a connection to each other for every few messages. A held connection then delays no later message.
    fn dials_per_request(&self) -> bool {
        false
    }

    /// How many packets the system has sent over `link`, whether or not they arrived. Probes are left out. It may count only while a
    /// fault affects the link. `None` if this world cannot tell.
    fn packets_sent(&self, link: Link) -> Option<u64> {
        let _ = link;
        None
    }

    /// A number that grows whenever a slow or stalled disk delays a sync of a program on `node`. `None` if this world cannot tell.
    fn delayed_syncs(&self, node: NodeId) -> Option<u64> {
        let _ = node;
        None
    }

    /// Replaces the triggers whose events are reported. Each event also wakes the thread that waits for the world.
    fn watch(&mut self, triggers: Vec<Trigger>) {
        let _ = triggers;
    }

    /// The watched events that have happened since the last call.
    fn occurrences(&mut self) -> Vec<Occurrence> {
        Vec::new()
    }

    /// What has happened to the files of nodes since the last call. A world whose disks hold no files reports nothing.
    fn take_damage(&mut self) -> Damage {
        Damage::default()
    }

    /// Whether `action` is a failure of disks that can pass while a program goes on using one of them.
    fn can_repair(&self, action: &Action) -> bool {
        let _ = action;
        false
    }

    /// Makes those disks work again. Their nodes still lose power when the fault is healed.
    fn repair(&mut self, id: FaultId, action: &Action) -> io::Result<()> {
        let _ = (id, action);
        Ok(())
    }

    /// Lets the operator of a system with a runbook take its next steps. Call it often. Returns what has happened since the last call.
    fn operate(&mut self) -> io::Result<OperatorNews> {
        Ok(OperatorNews::default())
    }

    /// The running nodes with a program in which a thread can be stalled.
    fn nodes_to_stall(&mut self) -> io::Result<Vec<NodeId>> {
        Ok(Vec::new())
    }

    /// The thread that the active fault `id` has stalled, if it has.
    fn stalled_thread(&mut self, id: FaultId, action: &Action) -> Option<StalledThread> {
        let _ = (id, action);
        None
    }

    /// The time until each timer of the programs fires. Empty if this world cannot tell.
    fn timers(&self) -> Vec<Duration> {
        Vec::new()
    }

    /// Sets the file system whose power losses the disks imitate. Everything on them must be durable.
    fn set_file_system(&mut self, file_system: FileSystem) {
        let _ = file_system;
    }

    /// Undoes fault `id`.
    fn heal(&mut self, id: FaultId, action: &Action) -> io::Result<()>;
}
