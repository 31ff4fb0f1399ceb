//! Decides which test command starts when. It knows neither nodes' files nor faults, so its rules can be tested alone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use contract::test_commands::{CommandKind, TestCommand};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use replication::NodeId;

/// The most copies of parallel drivers at a time.
const COPIES_MAX: u64 = 16;

/// A turn of parallel drivers has at most this many starts for each copy, and a turn of serial drivers this many starts.
const TURN_LENGTH_MAX: usize = 4;

/// How long one kind of driver waits for the other kind to end, before it gives its turn back. A driver may run forever.
const HANDOVER_TIME_MAX: Duration = Duration::from_secs(5);

/// A command, and a node that has it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Placed {
    pub(super) command: TestCommand,
    pub(super) node: NodeId,
}

/// Who puts load on the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LoadSource {
    Commands,
    /// Commands may add to it.
    Clients,
}

/// What the scheduler sees of a run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Situation<'a> {
    pub(super) now: Duration,
    pub(super) ready: &'a BTreeSet<NodeId>,
    pub(super) running: &'a [&'a TestCommand],
    /// Whether the first fault is about to come. A singleton driver waits for it, because it may be over in a moment.
    pub(super) awaits_fault: bool,
}

/// The commands of one template, and the choices of one seed.
#[derive(Debug)]
pub(super) struct Scheduler {
    commands: Vec<Placed>,
    drivers: Drivers,
    copies: usize,
    /// The mean time between two starts.
    interval: Duration,
    next_start: Duration,
    rng: ChaCha12Rng,
}

#[derive(Debug, Clone, Copy)]
enum Drivers {
    /// The only driver is a singleton that has not started yet.
    Singleton,
    /// Parallel and serial drivers take turns.
    Turn {
        kind: CommandKind,
        starts_left: usize,
        since: Duration,
    },
    None,
}

impl Scheduler {
    /// Chooses one of the templates among `offered`. `None` if none gives the run a load.
    pub(super) fn new(
        offered: &BTreeSet<Placed>,
        load: LoadSource,
        concurrency: u64,
        interval: Duration,
        mut rng: ChaCha12Rng,
    ) -> Option<Self> {
        let mut templates: BTreeMap<&Option<String>, Vec<Placed>> = BTreeMap::new();
        for placed in offered {
            templates.entry(&placed.command.template).or_default().push(placed.clone());
        }
        let has_load = |commands: &Vec<Placed>| {
            load == LoadSource::Clients || commands.iter().any(|placed| placed.command.kind.is_load())
        };
        let commands = Vec::from_iter(templates.into_values().filter(has_load)).choose(&mut rng)?.clone();
        let kinds = commands.iter().map(|placed| placed.command.kind).filter(|kind| kind.is_driver());
        let drivers = match Vec::from_iter(kinds).choose(&mut rng) {
            Some(CommandKind::SingletonDriver) => Drivers::Singleton,
            Some(&kind) => Drivers::Turn { kind, starts_left: TURN_LENGTH_MAX, since: Duration::ZERO },
            None => Drivers::None,
        };
        let copies = rng.random_range(concurrency.min(2)..=concurrency.min(COPIES_MAX)) as usize;
        Some(Self { commands, drivers, copies, interval, next_start: Duration::ZERO, rng })
    }

    pub(super) fn commands(&self) -> impl Iterator<Item = &TestCommand> {
        self.commands.iter().map(|placed| &placed.command)
    }

    pub(super) fn has(&self, kind: CommandKind) -> bool {
        self.commands().any(|command| command.kind == kind)
    }

    pub(super) fn choose(&mut self, kind: CommandKind, ready: &BTreeSet<NodeId>) -> Option<Placed> {
        self.choose_where(ready, |command| command.kind == kind)
    }

    /// The command that starts now during the load, if there is one.
    pub(super) fn next(&mut self, situation: Situation<'_>) -> Option<Placed> {
        let Situation { now, ready, running, .. } = situation;
        if now < self.next_start {
            return None;
        }
        self.change_turn(situation);
        let driver = self.startable_driver(situation);
        let placed = self.choose_where(ready, |command| match command.kind {
            CommandKind::Anytime => !running.contains(&command),
            kind => Some(kind) == driver,
        })?;
        if placed.command.kind.is_driver() {
            self.drivers = match self.drivers {
                Drivers::Turn { kind, starts_left, .. } => {
                    Drivers::Turn { kind, starts_left: starts_left - 1, since: now }
                }
                Drivers::Singleton | Drivers::None => Drivers::None,
            };
        }
        self.next_start = now + self.interval.mul_f64(self.rng.random_range(0.0..2.0));
        Some(placed)
    }

    /// The kind of command with which the run should end.
    pub(super) fn choose_ending(&mut self) -> CommandKind {
        let kinds = [CommandKind::Eventually, CommandKind::Finally];
        let kinds = Vec::from_iter(kinds.into_iter().filter(|kind| self.has(*kind)));
        kinds.choose(&mut self.rng).copied().unwrap_or(CommandKind::Finally)
    }

    /// A seed for the random numbers of a command.
    pub(super) fn seed(&mut self) -> u64 {
        self.rng.random()
    }

    /// One of the allowed commands on a `ready` node.
    pub(super) fn choose_where(
        &mut self,
        ready: &BTreeSet<NodeId>,
        is_allowed: impl Fn(&TestCommand) -> bool,
    ) -> Option<Placed> {
        let is_possible = |placed: &&Placed| ready.contains(&placed.node) && is_allowed(&placed.command);
        Vec::from_iter(self.commands.iter().filter(is_possible)).choose(&mut self.rng).copied().cloned()
    }

    /// Gives the turn to the other kind of driver, if this one has used its starts or has been unable to start for too long.
    fn change_turn(&mut self, Situation { now, .. }: Situation<'_>) {
        let Drivers::Turn { kind, starts_left, since } = self.drivers else { return };
        if 0 < starts_left && now < since + HANDOVER_TIME_MAX {
            return;
        }
        let other = match kind {
            CommandKind::ParallelDriver => CommandKind::SerialDriver,
            _ => CommandKind::ParallelDriver,
        };
        let kind = if self.has(other) { other } else { kind };
        let width = if kind == CommandKind::ParallelDriver { self.copies } else { 1 };
        let starts_left = self.rng.random_range(1..=TURN_LENGTH_MAX * width);
        self.drivers = Drivers::Turn { kind, starts_left, since: now };
    }

    fn startable_driver(
        &self,
        Situation { running, awaits_fault, .. }: Situation<'_>,
    ) -> Option<CommandKind> {
        let count = |kind| running.iter().filter(|command| command.kind == kind).count();
        let parallel = count(CommandKind::ParallelDriver);
        let serial = count(CommandKind::SerialDriver);
        match self.drivers {
            Drivers::Singleton => (!awaits_fault).then_some(CommandKind::SingletonDriver),
            Drivers::Turn { kind: kind @ CommandKind::ParallelDriver, .. } => {
                (serial == 0 && parallel < self.copies).then_some(kind)
            }
            Drivers::Turn { kind, .. } => (serial + parallel == 0).then_some(kind),
            Drivers::None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use CommandKind::{Anytime, ParallelDriver, SerialDriver, SingletonDriver};
    use contract::rng::{Purpose, stream};

    use super::*;

    const STEP: Duration = Duration::from_millis(50);

    /// Each of the `files`, such as `main/first_a`, on two nodes.
    fn scheduler(files: &str, seed: u64) -> Option<Scheduler> {
        let on_nodes = |file: &str| {
            let (template, name) = file.split_once('/').unwrap();
            let kind = CommandKind::of_file(name).unwrap();
            let command = TestCommand { template: Some(template.to_owned()), name: name.to_owned(), kind };
            [1, 2].map(|number| Placed { command: command.clone(), node: NodeId::replica(number) })
        };
        let offered = files.split(' ').flat_map(on_nodes).collect();
        Scheduler::new(&offered, LoadSource::Commands, 4, STEP, stream(seed, Purpose::Commands))
    }

    /// Each command that starts in 20 s while only n1 is ready, with those that were running then.
    fn starts(
        mut scheduler: Scheduler,
        mut duration: impl FnMut(&TestCommand) -> Duration,
    ) -> Vec<(TestCommand, Vec<TestCommand>)> {
        let ready = &BTreeSet::from([NodeId::replica(1)]);
        let mut ends: Vec<(Duration, TestCommand)> = Vec::new();
        let mut starts = Vec::new();
        for now in (0..400).map(|step| STEP * step) {
            ends.retain(|(end, _)| now < *end);
            let running = Vec::from_iter(ends.iter().map(|(_, command)| command));
            let situation = Situation { now, ready, running: &running, awaits_fault: false };
            if let Some(Placed { command, node }) = scheduler.next(situation) {
                assert!(ready.contains(&node));
                starts.push((command.clone(), running.into_iter().cloned().collect()));
                ends.push((now + duration(&command), command));
            }
        }
        starts
    }

    #[test]
    fn every_seed_keeps_the_rules_and_every_allowed_combination_occurs() {
        let files = "a/first_1 a/parallel_driver_1 a/parallel_driver_2 a/serial_driver_1 a/singleton_driver_1 \
                     a/singleton_driver_2 a/anytime_1 a/eventually_1 a/finally_1 b/serial_driver_1 c/first_1";
        let mut together = BTreeSet::new();
        let mut templates = BTreeSet::new();
        let mut copies = BTreeSet::new();
        for seed in 0..200 {
            let mut rng = stream(seed, Purpose::World);
            let starts = starts(scheduler(files, seed).unwrap(), |_| STEP * rng.random_range(1..20));
            let template = &starts[0].0.template;
            templates.extend(template.clone());
            for (command, running) in &starts {
                assert!(command.kind.is_load() && command.template == *template, "seed {seed}: {command}");
                together
                    .extend(running.iter().map(|it| (it.kind.min(command.kind), it.kind.max(command.kind))));
                copies.insert(running.iter().chain([command]).filter(|it| it.kind == ParallelDriver).count());
            }
            let drivers =
                Vec::from_iter(starts.iter().map(|(it, _)| it.kind).filter(|kind| kind.is_driver()));
            assert_eq!(drivers.contains(&SingletonDriver), drivers.len() == 1, "seed {seed}");
        }
        let allowed = [
            (ParallelDriver, ParallelDriver),
            (ParallelDriver, Anytime),
            (SerialDriver, Anytime),
            (SingletonDriver, Anytime),
        ];
        assert_eq!(together, allowed.into());
        assert_eq!(Vec::from_iter(templates), ["a", "b"]);
        assert_eq!(copies.last(), Some(&4));
    }

    #[test]
    fn a_parallel_driver_that_never_ends_does_not_stop_the_others() {
        for seed in 0..20 {
            let mut is_first = true;
            let duration = |command: &TestCommand| {
                let hangs = command.kind == ParallelDriver && std::mem::take(&mut is_first);
                if hangs { Duration::from_hours(1) } else { STEP }
            };
            let starts = starts(scheduler("a/parallel_driver_1 a/serial_driver_1", seed).unwrap(), duration);
            let parallel = starts.iter().filter(|(command, _)| command.kind == ParallelDriver).count();
            assert!(4 <= parallel, "seed {seed}");
        }
    }

    #[test]
    fn a_template_needs_a_driver_or_an_anytime_command() {
        assert!(scheduler("a/first_1 a/eventually_1 b/finally_1", 1).is_none());
        assert!(scheduler("a/anytime_1", 1).is_some());
    }
}
