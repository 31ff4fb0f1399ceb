//! Begins and ends single faults: resolves the target, writes the journal, applies the fault and verifies it.

use std::io;
use std::time::Duration;

use contract::Pause;
use histories::journal::{self, FaultEdge};
use nemesis_policy::disk::Failure;
use nemesis_policy::{
    Action, ClusterState, Damage, Disturbance, Episode, Event, Fault, FaultFamily, FaultId, Impact, Phase,
    Plan, StalledThread, Target, Trigger, Verification,
};
use record::fault::{FaultRecord, NoEffect};
use record::text::duration::nanos;
use replication::NodeId;
use serde_json::{Value, json};

use super::quiet_period::QUIET;
use super::{Active, Executor, FaultContext, Faults, TargetUse, blank};

/// Why a fault was skipped in a run of test commands.
const NO_CLIENTS: &str = "it would only affect clients, and this workload has none";

impl Faults {
    pub(super) fn begin(
        &mut self,
        episode: &Episode,
        that_node: Option<NodeId>,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        if self.must_hold(episode, that_node, context) {
            self.hold(episode.clone(), that_node);
            return Ok(());
        }
        self.begin_now(episode, that_node, context)
    }

    pub(super) fn begin_now(
        &mut self,
        episode: &Episode,
        that_node: Option<NodeId>,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        let state = self.cluster_state(context);
        let needs_primary = matches!(episode.target, Target::Primaries | Target::Backups);
        // The faults of a Rust protocol are drawn with their overlaps, which a wait would undo. A reactive nemesis draws another fault.
        let can_wait = self.execution.has_processes() && self.reactive.is_none();
        if needs_primary && state.primaries.is_empty() && can_wait {
            self.wait_for(Trigger::next(Event::NewPrimary), Phase::Begin, episode.clone(), context);
            return Ok(());
        }
        let primary = self.primary.as_mut().and_then(|primary| primary.node(&state));
        let episode = Episode { target: self.renaming.apply(&episode.target, primary), ..episode.clone() };
        self.begin_in(&episode, &state, that_node, context)?;
        if self.active.contains_key(&episode.id)
            && let Some(trigger) = episode.triggers.off.clone()
        {
            self.wait_for(trigger, Phase::End, episode, context);
        }
        Ok(())
    }

    pub(super) fn begin_in(
        &mut self,
        episode: &Episode,
        state: &ClusterState,
        that_node: Option<NodeId>,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        if self.is_quiet(context.world.now()) {
            self.skip(episode, context.world.now(), QUIET.to_owned());
            return Ok(());
        }
        let plan = nemesis_policy::resolve(episode, context.world.cluster().roster(), state, that_node);
        let Plan { action, nodes, words, impact } = match plan {
            Ok(plan) => plan,
            Err(reason) => {
                self.skip(episode, context.world.now(), reason.to_string());
                return Ok(());
            }
        };
        if !self.has_clients && hits_only_clients(&action, context.world.cluster().roster().clients) {
            self.skip(episode, context.world.now(), NO_CLIENTS.to_owned());
            return Ok(());
        }
        let with_trigger = |words: String| match &episode.triggers.on {
            // For that target, the event is the reason that `words` already give.
            Some(trigger) if episode.target != Target::ThatNode => {
                format!("{}; {words}", trigger.in_words(that_node))
            }
            Some(_) | None => words,
        };
        let resolved = with_trigger(words);
        let impact = impact.map(|Impact { why, effect }| Impact { why: with_trigger(why), effect });
        let record = FaultRecord { nodes: nodes.into_iter().collect(), resolved, impact, ..blank(episode) };
        if let Some(primary) = &mut self.primary {
            primary.node(state);
            primary.note_fault(episode.id, &action, &record.nodes, context.world.now());
        }
        self.inject(episode.fault.family(), action, record, context)
    }

    pub(super) fn inject(
        &mut self,
        family: FaultFamily,
        action: Action,
        mut record: FaultRecord,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        let id = FaultId(record.id);
        record.begin_ns = nanos(context.world.now());
        record.action = Some(action.clone());
        let value = json!({"fault": record.fault, "action": action, "resolved": record.resolved});
        context.recorder.fault(record.begin_ns, &edge(id, family, Phase::Begin, value, None))?;
        let clients = context.world.cluster().roster().clients;
        let executor = if record.nodes == [clients] { Executor::Clients } else { Executor::World };
        let use_before = if executor == Executor::World { target_use(&action, context) } else { None };
        match executor {
            Executor::World => {
                if let Err(error) = context.world.cluster().inject(id, &action) {
                    self.records.push(FaultRecord { seen_instead: Some(error.to_string()), ..record });
                    return Err(error);
                }
            }
            Executor::Clients => context.world.pause_clients(Pause::EverySecondOf(self.clients)),
        }
        if action.is_of_operator(&context.world.cluster().roster().runbook) {
            self.operations.begin(&mut record, self.records.len());
        } else {
            match executor.verify(id, &action, context) {
                Verification::Holds => record.verified = true,
                Verification::DoesNot(seen) => record.seen_instead = Some(seen),
                Verification::NotYet(_) => {}
            }
        }
        note_damage(&mut record, context);
        if let Some(reactive) = &mut self.reactive
            && record.has_dropped_data()
        {
            reactive.note_dropped_data();
        }
        let had_unsynced_data = record.losses.iter().any(|node| 0 < node.loss.unsynced_operations);
        if had_unsynced_data && !record.has_dropped_data() {
            record.no_effect = Some(NoEffect::NothingDropped);
        }
        self.recovery.note_fault(&record);
        record.permanent = self.recovery.is_permanent(&record);
        self.records.push(record);
        let record = self.records.len() - 1;
        self.active.insert(id, Active { action, executor, family, record, use_before });
        Ok(())
    }

    pub(super) fn heal(&mut self, id: FaultId, context: &mut FaultContext<'_>) -> io::Result<()> {
        let Some(active) = self.active.remove(&id) else { return Ok(()) };
        if self.recovery.is_permanent(&self.records[active.record]) {
            self.permanent.insert(id, active);
            return Ok(());
        }
        self.primary.iter_mut().for_each(|primary| primary.note_end(id));
        self.repaired.remove(&id);
        let pause = self.pause();
        let record = &mut self.records[active.record];
        if active.action.is_of_operator(&context.world.cluster().roster().runbook) {
            self.operations.end(record, active.record);
        } else if record.repaired_ns.is_none() {
            active.verify_again(id, record, context);
        }
        let Active { action, executor, family, use_before, .. } = active;
        if family == FaultFamily::Stall {
            let stalled = context.world.cluster().stalled_thread(id, &action);
            note_stall(record, stalled, context.world.now());
        }
        if let Some(before) = use_before
            && target_use(&action, context) == use_before
        {
            record.no_effect = Some(match before {
                TargetUse::Packets(_) => NoEffect::NoTraffic,
                TargetUse::Syncs(_) => NoEffect::NoSync,
            });
        }
        match executor {
            Executor::World => context.world.cluster().heal(id, &action)?,
            Executor::Clients => context.world.pause_clients(pause),
        }
        note_damage(record, context);
        record.end_ns = nanos(context.world.now());
        let replicas = &context.world.cluster().roster().replicas;
        if !record.losses.is_empty() && replicas.iter().all(|replica| record.nodes.contains(replica)) {
            let lost_ns = if record.ends_with_power_loss() { record.end_ns } else { record.begin_ns };
            self.blackout = Some(Duration::from_nanos(lost_ns));
        }
        let value = json!({"fault": record.fault, "action": action});
        context.recorder.fault(record.end_ns, &edge(id, family, Phase::End, value, Some(record.verified)))
    }

    /// Records the end of the crashes whose nodes never return, because the run is over.
    pub(crate) fn end_permanent_crashes(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        for (id, active) in std::mem::take(&mut self.permanent) {
            let record = &mut self.records[active.record];
            active.verify_again(id, record, context);
            record.end_ns = nanos(context.world.now());
            let value = json!({"fault": record.fault, "action": active.action});
            let end = edge(id, active.family, Phase::End, value, Some(record.verified));
            context.recorder.fault(record.end_ns, &end)?;
        }
        Ok(())
    }
}

impl Active {
    /// Checks that the fault is still in effect at its end.
    pub(super) fn verify_again(&self, id: FaultId, record: &mut FaultRecord, context: &mut FaultContext<'_>) {
        match self.executor.verify(id, &self.action, context) {
            // The check at its beginning may have been too early to say.
            Verification::Holds => record.verified = record.seen_instead.is_none(),
            Verification::DoesNot(seen) => {
                record.verified = false;
                record.seen_instead = Some(seen);
            }
            Verification::NotYet(reason) => record.skipped = Some(reason),
        }
    }
}

impl Executor {
    fn verify(self, id: FaultId, action: &Action, context: &mut FaultContext<'_>) -> Verification {
        match self {
            Self::World => context.world.cluster().verify(id, action),
            Self::Clients => context.world.verify_pause(),
        }
    }
}

/// The use so far of the target of a fault that affects only links, or only the duration of syncs.
fn target_use(action: &Action, context: &mut FaultContext<'_>) -> Option<TargetUse> {
    let cluster = context.world.cluster();
    if let Action::FailDisk { nodes, failure: Failure::SlowSync { .. } | Failure::StalledSync } = action {
        let syncs: Option<u64> = nodes.iter().map(|node| cluster.delayed_syncs(*node)).sum();
        return syncs.map(TargetUse::Syncs);
    }
    let (Action::Cut(links) | Action::Disturb(Disturbance { links, .. })) = action else { return None };
    let packets: Option<u64> = links.iter().map(|link| cluster.packets_sent(*link)).sum();
    packets.map(TargetUse::Packets)
}

fn hits_only_clients(action: &Action, clients: NodeId) -> bool {
    match action {
        Action::Cut(links) | Action::Disturb(Disturbance { links, .. }) => {
            links.iter().all(|link| link.from == clients || link.to == clients)
        }
        Action::Pause(nodes) | Action::Freeze { nodes, .. } => nodes.iter().all(|node| *node == clients),
        Action::Kill(_)
        | Action::NewAddress(_)
        | Action::Stop(_)
        | Action::LosePower { .. }
        | Action::FailDisk { .. }
        | Action::SetClock { .. }
        | Action::Limit { .. }
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. }
        | Action::Stall { .. }
        | Action::Install { .. } => false,
    }
}

/// A stall that ends `now` has begun only when a thread reached its site.
fn note_stall(record: &mut FaultRecord, stalled: Option<StalledThread>, now: Duration) {
    let Some(StalledThread { age, site, place, function }) = stalled else {
        record.begin_ns = nanos(now);
        return;
    };
    record.begin_ns = record.begin_ns.max(nanos(now.saturating_sub(age)));
    record.fault = Fault::Stall(Some(site)).to_string();
    record.resolved = place;
    record.function = function.map(|function| function.as_str().to_owned());
}

/// Records what the beginning or the end of a fault has just done to disks.
fn note_damage(record: &mut FaultRecord, context: &mut FaultContext<'_>) {
    let Damage { losses, seen_instead } = context.world.cluster().take_damage();
    record.losses.extend(losses);
    if seen_instead.is_some() {
        record.verified = false;
        record.seen_instead = seen_instead;
    }
}

fn edge(id: FaultId, family: FaultFamily, phase: Phase, value: Value, verified: Option<bool>) -> FaultEdge {
    let recorded = match phase {
        Phase::Begin => journal::Phase::Begin,
        Phase::End => journal::Phase::End,
    };
    FaultEdge { fault: id.0, name: family.event(phase).to_owned(), phase: recorded, value, verified }
}
