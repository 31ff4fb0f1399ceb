//! A test: the settings of a run, as stored in `test.toml`.

mod execution;
mod workload;

use std::ops::Deref;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use contract::client::ObjectSet;
use contract::observations::Observations;
use contract::user_file::ManifestError;
use contract::{
    ClientsConfig, ClusterConfig, Conditions, Delivery, Locks, NodeOptions, Object, ProcessSystem, System,
};
use histories::journal::Header;
use histories::promise::Consistency;
use histories::transactions::Level;
use histories::{Function, ModelName};
use nemesis_policy::schedule::ScheduleFile;
use nemesis_policy::{
    Episode, FaultFamily, FaultId, Profile, Roster, RunChoices, Schedule, Selection, UnknownName, Visibility,
};
use record::results::{Durations, FORMAT, Results};
use record::text::duration::{milliseconds, nanos};
use record::text::quantity::{Count, Rate, optional_seconds, seconds};
use replication::reads::UnknownReads;
use serde::{Deserialize, Serialize};
use serde_json::json;
use strum::IntoStaticStr;

use crate::SystemName;
use crate::config::fail_fast::FailFast;
use crate::config::field_names;
use crate::config::migrate::Generator;
use crate::generator::Load;
use crate::workload::Workload;
use crate::workload::custom::{CODE_CONSISTENCIES, CustomWorkload};
use crate::workload::mix::Mix;

pub use execution::Execution;

/// The version of this program, as recorded in every run.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Number of nodes in reserve when members change.
pub const RESERVE: usize = 2;

/// The largest cluster.
pub const NODES_MAX: u64 = contract::system::NODES_MAX as u64;

/// The longest name of a directory for runs, in bytes. File systems have a limit of 255.
const NAME_BYTES_MAX: usize = 200;

/// The most clients at a time.
pub const CLIENTS_MAX: u64 = 1_000;

/// The most keys in use at a time.
pub const KEYS_MAX: u64 = 100_000;

/// The most operations on one key.
pub const OPS_PER_KEY_MAX: u64 = 1_000_000_000;

/// The most reads and writes in one transaction.
pub const TXN_LENGTH_MAX: u64 = 1_000;

/// By default a system may take as long to recover as it claims, and at least this.
pub const RECOVERY_MIN: Duration = Duration::from_secs(10);

/// The highest default rate of traced programs. More operations cost CPU time, and hardly find more.
const TRACED_RATE_MAX: f64 = 50.0;

/// The settings of a run. Together with a schedule of faults they make a [`crate::config::case::Case`].
///
/// As it is stored, a test only names its system and the file of its workload: reading a `Test<SystemName, PathBuf>` opens no other file
/// and needs no registry. A plain `Test` has both loaded, and can be run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Test<S = SystemUnderTest, W = CustomWorkload> {
    pub system: S,
    /// The original path of the manifest of which a run has a copy.
    #[serde(rename = "manifest", skip_serializing_if = "Option::is_none", default)]
    pub origin: Option<PathBuf>,
    /// The commit of an external system.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub system_commit: Option<String>,
    pub workload: Workload,
    /// The file of a custom workload.
    #[serde(rename = "workload-file", skip_serializing_if = "Option::is_none")]
    pub own: Option<W>,
    /// The consistency that the system has to provide.
    #[serde(skip_serializing_if = "is_default", default)]
    pub consistency: Consistency,
    /// What the queues of the system promise.
    #[serde(skip_serializing_if = "Delivery::is_usual", default)]
    pub delivery: Delivery,
    /// The nemeses that the schedule was drawn from.
    pub nemesis: Selection,
    /// Which families `all` has left out, and why, in sentences.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    pub left_out: Vec<String>,
    /// Name of the flaw to inject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flaw: Option<String>,
    /// How the system answers reads, by the name it gives it. `None` for its usual way.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub reads: Option<String>,
    /// Whether a built-in system batches its requests: `on` or `off`. `None` for its usual way.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub batching: Option<String>,
    pub world: WorldKind,
    /// Number of replicas.
    pub nodes: Count<NODES_MAX>,
    /// Number of further nodes that run and can become replicas.
    #[serde(skip_serializing_if = "is_default", default)]
    pub reserve: usize,
    /// Number of clients at a time.
    pub concurrency: Count<CLIENTS_MAX>,
    /// Operations per second, of all clients together.
    pub rate: Rate,
    /// Whether the rate changes during the run.
    #[serde(skip_serializing_if = "Load::is_steady", default)]
    pub load: Load,
    /// How long clients send operations before everything is healed.
    #[serde(rename = "time-limit-s", with = "seconds")]
    pub time_limit: Duration,
    /// Mean time between the beginnings of two faults of one family. Zero in a real run: as soon as the system has recovered.
    #[serde(rename = "nemesis-interval-s", with = "record::text::quantity::seconds_or_zero")]
    pub nemesis_interval: Duration,
    /// How long the system may take to answer all clients after all faults were healed.
    #[serde(rename = "recovery-s", with = "seconds")]
    pub recovery: Duration,
    /// Number of keys in use at a time.
    pub keys: Count<KEYS_MAX>,
    /// Operations on a key before a fresh one replaces it.
    pub ops_per_key: Count<OPS_PER_KEY_MAX>,
    /// The most reads and writes in one transaction. By default 4.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub max_txn_length: Option<Count<TXN_LENGTH_MAX>>,
    /// Time after which clients take over a lock from a client that still has it. By default never.
    #[serde(rename = "lease-s", with = "optional_seconds", skip_serializing_if = "Option::is_none", default)]
    pub lease: Option<Duration>,
    /// How long clients keep a lock. By default mostly for a moment.
    #[serde(rename = "hold-s", with = "optional_seconds", skip_serializing_if = "Option::is_none", default)]
    pub hold: Option<Duration>,
    /// What clients do with a lock that they no longer use.
    #[serde(skip_serializing_if = "Locks::is_usual", default)]
    pub locks: Locks,
    /// The maximum TCP retransmission timeout. By default the kernel's, which is two minutes.
    #[serde(rename = "tcp-rto-max-s", with = "optional_seconds")]
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub tcp_rto_max: Option<Duration>,
    pub seed: u64,
    /// Always the current one, except between reading a stored test and [`Test::migrated`].
    #[serde(default = "Generator::first")]
    pub generator: Generator,
    /// Whether the case was reduced to what one failure needs.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub shrunk: bool,
    /// Whether no other run shares its verdict. It must then observe every invariant by itself.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub single: bool,
    /// The anomalies at which a run of processes stops.
    #[serde(skip_serializing_if = "FailFast::is_never", default)]
    pub fail_fast: FailFast,
    /// Version of the program that made the test.
    pub version: String,
    /// Commit of the program that made the test. The caller of [`Test::new`] sets it, so that a new commit does not rebuild this crate.
    pub commit: String,
    #[serde(default)]
    pub choices: RunChoices,
    /// Network, disks, clocks and timeouts of a simulated run.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub conditions: Option<Conditions>,
}

/// The system under test. Files and options have its name, or the path of its manifest if it is not part of this program.
#[derive(Debug, Clone, Serialize)]
#[serde(into = "String")]
pub struct SystemUnderTest(pub(crate) Arc<dyn System>);

/// Where a run takes place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum WorldKind {
    /// Real processes and packets on this machine
    Real,
    /// The same code one thread at a time, under simulated time: a seed always gives the same run
    Sim,
}

/// A system that cannot be tested here.
#[derive(Debug, thiserror::Error)]
pub enum SystemError {
    #[error(transparent)]
    Unknown(#[from] UnknownName),
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    #[error("{0}")]
    MissingProgram(String),
}

/// Settings that contradict each other.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct TestError {
    /// The option of `tribunal run` that has to change.
    pub option: &'static str,
    message: String,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Test {
    /// A test of `system` with the defaults of `workload`, without faults.
    pub fn new(system: SystemUnderTest, workload: Workload, world: WorldKind) -> Self {
        let defaults = workload.definition().defaults;
        let claims = system.claims();
        let execution = Execution::of(world, &*system);
        let rate = if execution.has_snapshots() { defaults.rate.min(TRACED_RATE_MAX) } else { defaults.rate };
        let nodes = system.fixed_nodes().or(defaults.nodes).unwrap_or(claims.servers_default) as u64;
        let recovery = claims.recovers_within.max(RECOVERY_MIN);
        let delivery = match workload.definition().object {
            Object::Queue => system.delivery(),
            _ => Delivery::default(),
        };
        Self {
            system,
            origin: None,
            system_commit: None,
            workload,
            own: None,
            consistency: Consistency::default(),
            delivery,
            nemesis: Selection::default(),
            left_out: Vec::new(),
            flaw: None,
            reads: None,
            batching: None,
            world,
            nodes: Count::new(nodes),
            reserve: 0,
            concurrency: Count::new(nodes * defaults.clients_per_node),
            rate: Rate::new(rate),
            load: Load::Steady,
            time_limit: defaults.time_limit,
            nemesis_interval: if execution.has_processes() {
                Duration::ZERO
            } else {
                Profile::INTERVAL_DEFAULT
            },
            recovery,
            keys: Count::new(5),
            ops_per_key: Count::new(200),
            max_txn_length: None,
            lease: None,
            hold: None,
            locks: Locks::default(),
            tcp_rto_max: None,
            seed: 0,
            generator: Generator::CURRENT,
            choices: RunChoices::default(),
            shrunk: false,
            single: false,
            fail_fast: FailFast::Never,
            version: VERSION.to_owned(),
            commit: "unknown".to_owned(),
            conditions: (!execution.has_processes()).then(Conditions::default),
        }
    }

    /// How its nodes are executed.
    pub fn execution(&self) -> Execution {
        Execution::of(self.world, &*self.system)
    }

    /// Lets the seed of a simulated protocol choose the options of its nodes that the test leaves open.
    pub(crate) fn draw_open_options(&mut self) {
        if !self.execution().has_processes()
            && let Some(system) = self.system.as_simulated()
        {
            let NodeOptions { reads, batching, .. } = system.options_of_seed(self.seed);
            self.reads = self.reads.take().or(reads);
            self.batching = self.batching.take().or(batching);
        }
    }

    /// Replaces the system under test with another build.
    pub fn take_system(&mut self, system: SystemUnderTest) {
        self.system_commit = system.commit();
        self.system = system;
    }

    /// Why the history of the workload cannot be judged for the consistency, if it cannot.
    fn consistency_refusal(&self) -> Option<String> {
        let workload = self.workload;
        let consistency = self.consistency;
        if self.own.as_ref().is_some_and(CustomWorkload::is_code) {
            return (!CODE_CONSISTENCIES.contains(&consistency)).then(|| {
                format!(
                    "a model can be judged for linearizable or sequential consistency, but not for {consistency}; \
                     use a built-in workload, or state what must hold as the rules of a workload file"
                )
            });
        }
        if (workload.definition().can_show)(consistency) {
            return None;
        }
        let advice = if self.own.is_some() { "; the rules of its file say what must hold" } else { "" };
        Some(format!("a {workload} history cannot be judged for {consistency} consistency{advice}"))
    }

    /// Why the system cannot run a workload with clients, or one without.
    fn client_refusal(&self) -> Option<String> {
        let system = &self.system;
        let workload = self.workload_name();
        let has_commands = system.as_processes().is_some_and(|system| system.test_commands().is_some());
        if self.has_clients() && !system.has_clients() {
            Some(format!(
                "{system} has no client, which the workload {workload} needs; see `client` in its manifest"
            ))
        } else if !self.has_clients() && !has_commands {
            Some(format!("{system} has no test commands; see: tribunal help test-commands"))
        } else {
            None
        }
    }

    /// Checks that the system has the flaw, the way to answer reads and the operations that the test needs.
    ///
    /// # Errors
    /// When it does not, or other settings contradict each other.
    pub fn check(&self) -> Result<(), TestError> {
        let Self { system, workload, reserve, .. } = self;
        let flaws = system.flaws().into_iter().map(|flaw| flaw.name);
        let paths = system.claims().reads;
        let (option, message) = if let Some(flaw) = self.flaw.as_deref()
            && self.cluster_config().clients.flaw.is_none()
        {
            ("flaw", UnknownName::new("flaw", flaw, flaws).to_string())
        } else if let Some(name) =
            self.reads.as_deref().filter(|name| paths.iter().all(|path| path.name != *name))
        {
            ("reads", format!("{system} {}", UnknownReads::new(name, paths.iter().copied())))
        } else if let Some(message) = self.client_refusal() {
            ("workload", message)
        } else if let Some(message) = self.missing_operation() {
            ("workload", message)
        } else if let Some(refusal) = self.mix_refusal() {
            refusal
        } else if let Some(message) = self.consistency_refusal() {
            ("consistency", message)
        } else if self.own.is_some() != (*workload == Workload::Own) {
            ("workload", "the workload own needs a workload-file, and no other workload has one".to_owned())
        } else if let Some(custom) = &self.own
            && !system.offers_custom_operations()
        {
            let message = format!(
                "{system} supports only the built-in workloads: the operations of {custom} need a system with a manifest"
            );
            ("workload", message)
        } else if !(self.locks.is_usual() || *workload == Workload::Lock && system.keeps_locks()) {
            let message = format!(
                "clients of {system} cannot keep locks: that needs the workload lock and the system rsm"
            );
            ("keep-locks", message)
        } else if let Some(nodes) = system.fixed_nodes().filter(|nodes| *nodes != self.nodes.size()) {
            (
                "nodes",
                format!(
                    "{system} describes each of its {nodes} replicas, so it cannot run with {}",
                    self.nodes.size()
                ),
            )
        } else if RESERVE < *reserve {
            ("nemesis", format!("{reserve} nodes in reserve are too many: the maximum is {RESERVE}"))
        } else {
            return Ok(());
        };
        Err(TestError { option, message })
    }

    /// Like [`Self::parse_schedule_file`], and gives the test nodes in reserve if the schedule changes the members.
    ///
    /// # Errors
    /// As [`Self::parse_schedule_file`].
    pub fn adopt_schedule(&mut self, name: &str, text: &str) -> Result<ScheduleFile, TestError> {
        // The schedule may name nodes in reserve.
        self.reserve = if self.system.can_change_members() { RESERVE } else { 0 };
        let file = self.parse_schedule_file(name, text)?;
        if !file.schedule.families().contains(&FaultFamily::Membership) {
            self.reserve = 0;
        }
        Ok(file)
    }

    /// The faults of the schedule `text`.
    ///
    /// # Errors
    /// As [`Self::parse_schedule_file`].
    pub fn parse_schedule(&self, name: &str, text: &str) -> Result<Schedule, TestError> {
        self.parse_schedule_file(name, text).map(|file| file.schedule)
    }

    /// Reads the schedule `text`, which errors call `name`.
    ///
    /// # Errors
    /// When it is not a schedule for this cluster, or has a fault that is impossible in this world.
    pub fn parse_schedule_file(&self, name: &str, text: &str) -> Result<ScheduleFile, TestError> {
        let refuse = |message| TestError { option: "schedule", message };
        let file =
            ScheduleFile::parse(name, text, &self.roster()).map_err(|error| refuse(error.to_string()))?;
        let schedule = &file.schedule;
        let system = &self.system;
        let world = self.world.name();
        let execution = self.execution();
        let possible = execution.fault_families(&*self.system);
        if !schedule.branches().is_empty() && !execution.has_snapshots() {
            return Err(refuse(format!(
                "{name}: only a simulated run of a system with a manifest can branch"
            )));
        }
        let is_unknown = |trigger: &&nemesis_policy::Trigger| {
            trigger.event == nemesis_policy::Event::Change
                && !system.value_names().contains(&trigger.detail.as_str())
        };
        let triggers = schedule.episodes().iter().map(|it| [&it.triggers.on, &it.triggers.off]);
        if let Some(unknown) = triggers.flatten().flatten().find(is_unknown) {
            let name = &unknown.detail;
            return Err(refuse(format!(
                "the schedule waits for a change of {name:?}, but {system} has no such value"
            )));
        }
        let impossible = |episode: &&Episode| {
            !possible.contains(&episode.fault.family())
                || episode.exists_at(execution.visibility()).is_err()
                || (episode.waits_for(nemesis_policy::Event::Reply) && !execution.has_snapshots())
        };
        let is_possible =
            execution.has_processes() && schedule.families().iter().all(|it| possible.contains(it));
        if let Some(nemeses) = schedule.reactive_nemeses()
            && !is_possible
        {
            return Err(refuse(format!(
                "{name}: the {world} world cannot draw {nemeses} for {system} during a run"
            )));
        }
        match schedule.episodes().iter().find(impossible) {
            None => Ok(file),
            Some(Episode { id: FaultId(id), fault, .. }) => Err(refuse(format!(
                "fault {id} of the schedule ({fault}): the {world} world cannot do this to {system}"
            ))),
        }
    }

    /// The same settings with only the name of the system.
    pub fn named(&self) -> Test<SystemName> {
        self.clone().with(SystemName::of(&*self.system), self.own.clone())
    }

    /// The nodes of the cluster.
    pub fn roster(&self) -> Roster {
        self.system.roster_with_reserve(self.nodes.size(), self.reserve)
    }

    /// The cluster and its clients.
    pub fn cluster_config(&self) -> ClusterConfig {
        let flaws = self.system.flaws();
        let flaw = flaws.iter().map(|flaw| flaw.name).find(|name| self.flaw.as_deref() == Some(*name));
        ClusterConfig {
            nodes: self.nodes.size(),
            reserve: self.reserve,
            clients: ClientsConfig {
                isolation: self.level().map(Level::name),
                concurrency: if self.has_clients() { self.concurrency.get() } else { 0 },
                object: self.workload.definition().object,
                mixed_objects: self.mix().map_or(ObjectSet::EMPTY, Mix::objects),
                flaw,
                locks: self.locks,
                maelstrom_schema: self.own.as_ref().and_then(|custom| custom.file().maelstrom_schema()),
                hung_after: Some(self.recovery),
            },
            options: NodeOptions {
                flaw: self.flaw.clone(),
                reads: self.reads.clone(),
                batching: self.batching.clone(),
            },
        }
    }

    /// The first line of the journal of a run whose load began when the clock of the event logs showed `began_ns`.
    pub fn header(&self, began_ns: u64) -> Header {
        let mut test = json!(self);
        test["offers-cas"] = json!(self.system.offers(Function::Cas));
        if let Some(custom) = &self.own {
            test["workload-text"] = json!(custom.text());
        }
        Header { seed: Some(self.seed), began_ns: Some(began_ns), test }
    }

    /// The longest downtime that the system's claims allow while a quorum is connected.
    pub fn answers_within(&self) -> Duration {
        let conditions = self.conditions.unwrap_or_default();
        conditions.answers_within(self.system.claims().recovers_within)
    }

    /// Largest size that the log of the system can reach in this test, in bytes.
    pub fn state_bytes_max(&self) -> u64 {
        let operations = self.rate.get() * self.load.factor_max() * self.time_limit.as_secs_f64();
        operations as u64 * self.workload.definition().operation_bytes
    }

    /// The name of the directory for runs of this kind: system, workload and nemeses.
    pub fn name(&self) -> String {
        let nemesis = self.nemesis.to_string().replace(',', "+");
        let name = format!("{}-{}-{nemesis}", self.system, self.workload_name());
        match name.floor_char_boundary(NAME_BYTES_MAX) {
            end if end == name.len() => name,
            end => format!("{}-and-more", &name[..end]),
        }
    }
}

impl Test<SystemName> {
    /// The settings in the `header` of a journal, with the custom workload `custom` that they name.
    /// They are not migrated yet.
    pub(crate) fn of_header(header: &Header, custom: Option<CustomWorkload>) -> serde_json::Result<Self> {
        let known = field_names::of::<Test<SystemName, PathBuf>>();
        let mut settings = header.test.as_object().cloned().unwrap_or_default();
        settings.retain(|name, _| known.contains(&name.as_str()));
        let stored = Test::<SystemName, PathBuf>::deserialize(settings)?;
        let system = stored.system.clone();
        Ok(stored.with(system, custom))
    }
}

impl<S: fmt::Display> Test<S> {
    /// The results of a run before anything was checked.
    pub fn results(&self, observations: &Observations) -> Results {
        let load = milliseconds(observations.load);
        let recover = milliseconds(observations.recover);
        Results {
            format: FORMAT,
            system: self.system.to_string(),
            workload: self.workload_name(),
            nemesis: self.nemesis.names().into_iter().map(str::to_owned).collect(),
            world: self.world.name().to_owned(),
            seed: self.seed,
            flaw: self.flaw.clone(),
            reads: self.reads.clone(),
            commit: self.commit.clone(),
            system_commit: self.system_commit.clone(),
            faults: observations.faults.clone(),
            applied: observations.final_phase.applied_indexes.clone().unwrap_or_default().applied,
            notes: [&self.left_out[..], &observations.notes].concat(),
            stopped_early_ns: observations.stopped_early.map(nanos),
            excuse: observations.final_phase.excuse.clone(),
            durations_ms: Durations { load, recover, ..Durations::default() },
            ..Results::default()
        }
    }

    /// The kind of the objects in its history.
    pub const fn model(&self) -> ModelName {
        self.workload.model(self.delivery)
    }

    /// The isolation level that its transactions keep, if it has any.
    pub fn level(&self) -> Option<Level> {
        self.criteria().level()
    }

    /// The name of its workload.
    pub fn workload_name(&self) -> String {
        self.own.as_ref().map_or_else(|| self.workload.to_string(), CustomWorkload::name)
    }
}

impl<S, W> Test<S, W> {
    /// The same settings with another form of the `system` and of the user's `custom` workload.
    pub fn with<T, V>(self, system: T, custom: Option<V>) -> Test<T, V> {
        Test {
            system,
            own: custom,
            origin: self.origin,
            system_commit: self.system_commit,
            workload: self.workload,
            consistency: self.consistency,
            delivery: self.delivery,
            nemesis: self.nemesis,
            flaw: self.flaw,
            reads: self.reads,
            batching: self.batching,
            left_out: self.left_out,
            choices: self.choices,
            world: self.world,
            nodes: self.nodes,
            reserve: self.reserve,
            concurrency: self.concurrency,
            rate: self.rate,
            load: self.load,
            time_limit: self.time_limit,
            nemesis_interval: self.nemesis_interval,
            recovery: self.recovery,
            keys: self.keys,
            ops_per_key: self.ops_per_key,
            max_txn_length: self.max_txn_length,
            lease: self.lease,
            hold: self.hold,
            locks: self.locks,
            tcp_rto_max: self.tcp_rto_max,
            fail_fast: self.fail_fast,
            seed: self.seed,
            generator: self.generator,
            shrunk: self.shrunk,
            single: self.single,
            version: self.version,
            commit: self.commit,
            conditions: self.conditions,
        }
    }
}

impl From<Arc<dyn System>> for SystemUnderTest {
    fn from(system: Arc<dyn System>) -> Self {
        Self(system)
    }
}

impl SystemUnderTest {
    /// The same system, for a run of processes.
    ///
    /// # Errors
    /// When it can only be simulated in this process.
    pub fn processes(&self) -> io::Result<&dyn ProcessSystem> {
        self.as_processes().ok_or_else(|| io::Error::other(format!("{self} can only be simulated")))
    }

    /// A system that may have no name on the command line.
    pub fn of(system: impl System + 'static) -> Self {
        Self(Arc::new(system))
    }

    /// Checks that this machine can start the system. This runs the commands in `needs` of its manifest.
    ///
    /// # Errors
    /// When a program is missing: the message says how to install it.
    pub fn check_installed(&self) -> Result<(), SystemError> {
        match self.missing_program() {
            Some(missing) => Err(SystemError::MissingProgram(missing)),
            None => Ok(()),
        }
    }

    /// What it promises for `workload`: an isolation level if that can be judged, or else another consistency. `None` if none can.
    pub fn consistency_for(&self, workload: Workload) -> Option<Consistency> {
        let promised = self.consistencies().iter().copied();
        let judged = promised.filter(|consistency| (workload.definition().can_show)(*consistency));
        judged.min_by_key(|consistency| consistency.level().is_none())
    }

    /// What `--system` was, or can be.
    pub fn argument(&self) -> String {
        let Some(path) = self.manifest() else { return self.name().to_owned() };
        let here = std::env::current_dir().unwrap_or_default();
        path.strip_prefix(here).unwrap_or(&path).display().to_string()
    }
}

impl Deref for SystemUnderTest {
    type Target = dyn System;

    fn deref(&self) -> &(dyn System + 'static) {
        &*self.0
    }
}

impl From<SystemUnderTest> for String {
    fn from(system: SystemUnderTest) -> Self {
        SystemName::of(&*system).to_string()
    }
}

impl PartialEq for SystemUnderTest {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl fmt::Display for SystemUnderTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl WorldKind {
    /// Its name in files and options.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// How much of the system's internals it can observe.
    pub const fn visibility(self) -> Visibility {
        match self {
            Self::Real => Visibility::BlackBox,
            Self::Sim => Visibility::WhiteBox,
        }
    }
}

#[cfg(test)]
mod tests {

    #[test]
    fn only_the_check_before_a_start_runs_the_commands_of_a_manifest() {
        let directory = tempfile::tempdir().unwrap();
        let manifest = directory.path().join("kv.toml");
        let marker = directory.path().join("ran");
        let text =
            format!("run = 'a'\nclient = 'b'\nneeds.'touch {}; false' = 'install it'", marker.display());
        std::fs::write(&manifest, text).unwrap();

        let system = crate::fixtures::of_manifest(&manifest).unwrap();
        assert!(system.is_external());
        assert!(!marker.exists());

        let missing = system.check_installed().unwrap_err().to_string();
        assert!(missing.ends_with("false` fails; install it"), "{missing}");
        assert!(marker.exists());
    }
}
