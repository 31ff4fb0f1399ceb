//! `tribunal try`: starts a system once, does every operation once, and reports how its answers were understood. It also does what the manifest
//! describes for an operator. It injects no other faults, and gives no verdict.

mod directory;
mod operations;
mod servers;
mod smoke_test;
mod test_commands;
mod unix_sockets;
mod values;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use contract::{BrokenProgram, ClusterConfig, NodeOptions, Object, ProcessSystem, ReplicaStates, World};
use engine::SystemName;
use engine::config::test::{NODES_MAX, SystemUnderTest};
use engine::workload::Workload;
use engine::workload::custom::CustomWorkload;
use nemesis::lab::{self, EngineCommand};
use processes::cluster::Disks;
use processes::hiding;
use processes::judge::obstacles;
use real_world::world::{Clocks, RealConfig, RealWorld, machine_time};
use record::services::{ServiceSummary, Traffic};
use record::store::RunDirectory;
use record::store::layout;
use record::text::quantity::Count;
use record::text::quoting::shell;
use replication::NodeId;
use report::terminal::print;
use serde_json::json;
use trials::Registry;

use self::smoke_test::{KEY, SmokeTest, objects};
use self::test_commands::TriedCommands;
use crate::cli::output::json::JsonArg;
use crate::cli::{CliError, project, warning};

/// How long the replicas may take to agree.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(5);

/// The system to try.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal try etcd.toml")]
pub struct TryArgs {
    /// A manifest, or the name of a system (see: tribunal list systems) [default: the system of tribunal.toml]
    #[arg(value_name = "SYSTEM")]
    target: Option<SystemName>,
    /// The same as the first argument
    #[arg(short, long, conflicts_with = "target")]
    system: Option<SystemName>,
    /// Number of nodes [default: depends on the system]
    #[arg(short, long)]
    nodes: Option<Count<NODES_MAX>>,
    /// A workload file, or the name of a shipped one such as kafka, whose operations are tried
    #[arg(short, long, value_name = "FILE")]
    workload: Option<PathBuf>,
    /// Where the logs are kept
    #[arg(long = "directory", value_name = "DIRECTORY", default_value = "store/try")]
    directory: PathBuf,
    #[command(flatten)]
    json: JsonArg,
}

/// The same options inside the lab.
#[derive(Debug, Args)]
pub struct TryInsideArgs {
    /// The manifest, or a name
    system: SystemName,
    #[arg(long)]
    nodes: usize,
    #[arg(long)]
    workload: Option<PathBuf>,
    #[arg(long = "directory")]
    directory: PathBuf,
    /// What the user has to write to run the system
    #[arg(long)]
    called: String,
    #[command(flatten)]
    json: JsonArg,
}

impl TryArgs {
    /// Starts the system in the lab.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let name = project::system(self.target.clone().or_else(|| self.system.clone()))?;
        let system = registry.installed(&name).map_err(CliError::arguments)?;
        if self.workload.is_some() && !system.has_clients() {
            warning::no_effect("workload", &format!("on {system}, which has no clients"));
        }
        lab::check().map_err(CliError::harness)?;
        let _lock = directory::lock(&self.directory)?;
        let directory = directory::prepare(&self.directory)?;
        let code = self.start(&system, &directory);
        if let Some(processes) = system.as_processes() {
            hiding::in_run(
                &RunDirectory::open(&directory),
                processes,
                &nodes_of(&system, self.nodes(&system)),
            )?;
        }
        layout::list(&directory)?;
        code
    }

    fn nodes(&self, system: &SystemUnderTest) -> usize {
        self.nodes.map_or(system.claims().servers_default, Count::size)
    }

    fn start(&self, system: &SystemUnderTest, directory: &Path) -> Result<u8, CliError> {
        let manifest = system.save(&directory.join("system"))?;
        let name = manifest.map_or_else(|| system.name().into(), PathBuf::into_os_string);
        let nodes = self.nodes(system).to_string();
        let mut args = vec!["try-inside".into(), name, "--nodes".into(), nodes.into()];
        args.extend(["--directory".into(), directory.into(), "--called".into(), system.argument().into()]);
        args.extend(self.workload.iter().flat_map(|file| ["--workload".into(), file.into()]));
        args.extend(self.json.is_given().then(|| "--json".into()));
        lab::confine(&EngineCommand { args, env: Vec::new() }).map_err(CliError::harness)
    }
}

impl TryInsideArgs {
    /// Starts the system, tries it and prints the results.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let system = &registry.installed(&self.system).map_err(CliError::arguments)?;
        let workloads = self.try_out(system)?;
        self.json.print(&json!({
            "system": system.name(),
            "nodes": self.nodes,
            "workloads": workloads,
            "directory": self.directory.to_string_lossy(),
        }))?;
        Ok(0)
    }

    /// Returns the built-in workloads whose operations have worked.
    fn try_out(&self, system: &SystemUnderTest) -> Result<Vec<Workload>, CliError> {
        let custom = self.workload.as_deref().map(custom_workload).transpose()?;
        let objects =
            if custom.is_some() { vec![(Object::Own, Vec::new())] } else { objects(|f| system.offers(f)) };
        let object = objects.first().map_or(Object::Register, |(object, _)| *object);
        let clients = smoke_test::clients(object, self.nodes);
        let cluster_config =
            ClusterConfig { nodes: self.nodes, reserve: 1, clients, options: NodeOptions::default() };
        let disks = Disks::Host;
        let clocks = Clocks::Host;
        let directory = self.directory.clone();
        let config = RealConfig { cluster_config, seed: 1, directory, disks, clocks, tcp_rto_max: None };
        let begin = machine_time();
        let refuse = |error| self.refusal(system, &error);
        let processes = system.processes().map_err(refuse)?;
        let mut world = RealWorld::open_without_warm_up(processes, &config).map_err(refuse)?;
        let took = machine_time().saturating_sub(begin);
        let mut text = format!("{}: {}", system.name(), nodes(&mut world, took));
        let traffic_before = world.traffic();
        let observed = |world: &mut RealWorld| {
            let values = values::of(processes, world, &self.directory, begin).map_err(refuse);
            let services = self.services(processes, &world.traffic().since(&traffic_before));
            Ok::<_, CliError>(
                values?
                    + &services
                    + &unix_sockets::warning(world)
                    + &operations::perform_each(world, system.claims().recovers_within).map_err(refuse)?,
            )
        };
        let commands = TriedCommands::of(system, &mut world).map_err(refuse)?;
        text += &commands.rows();
        if commands.has_failure() {
            print(&text)?;
            return Err(refuse(BrokenProgram::error(commands.failure())));
        }
        if !system.has_clients() || custom.as_ref().is_some_and(|custom| !custom.file().has_clients()) {
            text += &observed(&mut world)?;
            print(&(text + &self.next_without_clients(system, &commands)))?;
            return Ok(Vec::new());
        }
        if let Some((custom, file)) = custom.zip(self.workload.as_ref()) {
            let tried = smoke_test::of_workload(&custom, processes, &mut world).map_err(refuse)?;
            let next = format!("tribunal run --system {} --workload {}", shell(&self.called), shell(file));
            let tried = tried + &observed(&mut world)?;
            print(&format!("{text}{tried}next: {next}\n"))?;
            return Ok(Vec::new());
        }
        let smoke_tests = smoke_test::of_objects(&objects, processes, &mut world).map_err(refuse)?;
        let served = smoke_tests.iter().find(|smoke_test| smoke_test.was_served());
        text.extend(served.or(smoke_tests.first()).map(|smoke_test| smoke_test.servers.rows()));
        for smoke_test in &smoke_tests {
            text += &row(smoke_test.object.name(), &smoke_test.outcomes.join(", "));
        }
        if served.is_none() && smoke_tests.iter().any(|smoke_test| smoke_test.servers.first_error().is_some())
        {
            print(&text)?;
            return Err(refuse(BrokenProgram::error("no node has served an operation")));
        }
        text += &smoke_test::of_offered_files(system, processes, &mut world).map_err(refuse)?;
        text.extend(copies(object, &mut world).map(|copies| row("replicas", &of_copies(&copies))));
        text += &observed(&mut world)?;
        let workloads = possible_workloads(&smoke_tests);
        text += &self.next(system, &workloads);
        print(&text)?;
        Ok(workloads)
    }

    fn refusal(&self, system: &SystemUnderTest, error: &io::Error) -> CliError {
        let mut parts = vec![error.to_string()];
        if let Some(processes) = system.as_processes() {
            let run = RunDirectory::open(&self.directory);
            parts.extend(obstacles(processes, &run, &nodes_of(system, self.nodes), &error.to_string()));
        }
        let sentence =
            format!("{}; logs are in {}", hiding::in_text(&parts.join("; ")), self.directory.display());
        if BrokenProgram::caused(error) { CliError::arguments(sentence) } else { CliError::harness(sentence) }
    }

    /// A row for each service, if there are several.
    fn services(&self, system: &dyn ProcessSystem, traffic: &Traffic) -> String {
        let services = ServiceSummary::of_all(&system.services(&system.roster(self.nodes)), traffic, None);
        services.iter().map(|service| row("service", &service.to_string())).collect()
    }

    /// What the user can do next with test commands.
    fn next_without_clients(&self, system: &SystemUnderTest, commands: &TriedCommands) -> String {
        let note = if commands.is_empty() {
            "It has no test commands. Unless its own programs have assertions, add `tests` or a `client`.\n"
        } else {
            ""
        };
        let workload = if system.has_clients() { " --workload commands" } else { "" };
        format!(
            "{note}next: tribunal run --system {}{workload} --nemesis partition,pause\n",
            shell(&self.called)
        )
    }

    /// What the user can do next.
    fn next(&self, system: &SystemUnderTest, workloads: &[Workload]) -> String {
        let Some(workload) = workloads.first() else {
            return "No workload uses only these operations; `tribunal list workloads` says what each needs.\n".into();
        };
        let nemeses =
            if system.roster(self.nodes).runbook.has_tasks() { "all" } else { "partition,pause,kill" };
        format!(
            "next: tribunal search {called}\n  or: tribunal run --system {called} --workload {workload} --nemesis {nemeses}\n",
            called = shell(&self.called)
        )
    }
}

/// With the one in reserve.
fn nodes_of(system: &SystemUnderTest, replicas: usize) -> Vec<NodeId> {
    system.roster_with_reserve(replicas, 1).all_nodes()
}

fn possible_workloads(smoke_tests: &[SmokeTest]) -> Vec<Workload> {
    let is_possible = |workload: &Workload| {
        let mut tried =
            smoke_tests.iter().filter(|smoke_test| smoke_test.object == workload.definition().object);
        tried.any(|smoke_test| workload.definition().functions.iter().all(|f| smoke_test.known.contains(f)))
    };
    Workload::ALL.iter().copied().filter(is_possible).collect()
}

fn row(name: &str, message: &str) -> String {
    format!("  {name:<9} {message}\n")
}

/// How long the nodes `took` to start, and a row for each.
fn nodes(world: &mut RealWorld, took: Duration) -> String {
    let primaries = world.cluster().cluster_state().primaries;
    let has_equal_nodes = primaries.len() > 1 && primaries.len() == world.cluster().roster().replicas.len();
    // Without a `primary` in the manifest, it is not known whether the nodes have a leader.
    let role = |node| if has_equal_nodes { "" } else { primaries.get(node).map_or("", String::as_str) };
    let reserve = world.cluster().roster().reserve.clone();
    let mut addresses = world.addresses().0.clone();
    addresses.retain(|node, _| !reserve.contains(node));
    let are_ready = if addresses.len() == 1 { "node is ready" } else { "nodes are ready" };
    let rows = addresses
        .iter()
        .map(|(node, address)| row(node.as_str(), &format!("{}  {}", address.ip(), role(node))));
    format!("{} {are_ready} after {:.1} s\n{}", addresses.len(), took.as_secs_f64(), String::from_iter(rows))
}

/// Every replica's own copy of the key that was tried. `None` if the system does not show them.
fn copies(object: Object, world: &mut RealWorld) -> Option<ReplicaStates> {
    let is_readable = !matches!(object, Object::Queue | Object::Lock | Object::Database);
    let key = format!("{KEY}-{}", object.name()).as_str().into();
    is_readable.then(|| world.copies(&[key], CONVERGENCE_TIMEOUT)).flatten()
}

fn of_copies(copies: &ReplicaStates) -> String {
    match copies.first_unread() {
        Some(unread) => format!("cannot all be read individually: {unread}"),
        None if copies.agree() => "can be read individually, and agree".to_owned(),
        None => "differ".to_owned(),
    }
}

/// The shipped workload called `file`, or else the workload in that file.
fn custom_workload(file: &Path) -> Result<CustomWorkload, CliError> {
    let named = file.to_str().and_then(CustomWorkload::named);
    let custom = named.map_or_else(|| CustomWorkload::load(file), Ok).map_err(CliError::arguments)?;
    if custom.file().mix().is_some() {
        return Err(CliError::arguments(
            "a mix has no operations of its own; without --workload, `tribunal try` performs those of its workloads",
        ));
    }
    Ok(custom)
}
