//! Injects the faults of a schedule. When a fault is due, its target is resolved; then it is recorded, injected, verified and healed. The
//! faults of a reactive schedule take the same path, when its nemesis asks for them.

mod branches;
mod final_kill;
mod held;
mod injection;
mod operator;
mod quiet_period;
mod reactive;
mod recovery;
mod repair;
mod triggers;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use contract::{Pause, World};
use histories::{Function, Recorder};
use nemesis_policy::trigger::WRITE;
use nemesis_policy::{
    Action, Agenda, ClusterState, Episode, Event, Fault, FaultFamily, FaultId, Occurrence, Phase, Reactive,
    Renaming, Schedule, Target, Trigger,
};
use record::fault::{FaultRecord, NoEffect};
use record::text::duration::nanos;
use replication::NodeId;

use self::branches::Branches;
pub(crate) use self::final_kill::FinalKill;
use self::held::Held;
use self::operator::Operations;
use self::recovery::Recovery;
use crate::Case;
use crate::config::test::Execution;
use crate::generator::is_read;
use crate::interpreter::final_reads::holds_data;
use crate::interpreter::latest_primary::LatestPrimary;

/// Why a fault was skipped that had not begun when the load ended.
const NOT_DUE: &str = "the load was over before it was due";

/// Where a run takes place, and where its events are written.
pub struct FaultContext<'run> {
    pub world: &'run mut dyn World,
    pub recorder: &'run mut dyn Recorder,
}

/// The faults of a run: those to come, the active ones, and the records of all that began.
#[derive(Debug)]
pub struct Faults {
    agenda: Agenda,
    /// `None` unless the schedule is reactive and the load is in progress.
    reactive: Option<Reactive>,
    /// What `reactive` has drawn, once the load is over.
    drawn: Option<Schedule>,
    branches: Branches,
    /// `None` in runs that do not need to know it.
    primary: Option<LatestPrimary>,
    renaming: Renaming,
    execution: Execution,
    /// The triggers that the world was given last.
    watched: Vec<Trigger>,
    active: BTreeMap<FaultId, Active>,
    /// The crashes whose time is over, but whose nodes never return. They end with the run.
    permanent: BTreeMap<FaultId, Active>,
    recovery: Recovery,
    /// The active disk faults whose disks work again, and when each is healed.
    repaired: BTreeMap<FaultId, Duration>,
    /// When all replicas lost power, once they have it again.
    blackout: Option<Duration>,
    records: Vec<FaultRecord>,
    last_id: FaultId,
    /// Faults that wait for an event to begin or to end.
    waiting: Vec<Waiting>,
    has_triggered: bool,
    held: Vec<Held>,
    operations: Operations,
    /// Whether the keys of this run are read before a fault destroys the last copy of the data.
    reads_before_data_loss: bool,
    /// Successful operations. The world does not report them as events.
    acknowledgements: Vec<Occurrence>,
    /// Number of clients at a time.
    clients: u64,
    /// Whether any of them sends operations.
    has_clients: bool,
    /// No fault begins before this time.
    quiet_until: Duration,
}

#[derive(Debug)]
struct Waiting {
    episode: Episode,
    phase: Phase,
    trigger: Trigger,
    /// How many more of these events must happen.
    left: u32,
}

#[derive(Debug)]
struct Active {
    action: Action,
    executor: Executor,
    family: FaultFamily,
    /// Index of its record.
    record: usize,
    /// The use of its target when it began, if it has no effect unless the system uses that target.
    use_before: Option<TargetUse>,
}

/// How often the system has used what a fault affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TargetUse {
    Packets(u64),
    Syncs(u64),
}

/// Who executes a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Executor {
    World,
    /// The clients, and the interpreter, which gives them their operations.
    Clients,
}

impl Faults {
    /// The faults of a case, before the first one.
    pub(crate) fn new(case @ Case { test, schedule }: &Case) -> Self {
        let last_id = schedule.episodes().iter().map(|episode| episode.id).max().unwrap_or(FaultId(0));
        let has_roles =
            schedule.episodes().iter().any(|episode| matches!(episode.target, Target::Relative { .. }));
        let has_processes_and_faults = test.execution().has_processes() && !schedule.families().is_empty();
        Self {
            agenda: Agenda::new(schedule),
            reactive: schedule.reactive_nemeses().map(|nemeses| reactive::nemesis_of(case, nemeses)),
            drawn: None,
            branches: Branches::of(schedule),
            primary: (has_roles || has_processes_and_faults).then(LatestPrimary::default),
            renaming: Renaming::default(),
            execution: test.execution(),
            watched: Vec::new(),
            active: BTreeMap::new(),
            permanent: BTreeMap::new(),
            recovery: Recovery::new(test),
            repaired: BTreeMap::new(),
            blackout: None,
            records: Vec::new(),
            last_id,
            waiting: Vec::new(),
            has_triggered: false,
            held: Vec::new(),
            operations: Operations::default(),
            reads_before_data_loss: test.workloads().iter().any(|(workload, _)| holds_data(workload)),
            acknowledgements: Vec::new(),
            clients: test.concurrency.get(),
            has_clients: test.has_clients(),
            quiet_until: Duration::ZERO,
        }
    }

    /// When the next fault begins or ends.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        let healing = self.repaired.values().min().copied();
        match &self.reactive {
            Some(_) if self.awaits_reads() => healing,
            Some(reactive) => healing.or_else(|| Some(reactive.next_due()?.max(self.quiet_until))),
            None => [healing, self.agenda.next_due(), self.branches.next_due()].into_iter().flatten().min(),
        }
    }

    /// Number of active faults.
    pub fn active_count(&self) -> usize {
        self.active.len()
    }

    /// What is known of the primary in a real run with faults.
    pub(crate) fn primary(&mut self) -> Option<&mut LatestPrimary> {
        if self.execution.has_processes() { self.primary.as_mut() } else { None }
    }

    /// The records of the faults that have begun.
    pub(crate) fn so_far(&self) -> &[FaultRecord] {
        &self.records
    }

    /// When all replicas lost power, if they have restarted since the last call.
    pub(crate) const fn take_blackout(&mut self) -> Option<Duration> {
        self.blackout.take()
    }

    /// The names of the active faults.
    pub fn active(&self) -> Vec<String> {
        self.active.values().map(|fault| self.records[fault.record].fault.clone()).collect()
    }

    /// The clients that the active faults stop.
    pub(crate) fn pause(&self) -> Pause {
        let stops = self.active.values().any(|fault| fault.executor == Executor::Clients);
        if stops { Pause::EverySecondOf(self.clients) } else { Pause::Nobody }
    }

    /// Begins and ends the faults that are due.
    pub(crate) fn due(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        if self.primary.is_some() && self.watched.is_empty() {
            self.watch(context);
        }
        let mut early = Vec::new();
        if self.execution.has_snapshots() {
            early = context.world.cluster().occurrences();
            self.branch(&early, context)?;
        } else if self.execution.is_deterministic() && self.branches.has_work() {
            self.branch(&[], context)?;
        }
        self.heal_repaired(context)?;
        self.follow_recovery(context);
        self.operate(context)?;
        while let Some(edge) = self.agenda.take_due(context.world.now()) {
            match edge.phase {
                Phase::Begin => match edge.episode.triggers.on.clone() {
                    Some(trigger) => self.wait_for(trigger, Phase::Begin, edge.episode, context),
                    None => self.begin(&edge.episode, None, context)?,
                },
                Phase::End => {
                    self.give_up_waiting(&edge.episode, context);
                    self.end_held(edge.episode.id);
                    self.end(edge.episode.id, context)?;
                }
            }
        }
        let mut occurrences = std::mem::take(&mut self.acknowledgements);
        occurrences.append(&mut early);
        occurrences.append(&mut context.world.cluster().occurrences());
        occurrences.iter().try_for_each(|occurrence| self.react(occurrence, context))?;
        self.run_reactive_commands(context)
    }

    /// Records that a client's operation has succeeded at `now`. Faults may wait for that.
    pub(crate) fn acknowledged(&mut self, f: Function, now: Duration) {
        self.recovery.note_acknowledgement();
        let is_write = !is_read(f);
        if is_write && let Some(primary) = &mut self.primary {
            primary.note_write(now);
        }
        let is_awaited = self.waiting.iter().any(|waiting| waiting.trigger.event == Event::Acknowledgement);
        if is_awaited || self.reactive.is_some() {
            let detail = if is_write { WRITE } else { "" }.to_owned();
            self.acknowledgements.push(Occurrence { event: Event::Acknowledgement, detail, node: None });
        }
    }

    /// Records that `node` has acknowledged a write.
    pub(crate) fn note_server(&mut self, node: NodeId) {
        self.reactive.iter_mut().for_each(|reactive| reactive.note_server(node));
    }

    /// The active fault that has begun last, among those that cut nodes off.
    pub(crate) fn latest_cut(&self) -> Option<&FaultRecord> {
        let cuts = self.active.values().filter(|fault| fault.family == FaultFamily::Partition);
        cuts.map(|fault| fault.record).max().map(|record| &self.records[record])
    }

    /// Records that the system has refused an operation, or not answered it.
    pub(crate) fn not_served(&mut self) {
        self.reactive.iter_mut().for_each(Reactive::note_failure);
    }

    /// Records that a fault was skipped.
    fn skip(&mut self, episode: &Episode, now: Duration, reason: String) {
        let begin_ns = nanos(now);
        let end_ns = nanos(now);
        self.records.push(FaultRecord { begin_ns, end_ns, skipped: Some(reason), ..blank(episode) });
    }

    /// Records that a fault was skipped, because its event did not happen.
    fn skip_untriggered(&mut self, episode: &Episode, now: Duration, reason: String) {
        self.skip(episode, now, reason);
        self.records.last_mut().expect("it was just added").no_effect = Some(NoEffect::NoEvent);
    }

    /// Heals all active faults.
    pub(crate) fn heal_all(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        self.waiting.clear();
        self.primary = None;
        self.watch(context);
        for id in self.active.keys().copied().collect::<Vec<_>>() {
            self.heal(id, context)?;
        }
        self.follow_recovery(context);
        Ok(())
    }

    pub(crate) fn follow_recovery(&mut self, context: &mut FaultContext<'_>) {
        if self.recovery.is_in_progress() {
            self.cluster_state(context);
        }
    }

    /// Records the faults that have not begun as skipped, because the load is over at `now`.
    pub(crate) fn skip_remaining(&mut self, now: Duration) {
        self.branches.forget_ends();
        if let Some(reactive) = self.reactive.take() {
            if self.records.is_empty() {
                self.skip_nemeses(reactive.nemeses(), now);
            }
            self.drawn = Some(reactive.schedule(now));
        }
        while let Some(edge) = self.agenda.take_due(Duration::MAX) {
            if edge.phase == Phase::Begin {
                self.skip(&edge.episode, now, NOT_DUE.to_owned());
            }
        }
        for waiting in std::mem::take(&mut self.waiting) {
            if waiting.phase == Phase::Begin {
                self.skip_untriggered(&waiting.episode, now, NOT_DUE.to_owned());
            }
        }
    }

    /// Completes the records of a run that an error has ended at `now`.
    pub(crate) fn abort(&mut self, now: Duration) {
        for record in self.records.iter_mut().filter(|record| record.skipped.is_none() && record.end_ns == 0)
        {
            record.end_ns = nanos(now);
        }
        self.skip_remaining(now);
    }

    /// The nodes that have crashed and never return.
    pub(crate) const fn lost_nodes(&self) -> &BTreeSet<NodeId> {
        self.recovery.lost()
    }

    /// The state of the cluster, with the nodes that have not recovered from a crash.
    fn cluster_state(&mut self, context: &mut FaultContext<'_>) -> ClusterState {
        let state = context.world.cluster().cluster_state();
        if self.active.is_empty() {
            self.recovery.advance(context.world.now(), &state.starting);
        }
        self.recovery.complete(state)
    }

    /// A schedule that repeats the faults, if they were drawn during the load.
    pub(crate) fn take_drawn(&mut self) -> Option<Schedule> {
        self.drawn.take()
    }

    /// Whether an event has begun a fault.
    pub(crate) const fn has_triggered(&self) -> bool {
        self.has_triggered
    }

    /// The faults as they happened.
    pub(crate) fn into_records(mut self) -> Vec<FaultRecord> {
        self.record_thread_stall();
        self.records
    }
}

fn blank(Episode { id, fault, target, .. }: &Episode) -> FaultRecord {
    let family = fault.family().name().to_owned();
    let fault = if matches!(fault, Fault::Action(_)) { fault.to_string() } else { fault.name().to_owned() };
    FaultRecord { id: id.0, family, fault, target: target.to_string(), ..FaultRecord::default() }
}
