//! Runs the test commands of a system, and records what becomes of them.
//!
//! Commands are not operations: they may run for hours, and beside any workload. So they are in the run log and not in the history.

mod scheduler;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use contract::rng::{Purpose, stream};
use contract::test_commands::{
    CommandChannel, CommandEnd, CommandEvent, CommandId, CommandKind, CommandLog, CommandRun,
    CommandSettings, Order, TestCommand,
};
use contract::{BrokenProgram, World};
use nemesis_policy::UnknownName;
use record::Moment;
use record::text::duration::nanos;
use replication::NodeId;

use self::scheduler::{LoadSource, Placed, Scheduler, Situation};
use crate::Test;

/// Time between two looks at what the nodes have reported.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How many commands start per second at most, if `--rate` is that of clients.
const RATE_BESIDE_CLIENTS: f64 = 10.0;

/// The most commands that a run starts during its load.
const STARTS_MAX: usize = 1_000_000;

/// The test commands of a run.
#[derive(Debug)]
pub struct TestCommands {
    /// `None` if the system has no test commands. Its programs may still assert, and ask for quiet periods.
    scheduler: Option<Scheduler>,
    running: BTreeMap<CommandId, Running>,
    started: usize,
    /// Whether clients drive the system, as drivers do.
    has_clients: bool,
    ready: BTreeSet<NodeId>,
    /// When each node was last seen ready, with its program running.
    last_ready: BTreeMap<NodeId, Moment>,
    asserting_nodes: BTreeSet<NodeId>,
    /// The nodes whose own program has ended.
    finished: BTreeSet<NodeId>,
    /// The commands of the nodes that have answered [`Order::List`].
    listed: BTreeMap<NodeId, Vec<Placed>>,
    /// The end of the quiet periods that programs have asked for before the load.
    quiet_until: Duration,
    /// When an outage was last seen active. No test is expected to retry for as long as an outage lasts.
    outage_until: Option<Moment>,
    log: CommandLog,
    news: News,
}

#[derive(Debug)]
struct Running {
    placed: Placed,
    begin: Moment,
}

/// What the interpreter has to react to.
#[derive(Debug, Default)]
pub(crate) struct News {
    pub(crate) ended: Vec<CommandRun>,
    /// Who asks for how much time without faults.
    pub(crate) quiet_periods: Vec<(NodeId, Duration)>,
    pub(crate) has_failed_assertion: bool,
}

/// Whether a singleton driver waits for the first fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FirstFault {
    Awaited,
    NotAwaited,
}

impl TestCommands {
    /// Chooses a template, runs its `first` command, and lets the load of `world` begin after that. `None` if the system cannot have test
    /// commands.
    pub fn set_up(test: &Test, world: &mut dyn World) -> io::Result<Option<Self>> {
        let Some(system) = test.system.as_processes() else { return Ok(None) };
        let Some(settings) = system.test_commands() else { return Ok(None) };
        let limit = system.forms_within();
        let mut commands = Self::new(test);
        commands.poll(world);
        let asked = commands.ready.clone();
        for node in &asked {
            channel(world).send(*node, &Order::List)?;
        }
        let have_answered =
            |it: &Self| asked.intersection(&it.ready).all(|node| it.listed.contains_key(node));
        if !commands.wait(world, limit, have_answered)? {
            return Err(io::Error::other(format!("a node did not list its test commands within {limit:?}")));
        }
        commands.choose_template(test, settings)?;
        commands.start_one(CommandKind::First, world)?;
        if !commands.wait(world, limit, Self::is_idle)? {
            let Running { placed, .. } = commands.running.values().next().expect("one is running");
            return Err(BrokenProgram::error(format!(
                "the test command `{}` did not end on {} within {limit:?}; see `starts-within` in the manifest",
                placed.command, placed.node
            )));
        }
        commands.move_before_load(now(world));
        world.begin_load()?;
        Ok(Some(commands))
    }

    /// Runs the other commands of the template one after another, each for at most the time `limit`. Returns all runs.
    ///
    /// A serial driver that succeeds runs a second time, as it would under load. Many test suites expect an empty database.
    pub fn run_each_once(mut self, world: &mut dyn World, limit: Duration) -> io::Result<Vec<CommandRun>> {
        let mut commands = Vec::from_iter(self.log.commands.iter().cloned());
        commands.retain(|command| command.kind != CommandKind::First && self.is_prepared());
        commands.sort_by_key(|command| command.kind);
        for command in commands {
            self.run_alone(&command, world, limit)?;
            let has_succeeded = self.log.runs.last().is_some_and(|run| run.outcome == CommandEnd::Succeeded);
            if has_succeeded && command.kind == CommandKind::SerialDriver {
                self.run_alone(&command, world, limit)?;
            }
        }
        Ok(self.into_log(world).runs)
    }

    fn run_alone(&mut self, command: &TestCommand, world: &mut dyn World, limit: Duration) -> io::Result<()> {
        let scheduler = self.scheduler.as_mut().expect("the command is one of its template");
        let placed = scheduler.choose_where(&self.ready, |other| other == command);
        self.start(placed, world)?;
        self.wait(world, limit, Self::is_idle)?;
        self.kill_all(world)?;
        self.wait(world, limit, Self::is_idle).map(drop)
    }

    /// The names of the templates that were not chosen.
    pub fn other_templates(&self) -> BTreeSet<String> {
        let commands = self.listed.values().flatten().map(|placed| &placed.command);
        commands.filter(|it| !self.log.commands.contains(it)).filter_map(|it| it.template.clone()).collect()
    }

    /// Whether the `first` command, if there is one, has prepared the system for the others.
    pub(crate) fn is_prepared(&self) -> bool {
        let is_prepared = |run: &CommandRun| matches!(run.outcome, CommandEnd::Succeeded);
        self.log.runs.iter().filter(|run| run.command.kind == CommandKind::First).all(is_prepared)
    }

    /// Until when the load must have no faults, because a program has asked for that earlier.
    pub(crate) const fn quiet_until(&self) -> Duration {
        self.quiet_until
    }

    /// The nodes that were ready when the load began, if there are commands to start.
    pub(crate) fn initial_nodes(&self) -> BTreeSet<NodeId> {
        if self.has_template() { self.listed.keys().copied().collect() } else { BTreeSet::new() }
    }

    /// Whether there are commands to start.
    pub(crate) const fn has_template(&self) -> bool {
        self.scheduler.is_some()
    }

    /// Reads what the nodes have reported.
    pub(crate) fn poll(&mut self, world: &mut dyn World) {
        let now = now(world);
        // First this, so that what a node has reported before its end is not taken for lost.
        let ready = channel(world).ready_nodes();
        for (node, event) in channel(world).receive() {
            self.note(node, event, now);
        }
        self.end_where(now, &CommandEnd::Lost, |_, node| !ready.contains(&node));
        self.last_ready.extend(ready.difference(&self.finished).map(|node| (*node, now)));
        self.ready = ready;
    }

    /// The commands that have begun so far are inconclusive if they fail.
    pub(crate) fn note_outage(&mut self, world: &dyn World) {
        self.outage_until = Some(now(world));
    }

    /// What has happened since the last call.
    pub(crate) fn take_news(&mut self) -> News {
        std::mem::take(&mut self.news)
    }

    /// Starts a driver or an `anytime` command, if one is due.
    pub(crate) fn start_due(&mut self, world: &mut dyn World, first_fault: FirstFault) -> io::Result<()> {
        let awaits_fault = first_fault == FirstFault::Awaited;
        let Some(scheduler) = &mut self.scheduler else { return Ok(()) };
        if STARTS_MAX <= self.started {
            return Ok(());
        }
        let running = Vec::from_iter(self.running.values().map(|it| &it.placed.command));
        let situation = Situation { now: world.now(), ready: &self.ready, running: &running, awaits_fault };
        let due = scheduler.next(situation);
        self.start(due, world)
    }

    /// Starts one of the commands of this `kind`, if a ready node has one.
    fn start_one(&mut self, kind: CommandKind, world: &mut dyn World) -> io::Result<()> {
        let chosen = self.scheduler.as_mut().and_then(|scheduler| scheduler.choose(kind, &self.ready));
        self.start(chosen, world)
    }

    /// Whether the running commands get time to end by themselves when the load is over. Otherwise an `eventually` command cuts them off.
    pub(crate) fn choose_to_wait(&mut self) -> bool {
        let ending = self.scheduler.as_mut().map(Scheduler::choose_ending);
        let has_success =
            |run: &CommandRun| run.command.kind.is_driver() && run.outcome == CommandEnd::Succeeded;
        let was_driven = self.log.runs.iter().any(has_success) || self.has_only_clients();
        ending != Some(CommandKind::Eventually) || !was_driven
    }

    /// The kind of command that may end the run, after it has waited for the others. `None` if the rules allow neither.
    pub(crate) fn ending_after_wait(&self) -> Option<CommandKind> {
        let scheduler = self.scheduler.as_ref()?;
        let was_cut_off = |run: &CommandRun| matches!(run.outcome, CommandEnd::Killed | CommandEnd::Lost);
        if scheduler.has(CommandKind::Finally) && !self.log.runs.iter().any(was_cut_off) {
            return Some(CommandKind::Finally);
        }
        self.ending_without_wait()
    }

    /// The same if it has not waited for them.
    pub(crate) fn ending_without_wait(&self) -> Option<CommandKind> {
        let had_load = self.has_clients || self.log.runs.iter().any(|run| run.command.kind.is_load());
        had_load.then_some(CommandKind::Eventually)
    }

    /// Records the nodes that have not recovered.
    pub(crate) fn note_unready_nodes(&mut self) {
        self.log.unready_nodes = &(&self.initial_nodes() - &self.ready) - &self.finished;
    }

    /// Starts the command of this `kind` that ends the run, or records that none can start.
    pub(crate) fn start_ending(&mut self, kind: CommandKind, world: &mut dyn World) -> io::Result<()> {
        let started_before = self.started;
        if self.is_idle() {
            self.start_one(kind, world)?;
        }
        if self.started == started_before {
            self.log.missed_ending = self.log.commands.iter().find(|command| command.kind == kind).cloned();
        }
        Ok(())
    }

    fn has_only_clients(&self) -> bool {
        self.has_clients && !self.log.commands.iter().any(|command| command.kind.is_load())
    }

    /// Asks the nodes to kill all running commands.
    pub(crate) fn kill_all(&self, world: &mut dyn World) -> io::Result<()> {
        self.running.iter().try_for_each(|(id, it)| channel(world).send(it.placed.node, &Order::Kill(*id)))
    }

    /// How many commands have started.
    pub(crate) const fn started(&self) -> usize {
        self.started
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// The nodes that can start a command.
    pub(crate) const fn ready_nodes(&self) -> &BTreeSet<NodeId> {
        &self.ready
    }

    /// What the commands did. Those that still run are killed with their nodes.
    pub(crate) fn into_log(mut self, world: &dyn World) -> CommandLog {
        self.end_where(now(world), &CommandEnd::Killed, |_, _| true);
        let last_ready = |node: &NodeId| (*node, self.last_ready.get(node).copied().unwrap_or_default());
        CommandLog { asserting_nodes: self.asserting_nodes.iter().map(last_ready).collect(), ..self.log }
    }

    fn new(test: &Test) -> Self {
        Self {
            scheduler: None,
            running: BTreeMap::new(),
            started: 0,
            has_clients: test.has_clients(),
            ready: BTreeSet::new(),
            last_ready: BTreeMap::new(),
            asserting_nodes: BTreeSet::new(),
            finished: BTreeSet::new(),
            listed: BTreeMap::new(),
            quiet_until: Duration::ZERO,
            outage_until: None,
            log: CommandLog::default(),
            news: News::default(),
        }
    }

    fn choose_template(&mut self, test: &Test, settings: CommandSettings<'_>) -> io::Result<()> {
        let mut offered: BTreeSet<Placed> = self.listed.values().flatten().cloned().collect();
        let names: BTreeSet<String> = offered.iter().filter_map(|it| it.command.template.clone()).collect();
        if let Some(unknown) = settings.only_templates.into_iter().flatten().find(|it| !names.contains(*it)) {
            return Err(BrokenProgram::error(UnknownName::new("template", unknown, names).to_string()));
        }
        offered.retain(|placed| settings.allows(&placed.command));
        let Some(example) = offered.first() else { return Ok(()) };
        let rate = if test.has_clients() { RATE_BESIDE_CLIENTS } else { test.rate.get() };
        let interval = Duration::from_secs_f64(rate.recip()).min(test.time_limit);
        let rng = stream(test.seed, Purpose::Commands);
        let load = if test.has_clients() { LoadSource::Clients } else { LoadSource::Commands };
        let scheduler =
            Scheduler::new(&offered, load, test.concurrency.get(), interval, rng).ok_or_else(|| {
                BrokenProgram::error(format!(
                    "the test command `{}` has neither a driver nor an `anytime` command beside it",
                    example.command
                ))
            })?;
        self.log.commands = scheduler.commands().cloned().collect();
        self.scheduler = Some(scheduler);
        Ok(())
    }

    /// Before the load: waits until `is_done`. Returns false after `limit`.
    fn wait(
        &mut self,
        world: &mut dyn World,
        limit: Duration,
        is_done: impl Fn(&Self) -> bool,
    ) -> io::Result<bool> {
        let deadline = world.now() + limit;
        while !is_done(self) && world.now() < deadline {
            world.wait(world.now() + POLL_INTERVAL);
            if world.interrupted() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            self.poll(world);
            // There are no faults yet.
            for (node, length) in std::mem::take(&mut self.news.quiet_periods) {
                confirm_quiet_period(world, node)?;
                self.quiet_until = self.quiet_until.max(world.now() + length);
            }
        }
        Ok(is_done(self))
    }

    /// Makes all times so far count from a load that begins at `begin`.
    fn move_before_load(&mut self, Moment(begin): Moment) {
        for run in &mut self.log.runs {
            run.begin = run.begin.minus(begin);
            run.end = run.end.minus(begin);
        }
        self.last_ready.clear();
        self.news.ended.clear();
        self.quiet_until = self.quiet_until.saturating_sub(Duration::from_nanos(begin.unsigned_abs()));
    }

    fn start(&mut self, placed: Option<Placed>, world: &mut dyn World) -> io::Result<()> {
        let Some((placed, scheduler)) = placed.zip(self.scheduler.as_mut()) else { return Ok(()) };
        self.started += 1;
        let id = CommandId(self.started);
        let order = Order::Start { id, command: placed.command.clone(), seed: scheduler.seed() };
        channel(world).send(placed.node, &order)?;
        self.running.insert(id, Running { placed, begin: now(world) });
        Ok(())
    }

    fn note(&mut self, node: NodeId, event: CommandEvent, now: Moment) {
        match event {
            CommandEvent::Listed(commands) => {
                self.listed
                    .insert(node, commands.into_iter().map(|command| Placed { command, node }).collect());
            }
            CommandEvent::Ended(ended, outcome) => {
                self.end_where(now, &outcome, |id, at| (id, at) == (ended, node))
            }
            CommandEvent::NodeEnded => self.end_where(now, &CommandEnd::Lost, |_, at| at == node),
            CommandEvent::QuietPeriod(length) => self.news.quiet_periods.push((node, length)),
            CommandEvent::ProgramFinished => drop(self.finished.insert(node)),
            CommandEvent::AssertionDeclared => self.log.has_declared_assertions = true,
            CommandEvent::AssertionReached => drop(self.asserting_nodes.insert(node)),
            CommandEvent::AssertionFailed => {
                self.asserting_nodes.insert(node);
                self.news.has_failed_assertion = true;
            }
        }
    }

    fn end_where(
        &mut self,
        end: Moment,
        outcome: &CommandEnd,
        has_ended: impl Fn(CommandId, NodeId) -> bool,
    ) {
        for (_, Running { placed, begin }) in
            self.running.extract_if(.., |id, it| has_ended(*id, it.placed.node))
        {
            let Placed { command, node } = placed;
            let outcome = match outcome {
                CommandEnd::Failed(_) if Some(begin) <= self.outage_until => CommandEnd::Inconclusive,
                other => other.clone(),
            };
            let run = CommandRun { command, node, begin, end, outcome };
            self.news.ended.push(run.clone());
            self.log.runs.push(run);
        }
    }
}

/// Lets the program of `node` continue that has asked for a quiet period.
pub(crate) fn confirm_quiet_period(world: &mut dyn World, node: NodeId) -> io::Result<()> {
    channel(world).send(node, &Order::ConfirmQuietPeriod)
}

fn channel(world: &mut dyn World) -> &mut dyn CommandChannel {
    world.command_channel().expect("a world of processes can run test commands")
}

fn now(world: &dyn World) -> Moment {
    Moment::after_begin(nanos(world.now()))
}
