//! `tribunal maelstrom test`: runs a program that was written for Maelstrom, with the options of Maelstrom's own `test`.

use std::path::{Path, PathBuf};

use clap::{Args, Parser, Subcommand, ValueEnum};
use nemesis::profile::SPLITS;
use record::quantity::Count;
use record::quoting::shell;
use report::gauge::ProgressMode;
use toml::{Table, toml};
use trials::own::SHIPPED;
use trials::test::NODES_MAX;

use super::{Cli, Refusal};

/// Where the files of the system and of its workload are, in the store.
const FOLDER: &str = "maelstrom";

/// Operations per second. Maelstrom's own 5 show little within a short run.
const RATE: f64 = 100.0;

/// Maelstrom's number of nodes.
const NODES: u64 = 5;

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
    #[arg(short, long, default_value = "lin-kv", value_parser = WORKLOADS.map(|(theirs, _)| theirs))]
    workload: String,
    /// The program
    #[arg(long)]
    bin: PathBuf,
    /// Number of nodes, which are called n0, n1, .. [default: 5]
    #[arg(long)]
    node_count: Option<Count<NODES_MAX>>,
    /// The same as a list, of which only the length counts
    #[arg(long, value_delimiter = ',')]
    nodes: Vec<String>,
    /// Number of clients at a time, or a multiple of the nodes such as 2n
    #[arg(long, default_value = "1n")]
    concurrency: String,
    /// Operations per second, of all clients together
    #[arg(long, default_value_t = RATE)]
    rate: f64,
    /// How long clients send operations, in seconds
    #[arg(long, default_value = "20")]
    time_limit: f64,
    /// Faults to inject, such as partition (see: tribunal list nemeses)
    #[arg(long, default_value = "none")]
    nemesis: String,
    /// Mean time between the beginnings of two faults, in seconds
    #[arg(long, default_value = "10")]
    nemesis_interval: f64,
    /// What lin-kv and the transactions have to keep, such as read-committed [default: linearizable, or strict-serializable]
    #[arg(long)]
    consistency_models: Option<String>,
    /// The share of all operations that must be served: total, or a number from 0 to 1
    #[arg(long, default_value = "0", value_parser = parse_share)]
    availability: f64,
    /// Mean time of a message between nodes or to a service, in milliseconds
    #[arg(long, default_value = "0", value_parser = clap::value_parser!(u64).range(..=LATENCY_MS_MAX))]
    latency: u64,
    /// How the times of messages differ
    #[arg(long, default_value = "constant", value_parser = ["constant", "uniform", "exponential"])]
    latency_dist: String,
    /// The neighbours that nodes are told before the first broadcast
    #[arg(long, default_value = "grid", value_parser = ["grid", "line", "total", "tree", "tree2", "tree3", "tree4"])]
    topology: String,
    /// Number of keys in use at a time, for lin-kv and the transactions
    #[arg(long)]
    key_count: Option<u64>,
    /// Operations on a key before a fresh one replaces it, for lin-kv and the transactions
    #[arg(long)]
    max_writes_per_key: Option<u64>,
    /// Random seed [default: random, and printed]
    #[arg(long)]
    seed: Option<u64>,
    /// Number of runs, each with the next seed
    #[arg(long, default_value = "1")]
    test_count: u64,
    /// Accepted, because runs always keep what the nodes log and send
    #[arg(long, hide = true, aliases = ["log-net-send", "log-net-recv"], action = clap::ArgAction::Count)]
    log_stderr: u8,
    /// Folder in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    /// How to show the progress
    #[arg(long, value_enum, default_value = "auto")]
    progress: ProgressMode,
    /// Arguments of the program
    #[arg(last = true)]
    arguments: Vec<String>,
}

fn parse_share(text: &str) -> Result<f64, &'static str> {
    let share = if text == "total" { Some(1.0) } else { text.parse().ok() };
    share.filter(|share| (0.0..=1.0).contains(share)).ok_or("needs total, or a number from 0 to 1")
}

impl MaelstromArgs {
    /// Runs the program. Returns the exit code of the run.
    ///
    /// # Errors
    /// When there is no such program, the store cannot be written, or the arguments contradict each other.
    pub fn execute(self) -> Result<u8, Refusal> {
        let Command::Test(test) = self.command;
        let command = test.run()?;
        // It takes the arguments of `tribunal run`, which checks them.
        Cli::try_parse_from(command).map_err(|error| Refusal::arguments(error.to_string())).map(Cli::execute)
    }
}

impl TestArgs {
    /// The command that runs the test. Writes the files that it names.
    fn run(&self) -> Result<Vec<String>, Refusal> {
        let folder = self.store.join(FOLDER);
        let progress = self.progress.to_possible_value().expect("no mode is skipped");
        let options = [
            ("system", Some(self.write_manifest(&folder)?)),
            ("workload", Some(workload(&self.workload, &folder)?)),
            ("concurrency", Some(self.concurrency.clone())),
            ("rate", Some(self.rate.to_string())),
            ("time-limit", Some(format!("{}s", self.time_limit))),
            ("nemesis", Some(self.nemeses())),
            ("nemesis-interval", Some(format!("{}s", self.nemesis_interval))),
            ("test-count", Some(self.test_count.to_string())),
            ("progress", Some(progress.get_name().to_owned())),
            ("store", Some(self.store.display().to_string())),
            ("consistency", self.consistency_models.clone()),
            ("keys", self.key_count.map(|keys| keys.to_string())),
            ("ops-per-key", self.max_writes_per_key.map(|writes| writes.to_string())),
            ("seed", self.seed.map(|seed| seed.to_string())),
        ];
        let given = options.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", value?)));
        Ok(["tribunal", "run"].map(str::to_owned).into_iter().chain(given).collect())
    }

    /// Maelstrom's `partition` never cuts clients off, and always cuts both directions.
    fn nemeses(&self) -> String {
        let names = self.nemesis.split(',').map(str::trim);
        names.map(|name| if name == "partition" { SPLITS } else { name }).collect::<Vec<&str>>().join(",")
    }

    /// Returns the path of the manifest.
    fn write_manifest(&self, folder: &Path) -> Result<String, Refusal> {
        let unusable = |error| Refusal::arguments(format!("--bin {}: {error}", self.bin.display()));
        let program = executable(&self.bin).map_err(unusable)?;
        let mut manifest = self.manifest(&program)?;
        manifest.insert("availability".to_owned(), self.availability.into());
        manifest.insert("maelstrom".to_owned(), self.network().into());
        let name = program.file_stem().unwrap_or_default().to_string_lossy();
        write(folder, &format!("{name}.toml"), &manifest.to_string())
    }

    /// Such programs keep everything in memory, and need not survive the death of a node.
    fn manifest(&self, program: &Path) -> Result<Table, Refusal> {
        let here = std::env::current_dir()?;
        let arguments = self.arguments.iter().map(|word| argument(word, &here));
        let run =
            ["exec".to_owned(), shell(program)].into_iter().chain(arguments).collect::<Vec<_>>().join(" ");
        let readable =
            [&*here, program.parent().unwrap_or(&here)].map(|it| it.display().to_string()).to_vec();
        let listed = Some(self.nodes.len() as u64).filter(|nodes| 0 < *nodes);
        let nodes = self.node_count.map(Count::get).or(listed).unwrap_or(NODES).cast_signed();
        let timeout = format!("{}ms", self.timeout_ms());
        Ok(toml! {
            protocol = "maelstrom"
            nodes = nodes
            durable = false
            spares = 0
            run = run
            readable = readable
            timeout = timeout
        })
    }

    /// As in Maelstrom, clients of `lin-kv` give up sooner, because many of their operations fail under faults.
    fn timeout_ms(&self) -> u64 {
        let least = if self.workload == "lin-kv" { 2_000 } else { 5_000 };
        least.max(10 * self.latency)
    }

    fn network(&self) -> Table {
        let latency = (0 < self.latency).then(|| ("latency", format!("{}ms", self.latency)));
        let named = [("topology", self.topology.clone()), ("latency-dist", self.latency_dist.clone())];
        named.into_iter().chain(latency).map(|(key, value)| (key.to_owned(), value.into())).collect()
    }
}

/// The whole path of a program that can be started.
fn executable(path: &Path) -> Result<PathBuf, String> {
    let path = path.canonicalize().map_err(|error| error.to_string())?;
    let may_start = path.is_file() && rustix::fs::access(&path, rustix::fs::Access::EXEC_OK).is_ok();
    if may_start { Ok(path) } else { Err("this is no program; a script needs `chmod +x`".to_owned()) }
}

/// `word` for a shell. A node works in its own folder, so a file of the folder `here` gets its whole path.
fn argument(word: &str, here: &Path) -> String {
    let file = here.join(word);
    if file.is_file() { shell(&file) } else { shell(word) }
}

/// What `--workload` is for one of Maelstrom's workloads. One that is a file is written to `folder`.
fn workload(wanted: &str, folder: &Path) -> Result<String, Refusal> {
    let (_, name) = WORKLOADS.into_iter().find(|(theirs, _)| *theirs == wanted).expect("it was parsed");
    let Some(shipped) = SHIPPED.iter().find(|shipped| shipped.name == name) else {
        return Ok(name.to_owned());
    };
    let folder = folder.join("workloads");
    let paths = shipped.files.iter().map(|(file, text)| write(&folder, file, text));
    Ok(paths.collect::<Result<Vec<String>, Refusal>>()?.swap_remove(0))
}

/// Returns the path of the file.
fn write(folder: &Path, name: &str, text: &str) -> Result<String, Refusal> {
    let path = folder.join(name);
    fs_err::create_dir_all(folder)?;
    record::files::write(&path, text)?;
    Ok(path.display().to_string())
}
