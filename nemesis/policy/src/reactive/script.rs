//! What a scenario can do: begin and end faults, wait, and draw random numbers.

use std::cell::{Cell, Ref, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::ops::Range;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use rand::{Rng as _, SeedableRng};
use rand_chacha::ChaCha8Rng;
use replication::NodeId;

use super::failover::FailoverTime;
use super::files::{FileMoments, SEEDS_MAX};
use super::observed::Observed;
use super::recording::{MILLISECOND, Mark, Recording, StartCondition, whole_ms};
use super::windows::{Focus, Windows};
use super::{Access, Command, ReactiveConfig, Snapshot};
use crate::Crashes;
use crate::RunChoices;
use crate::action::{Action, Plan};
use crate::disk::Loss;
use crate::episode::FaultId;
use crate::fault::{Fault, FaultFamily};
use crate::profile::quiet_period;
use crate::resolution::resolve;
use crate::schedule::Schedule;
use crate::target::Target;
use crate::trigger::{Event, Occurrence, Trigger};
use crate::{CHURN, KILL_CALLERS};

/// Time between two checks of a condition that no event announces.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The handle through which scenarios act. Clones share their state.
#[derive(Debug, Clone)]
pub(super) struct Script(Rc<Shared>);

#[derive(Debug)]
struct Shared {
    config: ReactiveConfig,
    choices: RunChoices,
    rng: RefCell<ChaCha8Rng>,
    observed: RefCell<Observed>,
    failover: RefCell<FailoverTime>,
    file_moments: RefCell<FileMoments>,
    /// `None` if no branch can leave the run.
    focus: Cell<Option<Focus>>,
    /// Whether every power loss drops all unsynced data.
    drops_all_unsynced: Cell<bool>,
    windows: RefCell<Windows>,
    control: RefCell<Control>,
}

/// What the current scenario has done, and what it waits for.
#[derive(Debug, Default)]
struct Control {
    recording: Recording,
    /// The nodes that start again when a fault ends.
    down: BTreeMap<FaultId, BTreeSet<NodeId>>,
    /// The command that has not been taken yet.
    command: Option<Command>,
    wakes_at: Duration,
    wait: Wait,
    /// Whether the syncs and renames of the nodes are reported.
    notes_files: bool,
}

#[derive(Debug, Default)]
enum Wait {
    #[default]
    Nothing,
    For {
        trigger: Trigger,
        left: u32,
        since: Duration,
    },
    /// The event has happened, and the scenario has not waited again. What it does now happens at this event.
    Over(StartCondition),
}

/// A fault that has begun.
#[derive(Debug, Clone)]
pub(super) struct Injected {
    pub(super) id: FaultId,
    pub(super) nodes: BTreeSet<NodeId>,
}

/// The interface of scenarios.
impl Script {
    pub(super) fn config(&self) -> &ReactiveConfig {
        &self.0.config
    }

    pub(super) fn choices(&self) -> RunChoices {
        self.0.choices
    }

    pub(super) fn rng(&self) -> RefMut<'_, ChaCha8Rng> {
        self.0.rng.borrow_mut()
    }

    pub(super) fn observed(&self) -> Ref<'_, Observed> {
        self.0.observed.borrow()
    }

    pub(super) fn failover_time(&self) -> RefMut<'_, FailoverTime> {
        self.0.failover.borrow_mut()
    }

    pub(super) fn file_moments(&self) -> RefMut<'_, FileMoments> {
        self.0.file_moments.borrow_mut()
    }

    pub(super) fn windows(&self) -> RefMut<'_, Windows> {
        self.0.windows.borrow_mut()
    }

    pub(super) fn focus(&self) -> Option<Focus> {
        self.0.focus.get()
    }

    pub(super) fn set_focus(&self, focus: Focus) {
        self.0.focus.set(Some(focus));
    }

    pub(super) fn clear_focus(&self) {
        self.0.focus.set(None);
    }

    pub(super) fn active_faults(&self) -> Vec<FaultId> {
        self.0.control.borrow().recording.active()
    }

    /// The nodes that active faults keep from running.
    pub(super) fn down_nodes(&self) -> Vec<NodeId> {
        self.0.control.borrow().down.values().flatten().copied().collect()
    }

    /// Marks the start of a scenario that replaces the current one now.
    pub(super) fn resume_at(&self, start_condition: Option<StartCondition>) {
        self.begin_scenario();
        let mut control = self.0.control.borrow_mut();
        control.wait = start_condition.map_or(Wait::Nothing, Wait::Over);
        control.notes_files = false;
    }

    pub(super) fn now(&self) -> Duration {
        self.observed().snapshot.now
    }

    /// When the first fault may begin, and when the last one has to end.
    pub(super) fn window(&self) -> Range<Duration> {
        window(self.config().time_limit)
    }

    /// Number of faults so far.
    pub(super) fn fault_count(&self) -> usize {
        self.0.control.borrow().recording.len()
    }

    /// Marks the start of a scenario.
    pub(super) fn begin_scenario(&self) {
        let mut control = self.0.control.borrow_mut();
        control.wait = Wait::Nothing;
        control.recording.begin_scenario(self.mark());
    }

    /// The same at the next time that a schedule can state. A replay then counts exactly the events that this run has counted.
    pub(super) async fn begin_scenario_at_whole_ms(&self) {
        self.sleep_whole_ms(Duration::ZERO).await;
        self.begin_scenario();
    }

    /// What `fault` would do to `target` now. `None` if it would do nothing, or if the run leaves its family out.
    pub(super) fn plan(&self, fault: Fault, target: &Target, seed: u64) -> Option<Plan> {
        if self.choices().without.contains(fault.family()) {
            return None;
        }
        let control = self.0.control.borrow();
        let episode =
            control.recording.draft(fault, target.clone(), seed, self.mark(), control.start_condition());
        let that_node = control.start_condition().and_then(|start_condition| start_condition.node);
        resolve(&episode, &self.config().roster, &self.observed().snapshot.cluster_state, that_node).ok()
    }

    /// A seed for a fault. It has 32 bits, because people may have to read it and TOML's integers are signed.
    pub(super) fn seed(&self) -> u64 {
        u64::from(self.rng().next_u32())
    }

    /// Injects a fault, unless it would do nothing now.
    pub(super) async fn begin(&self, fault: Fault, target: Target) -> Option<Injected> {
        self.begin_with_seed(fault, target, self.seed()).await
    }

    /// The same with a seed whose [plan](Self::plan) the scenario has chosen.
    pub(super) async fn begin_with_seed(&self, fault: Fault, target: Target, seed: u64) -> Option<Injected> {
        let seed =
            if self.0.drops_all_unsynced.get() { self.without_tear(fault, &target, seed) } else { seed };
        let Plan { action, nodes, .. } = self.plan(fault, &target, seed)?;
        // A failed disk or a limit may end a process too, and their plans do not spare the last copy.
        let is_indirect = matches!(action, Action::FailDisk { .. } | Action::Limit { .. });
        let restarted = restarted_after(action);
        if is_indirect && restarted.as_ref().is_some_and(|nodes| self.are_all_copies_in(nodes)) {
            return None;
        }
        let id = {
            let mut control = self.0.control.borrow_mut();
            let episode =
                control.recording.draft(fault, target, seed, self.mark(), control.start_condition());
            let id = episode.id;
            let that_node = control.start_condition().and_then(|start_condition| start_condition.node);
            control.recording.begin(episode.clone(), self.mark());
            control.down.extend(restarted.map(|nodes| (id, nodes)));
            control.command = Some(Command::Begin { episode, that_node });
            id
        };
        self.until_command_is_done().await;
        Some(Injected { id, nodes })
    }

    /// Whether the system keeps its data in memory, and no node but these has it.
    pub(super) fn are_all_copies_in(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let copies = &self.observed().snapshot.cluster_state.copies;
        !copies.is_empty() && copies.is_subset(nodes)
    }

    /// The first seed from `seed` on with which the fault is no power loss that unsynced data may survive.
    fn without_tear(&self, fault: Fault, target: &Target, seed: u64) -> u64 {
        let is_torn =
            |Plan { action, .. }| matches!(action, Action::LosePower { loss: Loss::Torn { .. }, .. });
        let mut seeds = (seed..).take(SEEDS_MAX);
        seeds.find(|seed| !self.plan(fault, target, *seed).is_some_and(is_torn)).unwrap_or(seed)
    }

    /// Ends those of `faults` that are active.
    pub(super) async fn end(&self, faults: impl IntoIterator<Item = Injected>) {
        for Injected { id, .. } in faults {
            self.end_by_id(id).await;
        }
    }

    /// Ends all faults, the newest first.
    pub(super) async fn end_all(&self) {
        self.end_by_ids(self.active_faults()).await;
    }

    /// Ends those of these faults that are active, the last first.
    pub(super) async fn end_by_ids(&self, ids: Vec<FaultId>) {
        for id in ids.into_iter().rev() {
            self.end_by_id(id).await;
        }
    }

    pub(super) async fn sleep(&self, span: Duration) {
        self.0.control.borrow_mut().wait = Wait::Nothing;
        self.suspend(span, Duration::MAX, || false).await;
    }

    /// Sleeps for `span`, and on until the next time that a schedule can state.
    pub(super) async fn sleep_whole_ms(&self, span: Duration) {
        let until = whole_ms(self.now() + span) + MILLISECOND;
        self.sleep(until - self.now()).await;
    }

    /// Waits until `condition` holds. Returns false after `timeout`.
    pub(super) async fn until(&self, timeout: Duration, condition: impl Fn(&Observed) -> bool) -> bool {
        self.0.control.borrow_mut().wait = Wait::Nothing;
        self.suspend(timeout, POLL_INTERVAL, || condition(&self.observed())).await
    }

    /// The same, but if `condition` holds already, the next fault still belongs to the event that has just happened.
    pub(super) async fn until_after_event(&self, timeout: Duration, condition: impl Fn(&Observed) -> bool) {
        if !condition(&self.observed()) {
            self.until(timeout, condition).await;
        }
    }

    /// Waits for the event of `trigger`. Returns `None` after `timeout`.
    pub(super) async fn event(&self, trigger: Trigger, timeout: Duration) -> Option<StartCondition> {
        self.0.control.borrow_mut().wait = Wait::For { left: trigger.count, trigger, since: self.now() };
        self.suspend(timeout, Duration::MAX, || self.0.control.borrow().start_condition().is_some()).await;
        let mut control = self.0.control.borrow_mut();
        let start_condition = control.start_condition().cloned();
        if start_condition.is_none() {
            control.wait = Wait::Nothing;
        }
        start_condition
    }

    /// Notes the syncs and renames of nodes that can lose power during `wait`. That delays each of them a little, so it is not done always.
    pub(super) async fn noting_files<T>(&self, wait: impl Future<Output = T>) -> T {
        self.0.control.borrow_mut().notes_files = self.allows(FaultFamily::Power);
        let result = wait.await;
        self.0.control.borrow_mut().notes_files = false;
        result
    }

    /// Stops waiting for restarted nodes to become ready.
    pub(super) fn forget_starting_nodes(&self) {
        self.0.observed.borrow_mut().starting.clear();
    }

    async fn suspend(&self, timeout: Duration, poll_interval: Duration, is_done: impl Fn() -> bool) -> bool {
        let deadline = self.now().saturating_add(timeout);
        poll_fn(|_| {
            let now = self.now();
            if is_done() || deadline <= now {
                return Poll::Ready(is_done());
            }
            self.0.control.borrow_mut().wakes_at = deadline.min(now.saturating_add(poll_interval));
            Poll::Pending
        })
        .await
    }

    async fn end_by_id(&self, id: FaultId) {
        let command = self.record_end(id);
        self.0.control.borrow_mut().command = command;
        self.until_command_is_done().await;
    }

    async fn until_command_is_done(&self) {
        poll_fn(|_| if self.0.control.borrow().command.is_some() { Poll::Pending } else { Poll::Ready(()) })
            .await;
    }

    fn record_end(&self, id: FaultId) -> Option<Command> {
        let slack = self.failover_time().typical() * 2;
        let mut control = self.0.control.borrow_mut();
        control.recording.active().contains(&id).then_some(())?;
        let start_condition = control.start_condition().cloned();
        control.recording.end(id, self.mark(), start_condition.as_ref(), slack);
        for node in control.down.remove(&id).unwrap_or_default() {
            if self.config().roster.crashes_of(node) == Crashes::Permanent {
                continue;
            }
            self.0.observed.borrow_mut().starting.insert(node);
            self.windows().note_restart(node, self.now(), self.config().recovery);
        }
        Some(Command::End(id))
    }

    fn mark(&self) -> Mark {
        Mark { time: self.now(), counts: self.observed().counts }
    }
}

/// The interface of [`super::Reactive`].
impl Script {
    pub(super) fn new(config: ReactiveConfig, choices: RunChoices) -> Self {
        let Range { start: begin, end } = window(config.time_limit);
        Self(Rc::new(Shared {
            rng: RefCell::new(ChaCha8Rng::seed_from_u64(config.seed)),
            observed: RefCell::default(),
            failover: RefCell::new(FailoverTime::new(config.detector, end - begin)),
            file_moments: RefCell::default(),
            focus: Cell::new(None),
            drops_all_unsynced: Cell::new(true),
            windows: RefCell::default(),
            control: RefCell::default(),
            config,
            choices,
        }))
    }

    pub(super) fn triggers(&self) -> Vec<Trigger> {
        let mut triggers = Vec::from(Observed::EVENTS.map(Trigger::next));
        if self.config().roster.runbook.has_tasks() {
            triggers.push(Trigger::next(Event::Task));
        }
        if self.allows(FaultFamily::Stall) {
            triggers.push(Trigger::next(Event::Stalled));
        }
        if self.config().nemeses.has(CHURN) && !self.is_over() {
            triggers.push(Trigger::next(Event::FileSync));
        }
        if self.config().nemeses.has(KILL_CALLERS) && self.observed().commits == 0 {
            triggers.push(Trigger::next(Event::Reply));
        }
        if let Wait::For { trigger, .. } = &self.0.control.borrow().wait {
            triggers.push(trigger.clone());
        }
        if self.0.control.borrow().notes_files && !self.is_over() {
            triggers.extend(FileMoments::EVENTS.map(Trigger::next));
        }
        if self.focus().is_some() && !self.is_over() {
            let events: &[Event] = if self.windows().is_any_open(self.now()) {
                &Windows::EVENTS
            } else if self.focus() == Some(Focus::Any)
                && self.allows_any(&[FaultFamily::Kill, FaultFamily::Power])
                && !self.active_faults().is_empty()
            {
                &[Event::FileRename, Event::FileWrite]
            } else {
                &[Event::FileRename]
            };
            triggers.extend(events.iter().copied().map(Trigger::next));
            triggers.push(Trigger::next(Event::Change));
        }
        triggers
    }

    pub(super) fn note(&self, occurrence: &Occurrence) {
        self.0.observed.borrow_mut().note(occurrence);
        if occurrence.event == Event::FileSync && self.config().nemeses.has(CHURN) {
            self.0.observed.borrow_mut().counts.syncs += 1;
        }
        self.file_moments().note(occurrence);
        let control = &mut *self.0.control.borrow_mut();
        if occurrence.event == Event::Stalled
            && let Ok(site) = occurrence.detail.parse()
        {
            control.recording.note_site(site);
        }
        if let Wait::For { trigger, left, since } = &mut control.wait
            && trigger.concerns(occurrence.event, &occurrence.detail)
        {
            *left -= 1;
            if *left == 0 {
                control.wait = Wait::Over(StartCondition {
                    trigger: trigger.clone(),
                    since: *since,
                    node: occurrence.node,
                });
                control.wakes_at = Duration::ZERO;
            }
        }
    }

    /// Lets the next step come at once.
    pub(super) fn wake(&self) {
        self.0.control.borrow_mut().wakes_at = Duration::ZERO;
    }

    pub(super) fn allow_tears(&self) {
        self.0.drops_all_unsynced.set(false);
    }

    pub(super) fn note_latency(&self, access: Access, took: Duration) {
        self.0.observed.borrow_mut().latency.add(access, took);
    }

    pub(super) fn note_server(&self, node: NodeId) {
        self.0.observed.borrow_mut().servers.note(node, self.fault_count());
    }

    pub(super) fn note_failure(&self) {
        self.0.observed.borrow_mut().note_failure();
    }

    pub(super) fn advance(&self, snapshot: Snapshot) {
        let mut observed = self.0.observed.borrow_mut();
        observed.advance(snapshot);
        if self.fault_count() == 0 {
            observed.note_first_primary();
        }
    }

    pub(super) fn wakes_at(&self) -> Duration {
        self.0.control.borrow().wakes_at.min(self.window().end)
    }

    /// Whether the time for faults is over.
    pub(super) fn is_over(&self) -> bool {
        self.window().end <= self.now()
    }

    pub(super) fn take_command(&self) -> Option<Command> {
        self.0.control.borrow_mut().command.take()
    }

    /// Ends the newest active fault, if there is one.
    pub(super) fn end_any(&self) -> Option<Command> {
        self.0.control.borrow_mut().wait = Wait::Nothing;
        let newest = self.0.control.borrow().recording.active().pop()?;
        self.record_end(newest)
    }

    pub(super) fn schedule(&self, now: Duration) -> Schedule {
        let episodes = self.0.control.borrow().recording.episodes(now);
        Schedule::new(episodes, &self.config().roster).expect("only faults that fit the roster have begun")
    }
}

impl Control {
    fn start_condition(&self) -> Option<&StartCondition> {
        match &self.wait {
            Wait::Over(start_condition) => Some(start_condition),
            Wait::Nothing | Wait::For { .. } => None,
        }
    }
}

fn window(time_limit: Duration) -> Range<Duration> {
    let quiet = quiet_period(time_limit);
    quiet..time_limit - quiet
}

/// The nodes that are started again when `action` is undone.
fn restarted_after(action: Action) -> Option<BTreeSet<NodeId>> {
    let restarts = action.effects().restarts_node();
    match action {
        Action::Kill(nodes)
        | Action::NewAddress(nodes)
        | Action::Stop(nodes)
        | Action::Install { nodes, .. }
        | Action::LosePower { nodes, .. }
        | Action::FailDisk { nodes, .. }
        | Action::Limit { nodes, .. } => restarts.then_some(nodes),
        Action::Cut(_)
        | Action::Pause(_)
        | Action::Freeze { .. }
        | Action::SetClock { .. }
        | Action::Disturb(_)
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. }
        | Action::Stall { .. } => None,
    }
}
