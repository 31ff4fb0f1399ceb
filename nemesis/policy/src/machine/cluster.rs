//! How faults are applied, checked and ended, in every world.
//!
//! Faults overlap: a link stays cut, and a node stays down or paused, as long as at least one active fault demands it.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use replication::NodeId;

use super::operator::{Instruction, Situation};
use super::{ActiveFaults, Machine, Resources, Supervisors, Threads};
use crate::observer::Health;
use crate::{
    Action, ClusterState, Damage, Failure, FaultId, FileSystem, Link, Loss, NodeState, Occurrence,
    OperatorNews, Roster, StalledThread, Trigger, Verification,
};

impl<M: Machine> crate::Cluster for M {
    fn roster(&self) -> &Roster {
        self.nodes()
    }

    fn cluster_state(&mut self) -> ClusterState {
        cluster_state(self)
    }

    fn inject(&mut self, id: FaultId, action: &Action) -> io::Result<()> {
        inject(self, id, action)
    }

    fn verify(&mut self, id: FaultId, action: &Action) -> Verification {
        verify(self, id, action)
    }

    fn timers(&self) -> Vec<Duration> {
        self.pending_timers()
    }

    fn set_file_system(&mut self, file_system: FileSystem) {
        self.configure_disks(file_system);
    }

    fn uses_datagrams(&self) -> bool {
        self.has_sent_datagrams()
    }

    fn dials_per_request(&self) -> bool {
        self.has_dialled_per_request()
    }

    fn packets_sent(&self, link: Link) -> Option<u64> {
        self.packet_count(link)
    }

    fn delayed_syncs(&self, node: NodeId) -> Option<u64> {
        self.delayed_sync_count(node)
    }

    fn watch(&mut self, triggers: Vec<Trigger>) {
        self.desired_state().watch.set(triggers);
        self.on_new_triggers();
    }

    fn occurrences(&mut self) -> Vec<Occurrence> {
        self.on_events_taken();
        self.desired_state().watch.take()
    }

    fn take_damage(&mut self) -> Damage {
        self.take_disk_damage()
    }

    fn can_repair(&self, action: &Action) -> bool {
        self.has_repairable_disks() && can_repair(self, action)
    }

    fn repair(&mut self, id: FaultId, action: &Action) -> io::Result<()> {
        repair(self, id, action)
    }

    fn operate(&mut self) -> io::Result<OperatorNews> {
        operate(self)
    }

    fn nodes_to_stall(&mut self) -> io::Result<Vec<NodeId>> {
        let mut nodes = Vec::new();
        for node in self.running() {
            let can_stall = threads(self)?.can_stall(node)?;
            nodes.extend(can_stall.then_some(node));
        }
        Ok(nodes)
    }

    fn stalled_thread(&mut self, id: FaultId, action: &Action) -> Option<StalledThread> {
        let Action::Stall { node, .. } = action else { return None };
        self.threads()?.stalled_thread(id, *node)
    }

    fn heal(&mut self, id: FaultId, action: &Action) -> io::Result<()> {
        heal(self, id, action)
    }
}

/// The current primaries, members and expendable nodes.
fn cluster_state<M: Machine>(machine: &mut M) -> ClusterState {
    let health = health(machine);
    let kinds = machine.kinds().to_vec();
    let state = ClusterState { kinds, ..machine.observer().cluster_state(&health) };
    if let Some(operator) = &machine.desired_state().operator {
        return operator.apply_to(state);
    }
    if machine.membership().is_none() {
        return state;
    }
    let roster = machine.nodes().clone();
    machine.desired_state().members.apply_to(state, &roster, &health.sound)
}

fn health(machine: &mut impl Machine) -> Health {
    let running = machine.running();
    let now = machine.time();
    let clients = machine.nodes().clients;
    let faults = &machine.desired_state().faults;
    let sound = running.iter().copied().filter(|node| faults.is_sound(*node, now, clients)).collect();
    Health { running, sound }
}

/// Tells the operator what the nodes have reported, and does what it wants next.
fn operate(machine: &mut impl Machine) -> io::Result<OperatorNews> {
    if !machine.desired_state().operator.as_ref().is_some_and(|operator| operator.has_work()) {
        return Ok(OperatorNews::default());
    }
    let reports = supervisors(machine)?.take_reports();
    let health = health(machine);
    let now = machine.time();
    let observer = machine.observer();
    let is_durable = observer.cluster_state(&health).copies.is_empty();
    let situation = Situation { now, ready: observer.ready(), sound: health.sound, is_durable };
    let operator = machine.desired_state().operator.as_mut().expect("it has work");
    reports.into_iter().for_each(|report| operator.note(report));
    operator.advance(&situation);
    let news = operator.take_news();
    follow_operator(machine)?;
    Ok(news)
}

/// Executes the instructions that the operator has given.
fn follow_operator(machine: &mut impl Machine) -> io::Result<()> {
    let Some(operator) = &mut machine.desired_state().operator else { return Ok(()) };
    for instruction in operator.take_instructions() {
        match instruction {
            Instruction::Send(node, order) => supervisors(machine)?.order(node, &order)?,
            Instruction::Install(node, version) => supervisors(machine)?.install(node, version)?,
            Instruction::Renew(node) => supervisors(machine)?.renew(node)?,
            Instruction::SetNames(members) => supervisors(machine)?.set_names(&members)?,
            Instruction::Start(node) => {
                let faults = &mut machine.desired_state().faults;
                faults.absent.remove(&node);
                let state = faults.node_state(node);
                machine.set_node(node, state)?;
            }
            Instruction::Retire(node) => {
                machine.desired_state().faults.absent.insert(node);
                machine.set_node(node, NodeState::Down)?;
            }
        }
    }
    Ok(())
}

/// Only systems with a manifest have a runbook, and their nodes are processes. So this fails only after a bug.
fn supervisors(machine: &mut impl Machine) -> io::Result<&mut dyn Supervisors> {
    machine.supervisors().ok_or_else(|| io::Error::other("the nodes of this world have no supervisors"))
}

/// Applies `action` as fault `id`.
fn inject(machine: &mut impl Machine, id: FaultId, action: &Action) -> io::Result<()> {
    let now = machine.time();
    let desired_state = machine.desired_state();
    desired_state.faults.add(id, action);
    desired_state.members.add(now, id, action);
    desired_state.operator.iter_mut().for_each(|operator| operator.begin(id, action));
    follow_operator(machine)?;
    match action {
        Action::Stop(nodes) | Action::Install { nodes, .. } => {
            return nodes.iter().try_for_each(|&node| machine.stop(node));
        }
        Action::Disturb(disturbance) => machine.disturb(id, disturbance)?,
        Action::Stall { node, site, seed } => threads(machine)?.request_stall(id, *node, *site, *seed),
        Action::LosePower { nodes, loss } => machine.lose_power(id, nodes, *loss)?,
        Action::Cut(_)
        | Action::Pause(_)
        | Action::Freeze { .. }
        | Action::Kill(_)
        | Action::NewAddress(_)
        | Action::FailDisk { .. }
        | Action::SetClock { .. }
        | Action::Limit { .. }
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. } => {}
    }
    apply(machine, action)
}

/// Whether `action` is a failure of disks that can pass, and one of their nodes has outlived it.
fn can_repair(machine: &impl Machine, action: &Action) -> bool {
    let Action::FailDisk { nodes, failure } = action else { return false };
    let can_pass = matches!(failure, Failure::FailedSync | Failure::Full | Failure::ReadOnly);
    can_pass && !nodes.is_disjoint(&machine.running())
}

/// Makes the disks of fault `id` work again. A node that has ended stays down until the fault is healed.
fn repair<M: Machine>(machine: &mut M, id: FaultId, action: &Action) -> io::Result<()> {
    let Action::FailDisk { nodes, .. } = action else { return Ok(()) };
    machine.desired_state().faults.repair(id);
    set(machine, nodes, ActiveFaults::disk_failures, M::set_disk_failures)
}

/// Ends fault `id`.
fn heal(machine: &mut impl Machine, id: FaultId, action: &Action) -> io::Result<()> {
    let now = machine.time();
    let desired_state = machine.desired_state();
    desired_state.faults.remove(now, id);
    desired_state.members.remove(now, id);
    match action {
        // A node may still be shutting down.
        Action::Stop(nodes) | Action::Install { nodes, .. } => {
            set(machine, nodes, |_, _| NodeState::Down, Machine::set_node)?
        }
        Action::Limit { nodes, limit } if limit.needs_new_start() => {
            set(machine, nodes, |_, _| NodeState::Down, Machine::set_node)?;
        }
        Action::NewAddress(nodes) => {
            nodes.iter().try_for_each(|node| supervisors(machine)?.change_address(*node))?
        }
        Action::Disturb(disturbance) => machine.end_disturbance(id, disturbance)?,
        Action::Stall { node, .. } => threads(machine)?.end_stall(id, *node),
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
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. } => {}
    }
    machine.desired_state().operator.iter_mut().for_each(|operator| operator.end(id, action));
    follow_operator(machine)?;
    apply(machine, action)
}

/// Puts every node and link that `action` affects into the state that the active faults demand.
fn apply<M: Machine>(machine: &mut M, action: &Action) -> io::Result<()> {
    let set_nodes = |machine, nodes| set(machine, nodes, ActiveFaults::node_state, M::set_node);
    match action {
        Action::Pause(nodes)
        | Action::Kill(nodes)
        | Action::NewAddress(nodes)
        | Action::Stop(nodes)
        | Action::Install { nodes, .. }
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
            set(machine, nodes, ActiveFaults::limits, |machine, node, limits| {
                resources(machine)?.set_limits(node, limits)
            })?;
            set_nodes(machine, nodes)
        }
        Action::SetClock { nodes, .. } => set(machine, nodes, ActiveFaults::clock, M::set_clock),
        Action::Disturb(_) | Action::Rejoin { .. } | Action::Run { .. } | Action::Stall { .. } => Ok(()),
        Action::Change(_) => {
            let roster = machine.nodes().clone();
            let members = machine.desired_state().members.goal(&roster);
            if let Some(membership) = machine.membership() {
                membership.ask_for_members(&members);
            }
            Ok(())
        }
    }
}

/// A test is refused before it starts if its world lacks a family of its faults, so this fails only after a bug.
fn resources(machine: &mut impl Machine) -> io::Result<&mut dyn Resources> {
    machine.resources().ok_or_else(|| io::Error::other("this world cannot limit resources"))
}

/// See [`resources`].
fn threads(machine: &mut impl Machine) -> io::Result<&mut dyn Threads> {
    machine.threads().ok_or_else(|| io::Error::other("this world cannot stall threads"))
}

/// Gives each of some nodes or links the state that is `desired` of it.
fn set<M: Machine, Part: Copy, State>(
    machine: &mut M,
    parts: &BTreeSet<Part>,
    desired: fn(&ActiveFaults, Part) -> State,
    change: fn(&mut M, Part, State) -> io::Result<()>,
) -> io::Result<()> {
    parts.iter().try_for_each(|&part| {
        let state = desired(&machine.desired_state().faults, part);
        change(machine, part, state)
    })
}

/// Checks whether fault `id` is in effect.
fn verify(machine: &mut impl Machine, id: FaultId, action: &Action) -> Verification {
    let checked = match action {
        Action::Cut(links) => each(links, |link| machine.check_cut(link)),
        Action::Pause(nodes) => each(nodes, |node| check_node(machine, node, NodeState::Paused)),
        Action::Freeze { nodes, links } => {
            let paused = each(nodes, |node| check_node(machine, node, NodeState::Paused));
            paused.and(each(links, |link| machine.check_cut(link)))
        }
        Action::Limit { nodes, limit } => each(nodes, |node| {
            resources(machine).map_err(|error| error.to_string())?.check_limit(node, *limit)
        }),
        Action::Kill(nodes) | Action::NewAddress(nodes) => {
            each(nodes, |node| check_node(machine, node, NodeState::Down))
        }
        Action::LosePower { nodes, .. } => {
            each(nodes, |node| check_node(machine, node, NodeState::Down).and(machine.check_lost(node)))
        }
        Action::FailDisk { nodes, failure } => each(nodes, |node| machine.check_disk(node, *failure)),
        Action::SetClock { nodes, .. } => each(nodes, |node| machine.check_clock(node)),
        Action::Disturb(disturbance) => machine.check_disturbed(id, disturbance),
        Action::Stall { node, site, .. } => {
            if machine.threads().is_some_and(|threads| threads.has_stalled(id, *node)) {
                return Verification::Holds;
            }
            let place =
                site.map_or_else(|| "a place at which it can be stalled".to_owned(), |site| site.to_string());
            return Verification::NotYet(format!("no thread of {node} reached {place}"));
        }
        // A node may take longer to end than the fault lasts.
        Action::Stop(nodes) | Action::Install { nodes, .. } => {
            let late = |node| format!("{node} did not end in time after SIGTERM, and was killed");
            let late = nodes.intersection(&machine.running()).next().copied().map(late);
            return late.map_or(Verification::Holds, Verification::NotYet);
        }
        Action::Change(_) if machine.desired_state().operator.is_none() => {
            let now = machine.time();
            let group = machine.observer().group().unwrap_or_default();
            return machine.desired_state().members.check(now, id, &group);
        }
        Action::Change(_) | Action::Rejoin { .. } | Action::Run { .. } => {
            let is_awaited = machine.desired_state().operator.as_ref().is_some_and(|it| it.awaits(id));
            return if is_awaited {
                Verification::NotYet("it was in progress".to_owned())
            } else {
                Verification::Holds
            };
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
