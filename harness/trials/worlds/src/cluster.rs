//! What both worlds do in the same way when the nemesis applies, checks and ends a fault.
//!
//! Faults overlap: a link stays cut, and a node stays down or paused, as long as at least one active fault demands it.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::{ClusterObserver, Health};
use nemesis::NodeState;
use nemesis::{
    Action, Cluster, ClusterState, Disturbance, Failure, FaultId, Limit, Limits, Link, Loss, Shift,
    Verification,
};
use replication::NodeId;

use crate::active_faults::{ActiveFaults, LinkState};
use crate::member_changes::MemberChanges;
use crate::trigger_watch::TriggerWatch;

/// What the active faults demand of the cluster.
#[derive(Debug, Default)]
pub(crate) struct DesiredState {
    pub(crate) faults: ActiveFaults,
    pub(crate) members: MemberChanges,
    /// The events for which faults wait.
    pub(crate) watch: TriggerWatch,
}

/// The means to change nodes and links. A new kind of fault needs one method here, and so one place in each world. The error of a
/// check says what was seen instead.
pub(crate) trait Machine: Cluster {
    /// Names of the message kinds that faults can select.
    fn kinds(&self) -> &'static [&'static str];

    fn demands(&mut self) -> &mut DesiredState;
    /// The clock by which faults are timed.
    fn time(&self) -> Duration;
    /// Nodes that have not been killed.
    fn running(&self) -> BTreeSet<NodeId>;
    /// The observer, after it has read everything that the nodes reported.
    fn observer(&mut self) -> &dyn ClusterObserver;
    /// Whether an administrator can ask the group to change its members.
    fn has_administrator(&self) -> bool;

    fn set_node(&mut self, node: NodeId, wanted: NodeState) -> io::Result<()>;
    /// Asks a node to shut down.
    fn stop(&mut self, node: NodeId) -> io::Result<()>;
    fn set_link(&mut self, link: Link, wanted: LinkState) -> io::Result<()>;
    fn disturb(&mut self, id: FaultId, disturbance: &Disturbance) -> io::Result<()>;
    fn end_disturbance(&mut self, id: FaultId, disturbance: &Disturbance) -> io::Result<()>;
    fn ask_for_members(&mut self, members: &BTreeSet<NodeId>);

    /// These nodes lose power at once, and with it their unsynced data.
    fn lose_power(&mut self, id: FaultId, nodes: &BTreeSet<NodeId>, loss: Loss) -> io::Result<()>;
    /// Replaces the active failures of a node's disk.
    fn set_disk_failures(&mut self, node: NodeId, failures: Vec<Failure>) -> io::Result<()>;

    /// Sets the clock of a node, which only it reads.
    fn set_clock(&mut self, node: NodeId, shift: Shift) -> io::Result<()>;

    /// Sets the resource limits of a node.
    fn set_limits(&mut self, node: NodeId, limits: Limits) -> io::Result<()>;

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
    /// Checks whether the processes of a node have this limit.
    fn check_limit(&mut self, node: NodeId, limit: Limit) -> Result<(), String>;
}

/// The current primaries, members and expendable nodes.
pub(crate) fn standing<M: Machine>(machine: &mut M) -> ClusterState {
    let running = machine.running();
    let now = machine.time();
    let roster = machine.roster().clone();
    let faults = &machine.demands().faults;
    let sound = running.iter().copied().filter(|node| faults.is_sound(*node, now, roster.clients)).collect();
    let health = Health { running, sound };
    let kinds = machine.kinds().to_vec();
    let state = ClusterState { kinds, ..machine.observer().standing(&health) };
    if !machine.has_administrator() {
        return state;
    }
    machine.demands().members.apply_to(state, &roster, &health.sound)
}

/// Applies `action` as fault `id`.
pub(crate) fn inject(machine: &mut impl Machine, id: FaultId, action: &Action) -> io::Result<()> {
    let now = machine.time();
    let demands = machine.demands();
    demands.faults.add(id, action);
    demands.members.add(now, id, action);
    match action {
        Action::Stop(nodes) => return nodes.iter().try_for_each(|&node| machine.stop(node)),
        Action::Disturb(disturbance) => machine.disturb(id, disturbance)?,
        Action::LosePower { nodes, loss } => machine.lose_power(id, nodes, *loss)?,
        Action::Cut(_)
        | Action::Pause(_)
        | Action::Freeze { .. }
        | Action::Kill(_)
        | Action::FailDisk { .. }
        | Action::SetClock { .. }
        | Action::Limit { .. }
        | Action::Change(_) => {}
    }
    apply(machine, action)
}

/// Whether `action` is a failure of disks that can pass, and one of their nodes has outlived it.
pub(crate) fn can_repair(machine: &impl Machine, action: &Action) -> bool {
    let Action::FailDisk { nodes, failure } = action else { return false };
    let can_pass = matches!(failure, Failure::FailedSync | Failure::Full | Failure::ReadOnly);
    can_pass && !nodes.is_disjoint(&machine.running())
}

/// Makes the disks of fault `id` work again. A node that has ended stays down until the fault is healed.
pub(crate) fn repair<M: Machine>(machine: &mut M, id: FaultId, action: &Action) -> io::Result<()> {
    let Action::FailDisk { nodes, .. } = action else { return Ok(()) };
    machine.demands().faults.repair(id);
    set(machine, nodes, ActiveFaults::disk_failures, M::set_disk_failures)
}

/// Ends fault `id`.
pub(crate) fn heal(machine: &mut impl Machine, id: FaultId, action: &Action) -> io::Result<()> {
    let now = machine.time();
    let demands = machine.demands();
    demands.faults.remove(now, id);
    demands.members.remove(now, id);
    match action {
        // A node may still be shutting down.
        Action::Stop(nodes) => set(machine, nodes, |_, _| NodeState::Down, Machine::set_node)?,
        Action::Limit { nodes, limit } if limit.needs_new_start() => {
            set(machine, nodes, |_, _| NodeState::Down, Machine::set_node)?;
        }
        Action::Disturb(disturbance) => machine.end_disturbance(id, disturbance)?,
        Action::FailDisk { nodes, failure } if failure.ends_programs() => {
            machine.lose_power(id, nodes, Loss::Whole)?
        }
        Action::Cut(_)
        | Action::Pause(_)
        | Action::Freeze { .. }
        | Action::Kill(_)
        | Action::LosePower { .. }
        | Action::FailDisk { .. }
        | Action::SetClock { .. }
        | Action::Limit { .. }
        | Action::Change(_) => {}
    }
    apply(machine, action)
}

/// Puts every node and link that `action` affects into the state that the active faults demand.
fn apply<M: Machine>(machine: &mut M, action: &Action) -> io::Result<()> {
    let set_nodes = |machine, nodes| set(machine, nodes, ActiveFaults::node_state, M::set_node);
    match action {
        Action::Pause(nodes)
        | Action::Kill(nodes)
        | Action::Stop(nodes)
        | Action::LosePower { nodes, .. } => set_nodes(machine, nodes),
        Action::Cut(links) => set(machine, links, ActiveFaults::link_state, M::set_link),
        Action::Freeze { nodes, links } => {
            set(machine, links, ActiveFaults::link_state, M::set_link)?;
            set_nodes(machine, nodes)
        }
        Action::FailDisk { nodes, .. } => {
            set(machine, nodes, ActiveFaults::disk_failures, M::set_disk_failures)?;
            set_nodes(machine, nodes)
        }
        Action::Limit { nodes, .. } => {
            set(machine, nodes, ActiveFaults::limits, M::set_limits)?;
            set_nodes(machine, nodes)
        }
        Action::SetClock { nodes, .. } => set(machine, nodes, ActiveFaults::clock, M::set_clock),
        Action::Disturb(_) => Ok(()),
        Action::Change(_) => {
            let roster = machine.roster().clone();
            let members = machine.demands().members.goal(&roster);
            machine.ask_for_members(&members);
            Ok(())
        }
    }
}

/// Gives each of some nodes or links the state that is `demanded` of it.
fn set<M: Machine, Part: Copy, State>(
    machine: &mut M,
    parts: &BTreeSet<Part>,
    demanded: fn(&ActiveFaults, Part) -> State,
    change: fn(&mut M, Part, State) -> io::Result<()>,
) -> io::Result<()> {
    parts.iter().try_for_each(|&part| {
        let state = demanded(&machine.demands().faults, part);
        change(machine, part, state)
    })
}

/// Checks whether fault `id` is in effect.
pub(crate) fn verify(machine: &mut impl Machine, id: FaultId, action: &Action) -> Verification {
    let checked = match action {
        Action::Cut(links) => each(links, |link| machine.check_cut(link)),
        Action::Pause(nodes) => each(nodes, |node| check_node(machine, node, NodeState::Paused)),
        Action::Freeze { nodes, links } => {
            let paused = each(nodes, |node| check_node(machine, node, NodeState::Paused));
            paused.and(each(links, |link| machine.check_cut(link)))
        }
        Action::Limit { nodes, limit } => each(nodes, |node| machine.check_limit(node, *limit)),
        Action::Kill(nodes) => each(nodes, |node| check_node(machine, node, NodeState::Down)),
        Action::LosePower { nodes, .. } => {
            each(nodes, |node| check_node(machine, node, NodeState::Down).and(machine.check_lost(node)))
        }
        Action::FailDisk { nodes, failure } => each(nodes, |node| machine.check_disk(node, *failure)),
        Action::SetClock { nodes, .. } => each(nodes, |node| machine.check_clock(node)),
        Action::Disturb(disturbance) => machine.check_disturbed(id, disturbance),
        // A node may take longer to end than the fault lasts.
        Action::Stop(nodes) => {
            let late = |node| format!("{node} did not end in time after SIGTERM, and was killed");
            let late = nodes.intersection(&machine.running()).next().copied().map(late);
            return late.map_or(Verification::Holds, Verification::NotYet);
        }
        Action::Change(_) => {
            let now = machine.time();
            let group = machine.observer().group().unwrap_or_default();
            return machine.demands().members.check(now, id, &group);
        }
    };
    checked.map_or_else(Verification::DoesNot, |()| Verification::Holds)
}

/// Checks all of some nodes or links. The error is that of the first.
fn each<Part: Copy>(
    parts: &BTreeSet<Part>,
    check: impl FnMut(Part) -> Result<(), String>,
) -> Result<(), String> {
    let checks: Vec<Result<(), String>> = parts.iter().copied().map(check).collect();
    checks.into_iter().collect()
}

fn check_node(machine: &mut impl Machine, node: NodeId, wanted: NodeState) -> Result<(), String> {
    let state = machine.settled(node, wanted)?;
    // A node that another fault has killed does not run either.
    let holds = state == wanted || state == NodeState::Down;
    if holds { Ok(()) } else { Err(format!("{node} was {state} instead of {wanted}")) }
}
