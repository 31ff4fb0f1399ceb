//! The main loop of a run: draws operations, records their start and end, injects the faults, and reads all keys at the end.
//!
//! Completions are recorded before new operations are drawn. Otherwise the harness itself would make intervals longer and hide anomalies.

mod displaced_clients;
pub mod faults;
mod final_answers;
mod final_reads;
mod latest_primary;
mod primary_watch;
mod process_pool;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use contract::observations::{
    AppliedIndexes, FinalPhase, FinalReads, FinalWrite, Observations, PrimaryKill, SilentNodes,
};
use contract::replica_states::REPLICA_STATES_EVENT;
use contract::{MALFORMED_REPLY, ReplicaStates};
use foreign::client::REFUSED;
use histories::history::PRECONDITION_FAILED;
use histories::journal::STOPPED_EARLY;
use histories::{Completion, Function, Invocation, Key, Outcome, Process};
use record::results::OpCounts;
use record::text::duration::nanos;
use replication::NodeId;
use serde_json::Value;

use crate::config::test::WorldKind;
use crate::generator::{Generator, Load, Next, Op};
use crate::interpreter::displaced_clients::DisplacedClients;
use crate::interpreter::faults::{FaultContext, Faults};
use crate::interpreter::final_answers::FinalAnswers;
use crate::interpreter::final_reads::Reads;
use crate::interpreter::latest_primary::LatestPrimary;
use crate::interpreter::primary_watch::PrimaryWatch;
use crate::interpreter::process_pool::ProcessPool;
use crate::runner::anomaly_watch::AnomalyWatch;
use crate::runner::progress::{Phase, Progress};
use crate::workload::custom::File;
use crate::workload::{Attempt, Recovered};
use crate::{Case, Test};

/// The longest wait. It ensures that the progress line is updated.
const TICK: Duration = Duration::from_millis(100);

/// Interval at which a paused client checks whether it may continue.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The longest time until a client must report the outcome of an operation: a minute for the operation, and as long to start a client's
/// program on a busy machine. After that the harness has failed.
const OPERATION_TIME_MAX: Duration = Duration::from_secs(120);

/// A system that has lost its data for good is asked for this share of the time in which others must recover.
const LOST_DATA_WAIT_DIVISOR: u32 = 3;

/// The longest pause before a node that has not answered the last operations is asked again.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(2);

/// The object that is written after the last fault.
pub const LAST_KEY: &str = "after-faults";

/// Clients wait for a new primary for at most this multiple of the time in which the system claims to notice a silent node.
const STANDBY_DETECTORS: u32 = 3;

/// Number of keys that are read after a change of primary.
const RECENT_KEYS: usize = 5;

/// Runs a trial in a world.
pub struct Interpreter<'run> {
    test: &'run Test,
    stage: FaultContext<'run>,
    progress: &'run mut dyn Progress,
    processes: ProcessPool,
    faults: Faults,
    tally: OpCounts,
    phase: Phase,
    touched: UsedKeys,
    /// `None` if the clients of this workload do not read.
    primaries: Option<PrimaryWatch>,
    /// `None` unless each client talks to one node.
    displaced: Option<DisplacedClients>,
    /// The processes that may hold a lock, which a successor could not release.
    lock_holders: BTreeSet<Process>,
    /// The key of the last successful write. Only in real runs, because recorded simulations read other keys.
    last_written: Option<Key>,
    observations: Observations,
    /// Outcomes that clients have not received, because they are paused.
    unnoticed: Vec<Completion>,
    /// `Some` while the last operations of a user's workload are under way.
    final_answers: Option<FinalAnswers>,
    /// `None` unless the run stops at an anomaly.
    anomalies: Option<AnomalyWatch>,
}

impl<'run> Interpreter<'run> {
    /// An interpreter with the clients and the faults of a case.
    pub fn new(
        case @ Case { test, .. }: &'run Case,
        context: FaultContext<'run>,
        progress: &'run mut dyn Progress,
    ) -> Self {
        let reads = test.workload.definition().recovered == Recovered::Answers(Function::Read);
        Self {
            test,
            stage: context,
            progress,
            processes: ProcessPool::new(test.concurrency.get()),
            faults: Faults::new(case),
            tally: OpCounts::default(),
            phase: Phase::Load,
            touched: UsedKeys::default(),
            primaries: reads.then(PrimaryWatch::default),
            displaced: test.system.manifest().map(|_| DisplacedClients::default()),
            lock_holders: BTreeSet::new(),
            last_written: None,
            observations: Observations::default(),
            unnoticed: Vec::new(),
            final_answers: None,
            anomalies: None,
        }
    }

    /// The same interpreter, which stops when `anomalies` says so.
    pub(crate) fn stopped_by(self, anomalies: Option<AnomalyWatch>) -> Self {
        Self { anomalies, ..self }
    }

    /// Runs the whole trial: operations and faults, healing, last reads, the final kill of the primary, and the same reads again.
    ///
    /// # Errors
    /// When an event cannot be recorded, a fault cannot be injected or healed, or a client never reports an outcome. What was recorded
    /// until then stays recorded.
    pub fn run(mut self, load: &mut dyn Generator) -> io::Result<Observations> {
        self.load(load)?;
        self.observations.load = self.now();
        let never_began = self.observations.generator_failure.is_some() && self.tally.invoked == 0;
        let was_stopped = self.observations.was_cut_short() || self.observations.has_malformed_reply;
        if !was_stopped && !never_began && self.test.load != Load::Idle {
            self.observations.aftermath = self.aftermath()?;
            self.faults.heal_all(&mut self.stage)?;
        }
        if self.observations.stopped_early.is_some() {
            self.stage.recorder.note(nanos(self.stage.world.now()), STOPPED_EARLY, &Value::Null)?;
        }
        self.observations.recover = self.since(self.observations.load);
        self.observations.departures.extend(self.stage.world.departures());
        self.observations.starvations = self.stage.world.starvations();
        self.observations.notes = self.stage.world.notes();
        self.observations.drawn = self.faults.take_drawn();
        self.observations.faults = self.faults.into_records();
        self.stage.recorder.flush()?;
        Ok(self.observations)
    }

    fn now(&self) -> Duration {
        self.stage.world.now()
    }

    fn since(&self, begin: Duration) -> Duration {
        self.now().saturating_sub(begin)
    }

    fn load(&mut self, load: &mut dyn Generator) -> io::Result<()> {
        loop {
            self.faults.due(&mut self.stage)?;
            if let Some(primaries) = &mut self.primaries {
                if self.faults.primary().is_some_and(LatestPrimary::take_change) {
                    primaries.look_at_once();
                }
                primaries.look(self.stage.world, self.processes.size());
            }
            let draw = if self.must_stop() { Draw::Done } else { self.draw(load)? };
            let learn = |invocation: &_, completion: &_| load.learn(invocation, completion);
            match draw {
                Draw::Drawn => self.take(self.now(), learn)?,
                Draw::Later(until) => self.wait(until, learn)?,
                Draw::Done if !self.awaits_clients() => break,
                Draw::Done => self.wait(self.now() + TICK, learn)?,
            }
        }
        self.observations.generator_failure = load.failure();
        self.faults.skip_remaining(self.now());
        self.faults.heal_all(&mut self.stage)
    }

    /// Waits for completions or the next fault, at most until `until`. Records the completions, and passes them to `learn`.
    fn wait(&mut self, until: Duration, learn: impl FnMut(&Invocation, &Completion)) -> io::Result<()> {
        self.stage.recorder.flush()?;
        self.progress.tick(self.phase, self.now(), self.tally, &self.faults);
        let next_tick = self.now() + TICK;
        let due = self.faults.next_due().map_or(next_tick, |due| due.min(next_tick));
        self.take(until.min(due), learn)
    }

    /// Lets time pass while no operation is in progress.
    fn idle(&mut self, until: Duration) {
        self.stage.world.wait(until.min(self.now() + TICK));
    }

    /// Whether the run was interrupted at any time, by the user or by an anomaly.
    fn is_interrupted(&mut self) -> bool {
        self.observations.interrupted |= self.stage.world.interrupted();
        if let Some(anomalies) = &mut self.anomalies
            && anomalies.says_stop(self.stage.world, &self.observations.departures, self.faults.so_far())
        {
            self.anomalies = None;
            self.observations.stopped_early = Some(self.now());
        }
        self.observations.was_cut_short()
    }

    /// Whether to begin no further operation. After a malformed reply the verdict is certain, and the user wants to hear it at once.
    fn must_stop(&mut self) -> bool {
        self.is_interrupted() || self.observations.has_malformed_reply
    }

    /// Whether operations are in progress and will be waited for. Those of an interrupted run stay open.
    fn awaits_clients(&mut self) -> bool {
        0 < self.processes.busy() && !self.is_interrupted()
    }

    fn draw(&mut self, load: &mut dyn Generator) -> io::Result<Draw> {
        let now = self.now();
        let Some(process) = self.processes.free(now) else {
            let rested = self.processes.next_rested().unwrap_or(Duration::MAX);
            return Ok(Draw::Later(rested.min(now + TICK)));
        };
        if self.faults.pause().includes(process) || self.awaits_failover(process) {
            self.processes.rest(process, now + POLL_INTERVAL);
        } else if self.returns_to_its_node(process) {
            self.stage.world.retire(process);
            self.processes.restart(process, self.test.nodes.get());
        } else if let Some(read) = self.read_by_new_client(process) {
            self.invoke(read)?;
        } else {
            match load.next(now, process) {
                Next::Op(op) => self.invoke(op.by(process))?,
                Next::Rest(until) => {
                    self.observations.rested += until.saturating_sub(now);
                    self.processes.rest(process, until);
                }
                Next::Pending(until) => return Ok(Draw::Later(until)),
                Next::Done => return Ok(Draw::Done),
            }
        }
        Ok(Draw::Drawn)
    }

    /// Whether `process` holds back its next operation until there is a new primary. Every fourth client does. Otherwise all of them
    /// would wait for a timeout at the old primary, and nobody would ask the new one while it is still catching up.
    fn awaits_failover(&mut self, process: Process) -> bool {
        let since = self.faults.primary().and_then(|primary| primary.failing_over_since());
        self.processes.place(process) % 4 == 1
            && since.is_some_and(|since| self.since(since) < STANDBY_DETECTORS * self.test.system.detector())
    }

    fn returns_to_its_node(&mut self, process: Process) -> bool {
        let (place, now, active_faults) =
            (self.processes.place(process), self.now(), self.faults.active_count());
        !self.lock_holders.contains(&process)
            && self.displaced.as_mut().is_some_and(|displaced| displaced.returns(place, now, active_faults))
    }

    /// After a change of primary: the first read of the client that replaces `process`.
    fn read_by_new_client(&mut self, process: Process) -> Option<Invocation> {
        let place = self.processes.place(process);
        if !self.primaries.as_mut()?.replaces(place) {
            return None;
        }
        let key = self.last_written.as_ref().or_else(|| self.touched.recent(place))?.clone();
        self.stage.world.retire(process);
        let op = Op { f: Function::Read, key, value: Value::Null };
        Some(op.by(self.processes.replace(process)))
    }

    fn invoke(&mut self, invocation: Invocation) -> io::Result<()> {
        self.stage.recorder.invoke(nanos(self.now()), &invocation)?;
        self.tally.invoked += 1;
        self.touched.note(&invocation.key);
        self.stage.world.invoke(&invocation);
        self.processes.start(self.now(), invocation);
        Ok(())
    }

    fn take(&mut self, until: Duration, mut learn: impl FnMut(&Invocation, &Completion)) -> io::Result<()> {
        let completions = self.stage.world.wait(until);
        if completions.is_empty() {
            self.check_open_operations()?;
        }
        for completion in std::mem::take(&mut self.unnoticed).into_iter().chain(completions) {
            if self.faults.pause().includes(completion.process) {
                self.unnoticed.push(completion);
            } else if let Some(invocation) = self.processes.complete(&completion) {
                self.complete(&invocation, &completion)?;
                learn(&invocation, &completion);
            }
        }
        self.observations.departures.extend(self.stage.world.departures());
        Ok(())
    }

    fn complete(&mut self, invocation: &Invocation, completion: &Completion) -> io::Result<()> {
        self.stage.recorder.complete(nanos(self.now()), invocation, completion)?;
        self.tally.count(&completion.outcome);
        if let Some(answers) = &mut self.final_answers {
            answers.note(invocation, completion);
        }
        match &completion.outcome {
            Outcome::Ok(_) => self.note_success(invocation),
            Outcome::Fail { error, .. } if error == PRECONDITION_FAILED => {}
            Outcome::Fail { error, .. } => {
                self.faults.not_served();
                if error == REFUSED {
                    self.note_move(completion.process);
                }
            }
            Outcome::Info { error } => {
                self.faults.not_served();
                self.note_move(completion.process);
                self.lock_holders.remove(&completion.process);
                self.observations.has_malformed_reply |= error.starts_with(MALFORMED_REPLY);
                self.stage.world.retire(completion.process);
            }
        }
        Ok(())
    }

    fn note_success(&mut self, Invocation { process, f, key, .. }: &Invocation) {
        self.faults.acknowledged(*f, self.now());
        match f {
            Function::Acquire => drop(self.lock_holders.insert(*process)),
            Function::Release => drop(self.lock_holders.remove(process)),
            Function::Read => {}
            _ if self.test.world == WorldKind::Real => self.last_written = Some(key.clone()),
            _ => {}
        }
    }

    fn note_move(&mut self, process: Process) {
        let (place, now) = (self.processes.place(process), self.now());
        self.displaced.iter_mut().for_each(|displaced| displaced.note_move(place, now));
    }

    fn check_open_operations(&self) -> io::Result<()> {
        match self.processes.oldest().filter(|(since, _)| OPERATION_TIME_MAX < self.since(*since)) {
            Some((_, Invocation { process, f, key, .. })) => Err(io::Error::other(format!(
                "the client of process {process} has not reported the outcome of its {f} of {key} within {OPERATION_TIME_MAX:?}"
            ))),
            None => Ok(()),
        }
    }

    fn aftermath(&mut self) -> io::Result<FinalPhase> {
        self.phase = Phase::LastReads;
        let definition = self.test.workload.definition();
        // Simulated runs stay as they were recorded.
        let write = if self.test.world == WorldKind::Real { definition.last_write } else { None };
        let written = write.map(|attempt| self.write_once(attempt)).transpose()?;
        let keys = std::mem::take(&mut self.touched).keys;
        let reads = match definition.recovered {
            Recovered::Answers(f) => Reads::of(&keys, f),
            Recovered::Level => Reads::of(&keys, Function::Read),
            Recovered::Settled => self.settled(crate::workload::custom::of(self.test).file()),
        };
        let healed = self.read_all(reads.clone())?;
        let equal_nodes = self.equal_nodes();
        let silent_nodes =
            if healed.unread.is_empty() { self.reach_all(&equal_nodes, &reads)? } else { None };
        self.final_answers = None;
        let level = (definition.recovered == Recovered::Level).then(|| self.await_convergence());
        let copies = if reads.show_whole_objects() && self.observations.stopped_early.is_none() {
            self.copies(&keys)?
        } else {
            None
        };
        let primary_killed = self.kill_primary(reads)?;
        let excuse = self.stage.world.excuse();
        Ok(FinalPhase { written, healed, equal_nodes, silent_nodes, primary_killed, level, copies, excuse })
    }

    /// The replicas of a system whose manifest does not say how to find a primary. The cluster takes each of them for one.
    fn equal_nodes(&mut self) -> Vec<NodeId> {
        if self.test.system.manifest().is_none() {
            return Vec::new();
        }
        let cluster = self.stage.world.cluster();
        let replicas = cluster.roster().replicas.clone();
        let primaries = cluster.standing().primaries;
        if replicas.iter().all(|node| primaries.contains_key(node)) { replicas } else { Vec::new() }
    }

    /// Repeats the last operations of a workload whose nodes must converge, until each of `equal_nodes` has answered them. Returns the
    /// replicas that have not.
    fn reach_all(&mut self, equal_nodes: &[NodeId], reads: &Reads) -> io::Result<Option<SilentNodes>> {
        let can_reach_all = self.test.nodes.get() <= self.processes.size();
        let converges = self.test.own.as_ref().is_some_and(|custom| custom.file().converges());
        let begin = self.now();
        let mut pause = Duration::ZERO;
        let mut were_asked = self.final_answers.as_mut().is_some_and(FinalAnswers::take_failure);
        while converges && can_reach_all && !self.silent(equal_nodes).is_empty() && self.keeps_asking(begin) {
            self.sleep(pause);
            self.replace_clients();
            self.read_all(reads.clone())?;
            were_asked = self.final_answers.as_mut().is_some_and(FinalAnswers::take_failure);
            if !were_asked {
                break;
            }
            pause = (2 * pause).clamp(TICK, RETRY_PAUSE_MAX);
        }
        let nodes = self.silent(&self.test.roster().replicas);
        Ok((!nodes.is_empty()).then_some(SilentNodes { nodes, were_asked }))
    }

    fn silent(&self, nodes: &[NodeId]) -> Vec<NodeId> {
        self.final_answers.as_ref().map(|answers| answers.silent(nodes)).unwrap_or_default()
    }

    /// Replaces all clients by new ones, which are spread over the nodes. A client that was refused may have moved to another node.
    fn replace_clients(&mut self) {
        self.processes.align().into_iter().for_each(|retired| self.stage.world.retire(retired));
        for process in self.processes.all_free(self.now()) {
            self.stage.world.retire(process);
            self.processes.replace(process);
        }
    }

    fn sleep(&mut self, span: Duration) {
        let until = self.now() + span;
        while self.now() < until && !self.is_interrupted() {
            self.progress.tick(self.phase, self.now(), self.tally, &self.faults);
            self.idle(until);
        }
    }

    /// Reads what each replica holds by itself, and records where they differ.
    fn copies(&mut self, keys: &[Key]) -> io::Result<Option<ReplicaStates>> {
        let FaultContext { world, recorder } = &mut self.stage;
        let copies = world.excuse().is_none().then(|| world.copies(keys, self.test.recovery)).flatten();
        if let Some(copies) = &copies {
            recorder.note(
                nanos(world.now()),
                REPLICA_STATES_EVENT,
                &serde_json::to_value(copies.only_differing())?,
            )?;
        }
        Ok(copies)
    }

    /// Waits until a system may have caught up. Returns the last operations of a workload of the user's own.
    fn settled(&mut self, File { settle, last, .. }: &File) -> Reads {
        self.sleep(*settle);
        self.final_answers = Some(FinalAnswers::default());
        self.processes.align().into_iter().for_each(|retired| self.stage.world.retire(retired));
        Reads::by_each(self.processes.size(), last)
    }

    /// Repeats a write until it succeeds, each time with another value. A system can answer reads and never accept a write again.
    fn write_once(&mut self, Attempt { f, value }: Attempt) -> io::Result<FinalWrite> {
        let (begin, mut tries, accepted) = (self.now(), 0, Cell::new(false));
        let learn =
            |_: &_, end: &Completion| accepted.set(accepted.get() || matches!(end.outcome, Outcome::Ok(_)));
        while !accepted.get() && self.keeps_asking(begin) {
            let free = self.processes.free(self.now());
            if let Some(process) = free
                && self.processes.busy() == 0
            {
                tries += 1;
                self.invoke(Op { f, key: LAST_KEY.into(), value: value(LAST_KEY, tries) }.by(process))?;
            }
            self.wait(begin + self.test.recovery, learn)?;
            if !accepted.get() && self.processes.busy() == 0 {
                self.idle(Duration::MAX);
            }
        }
        while self.awaits_clients() {
            self.wait(Duration::MAX, learn)?;
        }
        Ok(FinalWrite { begin, took: self.since(begin), accepted: accepted.get() })
    }

    /// Waits until all nodes have applied the same number of log positions, at most for the time of recovery.
    fn await_convergence(&mut self) -> AppliedIndexes {
        let begin = self.now();
        loop {
            let level = AppliedIndexes { applied: self.stage.world.applied(), waited: self.since(begin) };
            if level.converged() || self.test.recovery <= level.waited || self.is_interrupted() {
                return level;
            }
            self.idle(Duration::MAX);
        }
    }

    fn kill_primary(&mut self, reads: Reads) -> io::Result<PrimaryKill> {
        // Without a read afterwards the kill would show nothing.
        if reads.are_answered() || self.stage.world.cluster().roster().spares == 0 {
            return Ok(PrimaryKill::Spared);
        }
        if self.must_stop() {
            return Ok(PrimaryKill::NotReached);
        }
        self.phase = Phase::AfterPrimary;
        if self.faults.kill_primary(&mut self.stage, self.test.recovery)? {
            self.read_all(reads).map(PrimaryKill::Killed)
        } else {
            Ok(PrimaryKill::NoneExpendable)
        }
    }

    /// Whether a system that has been silent since `begin` gets more time. One that says that it can never answer again gets a share of the
    /// time of recovery, because some bugs let it answer with an empty state.
    fn keeps_asking(&mut self, begin: Duration) -> bool {
        let (silence, bound) = (self.since(begin), self.test.recovery);
        silence < bound
            && (silence < bound / LOST_DATA_WAIT_DIVISOR || self.stage.world.excuse().is_none())
            && !self.must_stop()
    }

    /// Repeats `reads` until all are answered, at most for the time of recovery.
    fn read_all(&mut self, mut reads: Reads) -> io::Result<FinalReads> {
        let begin = self.now();
        while !reads.are_answered() && self.keeps_asking(begin) {
            self.send_out(&mut reads)?;
            self.wait(begin + self.test.recovery, |read, end| reads.learn(read, end))?;
        }
        let took = self.since(begin);
        while self.awaits_clients() {
            self.wait(Duration::MAX, |read, end| reads.learn(read, end))?;
        }
        Ok(FinalReads { begin, took, unread: reads.into_unread() })
    }

    fn send_out(&mut self, reads: &mut Reads) -> io::Result<()> {
        for release in reads.take_releases() {
            self.invoke(release)?;
        }
        for process in self.processes.all_free(self.now()) {
            if let Some(read) = reads.take(process, self.processes.place(process)) {
                self.invoke(read)?;
            }
        }
        Ok(())
    }
}

/// All keys that were used, in the order of their first use.
#[derive(Debug, Default)]
struct UsedKeys {
    keys: Vec<Key>,
    known: BTreeSet<Key>,
}

impl UsedKeys {
    fn note(&mut self, key: &Key) {
        let is_recent =
            self.keys.iter().rev().take(2 * RECENT_KEYS).any(|recent| Arc::ptr_eq(&recent.0, &key.0));
        if !is_recent && !self.known.contains(key) {
            self.known.insert(key.clone());
            self.keys.push(key.clone());
        }
    }

    /// One of the last keys, another one for each of the next clients.
    fn recent(&self, place: u64) -> Option<&Key> {
        let first = self.keys.len().saturating_sub(RECENT_KEYS);
        self.keys[first..].iter().cycle().nth(place as usize % RECENT_KEYS)
    }
}

enum Draw {
    Drawn,
    Later(Duration),
    Done,
}
