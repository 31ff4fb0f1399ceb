//! What to run, as plain data. The options of `tribunal run`, the cells of a campaign and `tribunal maelstrom test` all give [`Settings`],
//! and workers receive them as they are. Only [`Settings::template`] looks the system up and reads the files that they name.

mod concurrency;
mod consistency_parser;
mod nemeses;
mod value;

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Command, FromArgMatches, ValueEnum};
use contract::test_commands::COMMANDS_WORKLOAD;
use contract::{Delivery, Locks};
use histories::promise::Consistency;
use jiff::Timestamp;
use nemesis_policy::schedule::ScheduleFile;
use nemesis_policy::{Branching, Families, FileSystem, Pacing, Selection, StatedChoices};
use record::text::duration;
use record::text::quantity::{Count, Rate};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub use self::concurrency::{Concurrency, InvalidConcurrency};
use engine::config::fail_fast::FailFast;
use engine::config::swarm::{self, Choice, Randomized};
use engine::config::template::CaseTemplate;
use engine::config::test::{
    Execution, KEYS_MAX, NODES_MAX, OPS_PER_KEY_MAX, SystemError, SystemUnderTest, TXN_LENGTH_MAX, TestError,
    WorldKind,
};
use engine::generator::Load;
use engine::workload::Workload;
use engine::workload::custom::{NoWorkload, WorkloadChoice};
use engine::{SystemName, Test};

use crate::Registry;
use crate::config::settings::consistency_parser::ConsistencyParser;

/// Why `--pcap` is refused for a protocol that is simulated without processes.
pub const NO_PACKETS: &str = "--pcap: a simulated run has no packets unless its nodes are processes; its report shows the messages, and messages.jsonl has them";

/// The options that a command line begins with, whatever their values.
const ALWAYS_SHOWN: [&str; 4] = ["system", "workload", "nemesis", "world"];

/// What a user has asked for. Whatever is `None` gets the default of the system or the workload, or is drawn from the seed.
#[derive(Debug, Clone, PartialEq, Args, Serialize, Deserialize)]
#[command(about = None, long_about = None)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct Settings {
    /// System to test: a name (see: tribunal list systems), or the manifest of your own system, such as kv.toml
    #[arg(short, long, help_heading = "System")]
    pub system: SystemName,
    /// Operations of the clients: a name (see: tribunal list workloads), several joined by +, or the file of a workload of your own, such as bank.toml
    /// [default: commands, for a system without a client]
    #[arg(short, long, default_value = "", hide_default_value = true, help_heading = "Workload")]
    pub workload: String,
    /// Consistency that the system has to provide [default: as its manifest says, or else linearizable]
    #[arg(long, value_parser = ConsistencyParser, help_heading = "What must hold")]
    pub consistency: Option<Consistency>,
    /// What a queue promises: in-order, exactly-once (in any order), at-least-once, or at-least-once-in-order [default: as its manifest
    /// says, or else in-order]
    #[arg(long, value_name = "PROMISE", help_heading = "What must hold")]
    pub delivery: Option<Delivery>,
    /// Faults to inject: none, all, or names separated by commas (see: tribunal list nemeses)
    #[arg(long, default_value = "none", help_heading = "Faults")]
    pub nemesis: String,
    /// Families of faults to leave out, separated by commas, such as power,disk
    #[arg(long, value_name = "FAMILIES", help_heading = "Faults")]
    pub without: Option<Families>,
    /// What a power loss can lose: what ext4, xfs or btrfs can, what any of them can (linux), or all that posix allows [default: linux]
    #[arg(long, value_name = "NAME", value_parser = FileSystem::parse, help_heading = "Faults")]
    pub file_system: Option<FileSystem>,
    /// Where simulated processes branch: never, bare-quorum (while a quorum depends on a node that catches up), any-moment, or always
    /// (both in turn) [default: odd seeds branch]
    #[arg(long, value_name = "WHERE", value_parser = Branching::parse, help_heading = "Faults")]
    pub branching: Option<Branching>,
    /// All clients begin their operations at the same moments, at the same mean rate
    #[arg(long, help_heading = "Workload")]
    pub bursts: bool,
    /// Number of replicas [default: depends on the system]
    #[arg(short, long, help_heading = "System")]
    #[serde(deserialize_with = "value::parsed")]
    pub nodes: Option<Count<NODES_MAX>>,
    /// Number of clients at a time, or a multiple of the replicas such as 2n [default: 2n; 8n for transactions]
    #[arg(short, long, help_heading = "Workload")]
    #[serde(deserialize_with = "value::parsed")]
    pub concurrency: Option<Concurrency>,
    /// Operations per second, of all clients together [default: 500; 1000 for transactions; at most 50 for simulated processes]
    #[arg(short, long, help_heading = "Workload")]
    #[serde(deserialize_with = "value::parsed")]
    pub rate: Option<Rate>,
    /// Whether the rate changes during the run, with pauses and bursts [default: steady; each seed draws it for a simulated built-in
    /// system with --nemesis all]
    #[arg(long, value_enum, help_heading = "Workload")]
    pub load: Option<Load>,
    /// How long clients send operations [default: 30s]
    #[arg(long, value_parser = duration::parse, help_heading = "Workload")]
    #[serde(serialize_with = "value::write_duration", deserialize_with = "value::duration")]
    pub time_limit: Option<Duration>,
    /// Mean time between the beginnings of two faults of one family [default: as soon as the system has recovered; 5s for a
    /// simulated built-in system]
    #[arg(long, value_parser = duration::parse, help_heading = "Faults")]
    #[serde(serialize_with = "value::write_duration", deserialize_with = "value::duration")]
    pub nemesis_interval: Option<Duration>,
    /// Random seed [default: random, and printed]
    #[arg(long, help_heading = "Runs")]
    pub seed: Option<u64>,
    /// Number of keys in use at a time [default: 5]
    #[arg(long, help_heading = "Workload")]
    #[serde(deserialize_with = "value::parsed")]
    pub keys: Option<Count<KEYS_MAX>>,
    /// Operations on a key before a new one replaces it [default: 200]
    #[arg(long, help_heading = "Workload")]
    #[serde(deserialize_with = "value::parsed")]
    pub ops_per_key: Option<Count<OPS_PER_KEY_MAX>>,
    /// Workloads of transactions: the most reads and writes in a transaction that does not stay open [default: 4]
    #[arg(long, help_heading = "Workload")]
    #[serde(deserialize_with = "value::parsed")]
    pub max_txn_length: Option<Count<TXN_LENGTH_MAX>>,
    /// Workload lock: time after which clients take over a lock from a client that still has it [default: never]
    #[arg(long, value_parser = duration::parse, help_heading = "Workload")]
    #[serde(serialize_with = "value::write_duration", deserialize_with = "value::duration")]
    pub lease: Option<Duration>,
    /// Workload lock: how long clients keep a lock, plus up to 50% [default: up to 20ms, one in 20 up to 1.5s]
    #[arg(long, value_parser = duration::parse, help_heading = "Workload")]
    #[serde(serialize_with = "value::write_duration", deserialize_with = "value::duration")]
    pub hold: Option<Duration>,
    /// Workload lock over rsm: clients keep a lock until another one wants it
    #[arg(long, help_heading = "Workload")]
    pub keep_locks: bool,
    /// Real processes or a simulation
    #[arg(long, value_enum, default_value = "real", help_heading = "System")]
    pub world: WorldKind,
    /// Whether each seed of a simulation draws its own settings, as far as they are not given here [auto: with --nemesis all]
    #[arg(long, value_enum, default_value = "auto", help_heading = "Runs")]
    pub swarm: Swarm,
    /// Stop a run of processes at its first anomaly, and --runs at the first invalid run
    #[arg(long, help_heading = "Runs")]
    pub fail_fast: bool,
    /// Flaw to inject, to see it detected (see: tribunal list flaws)
    #[arg(long, help_heading = "System")]
    pub flaw: Option<String>,
    /// How the system answers reads, if it offers several ways (see: tribunal list systems). `lease` relies on clocks that run at
    /// nearly the same rate [default: the system's usual way; in a simulation each seed draws one]
    #[arg(long, help_heading = "System")]
    pub reads: Option<String>,
    /// Inject exactly the faults of this file, such as the schedule.toml of a run
    #[arg(long, help_heading = "Faults")]
    pub schedule: Option<PathBuf>,
    /// How long the system may take to recover after all faults were healed [default: its recovers-within, at least 10s]
    #[arg(long, value_parser = duration::parse, help_heading = "What must hold")]
    #[serde(serialize_with = "value::write_duration", deserialize_with = "value::duration")]
    pub recovery: Option<Duration>,
    /// Maximum TCP retransmission timeout, from 1s to 2m. With 1s, connections recover sooner after a partition [default: the kernel's, 2m]
    #[arg(long, value_parser = value::parse_tcp_rto_max, help_heading = "Faults")]
    #[serde(serialize_with = "value::write_duration", deserialize_with = "value::tcp_rto_max")]
    pub tcp_rto_max: Option<Duration>,
    /// Write all packets to packets.pcapng, for Wireshark
    #[arg(long, help_heading = "Output")]
    pub pcap: bool,
}

/// Whether each seed of a simulation draws its own settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Swarm {
    Auto,
    On,
    Off,
}

/// A setting that cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct SettingsError {
    /// Its name as an option of `tribunal run`, without the dashes.
    pub option: String,
    message: String,
}

impl Default for Settings {
    /// The defaults of `tribunal run`, without a system and a workload.
    fn default() -> Self {
        Self {
            system: SystemName::default(),
            workload: String::new(),
            consistency: None,
            delivery: None,
            nemesis: "none".to_owned(),
            without: None,
            file_system: None,
            branching: None,
            bursts: false,
            nodes: None,
            concurrency: None,
            rate: None,
            load: None,
            time_limit: None,
            nemesis_interval: None,
            seed: None,
            keys: None,
            ops_per_key: None,
            max_txn_length: None,
            lease: None,
            hold: None,
            keep_locks: false,
            world: WorldKind::Real,
            swarm: Swarm::Auto,
            fail_fast: false,
            flaw: None,
            reads: None,
            schedule: None,
            recovery: None,
            tcp_rto_max: None,
            pcap: false,
        }
    }
}

impl Settings {
    /// The same settings with another `value` for `option`, as the file of a campaign gives it.
    ///
    /// # Errors
    /// When there is no such option, or the value does not fit it.
    pub fn with(&self, option: &str, value: &toml::Value) -> Result<Self, SettingsError> {
        let mut values = json!(self);
        let refuse = |reason: &str| Err(SettingsError::new(option, &format!("{option:?} {reason}")));
        let Some(slot) = values.get_mut(option) else { return refuse("is not an option of `tribunal run`") };
        *slot = match (slot.is_boolean(), value) {
            (true, toml::Value::Boolean(flag)) => json!(flag),
            (true, _) => return refuse("must be true or false"),
            (false, toml::Value::String(text)) => json!(text),
            (false, toml::Value::Integer(number)) => json!(number.to_string()),
            (false, toml::Value::Float(number)) => json!(number.to_string()),
            (false, toml::Value::Array(names)) if option == "without" => {
                let names =
                    names.iter().map(|name| name.as_str().map_or_else(|| name.to_string(), str::to_owned));
                json!(Vec::from_iter(names).join(","))
            }
            (false, toml::Value::Boolean(_)) => return refuse("needs a value other than true or false"),
            (false, _) => return refuse("must be a string or a number"),
        };
        Self::deserialize(values)
            .map_err(|error| SettingsError::new(option, &format!("{option} = {value}: {error}")))
    }

    /// The options of `tribunal run` that give these settings, for people and for other builds of the program.
    pub fn arguments(&self) -> Vec<String> {
        let values = json!(self);
        let defaults = json!(Self::default());
        let others = values.as_object().into_iter().flatten();
        let others = others
            .filter(|(name, value)| defaults[name] != **value && !ALWAYS_SHOWN.contains(&name.as_str()));
        let mut words = Vec::new();
        for name in ALWAYS_SHOWN.into_iter().chain(others.map(|(name, _)| name.as_str())) {
            words.push(format!("--{name}"));
            match &values[name] {
                Value::Bool(_) => {}
                Value::String(text) => words.push(text.clone()),
                Value::Number(rate) if rate.is_f64() => {
                    words.extend(rate.as_f64().map(|rate| rate.to_string()))
                }
                number => words.push(number.to_string()),
            }
        }
        words
    }

    /// The settings that these options of `tribunal run` give. The plans of earlier versions have nothing else.
    ///
    /// # Errors
    /// When they are not valid options.
    pub fn from_arguments(arguments: &[String]) -> Result<Self, clap::Error> {
        let command = Self::augment_args(Command::new("run").no_binary_name(true));
        Self::from_arg_matches(&command.try_get_matches_from(arguments)?)
    }

    /// What the cases of these settings are made from, with the system from `registry`.
    ///
    /// # Errors
    /// When the system is not installed, a file has an error, or the settings are inconsistent.
    pub fn template(&self, registry: &Registry) -> Result<CaseTemplate, SettingsError> {
        let system = registry
            .installed(&self.system)
            .map_err(|error| SettingsError::of_system(&self.system, &error))?;
        self.template_of(system)
    }

    /// The same for its `system`, which has been looked up already.
    ///
    /// # Errors
    /// When a file has an error, or the settings are inconsistent.
    pub fn template_of(&self, system: SystemUnderTest) -> Result<CaseTemplate, SettingsError> {
        let workload = self.chosen_workload(&system)?;
        if self.world == WorldKind::Sim && self.pcap && system.as_simulated().is_some() {
            return Err(SettingsError::new("pcap", &NO_PACKETS));
        }
        if self.world == WorldKind::Sim && self.tcp_rto_max.is_some() {
            return Err(SettingsError::new(
                "tcp-rto-max",
                &"--tcp-rto-max: a simulated run does not retransmit",
            ));
        }
        let execution = Execution::of(self.world, &*system);
        if execution.has_snapshots() && self.swarm == Swarm::On {
            return Err(SettingsError::new(
                "swarm",
                &"--swarm on: the settings of a system with a manifest are not drawn",
            ));
        }
        let nemeses = self.nemeses(&system, execution)?;
        if self.bursts && !execution.has_processes() {
            return Err(SettingsError::new(
                "bursts",
                &"--bursts needs a run of processes, real or simulated",
            ));
        }
        let mut test = self.test(system, &workload, &nemeses)?;
        test.check()?;
        let file = self.schedule.as_ref().map(|path| read_schedule(path, &mut test)).transpose()?;
        let choices = self.choices().or(file.as_ref().map(|file| file.choices).unwrap_or_default());
        let schedule = file.map(|file| file.schedule);
        let randomized =
            (!execution.has_processes() && self.draws_settings()).then(|| self.randomized(&workload));
        Ok(CaseTemplate { test, nemeses, choices, free: randomized, schedule })
    }

    /// The consistency that `system` has to provide: the given one, or else the one that it promises for the workload.
    pub fn consistency_of(&self, system: &SystemUnderTest) -> Consistency {
        let promised = || system.consistency_for(self.chosen_workload(system).ok()?.kind());
        self.consistency.or_else(promised).unwrap_or_default()
    }

    fn choices(&self) -> StatedChoices {
        StatedChoices {
            file_system: self.file_system,
            branching: self.branching,
            without: self.without,
            load: self.bursts.then_some(Pacing::Bursts),
            ..StatedChoices::default()
        }
    }

    fn chosen_workload(&self, system: &SystemUnderTest) -> Result<WorkloadChoice, SettingsError> {
        let name = match self.workload.as_str() {
            "" if system.has_clients() => {
                let reason = format!(
                    "--workload is required, because {system} has clients; see: tribunal list workloads"
                );
                return Err(SettingsError::new("workload", &reason));
            }
            "" => COMMANDS_WORKLOAD,
            name => name,
        };
        name.parse().map_err(|error| match error {
            NoWorkload::Unknown(error) => SettingsError::of_value("workload", &self.workload, &error),
            NoWorkload::File(error) => SettingsError::new("workload", &error),
        })
    }

    fn test(
        &self,
        system: SystemUnderTest,
        workload: &WorkloadChoice,
        nemeses: &Selection,
    ) -> Result<Test, SettingsError> {
        let custom = workload.own();
        let own_rate = custom.and_then(|custom| custom.file().rate).map(Rate::new);
        let defaults = Test::new(system, workload.kind(), self.world);
        let nodes = self.nodes.unwrap_or(defaults.nodes);
        let usual_clients = match workload.mix() {
            Some(mix) => Concurrency::Clients(mix.default_clients(nodes.get())),
            None => Concurrency::PerNode(workload.kind().definition().defaults.clients_per_node),
        };
        let mixes_queue = workload.mix().is_some_and(|mix| mix.has(Workload::Queue));
        let usual_delivery = if mixes_queue { defaults.system.delivery() } else { defaults.delivery };
        Ok(Test {
            own: custom.cloned(),
            system_commit: defaults.system.commit(),
            consistency: self.consistency_of(&defaults.system),
            delivery: self.delivery.unwrap_or(usual_delivery),
            nemesis: nemeses.clone(),
            left_out: self.left_out(&defaults.system, nemeses),
            flaw: self.flaw.clone(),
            reads: self.reads.clone(),
            nodes,
            reserve: swarm::reserve(nemeses),
            concurrency: self.concurrency.unwrap_or(usual_clients).of(nodes)?,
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
            commit: build_info::COMMIT.to_owned(),
            ..defaults
        })
    }

    fn draws_settings(&self) -> bool {
        match self.swarm {
            Swarm::Auto => self.schedule.is_none() && self.has_all(),
            Swarm::On => true,
            Swarm::Off => false,
        }
    }

    /// Each seed draws the settings that are not given here.
    fn randomized(&self, workload: &WorkloadChoice) -> Randomized {
        let unless = |given: bool| if given { Choice::Given } else { Choice::Drawn };
        let schedule_given = self.schedule.is_some();
        // The log workloads define their number of replicas and clients, and their rate.
        let preset = workload.kind().definition().defaults.nodes.is_some();
        Randomized {
            conditions: Choice::Drawn,
            nemeses: unless(schedule_given),
            nemesis_interval: unless(self.nemesis_interval.is_some()),
            nodes: unless(self.nodes.is_some() || preset || schedule_given),
            concurrency: unless(self.concurrency.is_some() || preset || workload.mix().is_some()),
            rate: unless(self.rate.is_some() || preset),
            load: unless(self.load.is_some() || self.rate.is_some() || preset),
            keys: unless(self.keys.is_some() || self.ops_per_key.is_some()),
        }
    }
}

/// Reads the schedule in the file at `path`, and adapts the nodes in reserve to it.
fn read_schedule(path: &Path, test: &mut Test) -> Result<ScheduleFile, SettingsError> {
    let name = path.display().to_string();
    let text = std::fs::read_to_string(path).map_err(|error| {
        SettingsError::new("schedule", &format!("failed to read the schedule {name}: {error}"))
    })?;
    Ok(test.adopt_schedule(&name, &text)?)
}

impl SettingsError {
    /// `message` about the setting `option`.
    pub fn new(option: &str, message: &impl Display) -> Self {
        Self { option: option.to_owned(), message: message.to_string() }
    }

    /// The error for the `value` of `option`: `--rate 0: 0 is not a rate above 0`.
    pub fn of_value(option: &str, value: &impl Display, reason: &impl Display) -> Self {
        Self::new(option, &format!("--{option} {value}: {reason}"))
    }

    /// The error for `--system`. An error in a manifest already names its file.
    pub fn of_system(name: &SystemName, error: &SystemError) -> Self {
        match error {
            SystemError::Manifest(_) => Self::new("system", error),
            SystemError::Unknown(_) | SystemError::MissingProgram(_) => Self::of_value("system", name, error),
        }
    }
}

impl From<TestError> for SettingsError {
    fn from(error: TestError) -> Self {
        Self::new(error.option, &error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY_OPTION: &str = "--system kv.toml --workload lock --nemesis kill,pause --world sim --consistency eventual \
        --delivery at-least-once --without power,disk --file-system xfs --branching never --bursts --nodes 5 --concurrency 2n --rate 12.5 --load varied --time-limit 1.5s --nemesis-interval 250ms \
        --seed 18446744073709551615 --keys 3 --ops-per-key 7 --max-txn-length 2 --lease 2s --hold 20ms --keep-locks --swarm off --fail-fast \
        --flaw x --reads lease --schedule faults.toml --recovery 2592000s --tcp-rto-max 1s --pcap";

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn settings_are_the_same_as_options_and_as_json() {
        let settings = Settings::from_arguments(&words(EVERY_OPTION)).unwrap();
        assert_eq!(settings.arguments(), words(EVERY_OPTION));
        assert_eq!(Settings::deserialize(json!(settings)).unwrap(), settings);
    }

    #[test]
    fn every_option_has_the_same_name_and_default_in_a_file() {
        let command = Settings::augment_args(Command::new("run"));
        let options: Vec<&str> = command.get_arguments().filter_map(|option| option.get_long()).collect();
        assert_eq!(options, engine::config::field_names::of::<Settings>());
        let bare = Settings { system: "pb".into(), workload: "set".to_owned(), ..Settings::default() };
        assert_eq!(Settings::from_arguments(&words("--system pb --workload set")).unwrap(), bare);
    }

    #[test]
    fn a_file_may_write_a_number_with_or_without_quotes() {
        let expected =
            Settings::from_arguments(&words("-s pb -w set --nodes 3 --rate 50 --hold 2s -c 4")).unwrap();
        for text in [
            "nodes = 3\nrate = 50\nhold = 2\nconcurrency = 4",
            "nodes = '3'\nrate = 5e1\nhold = '2s'\nconcurrency = '4'",
        ] {
            let mut settings =
                Settings { system: "pb".into(), workload: "set".to_owned(), ..Settings::default() };
            for (option, value) in &text.parse::<toml::Table>().unwrap() {
                settings = settings.with(option, value).unwrap();
            }
            assert_eq!(settings, expected);
        }
    }
}
