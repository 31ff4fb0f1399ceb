//! `tribunal maelstrom test`: runs a program that was written for Maelstrom, with the options of Maelstrom's own `test`.

mod models;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use engine::config::test::{KEYS_MAX, NODES_MAX, OPS_PER_KEY_MAX, TXN_LENGTH_MAX, WorldKind};
use engine::generator::Load;
use engine::workload::custom::SHIPPED;
use foreign::maelstrom::check_names;
use histories::promise::Consistency;
use nemesis_policy::Selection;
use nemesis_policy::profile::SPLITS;
use record::exit_code::{VALID, worse};
use record::text::quantity::{Count, DURATION_MAX, Rate};
use report::progress_bar::ProgressMode;
use toml::{Table, toml};
use trials::config::settings::{Concurrency, SettingsError};
use trials::{Registry, Settings};

use super::CliError;
use super::campaign::{ResultArgs, WorkOptions};
use super::run::{RUNS_MAX, RunArgs};
use super::shared_args::SharedArgs;
use super::warning::{no_effect, no_effect_of, warn};

/// Where the files of the system and of its workload are, in the store. They are nested deeper than runs, so that none is mistaken for one.
const DIRECTORY: &str = "maelstrom/inputs";

/// Maelstrom's number of nodes.
const NODES: usize = 5;

/// Maelstrom's time between two faults.
const NEMESIS_INTERVAL: Duration = Duration::from_secs(10);

/// Seconds in which a program must answer `init`: as many as in Maelstrom, and more for each node, because all start at once.
const INIT_S: usize = 10;
const INIT_S_PER_NODE: usize = 3;

/// The longest latency. An operation may take ten times as long.
const LATENCY_MS_MAX: u64 = 5_000;

/// Maelstrom's workloads, each with its name in this program: that of a workload, or of a file that is part of it.
const WORKLOADS: [(&str, &str); 10] = [
    ("broadcast", "broadcast"),
    ("echo", "echo"),
    ("g-counter", "g-counter"),
    ("g-set", "g-set"),
    ("kafka", "kafka"),
    ("lin-kv", "register"),
    ("pn-counter", "pn-counter"),
    ("txn-list-append", "txn-short"),
    ("txn-rw-register", "txn-register"),
    ("unique-ids", "unique-ids"),
];

/// What to do with the program.
#[derive(Debug, Args)]
pub struct MaelstromArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Tests the program
    Test(Box<TestArgs>),
}

#[derive(Debug, Args)]
#[command(
    after_help = "Example: tribunal maelstrom test -w broadcast --bin ./broadcast --node-count 5 --time-limit 20 --nemesis partition"
)]
struct TestArgs {
    /// What clients do, and what must hold
    #[arg(short, long, default_value = "lin-kv", value_parser = WORKLOADS.map(|(theirs, _)| theirs), help_heading = "Workload")]
    workload: String,
    /// The program
    #[arg(long, help_heading = "System")]
    bin: PathBuf,
    /// Number of nodes, which are called n0, n1 and so on [default: 5]
    #[arg(long, help_heading = "System")]
    node_count: Option<Count<NODES_MAX>>,
    /// The names of the nodes, separated by commas; --node-count overrides them
    #[arg(long, short = 'n', visible_alias = "node", value_delimiter = ',', help_heading = "System")]
    nodes: Vec<String>,
    /// A file with further names of nodes, one on each line
    #[arg(long, help_heading = "System")]
    nodes_file: Option<PathBuf>,
    /// Number of clients at a time, or a multiple of the nodes such as 2n
    #[arg(long, default_value = "1n", help_heading = "Workload")]
    concurrency: Concurrency,
    /// Operations per second, of all clients together; with 0 the nodes run without load
    #[arg(long, default_value = "5", help_heading = "Workload")]
    rate: f64,
    /// How long clients send operations, in seconds
    #[arg(long, default_value = "20", value_parser = parse_seconds, help_heading = "Workload")]
    time_limit: Duration,
    /// Faults to inject, such as partition (see: tribunal list nemeses)
    #[arg(long, default_value = "none", help_heading = "Faults")]
    nemesis: String,
    /// Mean time between the beginnings of two faults, in seconds [default: 10]
    #[arg(long, value_parser = parse_seconds, help_heading = "Faults")]
    nemesis_interval: Option<Duration>,
    /// Consistency models that lin-kv and the transactions must satisfy, separated by commas, such as read-committed [default:
    /// linearizable, or strict-serializable]
    #[arg(long, value_delimiter = ',', help_heading = "What must hold")]
    consistency_models: Vec<String>,
    /// The share of all operations that must be served: total, or a number from 0 to 1
    #[arg(long, default_value = "0", value_parser = parse_share, help_heading = "What must hold")]
    availability: f64,
    /// Mean latency of a message between nodes or to a service, in milliseconds
    #[arg(long, default_value = "0", value_parser = clap::value_parser!(u64).range(..=LATENCY_MS_MAX), help_heading = "Faults")]
    latency: u64,
    /// Distribution of message latencies
    #[arg(long, default_value = "constant", value_parser = ["constant", "uniform", "exponential"], help_heading = "Faults")]
    latency_dist: String,
    /// The neighbours that nodes are told before the first broadcast
    #[arg(long, default_value = "grid", value_parser = ["grid", "line", "total", "tree", "tree2", "tree3", "tree4"], help_heading = "Workload")]
    topology: String,
    /// Number of keys in use at a time, for lin-kv, kafka and the transactions
    #[arg(long, help_heading = "Workload")]
    key_count: Option<Count<KEYS_MAX>>,
    /// Operations on a key before a fresh one replaces it, for lin-kv, kafka and the transactions
    #[arg(long, help_heading = "Workload")]
    max_writes_per_key: Option<Count<OPS_PER_KEY_MAX>>,
    /// The most reads and writes in one transaction [default: 4]
    #[arg(long, help_heading = "Workload")]
    max_txn_length: Option<Count<TXN_LENGTH_MAX>>,
    /// Random seed [default: random, and printed]
    #[arg(long, help_heading = "Runs")]
    seed: Option<u64>,
    /// Number of runs, each with the next seed
    #[arg(long, default_value = "1", visible_alias = "test-count", value_name = "N", help_heading = "Runs")]
    runs: Count<RUNS_MAX>,
    /// Where the program runs
    #[arg(long, value_enum, default_value = "real", help_heading = "System")]
    world: WorldKind,
    /// Print what the nodes write to standard error
    #[arg(long, overrides_with = "log_stderr", help_heading = "Output")]
    log_stderr: bool,
    /// Print each message that a node sends
    #[arg(long, overrides_with = "log_net_send", help_heading = "Output")]
    log_net_send: bool,
    /// Print each message that a node receives
    #[arg(long, overrides_with = "log_net_recv", help_heading = "Output")]
    log_net_recv: bool,
    #[command(flatten)]
    jepsen: JepsenArgs,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    store: PathBuf,
    /// How to show the progress
    #[arg(long, value_enum, default_value = "auto", help_heading = "Output")]
    progress: ProgressMode,
    /// Arguments of the program; those that begin with a dash follow after --
    arguments: Vec<String>,
}

/// Options that Maelstrom inherits from Jepsen. They are parsed only to say why they do not apply.
#[derive(Debug, Args)]
struct JepsenArgs {
    #[arg(long, hide = true)]
    username: Option<String>,
    #[arg(long, hide = true)]
    password: Option<String>,
    #[arg(long, hide = true)]
    ssh_private_key: Option<String>,
    #[arg(long, hide = true)]
    strict_host_key_checking: bool,
    /// Always true.
    #[arg(long, hide = true)]
    no_ssh: bool,
    #[arg(long, hide = true)]
    leave_db_running: bool,
    #[arg(long, hide = true)]
    logging_json: bool,
}

impl JepsenArgs {
    fn refuse(&self) -> Result<(), CliError> {
        let no_ssh = "the nodes run on this machine, without SSH";
        let options = [
            ("username", self.username.is_some(), no_ssh),
            ("password", self.password.is_some(), no_ssh),
            ("ssh-private-key", self.ssh_private_key.is_some(), no_ssh),
            ("strict-host-key-checking", self.strict_host_key_checking, no_ssh),
            ("leave-db-running", self.leave_db_running, "the nodes and their network end with the run"),
            ("logging-json", self.logging_json, "every run has its journal.jsonl and results.json"),
        ];
        match options.into_iter().find(|(_, is_given, _)| *is_given) {
            Some((name, _, reason)) => {
                Err(CliError::arguments(format!("--{name} is not supported: {reason}")))
            }
            None => Ok(()),
        }
    }
}

fn parse_seconds(text: &str) -> Result<Duration, &'static str> {
    let span = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    span.filter(|span| !span.is_zero() && *span <= DURATION_MAX)
        .ok_or("needs a number of seconds above 0, up to 30 days")
}

fn parse_share(text: &str) -> Result<f64, &'static str> {
    let share = if text == "total" { Some(1.0) } else { text.parse().ok() };
    share.filter(|share| (0.0..=1.0).contains(share)).ok_or("needs total, or a number from 0 to 1")
}

impl MaelstromArgs {
    /// Runs the program. Returns the exit code of the run.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let Command::Test(test) = self.command;
        test.jepsen.refuse()?;
        if test.world == WorldKind::Sim && (test.log_stderr || test.log_net_send || test.log_net_recv) {
            warn(
                "a simulated run does not print the logs of its nodes; they are in its directory when it has ended",
            );
        }
        let files = test.write_files()?;
        test.warn_of_unused_options();
        let mut code = VALID;
        for consistency in test.consistencies()? {
            let mut run = RunArgs {
                target: None,
                shared: SharedArgs::default(),
                settings: test.settings(&files, consistency)?,
                runs: Some(test.runs),
                how: WorkOptions { jobs: None, progress: test.progress },
                store: test.store.clone(),
                results: ResultArgs::default(),
            };
            let template = run.complete_settings(registry)?;
            code = worse(code, run.run(template, registry)?);
        }
        Ok(code)
    }
}

/// What `tribunal run` gets as `--system` and `--workload`.
struct Files {
    system: String,
    workload: String,
}

impl TestArgs {
    fn has_transactions(&self) -> bool {
        self.workload.starts_with("txn-")
    }

    fn has_models(&self) -> bool {
        self.has_transactions() || self.workload == "lin-kv"
    }

    fn has_keys(&self) -> bool {
        self.has_models() || self.workload == "kafka"
    }

    /// Maelstrom accepts these options with every workload, so scripts pass them.
    fn warn_of_unused_options(&self) {
        let options = [
            ("consistency-models", !self.consistency_models.is_empty() && !self.has_models()),
            ("key-count", self.key_count.is_some() && !self.has_keys()),
            ("max-writes-per-key", self.max_writes_per_key.is_some() && !self.has_keys()),
            ("max-txn-length", self.max_txn_length.is_some() && !self.has_transactions()),
            ("topology", self.topology != "grid" && self.workload != "broadcast"),
        ];
        no_effect_of(&options, &format!("on the workload {}", self.workload));
        if self.node_count.is_some() {
            let names = [("nodes", !self.nodes.is_empty()), ("nodes-file", self.nodes_file.is_some())];
            no_effect_of(&names, "with --node-count");
        }
        if self.latency_dist != "constant" && self.latency == 0 {
            no_effect("latency-dist", "without --latency");
        }
        if self.nemesis_interval.is_some() && self.nemesis == Selection::NONE {
            no_effect("nemesis-interval", "without --nemesis");
        }
    }

    /// The promises to test, each in a run of its own.
    fn consistencies(&self) -> Result<Vec<Consistency>, CliError> {
        let refuse = |reason| CliError::arguments(format!("--consistency-models: {reason}"));
        let wanted = models::parse(&self.consistency_models).map_err(refuse)?;
        if wanted.is_empty() || !self.has_models() {
            return Ok(vec![Consistency::default()]);
        }
        let strongest = if self.has_transactions() {
            models::for_transactions(&wanted).map_err(refuse)?
        } else if let Some(consistency) = models::for_registers(&wanted) {
            vec![consistency]
        } else {
            warn("--consistency-models names only models of transactions; lin-kv has to be linearizable");
            return Ok(vec![Consistency::default()]);
        };
        Ok(strongest)
    }

    fn settings(&self, files: &Files, consistency: Consistency) -> Result<Settings, SettingsError> {
        let (rate, load) = if self.rate == 0.0 {
            (None, Some(Load::Idle))
        } else {
            let rate = Rate::try_from(self.rate)
                .map_err(|error| SettingsError::of_value("rate", &self.rate, &error))?;
            (Some(rate), None)
        };
        Ok(Settings {
            system: files.system.as_str().into(),
            workload: files.workload.clone(),
            consistency: Some(consistency),
            nemesis: self.nemeses(),
            concurrency: Some(self.concurrency),
            rate,
            load,
            time_limit: Some(self.time_limit),
            nemesis_interval: Some(self.nemesis_interval.unwrap_or(NEMESIS_INTERVAL)),
            seed: self.seed,
            world: self.world,
            keys: self.key_count,
            ops_per_key: self.max_writes_per_key,
            max_txn_length: self.max_txn_length,
            ..Settings::default()
        })
    }

    /// Maelstrom's `partition` never cuts clients off, and always cuts both directions.
    fn nemeses(&self) -> String {
        let names = self.nemesis.split(',').map(str::trim);
        names.map(|name| if name == "partition" { SPLITS } else { name }).collect::<Vec<&str>>().join(",")
    }

    /// Writes the manifest and the workload. `replay` reads them again, so other tests must never change them.
    fn write_files(&self) -> Result<Files, CliError> {
        let unusable = |error| CliError::arguments(format!("--bin {}: {error}", self.bin.display()));
        let program = executable(&self.bin).map_err(unusable)?;
        let manifest = self.manifest(&program)?.to_string();
        let name = format!("{}.toml", program.file_stem().unwrap_or_default().to_string_lossy());
        let directory = self.store.join(DIRECTORY);
        Ok(Files {
            system: write(&directory, &[(&name, &manifest)])?,
            workload: workload(&self.workload, &directory)?,
        })
    }

    /// The names that the options give the nodes. Empty if they are numbered from `n0`.
    fn names(&self) -> Result<Vec<String>, CliError> {
        if self.node_count.is_some() {
            return Ok(Vec::new());
        }
        let mut names: Vec<String> = self.nodes.iter().map(|name| name.trim().to_owned()).collect();
        if let Some(path) = &self.nodes_file {
            let refuse =
                |reason: String| CliError::arguments(format!("--nodes-file {}: {reason}", path.display()));
            let text = nemesis_policy::toml_error::read(path).map_err(|error| refuse(error.to_string()))?;
            names.extend(text.trim_start_matches('\u{feff}').split_whitespace().map(str::to_owned));
            if names.is_empty() {
                return Err(refuse("it names no node".to_owned()));
            }
        }
        if NODES_MAX < names.len() as u64 {
            return Err(CliError::arguments(format!(
                "--nodes: {} nodes are too many: the maximum is {NODES_MAX}",
                names.len()
            )));
        }
        if let Err(reason) = check_names(&names) {
            warn(&format!("--nodes: {reason}; the nodes are numbered from n0 instead"));
            return Ok((0..names.len()).map(|number| format!("n{number}")).collect());
        }
        Ok(names)
    }

    /// Such programs keep everything in memory, and need not survive the death of a node.
    fn manifest(&self, program: &Path) -> Result<Table, CliError> {
        let here = std::env::current_dir()?;
        let arguments = self.arguments.iter().map(|word| argument(word, &here));
        let run = ["exec".to_owned(), quote(&program.to_string_lossy())]
            .into_iter()
            .chain(arguments)
            .collect::<Vec<_>>()
            .join(" ");
        let readable =
            [&*here, program.parent().unwrap_or(&here)].map(|it| it.display().to_string()).to_vec();
        let names = self.names()?;
        let nodes = match self.node_count {
            Some(count) => count.size(),
            None if names.is_empty() => NODES,
            None => names.len(),
        };
        let starts_within = format!("{}s", INIT_S + INIT_S_PER_NODE * nodes);
        let nodes = i64::try_from(nodes).expect("there are at most NODES_MAX");
        let timeout = format!("{}ms", self.timeout_ms());
        let availability = self.availability;
        let network = self.network(names);
        Ok(toml! {
            protocol = "maelstrom"
            nodes = nodes
            durable = false
            spares = 0
            run = run
            readable = readable
            timeout = timeout
            starts-within = starts_within
            availability = availability
            maelstrom = network
        })
    }

    /// As in Maelstrom, clients of `lin-kv` give up sooner, because many of their operations fail under faults.
    fn timeout_ms(&self) -> u64 {
        let least = if self.workload == "lin-kv" { 2_000 } else { 5_000 };
        least.max(10 * self.latency)
    }

    fn network(&self, names: Vec<String>) -> Table {
        let mut table = Table::new();
        table.insert("topology".to_owned(), self.topology.as_str().into());
        table.insert("latency-dist".to_owned(), self.latency_dist.as_str().into());
        if 0 < self.latency {
            table.insert("latency".to_owned(), format!("{}ms", self.latency).into());
        }
        if !names.is_empty() {
            table.insert("names".to_owned(), names.into());
        }
        let logs = [
            ("log-stderr", self.log_stderr),
            ("log-net-send", self.log_net_send),
            ("log-net-recv", self.log_net_recv),
        ];
        for (key, is_wanted) in logs {
            if is_wanted {
                table.insert(key.to_owned(), true.into());
            }
        }
        table
    }
}

/// The absolute path of a program that can be started.
fn executable(path: &Path) -> Result<PathBuf, String> {
    let path = path.canonicalize().map_err(|error| error.to_string())?;
    let may_start = path.is_file() && rustix::fs::access(&path, rustix::fs::Access::EXEC_OK).is_ok();
    if may_start { Ok(path) } else { Err("this is not an executable; a script needs `chmod +x`".to_owned()) }
}

/// `word` for a shell. A node works in its own directory, so a file of the directory `here` gets its absolute path.
fn argument(word: &str, here: &Path) -> String {
    let file = here.join(word);
    if file.is_file() { quote(&file.to_string_lossy()) } else { quote(word) }
}

/// `word` for `sh`. The quotes are interrupted after each opening brace, because a manifest replaces words such as `{name}`.
fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''").replace('{', "{''"))
}

/// What `--workload` is for one of Maelstrom's workloads. One that is a file is written to `directory`.
fn workload(wanted: &str, directory: &Path) -> Result<String, CliError> {
    let (_, name) = WORKLOADS.into_iter().find(|(theirs, _)| *theirs == wanted).expect("it was parsed");
    let Some(shipped) = SHIPPED.iter().find(|shipped| shipped.name == name) else {
        return Ok(name.to_owned());
    };
    write(directory, shipped.files)
}

/// Writes `files` to a directory in `directory` that is named after their names and texts. Returns the path of the first.
fn write(parent: &Path, files: &[(&str, &str)]) -> Result<String, CliError> {
    let mut hasher = DefaultHasher::new();
    files.hash(&mut hasher);
    let directory = parent.join(format!("{:016x}", hasher.finish()));
    record::store::files::create_in_store(&directory)?;
    for (name, text) in files {
        record::store::files::write(&directory.join(name), text)?;
    }
    Ok(directory.join(files[0].0).display().to_string())
}
