//! What a world provides so that faults can be applied to it. Every [`Machine`] is a [`Cluster`](crate::Cluster).

mod active_faults;
mod cluster;
mod member_changes;
mod operator;
mod trigger_watch;

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use replication::NodeId;

use self::member_changes::MemberChanges;
use self::operator::Operator;
use crate::observer::ClusterObserver;
use crate::runbook::{Member, Order, TaskReport, Version};
use crate::{
    Crashes, Damage, Disturbance, Failure, FaultId, FileSystem, Limit, Limits, Link, Loss, NodeState, Roster,
    Shift, Site, StalledThread,
};

pub use active_faults::{ActiveFaults, LinkState};
pub use trigger_watch::TriggerWatch;

/// What the active faults demand of the cluster.
#[derive(Debug, Default)]
pub struct DesiredState {
    pub faults: ActiveFaults,
    members: MemberChanges,
    /// `None` unless the nodes can perform tasks.
    operator: Option<Operator>,
    /// The events for which faults wait.
    pub watch: TriggerWatch,
}

impl DesiredState {
    /// That of a cluster of processes before its first fault.
    pub fn of(roster: &Roster) -> Self {
        let mut state = Self::default();
        if roster.runbook.has_tasks() {
            state.operator = Some(Operator::new(roster.clone()));
            state.faults.absent.extend(&roster.reserve);
        }
        state
    }
}

/// The means to change nodes and links. A new kind of fault needs one method here, and so one place in each world. The error of a
/// check says what was seen instead.
pub trait Machine {
    /// The nodes of the run.
    fn nodes(&self) -> &Roster;
    /// Names of the message kinds that faults can select.
    fn kinds(&self) -> &'static [&'static str];

    fn desired_state(&mut self) -> &mut DesiredState;
    /// The clock by which faults are timed.
    fn time(&self) -> Duration;
    /// Nodes that have not been killed.
    fn running(&self) -> BTreeSet<NodeId>;
    /// The observer, after it has read everything that the nodes reported.
    fn observer(&mut self) -> &dyn ClusterObserver;

    fn set_node(&mut self, node: NodeId, wanted: NodeState) -> io::Result<()>;
    /// Asks a node to shut down.
    fn stop(&mut self, node: NodeId) -> io::Result<()>;
    fn set_link(&mut self, link: Link, wanted: LinkState) -> io::Result<()>;
    fn disturb(&mut self, id: FaultId, disturbance: &Disturbance) -> io::Result<()>;
    fn end_disturbance(&mut self, id: FaultId, disturbance: &Disturbance) -> io::Result<()>;

    /// These nodes lose power at once, and with it their unsynced data.
    fn lose_power(&mut self, id: FaultId, nodes: &BTreeSet<NodeId>, loss: Loss) -> io::Result<()>;
    /// Replaces the active failures of a node's disk.
    fn set_disk_failures(&mut self, node: NodeId, failures: Vec<Failure>) -> io::Result<()>;

    /// Sets the clock of a node, which only it reads.
    fn set_clock(&mut self, node: NodeId, shift: Shift) -> io::Result<()>;

    /// The state of a node, once it had time to reach `wanted`.
    fn settled(&mut self, node: NodeId, wanted: NodeState) -> Result<NodeState, String>;
    /// Tests with a message whether `link` is cut.
    fn check_cut(&mut self, link: Link) -> Result<(), String>;
    fn check_disturbed(&mut self, id: FaultId, disturbance: &Disturbance) -> Result<(), String>;
    /// Checks that a node has no power.
    fn check_lost(&mut self, node: NodeId) -> Result<(), String>;
    /// Tests whether the disk of a node fails like this.
    fn check_disk(&mut self, node: NodeId, failure: Failure) -> Result<(), String>;
    /// Lets a program read the clock of a node.
    fn check_clock(&mut self, node: NodeId) -> Result<(), String>;

    /// See [`Cluster::packets_sent`](crate::Cluster::packets_sent).
    fn packet_count(&self, link: Link) -> Option<u64>;

    /// See [`Cluster::delayed_syncs`](crate::Cluster::delayed_syncs).
    fn delayed_sync_count(&self, _node: NodeId) -> Option<u64> {
        None
    }

    /// The means to change the members, if the system has an administrator.
    fn membership(&mut self) -> Option<&mut dyn Membership> {
        None
    }

    /// The means to operate an external system, if its nodes are processes.
    fn supervisors(&mut self) -> Option<&mut dyn Supervisors> {
        None
    }

    /// The means to limit the resources of nodes, if this world has them.
    fn resources(&mut self) -> Option<&mut dyn Resources> {
        None
    }

    /// The means to stall threads, if this world has them.
    fn threads(&mut self) -> Option<&mut dyn Threads> {
        None
    }

    /// The replicas, except those that have crashed permanently, or have ended because of their disks.
    fn surviving_replicas(&mut self) -> Vec<NodeId> {
        let running = self.running();
        let roster = self.nodes();
        let mut replicas = roster.replicas.clone();
        replicas.retain(|node| running.contains(node) || roster.crashes_of(*node) != Crashes::Permanent);
        let faults = &self.desired_state().faults;
        replicas.retain(|node| running.contains(node) || !faults.may_lack_disk(*node));
        replicas
    }

    /// Whether the failure of a disk can end while a program goes on using it.
    fn has_repairable_disks(&self) -> bool {
        false
    }

    /// See [`Cluster::uses_datagrams`](crate::Cluster::uses_datagrams).
    fn has_sent_datagrams(&self) -> bool {
        false
    }

    /// See [`Cluster::dials_per_request`](crate::Cluster::dials_per_request).
    fn has_dialled_per_request(&self) -> bool {
        false
    }

    /// See [`Cluster::take_damage`](crate::Cluster::take_damage).
    fn take_disk_damage(&mut self) -> Damage {
        Damage::default()
    }

    /// See [`Cluster::timers`](crate::Cluster::timers).
    fn pending_timers(&self) -> Vec<Duration> {
        Vec::new()
    }

    /// See [`Cluster::set_file_system`](crate::Cluster::set_file_system).
    fn configure_disks(&mut self, _file_system: FileSystem) {}

    /// Called after the triggers of [`DesiredState::watch`] have changed.
    fn on_new_triggers(&mut self) {}

    /// Called before the nemesis takes the watched events that have happened.
    fn on_events_taken(&mut self) {}
}

/// Changes the members of a group.
pub trait Membership {
    /// Asks for `members`, until the group has them or others are asked for.
    fn ask_for_members(&mut self, members: &BTreeSet<NodeId>);
}

/// Reaches the supervisors of an external system.
pub trait Supervisors {
    /// Passes `order` to `node`, which need not be running.
    fn order(&mut self, node: NodeId, order: &Order) -> io::Result<()>;
    /// What the nodes have reported since the last call.
    fn take_reports(&mut self) -> Vec<TaskReport>;
    /// Gives `node`, which is down, the root directory of `version`, if it has an image.
    fn install(&mut self, node: NodeId, version: Version) -> io::Result<()>;
    /// Empties the writable layer of `node`, which is down, if it has an image.
    fn renew(&mut self, node: NodeId) -> io::Result<()>;
    /// Gives `node`, which is down, another address, and makes its names resolve to that one.
    fn change_address(&mut self, node: NodeId) -> io::Result<()>;
    /// Makes the name of each of the `members` resolve to its host.
    fn set_names(&mut self, members: &[Member]) -> io::Result<()>;
}

/// Limits the CPU, the memory and the file descriptors of nodes.
pub trait Resources {
    fn set_limits(&mut self, node: NodeId, limits: Limits) -> io::Result<()>;
    /// Checks whether the processes of a node have this limit.
    fn check_limit(&mut self, node: NodeId, limit: Limit) -> Result<(), String>;
}

/// Stalls single threads of nodes.
pub trait Threads {
    /// Whether `node` runs a program in which a thread can be stalled.
    fn can_stall(&mut self, node: NodeId) -> io::Result<bool>;
    /// See [`Action::Stall`](crate::Action::Stall).
    fn request_stall(&mut self, id: FaultId, node: NodeId, site: Option<Site>, seed: u64);
    fn has_stalled(&self, id: FaultId, node: NodeId) -> bool;
    fn stalled_thread(&self, id: FaultId, node: NodeId) -> Option<StalledThread>;
    fn end_stall(&mut self, id: FaultId, node: NodeId);
}
