//! Injects the faults of a schedule. When a fault is due, its target is resolved; then it is recorded, injected, verified and
//! healed. The faults of a reactive schedule take the same way, when its nemesis asks for them.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use contract::{Pause, World};
use histories::journal::{self, FaultEdge};
use histories::{Function, Recorder};
use nemesis::reactive::{Command, LastCopy, ReactiveConfig, Snapshot};
use nemesis::trigger::WRITE;
use nemesis::{
    Action, Agenda, ClusterState, Episode, Event, Family, FaultId, Impact, Occurrence, Phase, Plan, Reactive,
    Renaming, Schedule, Selection, Target, Trigger, Verification,
};
use record::fault::{FINAL_KILL, FaultRecord};
use record::text::duration::nanos;
use replication::NodeId;
use serde_json::{Value, json};

use crate::config::test::WorldKind;
use crate::interpreter::latest_primary::LatestPrimary;
use crate::{Case, Test};

/// Why a fault was skipped that had not begun when the load ended.
const NOT_DUE: &str = "the load was over before it was due";

/// Why a reactive nemesis has no fault in a run.
const NO_TARGET: &str = "the nemesis found nothing to affect before the load was over";

/// Time between two checks whether the primary may be killed.
const RETRY: Duration = Duration::from_millis(20);

/// Where a run takes place, and where its events are written.
pub struct FaultContext<'run> {
    pub world: &'run mut dyn World,
    pub recorder: &'run mut dyn Recorder,
}

/// The faults of a run: those to come, the active ones, and the records of all that began.
#[derive(Debug)]
pub struct Faults {
    agenda: Agenda,
    /// `None` unless the schedule is reactive and the load is under way.
    reactive: Option<Reactive>,
    /// What `reactive` has drawn, once the load is over.
    drawn: Option<Schedule>,
    /// `None` in runs that do not need to know it.
    primary: Option<LatestPrimary>,
    renaming: Renaming,
    world: WorldKind,
    /// The triggers that the world was given last.
    watched: Vec<Trigger>,
    active: BTreeMap<FaultId, Active>,
    records: Vec<FaultRecord>,
    last_id: FaultId,
    /// Faults that wait for an event to begin or to end.
    waiting: Vec<Waiting>,
    /// Successful operations. The world does not report them as events.
    acknowledgements: Vec<Occurrence>,
    /// Number of clients at a time.
    clients: u64,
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
    place: Place,
    family: Family,
    /// Index of its record.
    record: usize,
}

/// Who carries out a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    World,
    /// The clients, and the interpreter, which gives them their operations.
    Clients,
}

impl Faults {
    /// The faults of a case, before the first one.
    pub(crate) fn new(Case { test, schedule }: &Case) -> Self {
        let last_id = schedule.episodes().iter().map(|episode| episode.id).max().unwrap_or(FaultId(0));
        let has_roles =
            schedule.episodes().iter().any(|episode| matches!(episode.target, Target::Relative { .. }));
        let is_real_with_faults = test.world == WorldKind::Real && !schedule.families().is_empty();
        Self {
            agenda: Agenda::new(schedule),
            reactive: schedule.reactive_nemeses().map(|nemeses| reactive(test, nemeses)),
            drawn: None,
            primary: (has_roles || is_real_with_faults).then(LatestPrimary::default),
            renaming: Renaming::default(),
            world: test.world,
            watched: Vec::new(),
            active: BTreeMap::new(),
            records: Vec::new(),
            last_id,
            waiting: Vec::new(),
            acknowledgements: Vec::new(),
            clients: test.concurrency.get(),
        }
    }

    /// When the next fault begins or ends.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        self.reactive.as_ref().map_or_else(|| self.agenda.next_due(), Reactive::next_due)
    }

    /// Number of active faults.
    pub(crate) fn active_count(&self) -> usize {
        self.active.len()
    }

    /// What is known of the primary in a real run with faults.
    pub(crate) fn primary(&mut self) -> Option<&mut LatestPrimary> {
        if self.world == WorldKind::Real { self.primary.as_mut() } else { None }
    }

    /// The records of the faults that have begun.
    pub(crate) fn so_far(&self) -> &[FaultRecord] {
        &self.records
    }

    /// The names of the active faults.
    pub(crate) fn active(&self) -> Vec<String> {
        self.active.values().map(|fault| self.records[fault.record].fault.clone()).collect()
    }

    /// The clients that the active faults stop.
    pub(crate) fn pause(&self) -> Pause {
        let stops = self.active.values().any(|fault| fault.place == Place::Clients);
        if stops { Pause::EverySecondOf(self.clients) } else { Pause::Nobody }
    }

    /// Begins and ends the faults that are due.
    pub(crate) fn due(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        if self.primary.is_some() && self.watched.is_empty() {
            self.watch(context);
        }
        while let Some(edge) = self.agenda.take_due(context.world.now()) {
            match edge.phase {
                Phase::Begin => match edge.episode.triggers.on.clone() {
                    Some(trigger) => self.wait_for(trigger, Phase::Begin, edge.episode, context),
                    None => self.begin(&edge.episode, None, context)?,
                },
                Phase::End => {
                    self.give_up_waiting(&edge.episode, context);
                    self.end(edge.episode.id, context)?;
                }
            }
        }
        let mut occurrences = std::mem::take(&mut self.acknowledgements);
        occurrences.extend(context.world.cluster().occurrences());
        occurrences.iter().try_for_each(|occurrence| self.react(occurrence, context))?;
        self.run_reactive_commands(context)
    }

    /// Records that a client's operation has succeeded at `now`. Faults may wait for that.
    pub(crate) fn acknowledged(&mut self, f: Function, now: Duration) {
        let is_write = !matches!(f, Function::Read | Function::Get | Function::Contains);
        if is_write && let Some(primary) = &mut self.primary {
            primary.note_write(now);
        }
        let is_awaited = self.waiting.iter().any(|waiting| waiting.trigger.event == Event::Acknowledgement);
        if is_awaited || self.reactive.is_some() {
            let detail = if is_write { WRITE } else { "" }.to_owned();
            self.acknowledgements.push(Occurrence { event: Event::Acknowledgement, detail, node: None });
        }
    }

    /// Records that the system has refused an operation, or not answered it.
    pub(crate) fn not_served(&mut self) {
        self.reactive.iter_mut().for_each(Reactive::note_failure);
    }

    /// Begins and ends the faults that a reactive nemesis asks for now.
    fn run_reactive_commands(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        if self.reactive.as_ref().and_then(Reactive::next_due).is_none_or(|due| context.world.now() < due) {
            return Ok(());
        }
        loop {
            let snapshot = self.snapshot(context);
            let state = snapshot.standing.clone();
            match self.reactive.as_mut().and_then(|reactive| reactive.step(snapshot)) {
                Some(Command::Begin { episode, that_node }) => {
                    self.last_id = episode.id;
                    self.begin_in(&episode, &state, that_node, context)?;
                }
                Some(Command::End(id)) => self.end(id, context)?,
                None => break,
            }
        }
        self.watch(context);
        Ok(())
    }

    fn snapshot(&self, context: &mut FaultContext<'_>) -> Snapshot {
        let cluster = context.world.cluster();
        let is_pending = |(id, fault): &(&FaultId, &Active)| {
            matches!(fault.action, Action::Stop(_) | Action::Change(_))
                && matches!(cluster.verify(**id, &fault.action), Verification::NotYet(_))
        };
        let pending = self.active.iter().filter(is_pending).map(|(id, _)| *id).collect();
        Snapshot {
            standing: cluster.standing(),
            pending,
            uses_datagrams: cluster.uses_datagrams(),
            now: context.world.now(),
        }
    }

    fn wait_for(&mut self, trigger: Trigger, phase: Phase, episode: Episode, context: &mut FaultContext<'_>) {
        let trigger = trigger.decided(&context.world.cluster().standing().kinds, episode.seed);
        let left = trigger.count;
        self.waiting.push(Waiting { episode, phase, trigger, left });
        self.watch(context);
    }

    fn watch(&mut self, context: &mut FaultContext<'_>) {
        let mut triggers: Vec<Trigger> = self.waiting.iter().map(|waiting| waiting.trigger.clone()).collect();
        triggers.extend(self.primary.as_ref().map(|_| Trigger::next(Event::NewPrimary)));
        triggers.extend(self.reactive.iter().flat_map(Reactive::triggers));
        if self.reactive.is_none() || triggers != self.watched {
            self.watched.clone_from(&triggers);
            context.world.cluster().watch(triggers);
        }
    }

    /// Begins and ends the faults whose event has happened.
    fn react(&mut self, occurrence: &Occurrence, context: &mut FaultContext<'_>) -> io::Result<()> {
        if occurrence.event == Event::NewPrimary
            && let Some(primary) = &mut self.primary
        {
            primary.note_election(occurrence.node);
        }
        if let Some(reactive) = &mut self.reactive {
            reactive.note(occurrence);
        }
        let (active, records) = (&self.active, &self.records);
        let hit = |id: FaultId| active.get(&id).map_or(&[][..], |fault| &records[fault.record].nodes);
        let concerned = |waiting: &&mut Waiting| {
            let Waiting { trigger, episode, .. } = &**waiting;
            trigger.concerns(occurrence.event, &occurrence.detail)
                && trigger.counts_at(occurrence.node, hit(episode.id))
        };
        self.waiting.iter_mut().filter(concerned).for_each(|waiting| waiting.left -= 1);
        let due: Vec<Waiting> = self.waiting.extract_if(.., |waiting| waiting.left == 0).collect();
        if !due.is_empty() {
            self.watch(context);
        }
        for Waiting { episode, phase, .. } in due {
            match phase {
                Phase::Begin => {
                    if let Some(lasts) = episode.triggers.lasts {
                        self.agenda.end_by(episode.id, context.world.now() + lasts);
                    }
                    self.begin(&episode, occurrence.node, context)?;
                }
                Phase::End => self.end(episode.id, context)?,
            }
        }
        Ok(())
    }

    /// Stops waiting for the events of `episode`, whose time is over.
    fn give_up_waiting(&mut self, episode: &Episode, context: &mut FaultContext<'_>) {
        let waited: Vec<Waiting> =
            self.waiting.extract_if(.., |waiting| waiting.episode.id == episode.id).collect();
        for Waiting { trigger, phase, .. } in &waited {
            if *phase == Phase::Begin {
                self.skip(
                    episode,
                    context.world.now(),
                    format!("the event it waited for did not happen: {trigger}"),
                );
            }
        }
        if !waited.is_empty() {
            self.watch(context);
        }
    }

    /// Records that a fault was skipped.
    fn skip(&mut self, episode: &Episode, now: Duration, reason: String) {
        let (begin_ns, end_ns) = (nanos(now), nanos(now));
        self.records.push(FaultRecord { begin_ns, end_ns, skipped: Some(reason), ..blank(episode) });
    }

    /// Records a skipped fault for each of `nemeses`, none of which has drawn one. Otherwise the run would pass for one without a nemesis.
    fn skip_nemeses(&mut self, nemeses: &Selection, now: Duration) {
        for nemesis in nemeses.nemeses() {
            self.last_id.0 += 1;
            self.records.push(FaultRecord {
                id: self.last_id.0,
                family: nemesis.family.name().to_owned(),
                fault: nemesis.name.to_owned(),
                begin_ns: nanos(now),
                end_ns: nanos(now),
                skipped: Some(NO_TARGET.to_owned()),
                ..FaultRecord::default()
            });
        }
    }

    /// Heals all active faults.
    pub(crate) fn heal_all(&mut self, context: &mut FaultContext<'_>) -> io::Result<()> {
        self.waiting.clear();
        self.primary = None;
        self.watch(context);
        for id in self.active.keys().copied().collect::<Vec<_>>() {
            self.end(id, context)?;
        }
        Ok(())
    }

    /// Records the faults that have not begun as skipped, because the load is over at `now`.
    pub(crate) fn skip_remaining(&mut self, now: Duration) {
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
                self.skip(&waiting.episode, now, NOT_DUE.to_owned());
            }
        }
    }

    /// Kills a primary for good as soon as the system claims to survive that. Returns false if that does not happen within `bound`.
    pub(crate) fn kill_primary(
        &mut self,
        context: &mut FaultContext<'_>,
        bound: Duration,
    ) -> io::Result<bool> {
        let give_up = context.world.now() + bound;
        loop {
            let state = context.world.cluster().standing();
            let primary = state.primaries.iter().find(|(node, _)| state.expendable.contains(node));
            if let Some((node, role)) = primary {
                self.last_id.0 += 1;
                let record = FaultRecord {
                    id: self.last_id.0,
                    fault: FINAL_KILL.to_owned(),
                    family: Family::Kill.name().to_owned(),
                    target: "primaries".to_owned(),
                    resolved: format!("{node} was {role}"),
                    nodes: vec![*node],
                    ..FaultRecord::default()
                };
                return self
                    .inject(Family::Kill, Action::Kill([*node].into()), record, context)
                    .map(|()| true);
            }
            if give_up <= context.world.now() {
                return Ok(false);
            }
            context.world.wait(context.world.now() + RETRY);
        }
    }

    /// A schedule that repeats the faults, if they were drawn during the load.
    pub(crate) fn take_drawn(&mut self) -> Option<Schedule> {
        self.drawn.take()
    }

    /// The faults as they happened.
    pub(crate) fn into_records(self) -> Vec<FaultRecord> {
        self.records
    }

    fn begin(
        &mut self,
        episode: &Episode,
        that_node: Option<NodeId>,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        let state = context.world.cluster().standing();
        let needs_primary = matches!(episode.target, Target::Primaries | Target::Backups);
        // Recorded simulations depend on such a fault being skipped.
        if needs_primary && state.primaries.is_empty() && self.world == WorldKind::Real {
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

    fn begin_in(
        &mut self,
        episode: &Episode,
        state: &ClusterState,
        that_node: Option<NodeId>,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        let plan = nemesis::resolve(episode, context.world.cluster().roster(), state, that_node);
        let Plan { action, nodes, words, impact } = match plan {
            Ok(plan) => plan,
            Err(reason) => {
                self.skip(episode, context.world.now(), reason);
                return Ok(());
            }
        };
        let with_trigger = |words: String| match &episode.triggers.on {
            Some(trigger) => format!("at {trigger}: {words}"),
            None => words,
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

    fn inject(
        &mut self,
        family: Family,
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
        let place = if record.nodes == [clients] { Place::Clients } else { Place::World };
        match place {
            Place::World => context.world.cluster().inject(id, &action)?,
            Place::Clients => context.world.pause_clients(Pause::EverySecondOf(self.clients)),
        }
        match place.verify(id, &action, context) {
            Verification::Holds => record.verified = true,
            Verification::DoesNot(seen) => record.seen_instead = Some(seen),
            Verification::NotYet(_) => {}
        }
        self.records.push(record);
        self.active.insert(id, Active { action, place, family, record: self.records.len() - 1 });
        Ok(())
    }

    fn end(&mut self, id: FaultId, context: &mut FaultContext<'_>) -> io::Result<()> {
        let Some(Active { action, place, family, record }) = self.active.remove(&id) else {
            return Ok(());
        };
        self.primary.iter_mut().for_each(|primary| primary.note_end(id));
        let pause = self.pause();
        let record = &mut self.records[record];
        match place.verify(id, &action, context) {
            // The check at its beginning may have been too early to say.
            Verification::Holds => record.verified = record.seen_instead.is_none(),
            Verification::DoesNot(seen) => {
                record.verified = false;
                record.seen_instead = Some(seen);
            }
            Verification::NotYet(reason) => record.skipped = Some(reason),
        }
        match place {
            Place::World => context.world.cluster().heal(id, &action)?,
            Place::Clients => context.world.pause_clients(pause),
        }
        record.end_ns = nanos(context.world.now());
        let value = json!({"fault": record.fault, "action": action});
        context.recorder.fault(record.end_ns, &edge(id, family, Phase::End, value, Some(record.verified)))
    }
}

impl Place {
    fn verify(self, id: FaultId, action: &Action, context: &mut FaultContext<'_>) -> Verification {
        match self {
            Self::World => context.world.cluster().verify(id, action),
            Self::Clients => context.world.verify_pause(),
        }
    }
}

fn reactive(test: &Test, nemeses: &Selection) -> Reactive {
    let config = ReactiveConfig {
        nemeses: nemeses.clone(),
        roster: test.roster(),
        seed: test.seed,
        time_limit: test.time_limit,
        interval: test.nemesis_interval,
        detector: test.system.detector(),
        recovery: test.recovery,
        // A manifest with `durable = false` is promised that.
        last_copy: if test.system.manifest().is_some() { LastCopy::Spared } else { LastCopy::Risked },
    };
    Reactive::new(config).expect("the nemeses of a reactive schedule can affect the system of its test")
}

fn blank(Episode { id, fault, target, .. }: &Episode) -> FaultRecord {
    let (family, fault) = (fault.family().name().to_owned(), fault.name().to_owned());
    FaultRecord { id: id.0, family, fault, target: target.to_string(), ..FaultRecord::default() }
}

fn edge(id: FaultId, family: Family, phase: Phase, value: Value, verified: Option<bool>) -> FaultEdge {
    let recorded = match phase {
        Phase::Begin => journal::Phase::Begin,
        Phase::End => journal::Phase::End,
    };
    FaultEdge { fault: id.0, name: family.event(phase).to_owned(), phase: recorded, value, verified }
}
