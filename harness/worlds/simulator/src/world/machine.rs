//! The cluster as the nemesis sees it.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io;
use std::time::Duration;

use nemesis_policy::machine::{DesiredState, LinkState, Machine, Membership, Resources};
use nemesis_policy::observer::ClusterObserver;
use nemesis_policy::{Disturbance, Failure, FaultId, Limit, Limits, Link, Loss, NodeState, Roster, Shift};
use rand::RngExt;
use replication::NodeId;

use super::host::{Dying, Host, HostId};
use super::shortage::Shortage;
use super::time_of_day::TimeOfDay;
use super::{Due, SimWorld};
use crate::builtin::BuiltinSystem;

/// If a node is to crash in the middle of a step but has none within this time, it crashes between steps.
const STEP_TIMEOUT: Duration = Duration::from_millis(20);

/// Largest number of effects of its last step that a crashing node still performs.
const LAST_EFFECTS_MAX: usize = 4;

impl<P: BuiltinSystem> Machine for SimWorld<P> {
    fn nodes(&self) -> &Roster {
        &self.roster
    }

    fn kinds(&self) -> &'static [&'static str] {
        P::simulated_kinds(&self.nodes_config)
    }

    fn desired_state(&mut self) -> &mut DesiredState {
        &mut self.desired_state
    }

    fn time(&self) -> Duration {
        self.now.since(self.start)
    }

    /// Nodes that run and are not about to crash.
    fn running(&self) -> BTreeSet<NodeId> {
        self.hosts.iter().filter(|host| host.state() != NodeState::Down).map(|host| host.node).collect()
    }

    fn observer(&mut self) -> &dyn ClusterObserver {
        &self.observer
    }

    fn set_node(&mut self, node: NodeId, wanted: NodeState) -> io::Result<()> {
        let Some(host_id) = self.host_id(node) else { return Ok(()) };
        if wanted == NodeState::Down {
            self.kill(host_id);
            return Ok(());
        }
        if self.hosts[host_id.0].state() == NodeState::Down {
            self.crash(host_id);
            self.start_node(host_id);
        }
        if let Some(instance) = &mut self.hosts[host_id.0].instance {
            instance.is_paused = wanted == NodeState::Paused;
        }
        self.run_node(host_id);
        Ok(())
    }

    /// These systems have no shutdown procedure.
    fn stop(&mut self, node: NodeId) -> io::Result<()> {
        self.set_node(node, NodeState::Down)
    }

    fn lose_power(&mut self, _: FaultId, nodes: &BTreeSet<NodeId>, _: Loss) -> io::Result<()> {
        for host_id in nodes.iter().filter_map(|node| self.host_id(*node)).collect::<Vec<_>>() {
            // What was being written is lost from any record on, as after each crash.
            self.crash(host_id);
            self.hosts[host_id.0].lose_power();
        }
        Ok(())
    }

    fn set_disk_failures(&mut self, node: NodeId, failures: Vec<Failure>) -> io::Result<()> {
        self.change_host(node, |host| host.set_disk_failures(failures))
    }

    fn set_clock(&mut self, node: NodeId, shift: Shift) -> io::Result<()> {
        let time_of_day = TimeOfDay { shift, set_at: self.now };
        self.change_host(node, |host| host.time_of_day = time_of_day)
    }

    fn set_link(&mut self, link: Link, wanted: LinkState) -> io::Result<()> {
        match wanted {
            LinkState::Cut => self.transport.network.cut(link),
            LinkState::Open => self.transport.network.reconnect(self.now, link, self.queue.deliver()),
        }
        Ok(())
    }

    fn disturb(&mut self, id: FaultId, disturbance: &Disturbance) -> io::Result<()> {
        self.transport.network.disturb(id, disturbance.clone());
        Ok(())
    }

    fn end_disturbance(&mut self, id: FaultId, _: &Disturbance) -> io::Result<()> {
        self.transport.network.end_disturbance(self.now, id, self.queue.deliver());
        Ok(())
    }

    fn settled(&mut self, node: NodeId, _: NodeState) -> Result<NodeState, String> {
        Ok(self.host_id(node).map_or(NodeState::Down, |host_id| self.hosts[host_id.0].state()))
    }

    fn check_cut(&mut self, link: Link) -> Result<(), String> {
        if self.transport.network.is_cut(link) { Ok(()) } else { Err(format!("{link} was not cut")) }
    }

    fn check_lost(&mut self, node: NodeId) -> Result<(), String> {
        self.check_host(node, "it loses what it was writing", |host| !host.disk.is_writing())
    }

    fn check_disk(&mut self, node: NodeId, failure: Failure) -> Result<(), String> {
        self.check_host(node, failure, |host| host.failures.contains(&failure))
    }

    fn check_clock(&mut self, node: NodeId) -> Result<(), String> {
        let shift = self.desired_state.faults.clock(node);
        self.check_host(node, shift, |host| host.time_of_day.shift == shift)
    }

    fn check_disturbed(&mut self, id: FaultId, _: &Disturbance) -> Result<(), String> {
        if self.transport.network.is_disturbed(id) {
            Ok(())
        } else {
            Err("no message was disturbed".to_owned())
        }
    }

    fn packet_count(&self, link: Link) -> Option<u64> {
        Some(self.transport.network.sent_under_faults(link))
    }

    fn membership(&mut self) -> Option<&mut dyn Membership> {
        if self.admin.is_some() { Some(self) } else { None }
    }

    fn resources(&mut self) -> Option<&mut dyn Resources> {
        Some(self)
    }
}

impl<P: BuiltinSystem> Membership for SimWorld<P> {
    fn ask_for_members(&mut self, members: &BTreeSet<NodeId>) {
        self.set_goal(members);
    }
}

impl<P: BuiltinSystem> Resources for SimWorld<P> {
    fn set_limits(&mut self, node: NodeId, limits: Limits) -> io::Result<()> {
        let shortage = Shortage::new(limits, self.connected_to(node));
        self.change_host(node, |host| host.shortage = shortage)
    }

    fn check_limit(&mut self, node: NodeId, limit: Limit) -> Result<(), String> {
        self.check_host(node, limit, |host| host.shortage.has(limit))
    }
}

impl<P: BuiltinSystem> SimWorld<P> {
    fn change_host(&mut self, node: NodeId, change: impl FnOnce(&mut Host<P::Replica>)) -> io::Result<()> {
        if let Some(host) = self.hosts.iter_mut().find(|host| host.node == node) {
            change(host);
        }
        Ok(())
    }

    fn check_host(
        &self,
        node: NodeId,
        fault: impl Display,
        has: impl Fn(&Host<P::Replica>) -> bool,
    ) -> Result<(), String> {
        let holds = self.hosts.iter().any(|host| host.node == node && has(host));
        if holds { Ok(()) } else { Err(format!("the simulated {node} does not do this: {fault}")) }
    }

    /// Kills a node: at once, or during its next steps. A node that is stopped at an event dies exactly there.
    fn kill(&mut self, host_id: HostId) {
        if self.hosts[host_id.0].state() == NodeState::Down {
            return;
        }
        let dying = if self.halted == Some(host_id) { None } else { self.draw_dying() };
        let (Some(dying), Some(instance)) = (dying, &mut self.hosts[host_id.0].instance) else {
            return self.crash(host_id);
        };
        instance.dying = Some(dying);
        let within_us = self.rng.random_range(0..=STEP_TIMEOUT.as_micros());
        let at = self.now + Duration::from_micros(u64::try_from(within_us).unwrap_or(0));
        self.queue.schedule(at, Due::Crash { host_id, instance: instance.number });
    }

    /// What a node that is killed still does. `None` if it crashes at once.
    fn draw_dying(&mut self) -> Option<Dying> {
        let conditions = self.config.conditions;
        let is_unlogged = self.rng.random_range(0..100) < conditions.unlogged_percent;
        if is_unlogged {
            return Some(Dying::Unlogged);
        }
        let is_mid_step = self.rng.random_range(0..100) < conditions.mid_step_percent;
        is_mid_step.then(|| Dying::AfterEffects(self.rng.random_range(0..=LAST_EFFECTS_MAX)))
    }
}
