//! `tribunal run`: puts a system on trial.

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use campaign::series::Series;
use clap::{Args, Parser, ValueEnum};
use contract::{Delivery, Locks};
use jiff::Timestamp;
use nemesis::profile::SelectionError;
use nemesis::{Episode, Family, Schedule, Selection};
use record::quantity::{Count, Rate};
use record::store::Store;
use report::gauge::{Gauge, ProgressMode};
use trials::consistency::Consistency;
use trials::fail_fast::FailFast;
use trials::generator::Load;
use trials::own::Chosen;
use trials::swarm::{self, Choice, Free};
use trials::template::CaseTemplate;
use trials::test::{
    CLIENTS_MAX, KEYS_MAX, NODES_MAX, OPS_PER_KEY_MAX, RESERVE, SystemOnTrial, TXN_LENGTH_MAX, WorldKind,
    families,
};
use trials::{RunOptions, Test};

use super::console::{Console, Form};
use super::{Refusal, duration, next};

/// The most runs of one command.
const RUNS_MAX: u64 = 1_000_000_000;

/// Options of `tribunal run`.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: tribunal run --system pb --workload append --nemesis partition,pause,kill --time-limit 30s"
)]
pub struct RunArgs {
    /// System to test: a name (see: tribunal list systems), or the manifest of your own system, such as kv.toml
    #[arg(short, long)]
    system: SystemOnTrial,
    /// Operations of the clients: a name (see: tribunal list workloads), or the file of a workload of your own, such as bank.toml
    #[arg(short, long)]
    workload: Chosen,
    /// Consistency that the system has to provide
    #[arg(long, value_enum, default_value = "linearizable")]
    consistency: Consistency,
    /// What a queue promises: in-order, exactly-once (in any order), at-least-once, or at-least-once-in-order [default: as its manifest
    /// says, or else in-order]
    #[arg(long, value_name = "PROMISE")]
    delivery: Option<Delivery>,
    /// Faults to inject: none, all, or names separated by commas (see: tribunal list nemeses)
    #[arg(long, default_value = "none")]
    nemesis: String,
    /// Number of replicas [default: the system's own]
    #[arg(short, long)]
    nodes: Option<Count<NODES_MAX>>,
    /// Number of clients at a time, or a multiple of the replicas such as 2n [default: 2n]
    #[arg(short, long)]
    concurrency: Option<Concurrency>,
    /// Operations per second, of all clients together [default: 500]
    #[arg(short, long)]
    rate: Option<Rate>,
    /// Whether the rate changes during the run, with pauses and bursts [default: steady; in a simulation each seed draws it]
    #[arg(long, value_enum)]
    load: Option<Load>,
    /// How long clients send operations [default: 30s]
    #[arg(long, value_parser = duration::parse)]
    time_limit: Option<Duration>,
    /// Mean time between the beginnings of two faults of one family [default: 5s]
    #[arg(long, value_parser = duration::parse)]
    nemesis_interval: Option<Duration>,
    /// Random seed [default: random, and printed]
    #[arg(long)]
    seed: Option<u64>,
    /// Number of keys in use at a time [default: 5]
    #[arg(long)]
    keys: Option<Count<KEYS_MAX>>,
    /// Operations on a key before a new one replaces it [default: 200]
    #[arg(long)]
    ops_per_key: Option<Count<OPS_PER_KEY_MAX>>,
    /// Workloads of transactions: the most reads and writes in a transaction that does not stay open [default: 4]
    #[arg(long)]
    max_txn_length: Option<Count<TXN_LENGTH_MAX>>,
    /// Workload lock: time after which clients take over a lock from a client that still has it [default: never]
    #[arg(long, value_parser = duration::parse)]
    lease: Option<Duration>,
    /// Workload lock: how long clients keep a lock, up to half as long again [default: up to 20ms, one in 20 up to 1.5s]
    #[arg(long, value_parser = duration::parse)]
    hold: Option<Duration>,
    /// Workload lock over rsm: clients keep a lock until another one wants it
    #[arg(long)]
    keep_locks: bool,
    /// Real processes or a simulation
    #[arg(long, value_enum, default_value = "real")]
    world: WorldKind,
    /// Whether each seed of a simulation draws its own settings, as far as they are not given here [auto: with --nemesis all]
    #[arg(long, value_enum, default_value = "auto")]
    swarm: Swarm,
    /// Number of runs, each with the next seed
    #[arg(long, default_value = "1")]
    test_count: Count<RUNS_MAX>,
    /// Stop a real run at its first anomaly, and --test-count at the first invalid run
    #[arg(long)]
    fail_fast: bool,
    /// Known bug to inject, to see it detected (see: tribunal list flaws)
    #[arg(long)]
    flaw: Option<String>,
    /// How the system answers reads, if it offers several ways (see: tribunal list systems). `lease` relies on clocks that run at
    /// nearly the same rate [default: the system's usual way; in a simulation each seed draws one]
    #[arg(long)]
    reads: Option<String>,
    /// Inject exactly the faults of this file, such as the schedule.toml of a run
    #[arg(long)]
    schedule: Option<PathBuf>,
    /// Folder in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    /// How long the system may take to recover after all faults were healed [default: as the system claims, at least 10s]
    #[arg(long, value_parser = duration::parse)]
    recovery: Option<Duration>,
    /// Longest time that TCP waits before it sends again, from 1s to 2m. With 1s, connections recover sooner after a partition
    /// [default: the kernel's, 2m]
    #[arg(long, value_parser = tcp_rto_max)]
    tcp_rto_max: Option<Duration>,
    #[command(flatten)]
    engine: RunOptions,
    /// Had a meaning in earlier versions, which could use another network
    #[arg(long, hide = true)]
    net: Option<String>,
    /// Print one JSON document: the results of a single run, or the summary of several with the results of those that were kept
    #[arg(long)]
    json: bool,
}

/// Reads a time that the kernel accepts as the longest time-out of TCP.
fn tcp_rto_max(text: &str) -> Result<Duration, String> {
    let bounds = Duration::from_secs(1)..=Duration::from_mins(2);
    let span = duration::parse(text)?;
    if bounds.contains(&span) { Ok(span) } else { Err("it must be from 1s to 2m".to_owned()) }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Swarm {
    Auto,
    On,
    Off,
}

/// A number of clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Concurrency {
    Clients(u64),
    PerNode(u64),
}

impl FromStr for Concurrency {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let concurrency = match text.strip_suffix('n') {
            Some("") => Some(Self::PerNode(1)),
            Some(number) => number.parse().ok().map(Self::PerNode),
            None => text.parse().ok().map(Self::Clients),
        };
        concurrency.ok_or_else(|| Self::refused(text))
    }
}

impl Concurrency {
    fn of(self, nodes: Count<NODES_MAX>) -> Result<Count<CLIENTS_MAX>, Refusal> {
        let (clients, text) = match self {
            Self::Clients(clients) => (Some(clients), clients.to_string()),
            Self::PerNode(clients) => (clients.checked_mul(nodes.get()), format!("{clients}n")),
        };
        let count = clients.and_then(|clients| i64::try_from(clients).ok()?.try_into().ok());
        count.ok_or_else(|| Refusal::arguments(format!("--concurrency {text}: {}", Self::refused(&text))))
    }

    fn refused(text: &str) -> String {
        format!(
            "{text} is not a number of clients from 1 to {CLIENTS_MAX}, or a multiple of the replicas such as 2n"
        )
    }
}

impl RunArgs {
    /// Runs all requested tests. Returns the worst of their exit codes.
    ///
    /// # Errors
    /// When the arguments contradict each other, or the machine cannot run trials. No run has started then.
    pub fn execute(self) -> Result<u8, Refusal> {
        let template = self.template()?;
        // A mistake in the settings is reported once, not by each run.
        template.case(template.test.seed, 0)?;
        let (count, options) =
            (self.test_count.get(), RunOptions { progress: self.progress(), ..self.engine });
        let series =
            Series { template, cell: next::options(), count, store: Store::at(&self.store), options };
        let mut console = Console::new(Gauge::new(options.progress), self.form());
        let totals = series.run(&mut console)?;
        if 1 < count {
            console.conclude(&totals)?;
        }
        Ok(totals.code)
    }

    const fn form(&self) -> Form {
        match (self.json, self.test_count.get()) {
            (false, _) => Form::Text,
            (true, 1) => Form::JsonOfRun,
            (true, _) => Form::JsonOfSeries,
        }
    }

    /// The settings that all runs share.
    fn template(&self) -> Result<CaseTemplate, Refusal> {
        if self.world == WorldKind::Sim {
            check_for_simulation(self.engine)?;
            if self.tcp_rto_max.is_some() {
                return Err(Refusal::arguments("--tcp-rto-max: a simulated run has no TCP"));
            }
        }
        let nemeses = self.nemeses()?;
        let mut test = self.test(&nemeses)?;
        test.check()?;
        let schedule = self.schedule.as_ref().map(|path| read_schedule(path, &mut test)).transpose()?;
        let free = (self.world == WorldKind::Sim && self.draws_settings()).then(|| self.free());
        Ok(CaseTemplate { test, nemeses, free, schedule })
    }

    fn test(&self, nemeses: &Selection) -> Result<Test, Refusal> {
        let own = self.workload.own();
        let own_rate = own.and_then(|own| own.file().rate).map(Rate::new);
        let defaults = Test::new(self.system.clone(), self.workload.kind(), self.world);
        let nodes = self.nodes.unwrap_or(defaults.nodes);
        let per_node = Concurrency::PerNode(self.workload.kind().definition().defaults.clients_per_node);
        Ok(Test {
            own: own.cloned(),
            system_commit: self.system.commit(),
            consistency: self.consistency,
            delivery: self.delivery.unwrap_or(defaults.delivery),
            nemesis: nemeses.names().into_iter().map(str::to_owned).collect(),
            flaw: self.flaw.clone(),
            reads: self.reads.clone(),
            nodes,
            reserve: swarm::reserve(nemeses),
            concurrency: self.concurrency.unwrap_or(per_node).of(nodes)?,
            rate: self.rate.or(own_rate).unwrap_or(defaults.rate),
            load: self.load.unwrap_or_default(),
            time_limit: self.time_limit.unwrap_or(defaults.time_limit),
            nemesis_interval: self.nemesis_interval.unwrap_or(defaults.nemesis_interval),
            recovery: self.recovery.unwrap_or(defaults.recovery),
            keys: self.keys.unwrap_or(defaults.keys),
            ops_per_key: self.ops_per_key.unwrap_or(defaults.ops_per_key),
            max_txn_length: self.max_txn_length,
            lease: self.lease,
            hold: self.hold,
            locks: if self.keep_locks { Locks::Kept } else { Locks::Returned },
            tcp_rto_max: self.tcp_rto_max,
            fail_fast: if self.fail_fast { FailFast::Any } else { FailFast::Never },
            seed: self.seed.unwrap_or_else(|| u64::from(Timestamp::now().subsec_nanosecond().unsigned_abs())),
            ..defaults
        })
    }

    fn draws_settings(&self) -> bool {
        match self.swarm {
            Swarm::Auto => {
                self.schedule.is_none() && self.nemesis.split(',').any(|name| name.trim() == Selection::ALL)
            }
            Swarm::On => true,
            Swarm::Off => false,
        }
    }

    /// Each seed draws the settings that are not given here.
    fn free(&self) -> Free {
        let unless = |given: bool| if given { Choice::Given } else { Choice::Drawn };
        let schedule_given = self.schedule.is_some();
        // The workloads of the course define their number of replicas and clients, and their rate.
        let preset = self.workload.kind().definition().defaults.nodes.is_some();
        Free {
            conditions: Choice::Drawn,
            nemeses: unless(schedule_given),
            nemesis_interval: unless(self.nemesis_interval.is_some()),
            nodes: unless(self.nodes.is_some() || preset || schedule_given),
            concurrency: unless(self.concurrency.is_some() || preset),
            rate: unless(self.rate.is_some() || preset),
            load: unless(self.load.is_some() || self.rate.is_some() || preset),
            keys: unless(self.keys.is_some() || self.ops_per_key.is_some()),
        }
    }

    /// With --json, a program reads the results and needs no progress.
    fn progress(&self) -> ProgressMode {
        match self.engine.progress {
            ProgressMode::Auto if self.json => ProgressMode::None,
            mode => mode,
        }
    }

    fn nemeses(&self) -> Result<Selection, Refusal> {
        Selection::within(&self.nemesis, &families(&*self.system)).map_err(|error| match error {
            SelectionError::NotHere(name) => Refusal::arguments(format!(
                "nemesis {name:?} cannot be done to {}: its members do not change",
                self.system
            )),
            other => Refusal::arguments(other),
        })
    }
}

/// Reads the schedule in the file at `path`, and adapts the nodes in reserve to it.
fn read_schedule(path: &Path, test: &mut Test) -> Result<Schedule, Refusal> {
    let name = path.display().to_string();
    let text = std::fs::read_to_string(path)
        .map_err(|error| Refusal::arguments(format!("failed to read the schedule {name}: {error}")))?;
    // The schedule may name nodes in reserve.
    test.reserve = if test.system.can_change_members() { RESERVE } else { 0 };
    let schedule = test.parse_schedule(&name, &text)?;
    let changes = |episode: &Episode| episode.fault.family() == Family::Membership;
    if !schedule.episodes().iter().any(changes) {
        test.reserve = 0;
    }
    Ok(schedule)
}

/// The options of `tribunal run` by themselves.
#[derive(Debug, Parser)]
#[command(no_binary_name = true)]
struct Options {
    #[command(flatten)]
    run: RunArgs,
}

/// What the cases of a cell with these options of `tribunal run` are made from.
///
/// # Errors
/// When there is no such option, or the options do not go together.
pub(super) fn template(options: &[String]) -> Result<CaseTemplate, Refusal> {
    let refusal = |error| Refusal::of_value(&error).unwrap_or_else(|| Refusal::of_first_line(&error));
    Options::try_parse_from(options).map_err(refusal)?.run.template()
}

/// Refuses `--pcap`, because simulated messages never become packets.
pub(super) fn check_for_simulation(options: RunOptions) -> Result<(), Refusal> {
    let sentence =
        "--pcap: a simulated run has no packets; its report shows the messages, and messages.jsonl has them";
    if options.pcap { Err(Refusal::arguments(sentence)) } else { Ok(()) }
}
