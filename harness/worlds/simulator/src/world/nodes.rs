//! How simulated nodes run: they start, take one input at a time, have its effects performed, and crash.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;
use std::vec::Drain;

use contract::observations::{ExitReason, UnexpectedExit};
use contract::oracle::Oracle;
use contract::{EventObserver, Recording};
use histories::Process;
use nemesis_policy::observer::ClusterObserver;
use nemesis_policy::{Event, Failure};
use rand::{Rng, RngExt};
use record::message::RESPONSE;
use replication::{Boot, Effect, EventLine, Incarnation, Input, Outbox, Replica};

use super::clock::{NodeClock, SimTime};
use super::disk::Write;
use super::events::variant;
use super::host::{Arrival, Dying, HostId, Instance, InstanceNumber};
use super::{Due, SimWorld, livelock};
use crate::builtin::{Activity, BuiltinSystem};

/// An incarnation fits into a double, as in the real world.
const INCARNATION_BITS: u32 = 53;

/// How often a stalled sync checks whether the stall has ended.
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(10);

impl<P: BuiltinSystem> SimWorld<P> {
    pub(super) fn start_node(&mut self, host_id: HostId) {
        let Some(records) = self.hosts[host_id.0].read_records() else { return };
        self.instances += 1;
        let number = InstanceNumber(self.instances);
        let host = &mut self.hosts[host_id.0];
        let incarnation = Incarnation(self.rng.next_u64() >> (u64::BITS - INCARNATION_BITS));
        let boot = Boot { node: host.node, incarnation, seed: self.rng.next_u64() };
        let clock = NodeClock::draw(self.config.conditions.drift_ppm_max, &mut self.rng);
        let replica = P::Replica::recover(&self.nodes_config, boot, records);
        host.instance = Some(Instance::new(number, incarnation, replica, clock));
        self.receive_input(host_id, Input::Start);
    }

    /// Ends the node at once. What was not durable is lost, and its clients learn that their connections broke.
    pub(super) fn crash(&mut self, host_id: HostId) {
        let host = &mut self.hosts[host_id.0];
        let instance = host.instance.take();
        host.shortage.end_process();
        let lost_writes = host.disk.crash(&mut self.rng);
        let node = host.node;
        if self.notes_activity
            && let (Some(inspector), Some(instance)) = (&mut self.inspector, &instance)
        {
            inspector.note(self.now.0, node, Activity::Crashes { pending: &instance.pending, lost_writes });
        }
        self.observer.note_death(node);
        self.disconnect(node);
    }

    #[inline]
    pub(super) fn receive_input(&mut self, host_id: HostId, input: Input<P::Replica>) {
        if !self.hosts[host_id.0].is_idle(self.now) {
            return self.enqueue(host_id, Arrival::Input(input));
        }
        self.handle(host_id, input);
        // Most steps neither write nor stop, and leave nothing to do.
        if self.hosts[host_id.0].is_idle(self.now) {
            self.inspect_replicas(host_id);
        } else {
            self.run_node(host_id);
        }
    }

    pub(super) fn enqueue(&mut self, host_id: HostId, arrival: Arrival<P::Replica>) {
        let Some(instance) = &mut self.hosts[host_id.0].instance else { return };
        instance.receive(arrival);
        self.run_node(host_id);
    }

    /// Runs a node as far as possible now: finishes its step, then handles waiting inputs.
    pub(super) fn run_node(&mut self, host_id: HostId) {
        if let Some(turn) = self.hosts[host_id.0].shortage.next_turn(self.now) {
            return self.queue.schedule(turn, Due::Turn(host_id));
        }
        loop {
            self.perform_pending(host_id);
            self.inspect_replicas(host_id);
            let ready = self.hosts[host_id.0].instance.as_mut().filter(|instance| instance.is_ready());
            let Some(input) = ready.and_then(Instance::next_input) else { return };
            self.handle(host_id, input);
        }
    }

    /// Shows the nodes to the inspector, if the one on this host has finished a step since the last time.
    #[inline]
    fn inspect_replicas(&mut self, host_id: HostId) {
        let Some(inspector) = &mut self.inspector else { return };
        let host = &mut self.hosts[host_id.0];
        let Some(instance) = &mut host.instance else { return };
        if !instance.has_stepped || !instance.is_settled() {
            return;
        }
        instance.has_stepped = false;
        let node = host.node;
        let replicas =
            || self.hosts.iter().filter_map(|host| Some((host.node, host.settled_replica()?))).collect();
        inspector.check(self.now.0, node, &replicas);
    }

    /// Lets a node that is ready make a step.
    fn handle(&mut self, host_id: HostId, input: Input<P::Replica>) {
        let host = &mut self.hosts[host_id.0];
        let Some(instance) = &mut host.instance else { return };
        instance.replica.see_time_of_day(|| host.time_of_day.read(self.now));
        instance.has_stepped = true;
        if self.notes_activity
            && let Some(inspector) = &mut self.inspector
        {
            inspector.note(self.now.0, host.node, Activity::Steps);
        }
        if let Err(panic) = step(instance, self.now, input, &mut self.outbox) {
            return self.exit(host_id, format!("it panicked: {panic}"));
        }
        let mut outbox = std::mem::take(&mut self.outbox);
        let effects = outbox.drain();
        if host.livelock.is_livelocked(self.now, effects.len()) {
            return self.exit(host_id, livelock::REASON.to_owned());
        }
        self.begin_effects(host_id, effects);
        self.outbox = outbox;
    }

    /// Performs `effects` up to the first write, unless the node may stop between two of them. The others are pending.
    #[inline]
    fn begin_effects(&mut self, host_id: HostId, mut effects: Drain<'_, Effect<P::Replica>>) {
        let crashes = self.hosts[host_id.0].instance.as_ref().is_some_and(|it| it.dying.is_some());
        let may_stop = crashes || self.halted.is_some() || self.desired_state.watch.is_active();
        if !may_stop {
            while effects.as_slice().first().is_some_and(|effect| !is_write(effect)) {
                let effect = effects.next().expect("there is a first effect");
                self.perform(host_id, effect);
            }
        }
        if 0 < effects.len()
            && let Some(instance) = &mut self.hosts[host_id.0].instance
        {
            instance.pending.extend(effects);
        }
    }

    /// Performs the remaining effects of the last step, until they are done, the node waits for its disk, or it crashes.
    pub(super) fn perform_pending(&mut self, host_id: HostId) {
        while let Some(instance) = &mut self.hosts[host_id.0].instance {
            if !instance.is_runnable()
                || self.halted == Some(host_id)
                || (self.desired_state.watch.is_active() && self.stops_before_next(host_id))
            {
                return;
            }
            let Some(instance) = &mut self.hosts[host_id.0].instance else { return };
            let Some(effect) = instance.pending.pop_front() else { return };
            match &mut instance.dying {
                None | Some(Dying::Unlogged) => {}
                Some(Dying::AfterEffects(0)) => return self.crash(host_id),
                // If the step has fewer effects, the crash happens in a later step.
                Some(Dying::AfterEffects(effects)) => *effects -= 1,
            }
            self.perform(host_id, effect);
        }
    }

    /// A node that was stopped at an event continues with its next effect.
    pub(super) fn continue_node(&mut self, host_id: HostId) {
        let Some(instance) = &mut self.hosts[host_id.0].instance else { return };
        if instance.is_runnable()
            && let Some(effect) = instance.pending.pop_front()
        {
            self.perform(host_id, effect);
        }
        self.run_node(host_id);
    }

    pub(super) fn perform(&mut self, host_id: HostId, effect: Effect<P::Replica>) {
        let host = &mut self.hosts[host_id.0];
        let Some(instance) = &mut host.instance else { return };
        let node = host.node;
        let number = instance.number;
        let incarnation = instance.incarnation;
        let is_withheld = instance.dying == Some(Dying::Unlogged)
            && matches!(effect, Effect::Send { .. } | Effect::Reply { .. } | Effect::Observe(_));
        if self.notes_activity
            && let Some(inspector) = &mut self.inspector
            && !is_write(&effect)
        {
            let activity =
                if is_withheld { Activity::Withholds(&effect) } else { Activity::Performs(&effect) };
            inspector.note(self.now.0, node, activity);
        }
        if is_withheld {
            return;
        }
        match effect {
            Effect::Send { to, message } => {
                let kind = self.kind(&message);
                self.sender().message(node, to, kind, message);
                self.report_event(host_id, Event::AfterSend, kind);
            }
            Effect::Reply { to, response } => {
                self.oracle.answer(self.now.0, node, to, &response);
                self.sender().response(node, Process(to.0), Some(response));
                self.report_event(host_id, Event::AfterSend, RESPONSE);
            }
            Effect::Arm { timer, after } => {
                let at = self.now + instance.clock.virtual_duration(after);
                let arming = instance.timers.arm(timer);
                self.queue.schedule(at, Due::Timer { host_id, instance: number, timer, arming });
            }
            Effect::Disarm(timer) => instance.timers.disarm(timer),
            Effect::Persist(record) => self.write(host_id, Write::Append(record)),
            Effect::Compact(records) => self.write(host_id, Write::Replace(records)),
            Effect::Observe(event) => {
                self.observe(
                    host_id,
                    EventLine { t: self.now.0, wall: self.now.0, node, incarnation, event },
                );
            }
        }
    }

    /// Writes `first` and the writes that follow it directly. The node waits until all of them are durable.
    fn write(&mut self, host_id: HostId, first: Write<<P::Replica as Replica>::Record>) {
        if self.hosts[host_id.0].refuses_writes() {
            return self.crash(host_id);
        }
        let full = self.draw_sync_time() + self.hosts[host_id.0].sync_delay();
        let host = &mut self.hosts[host_id.0];
        let Some(instance) = &mut host.instance else { return };
        let watch = &self.desired_state.watch;
        instance.writing = Some(match &first {
            Write::Append(record) if watch.wants(Event::AfterWrite) => variant(record),
            Write::Append(_) | Write::Replace(_) => String::new(),
        });
        // Writes are performed one by one while a fault waits for a write.
        let is_alone = watch.wants(Event::BeforeWrite) || watch.wants(Event::AfterWrite);
        let more = std::iter::from_fn(|| if is_alone { None } else { instance.next_write() });
        host.disk.write(std::iter::once(first).chain(more));
        if self.notes_activity
            && let Some(inspector) = &mut self.inspector
        {
            for write in host.disk.pending() {
                let activity = match write {
                    Write::Append(record) => Activity::Appends(record),
                    Write::Replace(records) => Activity::Replaces(records),
                };
                inspector.note(self.now.0, host.node, activity);
            }
        }
        let takes = instance.sync_takes(full);
        self.queue.schedule(self.now + takes, Due::Synced { host_id, instance: instance.number });
    }

    fn draw_sync_time(&mut self) -> Duration {
        let sync_us_max = self.config.conditions.sync_us_max.max(1);
        Duration::from_micros(self.rng.random_range(1..=sync_us_max))
    }

    fn observe(&mut self, host_id: HostId, line: EventLine<<P::Replica as Replica>::Event>) {
        self.observed += 1;
        if let Some(milestone) = self.observer.observe(line.node, &line.event) {
            self.report_event(host_id, milestone, "");
        }
        if self.desired_state.watch.wants(Event::Log) {
            self.report_event(host_id, Event::Log, &serde_json::to_string(&line.event).unwrap_or_default());
        }
        self.oracle.note(&line);
        if self.config.recording == Recording::Events {
            self.events.push(line);
        }
    }

    pub(super) fn synced(&mut self, host_id: HostId, instance: InstanceNumber) {
        let host = &mut self.hosts[host_id.0];
        if host.failures.contains(&Failure::StalledSync) {
            self.queue.schedule(self.now + STALL_POLL_INTERVAL, Due::Synced { host_id, instance });
            return;
        }
        host.disk.sync();
        let written = host.instance.as_mut().and_then(|instance| instance.writing.take());
        if let Some(kind) = written.filter(|kind| !kind.is_empty()) {
            self.report_event(host_id, Event::AfterWrite, &kind);
        }
        self.run_node(host_id);
    }

    /// The node's process ends although no fault ends it.
    fn exit(&mut self, host_id: HostId, status: String) {
        self.outbox = Outbox::new();
        let node = self.hosts[host_id.0].node;
        let at = self.now.since(self.start);
        self.unexpected_exits.push(UnexpectedExit { node, status: ExitReason::ByItself(status), at });
        self.crash(host_id);
    }
}

const fn is_write<R: Replica>(effect: &Effect<R>) -> bool {
    matches!(effect, Effect::Persist(_) | Effect::Compact(_))
}

/// Passes `input` to the protocol code. Catches a panic, which would end only this node's process in the real world.
#[inline]
fn step<R: Replica>(
    instance: &mut Instance<R>,
    now: SimTime,
    input: Input<R>,
    outbox: &mut Outbox<R>,
) -> Result<(), String> {
    let time = instance.clock.read(now);
    catch_unwind(AssertUnwindSafe(|| instance.replica.step(time, input, outbox))).map_err(panic_text)
}

#[cold]
fn panic_text(panic: Box<dyn Any + Send>) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without words").to_owned()
}
