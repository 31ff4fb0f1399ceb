//! The main loop of a run: draws operations, records their start and end, injects the faults, and reads all keys at the end.
//!
//! Completions are recorded before new operations are drawn. Otherwise the harness itself would make intervals longer and hide anomalies.

mod around_failovers;
mod backoff;
mod before_data_loss;
mod bursts;
mod displaced_clients;
mod eventual;
mod failover;
pub mod faults;
mod final_answers;
mod final_generator;
mod final_phase;
mod final_reads;
mod final_write;
mod latest_primary;
mod leaders;
mod operator;
mod primary_watch;
mod process_pool;
mod recovery_probes;
mod sparse_load;
mod test_commands;
mod used_keys;

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::MALFORMED_REPLY;
use contract::client::is_node_failure;
use contract::observations::Observations;
use histories::history::PRECONDITION_FAILED;
use histories::journal::STOPPED_EARLY;
use histories::{Completion, Function, Invocation, Key, Outcome, Process};
use record::results::OpCounts;
use record::text::duration::nanos;
use replication::NodeId;
use serde_json::Value;

use self::around_failovers::AroundFailovers;
use self::backoff::HungClient;
use self::bursts::Bursts;
use self::recovery_probes::RecoveryProbes;
use self::sparse_load::SparseLoad;
use crate::commands::TestCommands;
use crate::generator::{Generator, Load, Next, is_read};
use crate::interpreter::displaced_clients::DisplacedClients;
use crate::interpreter::eventual::{Event, Events};
use crate::interpreter::faults::{FaultContext, Faults};
use crate::interpreter::final_answers::FinalAnswers;
use crate::interpreter::latest_primary::LatestPrimary;
use crate::interpreter::leaders::Leaders;
use crate::interpreter::primary_watch::PrimaryWatch;
use crate::interpreter::process_pool::ProcessPool;
use crate::interpreter::used_keys::UsedKeys;
use crate::runner::Aborted;
use crate::runner::progress::{Phase, Progress};
use crate::runner::stop_condition::StopCondition;
use crate::workload::Recovered;
use crate::{Case, Test};

/// The error of an operation that was open when all nodes lost power.
const ABANDONED: &str = "timeout: no answer before the power came back";

/// The longest wait. It ensures that the progress line is updated.
const TICK: Duration = Duration::from_millis(100);

/// Interval at which a paused client checks whether it may continue.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The longest time until a client must report the outcome of an operation: a minute for the operation, and as long to start a client's
/// program on a busy machine. After that the harness has failed.
const OPERATION_TIME_MAX: Duration = Duration::from_secs(120);

/// The object that is written after the last fault. In a mix, its key has a prefix.
pub const LAST_KEY: &str = "after-faults";

/// Executes a run in a world.
pub struct Interpreter<'run> {
    test: &'run Test,
    context: FaultContext<'run>,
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
    leaders: Option<Leaders>,
    /// The processes that may hold a lock, which a successor could not release.
    lock_holders: BTreeSet<Process>,
    /// The key of the last successful write.
    last_written: Option<Key>,
    observations: Observations,
    /// Outcomes that clients have not received, because they are paused.
    undelivered: Vec<Completion>,
    /// `Some` while the last operations of a custom workload are in progress.
    final_answers: Option<FinalAnswers>,
    events: Option<Events>,
    around_failovers: Option<AroundFailovers>,
    bursts: Option<Bursts>,
    sparse: Option<SparseLoad>,
    sparse_commands: Option<SparseLoad>,
    probes: Option<RecoveryProbes>,
    hung_client: HungClient,
    /// `None` unless the run stops at an anomaly.
    anomalies: Option<&'run mut dyn StopCondition>,
    /// `None` unless the system can have test commands.
    commands: Option<TestCommands>,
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
            context,
            progress,
            processes: ProcessPool::new(test.concurrency.get()),
            faults: Faults::new(case),
            tally: OpCounts::default(),
            phase: Phase::Load,
            touched: UsedKeys::default(),
            primaries: reads.then(PrimaryWatch::default),
            displaced: test.system.manifest().map(|_| DisplacedClients::default()),
            leaders: Leaders::if_followed(test),
            lock_holders: BTreeSet::new(),
            last_written: None,
            observations: Observations::default(),
            undelivered: Vec::new(),
            final_answers: None,
            events: Events::if_needed(test),
            around_failovers: AroundFailovers::if_needed(case),
            bursts: Bursts::if_needed(case),
            sparse: SparseLoad::if_needed(case),
            sparse_commands: SparseLoad::if_needed(case),
            probes: RecoveryProbes::if_needed(case),
            hung_client: HungClient::None,
            anomalies: None,
            commands: None,
        }
    }

    /// The same interpreter, which stops when `anomalies` says so.
    pub(crate) fn stopped_by(self, anomalies: Option<&'run mut dyn StopCondition>) -> Self {
        Self { anomalies, ..self }
    }

    /// The same interpreter, which also runs test `commands`.
    pub(crate) fn with_commands(self, commands: Option<TestCommands>) -> Self {
        Self { commands, ..self }
    }

    /// Executes the whole run: operations and faults, healing, last reads, the final kill of the primary, and the same reads again.
    ///
    /// # Errors
    /// When an event cannot be recorded, a fault cannot be injected or healed, or a client never reports an outcome. What was recorded
    /// until then stays recorded.
    pub fn run(self, load: &mut dyn Generator) -> io::Result<Observations> {
        Ok(self.run_or_abort(load)?)
    }

    /// The same, but an error comes with what was observed until then.
    pub(crate) fn run_or_abort(mut self, load: &mut dyn Generator) -> Result<Observations, Aborted> {
        let traffic_before = (!self.test.services().is_empty()).then(|| self.context.world.traffic());
        let result = self.run_phases(load).and_then(|()| self.context.recorder.flush());
        self.observations.traffic = traffic_before.map(|before| self.context.world.traffic().since(&before));
        if result.is_err() {
            if self.observations.load.is_zero() {
                self.observations.load = self.now();
            }
            self.faults.abort(self.now());
        }
        self.observations.recover = self.since(self.observations.load);
        self.observations.unexpected_exits.extend(self.context.world.unexpected_exits());
        self.observations.starvations = self.context.world.starvations();
        self.observations.notes = self.context.world.notes();
        self.observations.commands = self.commands.take().map(|it| it.into_log(self.context.world));
        self.observations.drawn = self.faults.take_drawn();
        self.observations.has_triggered = self.faults.has_triggered();
        self.observations.faults = self.faults.into_records();
        match result {
            Ok(()) => Ok(self.observations),
            Err(error) => Err(Aborted { error, observations: Box::new(self.observations) }),
        }
    }

    fn run_phases(&mut self, load: &mut dyn Generator) -> io::Result<()> {
        if let Some(commands) = &self.commands {
            if !commands.is_prepared() {
                return Ok(());
            }
            self.faults.stop_until(commands.quiet_until(), &mut self.context)?;
        }
        self.load(load)?;
        self.observations.load = self.now();
        self.await_backoff()?;
        self.await_operator()?;
        self.finish_commands()?;
        let never_began = self.observations.generator_failure.is_some() && self.tally.invoked == 0;
        let was_stopped = self.observations.was_cut_short() || self.observations.has_malformed_reply;
        if !was_stopped && !never_began && self.test.load != Load::Idle && self.test.has_clients() {
            self.observations.final_phase = self.final_phase(load)?;
            self.faults.heal_all(&mut self.context)?;
        }
        self.faults.end_permanent_crashes(&mut self.context)?;
        if self.observations.stopped_early.is_some() {
            self.context.recorder.note(nanos(self.context.world.now()), STOPPED_EARLY, &Value::Null)?;
        }
        Ok(())
    }

    fn now(&self) -> Duration {
        self.context.world.now()
    }

    fn since(&self, begin: Duration) -> Duration {
        self.now().saturating_sub(begin)
    }

    fn load(&mut self, load: &mut dyn Generator) -> io::Result<()> {
        loop {
            self.poll_commands()?;
            self.faults.due(&mut self.context)?;
            if self.faults.awaits_reads() {
                self.read_before_data_loss(load)?;
            }
            self.abandon_unanswerable(load)?;
            self.follow_members();
            self.follow_cuts();
            if let Some(primaries) = &mut self.primaries {
                if self.faults.primary().is_some_and(LatestPrimary::take_change) {
                    primaries.check_now();
                }
                primaries.look(self.context.world, self.processes.size());
            }
            let is_over = self.must_stop() || self.faults.is_load_over(self.now());
            if !is_over {
                self.start_commands()?;
            }
            let draw = if is_over { Draw::Done } else { self.draw(load)? };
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
        self.faults.heal_all(&mut self.context)
    }

    /// Gives up the operations that were open when all nodes lost power, once the nodes are back. Their connections are dead, but nobody
    /// tells the clients. Otherwise all of them could wait for their timeouts, while nothing tests the recovery.
    fn abandon_unanswerable(&mut self, load: &mut dyn Generator) -> io::Result<()> {
        let Some(lost_at) = self.faults.take_blackout() else { return Ok(()) };
        // The clients of built-in systems retry by themselves.
        if self.test.system.manifest().is_none() {
            return Ok(());
        }
        for process in self.processes.busy_since(lost_at) {
            let completion =
                Completion { process, outcome: Outcome::Info { error: ABANDONED.to_owned() }, node: None };
            if let Some((_, invocation)) = self.processes.complete(&completion) {
                self.complete(&invocation, &completion)?;
                load.learn(&invocation, &completion);
            }
        }
        Ok(())
    }

    /// Waits for completions or the next fault, at most until `until`. Records the completions, and passes them to `learn`.
    fn wait(&mut self, until: Duration, learn: impl FnMut(&Invocation, &Completion)) -> io::Result<()> {
        self.context.recorder.flush()?;
        self.progress.tick(self.phase, self.now(), self.tally, &self.faults);
        let next_tick = self.commands_due().unwrap_or_else(|| self.now() + TICK);
        let due = self.faults.next_due().map_or(next_tick, |due| due.min(next_tick));
        self.take(until.min(due), learn)
    }

    /// Lets time pass while no operation is in progress.
    fn idle(&mut self, until: Duration) {
        self.context.world.wait(until.min(self.now() + TICK));
    }

    /// Whether the run was interrupted at any time, by the user or by an anomaly.
    fn is_interrupted(&mut self) -> bool {
        self.observations.interrupted |= self.context.world.interrupted();
        if let Some(anomalies) = &mut self.anomalies
            && anomalies.says_stop(
                self.context.world,
                &self.observations.unexpected_exits,
                self.faults.so_far(),
            )
        {
            self.anomalies = None;
            self.observations.stopped_early = Some(self.now());
        }
        self.observations.was_cut_short()
    }

    /// Whether to begin no further operation. After a malformed reply the verdict is certain, and the user wants to see it at once.
    fn must_stop(&mut self) -> bool {
        self.is_interrupted() || self.observations.has_malformed_reply
    }

    /// Whether operations are in progress and will be waited for. Those of an interrupted run stay open.
    fn awaits_clients(&mut self) -> bool {
        0 < self.processes.busy() && !self.is_interrupted()
    }

    fn draw(&mut self, load: &mut dyn Generator) -> io::Result<Draw> {
        let now = self.now();
        let probe_due = self.probe_due().unwrap_or(Duration::MAX);
        let sparse_due = self.sparse.as_mut().map(|sparse| sparse.due(now, self.faults.active_count()));
        if let Some(due) = sparse_due.map(|due| due.min(probe_due).min(self.test.time_limit))
            && now < due
        {
            return Ok(Draw::Later(due));
        }
        if let Some(due) = self.bursts.as_ref().map(|bursts| bursts.due().min(self.test.time_limit))
            && now < due
        {
            return Ok(Draw::Later(due));
        }
        if now >= probe_due || self.bursts.is_some() {
            load.hurry(now);
        }
        let Some(process) = self.processes.free(now) else {
            let rested = self.processes.next_rested().unwrap_or(Duration::MAX);
            return Ok(Draw::Later(rested.min(now + TICK)));
        };
        if let Some(sender) = self.sender_to_deposed(process) {
            load.hurry(now);
            if let Next::Op(op) = load.next(now, sender) {
                self.invoke(op.by(sender))?;
            }
        } else if self.faults.pause().includes(process) || self.awaits_failover(process) {
            self.processes.rest(process, now + POLL_INTERVAL);
        } else if self.returns_to_its_node(process) {
            self.context.world.retire(process);
            self.processes.restart(process, self.test.nodes.get());
        } else if let Some(read) = self.read_by_new_client(process) {
            self.invoke(read)?;
        } else {
            let (process, next) = self.next_operation(load, process);
            match next {
                Next::Op(op) => self.invoke(op.by(process))?,
                Next::Rest(until) => {
                    self.observations.rested += until.saturating_sub(now);
                    self.processes.rest(process, until);
                }
                Next::Pending(until) if now < probe_due => return Ok(Draw::Later(until.min(probe_due))),
                Next::Pending(until) => return Ok(Draw::Later(until)),
                Next::Done => return Ok(Draw::Done),
            }
        }
        Ok(Draw::Drawn)
    }

    fn probe_due(&mut self) -> Option<Duration> {
        let now = self.now();
        let probes = self.probes.as_mut()?;
        let active_faults = self.faults.active_count();
        if probes.has_missed_change(active_faults) {
            let faults = if self.test.has_outage() { self.faults.so_far() } else { &[] };
            probes.note_change(now, active_faults, crate::backoff::end_after(faults));
        }
        probes.due(now)
    }

    fn invoke(&mut self, invocation: Invocation) -> io::Result<()> {
        self.context.recorder.invoke(nanos(self.now()), &invocation)?;
        if let Some(events) = &mut self.events {
            events.0.push(Event::Invoked(invocation.clone()));
        }
        self.tally.invoked += 1;
        if let Some(sparse) = &mut self.sparse {
            sparse.note_invocation(self.context.world.now());
        }
        if let Some(probes) = &mut self.probes {
            probes.note_invocation(self.context.world.now());
        }
        self.touched.note(&invocation.key);
        self.context.world.invoke(&invocation);
        self.processes.start(self.now(), invocation);
        if let Some(bursts) = &mut self.bursts {
            bursts.note_invocation(self.context.world.now());
        }
        Ok(())
    }

    fn take(&mut self, until: Duration, mut learn: impl FnMut(&Invocation, &Completion)) -> io::Result<()> {
        let mut completions = self.context.world.wait(until);
        if completions.is_empty() {
            self.check_open_operations()?;
        }
        if !self.undelivered.is_empty() {
            completions.splice(..0, self.undelivered.drain(..));
        }
        let mut reads = Vec::new();
        for completion in completions {
            if self.faults.pause().includes(completion.process) {
                self.undelivered.push(completion);
            } else if let Some((since, invocation)) = self.processes.complete(&completion) {
                if matches!(completion.outcome, Outcome::Ok(_)) {
                    self.faults.note_latency(invocation.f, self.now().saturating_sub(since));
                }
                self.complete(&invocation, &completion)?;
                learn(&invocation, &completion);
                reads.extend(self.read_from_deposed_primary(&invocation, &completion));
            }
        }
        self.observations.unexpected_exits.append(&mut self.context.world.unexpected_exits());
        reads.into_iter().try_for_each(|read| self.invoke(read))
    }

    fn complete(&mut self, invocation: &Invocation, completion: &Completion) -> io::Result<()> {
        self.context.recorder.complete(nanos(self.now()), invocation, completion)?;
        self.tally.count(&completion.outcome);
        if let Some(events) = &mut self.events {
            events.0.push(Event::Completed(completion.clone()));
        }
        if let Some(answers) = &mut self.final_answers {
            answers.note(invocation, completion);
        }
        self.follow_leader(invocation.f, completion);
        self.around_failovers.iter_mut().for_each(|load| load.note_completion(completion));
        match &completion.outcome {
            Outcome::Ok(_) => {
                if !is_read(invocation.f)
                    && let Some(server) = server_of(completion)
                {
                    self.faults.note_server(server);
                    self.around_failovers.iter_mut().for_each(|load| load.note_server(server));
                }
                self.note_success(invocation);
            }
            Outcome::Fail { error, .. } if error == PRECONDITION_FAILED => {
                self.probes.iter_mut().for_each(|probes| probes.note_success(invocation));
            }
            Outcome::Fail { error, .. } => {
                self.hung_client.note_report(error);
                self.note_failure(invocation);
                if is_node_failure(error) {
                    self.note_move(completion.process);
                }
            }
            Outcome::Info { error } => {
                self.note_failure(invocation);
                self.note_move(completion.process);
                self.lock_holders.remove(&completion.process);
                self.observations.has_malformed_reply |= error.starts_with(MALFORMED_REPLY);
                self.context.world.retire(completion.process);
            }
        }
        Ok(())
    }

    fn note_success(&mut self, invocation @ Invocation { process, f, key, .. }: &Invocation) {
        self.probes.iter_mut().for_each(|probes| probes.note_success(invocation));
        if self.phase != Phase::Load {
            self.faults.follow_recovery(&mut self.context);
        }
        self.faults.acknowledged(*f, self.now());
        self.sparse.iter_mut().for_each(SparseLoad::note_success);
        match f {
            Function::Acquire => drop(self.lock_holders.insert(*process)),
            Function::Release => drop(self.lock_holders.remove(process)),
            Function::Read => {}
            _ => self.last_written = Some(key.clone()),
        }
    }

    fn note_failure(&mut self, invocation: &Invocation) {
        let now = self.now();
        self.probes.iter_mut().for_each(|probes| probes.note_failure(invocation, now));
        self.faults.not_served();
        self.sparse.iter_mut().for_each(SparseLoad::note_failure);
    }

    fn note_move(&mut self, process: Process) {
        let client_index = self.processes.client_index(process);
        let now = self.now();
        self.displaced.iter_mut().for_each(|displaced| displaced.note_move(client_index, now));
    }

    fn check_open_operations(&self) -> io::Result<()> {
        match self.processes.oldest().filter(|(since, _)| OPERATION_TIME_MAX < self.since(*since)) {
            Some((_, Invocation { process, f, key, .. })) => Err(io::Error::other(format!(
                "the client of process {process} has not reported the outcome of its {f} of {key} within {OPERATION_TIME_MAX:?}"
            ))),
            None => Ok(()),
        }
    }
}

/// The node that has answered, if the client has named it.
fn server_of(completion: &Completion) -> Option<NodeId> {
    completion.node.as_deref()?.parse().ok()
}

enum Draw {
    Drawn,
    Later(Duration),
    Done,
}
