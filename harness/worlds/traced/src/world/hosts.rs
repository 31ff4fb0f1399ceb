//! The hosts of a simulated cluster: their addresses, their files, and the programs that start on them.
//!
//! Nothing that a program sees may differ between two runs of a case. So each host has its own copy of the system at a fixed path, and
//! gets only a few [`Variables`].

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, PipeReader, PipeWriter};
use std::net::SocketAddr;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use contract::process_system::SecretsAs;
use contract::rng::{Purpose, stream};
use contract::system::{EVENT_LOG, HOSTS_FILE, SHARED_VOLUMES, SIMULATED_VARIABLE};
use contract::{Addresses, NodeConfig, NodeProgram, ProcessSystem};
use nemesis::lab::{FileView, name_hosts, with_hidden};
use nemesis::programs::Variables;
use nemesis_policy::Roster;
use nemesis_policy::node_files::{Access, Directory, Files, IN_MEMORY, ROOT, Root, RootMount, Source, Users};
use nemesis_policy::runbook::Version;
use processes::cluster::OUTPUTS;
use processes::cluster::operations::Roots;
use procsim::{
    HostConfig, HostId, LAYER, MEMORY, Preemption, Program, Role, RootConfig, STORAGE, Simulation, Software,
};
use rand::Rng;
use record::store::layout::ON_DISK;
use replication::NodeId;
use rustix::fs::Mode;
use rustix::process::umask;
use tempfile::TempDir;

use super::{TracedConfig, io_error};

/// Where programs see the storage of their host. It is laid out like the directory of a run.
const VIEW: &str = "/run/tribunal";

pub(super) const SYSTEM: &str = "system";

/// The port of systems that do not choose their own, as in the lab.
const PORT: u16 = 7000;

/// The nodes come first, and the clients' host last.
#[derive(Debug)]
pub(super) struct Hosts {
    names: Vec<NodeId>,
    /// Of each node, with paths as it sees them.
    programs: Vec<NodeProgram>,
    images: BTreeMap<NodeId, Roots>,
    /// What the clients can read beside the machine's files.
    client_directories: Vec<Directory>,
    software: Vec<Software>,
    /// The names of the caller's variables that all programs get.
    passed_variables: Vec<String>,
    /// Of the first program of a node: the supervisor of an external system, or a built-in server.
    node_role: Role,
    /// The directory of the machine with the volumes that nodes share.
    pub(super) shared_volumes: Option<TempDir>,
}

pub(super) fn addresses(roster: &Roster) -> Addresses {
    let nodes = roster.all_nodes();
    let addresses =
        roster.layout.addresses(&nodes).into_iter().map(|address| SocketAddr::new(address.into(), PORT));
    Addresses(nodes.into_iter().zip(addresses).collect())
}

pub(super) fn configs(
    system: &dyn ProcessSystem,
    roster: &Roster,
    shared_volumes: Option<&TempDir>,
) -> io::Result<Vec<HostConfig>> {
    let shared_device =
        shared_volumes.map(|directory| directory.path().metadata()).transpose()?.map(|found| found.dev());
    let software = |host| {
        if host != roster.clients && system.has_image(host) {
            Software::Image(RootConfig { path: ROOT, shared_device })
        } else if system.is_self_contained() || !system.is_external() {
            Software::OwnProgram
        } else {
            Software::Machine
        }
    };
    let of_nodes = system.preempt_one_in().map_or(Preemption::Seeded, Preemption::OneIn);
    let hosts: Vec<NodeId> = roster.all_nodes().into_iter().chain([roster.clients]).collect();
    let config = |(&host, address): (&NodeId, _)| HostConfig {
        name: host.to_string(),
        hostname: roster.layout.hostname(host),
        address,
        preemption: if host == roster.clients { Preemption::Never } else { of_nodes },
        software: software(host),
    };
    Ok(hosts.iter().zip(roster.layout.addresses(&hosts)).map(config).collect())
}

impl Hosts {
    /// Writes the files of every host to its storage.
    pub(super) fn install(
        simulation: &Simulation,
        system: &dyn ProcessSystem,
        roster: &Roster,
        config: &TracedConfig<'_>,
        shared_volumes: Option<TempDir>,
    ) -> io::Result<Self> {
        // Programs see the permissions, which must not depend on who repeats the run.
        let former = umask(Mode::WGRP | Mode::WOTH);
        let hosts = Self::write_files(simulation, system, roster, config, shared_volumes);
        umask(former);
        hosts
    }

    fn write_files(
        simulation: &Simulation,
        system: &dyn ProcessSystem,
        roster: &Roster,
        config: &TracedConfig<'_>,
        shared_volumes: Option<TempDir>,
    ) -> io::Result<Self> {
        let software =
            configs(system, roster, shared_volumes.as_ref())?.iter().map(|host| host.software).collect();
        let nodes = roster.all_nodes();
        let addresses = addresses(roster);
        let names: Vec<NodeId> = nodes.iter().copied().chain([roster.clients]).collect();
        let node_role = if system.is_external() { Role::Observer } else { Role::Ordinary };
        let mut hosts = Self {
            names,
            programs: Vec::new(),
            images: BTreeMap::new(),
            client_directories: Vec::new(),
            software,
            passed_variables: system.passed_variables().to_vec(),
            node_role,
            shared_volumes,
        };
        let mut seeds = stream(config.seed, Purpose::Nodes);
        let original = system.manifest().and_then(|manifest| Some(manifest.parent()?.to_owned()));
        for node in nodes {
            let storage = simulation.storage(hosts.id(node));
            let home = storage.join(node.as_str());
            fs::create_dir_all(home.join(ON_DISK[0]))?;
            if storage.join(MEMORY).exists() {
                symlink(Path::new("..").join(MEMORY), home.join(IN_MEMORY))?;
            }
            system.save(&storage.join(SYSTEM))?;
            system.write_secrets(&storage.join(SYSTEM), SecretsAs::Values)?;
            if let Some(shared) = &hosts.shared_volumes {
                symlink(shared, storage.join(SHARED_VOLUMES))?;
            }
            let node_config = NodeConfig {
                addresses: addresses.clone(),
                reserve: roster.reserve.clone(),
                data: home.join(ON_DISK[0]),
                events: home.join(EVENT_LOG),
                seed: seeds.next_u64(),
                options: config.cluster_config.options.clone(),
            };
            let paths = Paths { storage: &storage, system: original.as_deref() };
            let program = system.node_program(node, &node_config)?;
            if let Some(Roots { old, new }) = Roots::of(system, node, &program.files, &home)? {
                hosts
                    .images
                    .insert(node, Roots { old: paths.translate_root(old), new: paths.translate_root(new) });
            }
            hosts.programs.push(paths.translate(program));
        }
        hosts.check_visible()?;
        hosts.client_directories = client_directories(&hosts.programs, system);
        let clients = simulation.storage(hosts.clients());
        (config.write_client_files)(&clients)?;
        system.write_secrets(&clients.join(SYSTEM), SecretsAs::Values)?;
        fs::create_dir_all(clients.join(roster.clients.as_str()))?;
        for (id, _) in hosts.all() {
            fs::write(simulation.storage(id).join(HOSTS_FILE), addresses.hosts_file(&roster.layout))?;
        }
        Ok(hosts)
    }

    pub(super) fn id(&self, name: NodeId) -> HostId {
        self.all().find(|(_, known)| *known == name).expect("faults name only hosts of the run").0
    }

    pub(super) fn name(&self, id: HostId) -> NodeId {
        self.names[usize::from(id.0)]
    }

    pub(super) fn clients(&self) -> HostId {
        self.all().last().expect("there is a host for the clients").0
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = (HostId, NodeId)> {
        self.all().take(self.names.len() - 1)
    }

    /// Whether the first program of each node only starts and watches the server.
    pub(super) fn has_supervisors(&self) -> bool {
        self.node_role == Role::Observer
    }

    pub(super) fn has_image(&self, id: HostId) -> bool {
        matches!(self.software[usize::from(id.0)], Software::Image(_))
    }

    /// The directory of a host with its logs, for this process.
    pub(super) fn home(&self, simulation: &Simulation, id: HostId) -> PathBuf {
        simulation.storage(id).join(self.name(id).as_str())
    }

    /// The writable layer of the image of `node`, as the harness sees it.
    pub(super) fn layer(&self, simulation: &Simulation, node: NodeId) -> PathBuf {
        let layer = Path::new(LAYER).strip_prefix(STORAGE).expect("the layer lies in the storage");
        simulation.storage(self.id(node)).join(layer)
    }

    /// The arguments with which the nodes start.
    pub(super) fn arguments_mut(&mut self) -> impl Iterator<Item = &mut OsString> {
        self.programs.iter_mut().flat_map(|program| &mut program.args)
    }

    /// Gives `node` the image of `version` for its next start. Returns whether the versions have different ones.
    pub(super) fn select_image(&mut self, node: NodeId, version: Version) -> bool {
        let index = usize::from(self.id(node).0);
        let Some(roots) = self.images.get(&node) else { return false };
        roots.select(version, &mut self.programs[index].files);
        true
    }

    pub(super) fn start_node(&self, simulation: &mut Simulation, id: HostId) -> io::Result<()> {
        let NodeProgram { program, args, .. } = &self.programs[usize::from(id.0)];
        let [stdout, stderr] = OUTPUTS.map(|name| append_to(&self.home(simulation, id).join(name)));
        let mut command = self.command(id, program);
        command.args(args).current_dir(Path::new(VIEW).join(self.name(id).as_str()));
        command.stdin(Stdio::null()).stdout(stdout?).stderr(stderr?);
        self.start(simulation, id, command)
    }

    pub(super) fn start_clients(
        &self,
        simulation: &mut Simulation,
        input: PipeReader,
        output: PipeWriter,
    ) -> io::Result<()> {
        let id = self.clients();
        let stderr = append_to(&self.home(simulation, id).join(OUTPUTS[1]))?;
        let mut command = self.command(id, Path::new("/proc/self/exe"));
        command.args(["clients", VIEW]).current_dir(VIEW).stdin(input).stdout(output).stderr(stderr);
        self.start(simulation, id, command)
    }

    /// Gives the calling process the files of a host, before it starts `command`.
    pub(super) fn prepare(&self, id: HostId, command: &mut Command) -> io::Result<()> {
        name_hosts(&Path::new(STORAGE).join(HOSTS_FILE))?;
        match self.programs.get(usize::from(id.0)) {
            Some(node) => node.files.apply(command),
            None => Files::Isolated(self.client_directories.clone()).apply(command),
        }
    }

    fn start(&self, simulation: &mut Simulation, id: HostId, command: Command) -> io::Result<()> {
        let prepare = |command: &mut Command| self.prepare(id, command);
        let role = if id == self.clients() { Role::Observer } else { self.node_role };
        simulation.start(id, Program { command, role, prepare: &prepare }).map_err(io_error)
    }

    /// The storage of a host hides what the machine has at its path.
    fn check_visible(&self) -> io::Result<()> {
        let images = self.programs.iter().filter_map(|program| Some(program.files.root()?.image.as_path()));
        match images
            .chain(self.shared_volumes.iter().map(TempDir::path))
            .find(|path| path.starts_with(STORAGE))
        {
            Some(hidden) => Err(io::Error::other(format!(
                "a simulation cannot use {}; keep the image cache and TMPDIR outside {STORAGE}",
                hidden.display()
            ))),
            None => Ok(()),
        }
    }

    fn command(&self, id: HostId, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.env_clear().env(SIMULATED_VARIABLE, "1");
        match self.software[usize::from(id.0)] {
            Software::Machine => _ = command.envs(Variables::in_sandbox(&[]).0),
            // Otherwise the dynamic loader reads its cache, which changes with every library that is installed.
            Software::OwnProgram | Software::Image(_) => _ = command.env("LD_LIBRARY_PATH", library_path()),
        }
        command.envs(Variables::named(&self.passed_variables).0);
        command
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (HostId, NodeId)> {
        (0..).map(HostId).zip(self.names.iter().copied())
    }
}

/// The directories of this process that have other paths on a host.
struct Paths<'a> {
    storage: &'a Path,
    /// The original of the host's copy of the system.
    system: Option<&'a Path>,
}

impl Paths<'_> {
    fn translate(&self, NodeProgram { program, args, files }: NodeProgram) -> NodeProgram {
        let directory = |Directory { path, source, access }: Directory| Directory {
            path: self.below(VIEW, &path),
            source: self.below(STORAGE, &source),
            access,
        };
        // A built-in server is this program, whose path must not show in the run.
        let program = if matches!(files, Files::Shared) { "/proc/self/exe".into() } else { program };
        NodeProgram {
            program,
            args: args.iter().map(|arg| self.below(VIEW, Path::new(arg)).into_os_string()).collect(),
            files: match files {
                Files::Isolated(directories) => {
                    Files::Isolated(directories.into_iter().map(directory).collect())
                }
                Files::WithRoot(directories, root) => Files::WithRoot(
                    directories.into_iter().map(directory).collect(),
                    self.translate_root(root),
                ),
                Files::Shared => Files::Isolated(vec![whole_storage()]),
            },
        }
    }

    fn translate_root(&self, Root { image, mounts, .. }: Root) -> Root {
        let mount = |RootMount { target, source }| {
            let source = match source {
                Source::ReadOnly(path) => Source::ReadOnly(self.below(STORAGE, &path)),
                Source::Writable(path) => Source::Writable(self.below(STORAGE, &path)),
                // The simulation makes up the files of `/sys`.
                Source::OfNode(path) if path == Path::new("/sys") => Source::Tmpfs,
                Source::OfNode(_) | Source::Tmpfs => source,
            };
            RootMount { target, source }
        };
        Root {
            image,
            layer: LAYER.into(),
            users: Users::Simulated,
            mounts: mounts.into_iter().map(mount).collect(),
        }
    }

    /// `path` as it is called where the storage is at `root`.
    fn below(&self, root: &str, path: &Path) -> PathBuf {
        if let Ok(rest) = path.strip_prefix(self.storage) {
            Path::new(root).join(rest).components().collect()
        } else if let Some(rest) = self.system.and_then(|system| path.strip_prefix(system).ok()) {
            Path::new(root).join(SYSTEM).join(rest).components().collect()
        } else {
            path.to_owned()
        }
    }
}

/// Clients can read what any node can.
fn client_directories(programs: &[NodeProgram], system: &dyn ProcessSystem) -> Vec<Directory> {
    let mut given: Vec<Directory> = Vec::new();
    for directory in programs.iter().filter_map(|program| program.files.directories()).flatten() {
        if directory.access == Access::ReadOnly
            && directory.path == directory.source
            && !given.contains(directory)
        {
            given.push(directory.clone());
        }
    }
    given.push(whole_storage());
    let has_client_program = system.commands().iter().any(|command| command.key == "client");
    if has_client_program { with_hidden(given) } else { given }
}

/// The storage of a host, for programs of our own.
fn whole_storage() -> Directory {
    Directory { path: VIEW.into(), source: STORAGE.into(), access: Access::Writable }
}

/// The directories of the shared libraries that this program has loaded.
fn library_path() -> String {
    let maps = fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let paths = maps.lines().filter_map(|line| line.get(line.find('/')?..)?.rsplit_once('/'));
    let directories: BTreeSet<&str> =
        paths.filter(|(_, name)| name.contains(".so")).map(|(directory, _)| directory).collect();
    Vec::from_iter(directories).join(":")
}

pub(super) fn append_to(path: &Path) -> io::Result<File> {
    File::options().create(true).append(true).open(path)
}
