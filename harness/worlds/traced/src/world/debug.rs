//! Stops a simulated cluster at a moment, and shows its nodes to a debugger.
//!
//! The interpreter does not notice the stop before it comes, so the run is the recorded one until then. Afterwards the run ends as if it
//! had been interrupted.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use std::{fs, io};

use contract::system::{SIMULATED_VARIABLE, UNDER_TEST_VARIABLE};
use nemesis::programs::Variables;
use procsim::debug::Breakpoint;
use procsim::{Event, HostId};
use record::store::layout::ON_DISK;
use replication::NodeId;

use super::cluster::TracedCluster;
use super::{TracedWorld, export, io_error};

pub use procsim::Divergence;
pub use procsim::debug::{Console, CoreFile, Ending, Frame, Goroutine, ProcessInfo, Stack, block_interrupts};

/// Where a world stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// At this time since the nodes were started. It is exact for `node`, or else for the node that reaches it first.
    At { time: Duration, node: Option<NodeId> },
    /// Just before a process ends, as [`TracedWorld::cause_of_exit`] of an earlier replay has found it.
    Before(Ending),
    /// When the start of the cluster fails, or a program cannot be simulated.
    Abort,
}

/// A cluster that has reached its [`Stop`].
pub struct Stopped<'a> {
    cluster: &'a mut TracedCluster,
    stop: Stop,
    last_running: &'a BTreeMap<NodeId, Duration>,
}

/// Is called once, at the stop.
pub trait Look: FnOnce(&mut Stopped<'_>) {}

impl<F: FnOnce(&mut Stopped<'_>)> Look for F {}

pub(super) struct Debugger {
    stop: Stop,
    look: Box<dyn Look>,
    last_running: BTreeMap<NodeId, Duration>,
}

impl TracedWorld {
    /// Makes the world call `look` when it reaches `stop`, and end then.
    pub fn stop_at(&mut self, stop: Stop, look: Box<dyn Look>) {
        let breakpoint = match stop {
            Stop::At { time, node } => {
                let nodes =
                    self.cluster.hosts.nodes().filter(|(_, name)| node.is_none_or(|node| node == *name));
                Breakpoint::Time { at: time, hosts: nodes.map(|(id, _)| id).collect() }
            }
            Stop::Before(ending) => Breakpoint::Before(ending),
            Stop::Abort => Breakpoint::Never,
        };
        self.cluster.simulation.set_breakpoint(breakpoint);
        self.debugger = Some(Debugger { stop, look, last_running: BTreeMap::new() });
    }

    /// The process whose end has caused the last exit of `node`, or of any node, in a world that had a stop.
    pub fn cause_of_exit(&self, node: Option<NodeId>) -> Option<Ending> {
        let nodes = self.cluster.hosts.nodes().filter(|(_, name)| node.is_none_or(|node| node == *name));
        nodes.filter_map(|(id, _)| self.cluster.simulation.cause_of_exit(id)).max_by_key(|ending| ending.time)
    }

    /// Runs the simulation like [`procsim::Simulation::run_until`], but not beyond the stop.
    pub(super) fn run_until(&mut self, until: Duration) -> io::Result<Vec<Event>> {
        let TracedCluster { simulation, hosts, .. } = &mut self.cluster;
        let Some(debugger) = &mut self.debugger else { return simulation.run_until(until).map_err(io_error) };
        let running: Vec<_> = hosts.nodes().filter(|(id, _)| simulation.is_running(*id)).collect();
        let events = simulation.run_to_breakpoint(until);
        debugger.last_running.extend(running.into_iter().map(|(_, node)| (node, simulation.now())));
        match events {
            Ok(Some(events)) => Ok(events),
            Ok(None) => {
                self.look();
                Err(io::ErrorKind::Interrupted.into())
            }
            Err(error) => Err(self.note_abort(io_error(error))),
        }
    }

    /// Call this with an error that ends the run, while its programs are still there.
    pub(super) fn note_abort(&mut self, error: io::Error) -> io::Error {
        let is_awaited = self.debugger.as_ref().is_some_and(|debugger| debugger.stop == Stop::Abort);
        if is_awaited && error.kind() != io::ErrorKind::Interrupted {
            self.look();
        }
        error
    }

    fn look(&mut self) {
        if let Some(Debugger { stop, look, last_running }) = self.debugger.take() {
            look(&mut Stopped { cluster: &mut self.cluster, stop, last_running: &last_running });
        }
    }
}

impl Stopped<'_> {
    /// Since the nodes were started.
    pub const fn time(&self) -> Duration {
        match self.stop {
            Stop::At { time, .. } => time,
            Stop::Before(ending) => ending.time,
            Stop::Abort => self.cluster.simulation.now(),
        }
    }

    /// The process that is about to end, and its node.
    pub fn ending(&self) -> Option<(NodeId, Ending)> {
        match self.stop {
            Stop::Before(ending) => Some((self.cluster.hosts.name(ending.host), ending)),
            Stop::At { .. } | Stop::Abort => None,
        }
    }

    /// The first call before the stop that differs from the recorded run.
    pub const fn divergence(&self) -> Option<&Divergence> {
        self.cluster.simulation.divergence()
    }

    /// Whether `node` has processes.
    pub fn is_running(&self, node: NodeId) -> bool {
        self.cluster.simulation.is_running(self.host(node))
    }

    /// Whether a fault has paused `node`.
    pub fn is_paused(&self, node: NodeId) -> bool {
        self.cluster.simulation.is_paused(self.host(node))
    }

    /// When `node` has run last, since the nodes were started.
    pub fn last_running(&self, node: NodeId) -> Option<Duration> {
        self.last_running.get(&node).copied()
    }

    /// The processes of `node` without its supervisor. One that is about to end comes first, and then the servers.
    pub fn processes(&self, node: NodeId) -> Vec<ProcessInfo> {
        let servers = self.servers(node);
        let mut others = self.cluster.simulation.processes(self.host(node));
        others.retain(|process| !process.is_first && !servers.contains(process));
        [servers, others].concat()
    }

    /// The same without the commands with which the supervisor probes the node. The main server comes first, as far as that can be told.
    pub fn servers(&self, node: NodeId) -> Vec<ProcessInfo> {
        let all = self.cluster.simulation.processes(self.host(node));
        if !self.cluster.hosts.has_supervisors() {
            return all;
        }
        let Some(supervisor) = all.iter().find(|process| process.is_first) else { return Vec::new() };
        // The supervisor starts the manifest's `run` before any probe.
        let mut probes: Vec<i32> = all
            .iter()
            .filter(|process| process.parent == supervisor.id)
            .skip(1)
            .map(|process| process.id)
            .collect();
        let mut servers = Vec::new();
        for process in all.iter().filter(|process| !process.is_first) {
            if probes.contains(&process.id) || probes.contains(&process.parent) {
                probes.push(process.id);
            } else {
                servers.push(process.clone());
            }
        }
        let ending = self.ending().filter(|(ending, _)| *ending == node).map(|(_, ending)| ending.process);
        let is_shell = |process: &ProcessInfo| {
            let program = fs::read_link(process.directory.join("exe")).unwrap_or_default();
            ["sh", "dash", "bash"].iter().any(|shell| program.ends_with(shell))
        };
        servers.sort_by_cached_key(|process| {
            (ending != Some(process.id), is_shell(process), std::cmp::Reverse(process.threads))
        });
        servers
    }

    /// The stacks of all threads of a process.
    pub fn stacks(&mut self, node: NodeId, process: &ProcessInfo) -> io::Result<Vec<Stack>> {
        self.cluster.simulation.stacks(self.host(node), process.id)
    }

    /// The goroutines of a process that are on no thread.
    pub fn goroutines(&mut self, node: NodeId, process: &ProcessInfo) -> io::Result<Vec<Goroutine>> {
        self.cluster.simulation.goroutines(self.host(node), process.id)
    }

    /// The number that gdb gives to the thread that is about to end `process`, when it attaches.
    pub fn ending_thread(&mut self, node: NodeId, process: &ProcessInfo) -> Option<usize> {
        let (_, ending) = self.ending().filter(|(ending, _)| *ending == node)?;
        Some(1 + self.stacks(node, process).ok()?.iter().position(|stack| stack.thread == ending.thread)?)
    }

    /// Writes a core file of a process to `directory`, which exists.
    pub fn write_core(&self, node: NodeId, process: &ProcessInfo, directory: &Path) -> io::Result<CoreFile> {
        self.cluster.simulation.write_core(self.host(node), process.id, directory)
    }

    /// Leaves a process stopped and untraced, for a debugger. Returns its id on the machine. No command can be run afterwards.
    pub fn detach(&mut self, node: NodeId, process: &ProcessInfo) -> io::Result<i32> {
        self.cluster.simulation.detach(self.host(node), process.id)
    }

    /// Copies the data and the logs of `node` to `directory`, which has none of these files yet.
    pub fn copy_files(&self, node: NodeId, directory: &Path, interrupted: &AtomicBool) -> io::Result<()> {
        export::copy(
            &self.cluster.hosts.home(&self.cluster.simulation, self.host(node)),
            directory,
            interrupted,
        )
    }

    /// Runs `sh` with `arguments` in the data directory of `node` or the root of its image, while the cluster goes on. Returns its exit code.
    ///
    /// Faults stay as they are, and clients begin no new operations.
    pub fn run_shell(
        &mut self,
        node: NodeId,
        arguments: &[&str],
        console: &mut dyn Console,
    ) -> io::Result<u8> {
        let all = self.cluster.simulation.processes(self.host(node));
        let supervisor = all.into_iter().find(|process| process.is_first);
        let supervisor = supervisor.ok_or_else(|| io::Error::other(format!("{node} does not run")))?;
        let data = fs::read_link(supervisor.directory.join("cwd"))?.join(ON_DISK[0]);
        // Only the servers have the manifest's variables, and some overwrite them with their title.
        let mut shell = Command::new("sh");
        match self.servers(node).iter().find_map(variables) {
            Some(variables) => {
                shell.env_clear().envs(variables).env_remove(UNDER_TEST_VARIABLE);
            }
            None => _ = shell.env_clear().env(SIMULATED_VARIABLE, "1").envs(Variables::inherited().0),
        }
        shell.args(arguments).env("PS1", format!("{node}$ "));
        if !self.cluster.hosts.has_image(self.host(node)) {
            shell.current_dir(&data).env("HOME", data);
        }
        self.cluster.simulation.run_guest(self.host(node), shell, console).map_err(io_error)
    }

    fn host(&self, node: NodeId) -> HostId {
        self.cluster.hosts.id(node)
    }
}

/// The variables with which a process was started, unless it has overwritten them.
fn variables(process: &ProcessInfo) -> Option<BTreeMap<OsString, OsString>> {
    let bytes = fs::read(process.directory.join("environ")).ok()?;
    let variable = |text: &[u8]| {
        let (name, value) = text.split_at(text.iter().position(|byte| *byte == b'=')?);
        Some((OsStr::from_bytes(name).to_owned(), OsStr::from_bytes(&value[1..]).to_owned()))
    };
    let variables: BTreeMap<_, _> = bytes.split(|byte| *byte == 0).filter_map(variable).collect();
    ["PATH", SIMULATED_VARIABLE]
        .iter()
        .all(|name| variables.contains_key(OsStr::new(name)))
        .then_some(variables)
}
