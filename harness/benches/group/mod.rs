//! A group of real nodes in a lab of its own, with clients, for benchmarks.

use std::ffi::OsString;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use contract::client::ObjectSet;
use contract::{Addresses, Client, ClientsConfig, Locks, NodeConfig, NodeOptions, Object};
use histories::Process;
use nemesis::lab::{self, EngineCommand, Lab, LabConfig, NodeCommand};
use nemesis_policy::Roster;
use nemesis_policy::node_files::Files;
use procfs_core::FromRead;
use procfs_core::process::Status;
use replication::NodeId;
use tempfile::TempDir;
use tokio::runtime::Builder;
use tokio::task::{JoinSet, LocalSet};

const PORT: u16 = 7000;

/// It is gone when it is dropped.
pub(crate) struct Group {
    system: engine::config::test::SystemUnderTest,
    pub(crate) roster: Roster,
    pub(crate) addresses: Addresses,
    home: TempDir,
    lab: Lab,
}

/// The `main` of a benchmark: starts this program again where it can open labs, and there calls `measure` with its arguments.
pub(crate) fn confined(measure: fn(&[&str])) -> ExitCode {
    if let Some(code) = lab::entry() {
        return code;
    }
    let args: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = args.iter().map(String::as_str).filter(|arg| *arg != "--bench").collect();
    if let ["engine", words @ ..] = &words[..] {
        measure(words);
        return ExitCode::SUCCESS;
    }
    let args = std::iter::once("engine").chain(words).map(OsString::from).collect();
    if let Err(error) = lab::confine(&EngineCommand { args, env: Vec::new() }) {
        eprintln!("{error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

impl Group {
    /// Starts `replicas` nodes of `system`.
    pub(crate) fn open(system: &str, replicas: usize, batching: Option<&str>) -> Self {
        let system = tribunal::registry().look_up(&system.into()).unwrap();
        let roster = system.roster(replicas);
        let config = LabConfig {
            nodes: roster.members(),
            clients: roster.clients,
            seed: 1,
            tcp_rto_max: None,
            layout: Default::default(),
        };
        let lab = Lab::open(&config).unwrap();
        let address = |node: &_| SocketAddr::new(IpAddr::V4(lab.address(*node).unwrap()), PORT);
        let addresses = Addresses(roster.members().iter().map(|node| (*node, address(node))).collect());
        let home = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let mut group = Self { system, roster, addresses, home, lab };
        group.roster.members().into_iter().for_each(|node| group.start(node, batching));
        group
    }

    fn start(&mut self, node: NodeId, batching: Option<&str>) {
        let home = self.home.path().join(node.as_str());
        let data = home.join("data");
        fs::create_dir_all(&data).unwrap();
        let config = NodeConfig {
            addresses: self.addresses.clone(),
            reserve: Vec::new(),
            data,
            // The event logs are not read here, and a million operations would write a lot.
            events: "/dev/null".into(),
            seed: 1,
            options: NodeOptions { batching: batching.map(str::to_owned), ..NodeOptions::default() },
        };
        let args = self.system.as_processes().unwrap().node_program(node, &config).unwrap().args;
        let command = NodeCommand {
            program: env!("CARGO_BIN_EXE_tribunal").into(),
            args,
            env: nemesis::programs::Variables([("RUST_LOG".into(), "error".into())].into()),
            files: Files::Shared,
            stdout: home.join("stdout.log"),
            stderr: home.join("stderr.log"),
            directory: home,
        };
        self.lab.start(node, &command).unwrap();
    }

    /// Opens `count` clients, each with its process.
    pub(crate) fn clients(
        &self,
        count: u64,
        object: Object,
    ) -> impl Iterator<Item = (Process, Box<dyn Client>)> {
        let config = ClientsConfig {
            concurrency: count,
            object,
            flaw: None,
            isolation: None,
            locks: Locks::Returned,
            maelstrom_schema: None,
            hung_after: None,
            mixed_objects: ObjectSet::EMPTY,
        };
        let clients = self.system.as_processes().unwrap().clients(&self.roster, &self.addresses, config);
        (0..count).map(Process).map(move |process| (process, clients.open(process)))
    }

    /// The resident memory of the largest replica.
    pub(crate) fn memory_mib(&self) -> f64 {
        let resident = |path: PathBuf| Status::from_file(path.join("status")).ok()?.vmrss;
        processes().into_iter().filter_map(resident).max().unwrap_or(0) as f64 / 1024.0
    }

    /// What the replica with the most files keeps on disk.
    pub(crate) fn disk_mib(&self) -> f64 {
        let directories = self.roster.replicas.iter().map(|node| self.home.path().join(node.as_str()));
        directories.map(|directory| size_of(&directory)).max().unwrap_or(0) as f64 / f64::from(1 << 20)
    }
}

/// The size of all files in a directory and those within, in bytes.
fn size_of(directory: &Path) -> u64 {
    let entries = fs::read_dir(directory).unwrap().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(about) if about.is_dir() => size_of(&entry.path()),
        Ok(about) => about.len(),
        // It was replaced meanwhile.
        Err(_) => 0,
    });
    sizes.sum()
}

/// Runs all `tasks` at the same time to their end, and returns their results.
pub(crate) fn all<F: Future + 'static>(tasks: impl Iterator<Item = F>) -> Vec<F::Output> {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    LocalSet::new().block_on(&runtime, async {
        let mut set = JoinSet::new();
        for task in tasks {
            set.spawn_local(task);
        }
        set.join_all().await
    })
}

/// The directory in /proc of every process that is a node.
pub(crate) fn processes() -> Vec<PathBuf> {
    let processes = fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let is_node = |path: &PathBuf| {
        let line = fs::read(path.join("cmdline")).unwrap_or_default();
        let mut words = line.split(|byte| *byte == 0);
        words.nth(1) == Some(b"node") && words.next() == Some(b"own")
    };
    processes.filter(is_node).collect()
}
