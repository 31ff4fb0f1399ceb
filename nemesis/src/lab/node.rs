//! A node, as the engine sees it: starts its supervisor, sends it requests and waits for it.

pub(super) mod boot_id;
pub(super) mod clock;
mod connections;
mod cpu_throttle;
pub(super) mod cpu_waits;
pub(super) mod disk;
pub(super) mod in_memory;
pub(super) mod logs;
mod messages;
pub(super) mod mounts;
pub(super) mod private_mount;
pub(super) mod processes;
mod rlimits;
pub(super) mod root;
pub(super) mod root_entry;
pub(super) mod state;
pub(super) mod supervisor;
mod users;

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use clocks::Clock;
use nemesis_policy::NodeState;
use nemesis_policy::layout::StopScope;
use nemesis_policy::limit::{Limit, Limits};
use nemesis_policy::node_files::Files;
use nix::sched::{CloneFlags, setns, unshare};
use replication::NodeId;

use self::cpu_waits::CpuWaits;
use self::messages::{Report, Request, UNLIMITED};
pub use self::mounts::FileView;
use self::rlimits::{Resource, is_lowered};
use self::state::node_state;
use super::confinement::carry_only;
use super::error::{LabError, named};
use super::sandbox::role::Role;
use crate::programs::Variables;

/// How long it may take until a program is executed.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// How long it may take until all processes have stopped or resumed.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a node that was seen stopped may take until it is seen stopped again. A thread that waits for the disk with a pending stop
/// counts as stopped. When the disk has answered, the thread needs a CPU once more before it stops, and on a busy machine it waits for one.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long it may take until all processes are gone.
pub(super) const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// How often the states of processes are read while waiting.
const CHECK_INTERVAL: Duration = Duration::from_micros(100);

/// The descriptor number that stands for the machine's real clock.
const SHARED_CLOCK: &str = "shared";

/// A program to run on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeCommand {
    /// The executable: a path, or a name that is looked up in `PATH`.
    pub program: PathBuf,
    pub args: Vec<OsString>,
    /// Added to the engine's environment. With isolated `files`, the program has no other variables.
    pub env: Variables,
    /// Which of the machine's files it can read and write.
    pub files: Files,
    pub directory: PathBuf,
    /// Standard output is appended to this file.
    pub stdout: PathBuf,
    /// Standard error is appended to this file.
    pub stderr: PathBuf,
}

/// The exit of a node that the lab neither killed nor asked to end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeExit {
    pub node: NodeId,
    /// How its server ended; `None` when the supervisor was killed from outside.
    pub status: Option<ExitStatus>,
}

/// A node whose program was started, and may have exited since.
#[derive(Debug)]
pub(super) struct Node {
    name: NodeId,
    supervisor: u32,
    requests: UnixStream,
    reports: Receiver<Report>,
    end_sent: Arc<AtomicBool>,
    gone: Arc<AtomicBool>,
    is_paused: AtomicBool,
    /// Its resource limits. Those on memory and descriptors belong to its processes, so a restart ends them.
    limits: Limits,
    watcher: Option<JoinHandle<()>>,
}

/// What the lab gives to a node.
#[derive(Debug)]
pub(super) struct NodeResources {
    /// The network namespace of its host, if it has one.
    pub(super) network: Option<Arc<File>>,
    /// Where its exit is reported.
    pub(super) exits: Sender<NodeExit>,
    /// Its standard output and standard error.
    pub(super) logs: [File; 2],
    /// Its own clock, if it has one.
    pub(super) clock: Option<Arc<Clock>>,
    /// A directory on its own disk, if it has one.
    pub(super) disk: Option<PathBuf>,
    /// Its own boot id, if it can lose power.
    pub(super) boot_id: Option<String>,
    pub(super) hostname: String,
}

impl Node {
    /// Starts `command` and returns when it is executed.
    pub(super) fn start(
        name: NodeId,
        command: &NodeCommand,
        around: NodeResources,
    ) -> Result<Self, LabError> {
        let refused = |error: io::Error| LabError::Start(name, error.to_string());
        let (requests, theirs) = UnixStream::pair().map_err(refused)?;
        let supervisor = supervisor_command(command, theirs, &around).map_err(refused)?;
        let (report, reports) = channel();
        let end_sent = Arc::<AtomicBool>::default();
        let gone = Arc::<AtomicBool>::default();
        let watcher = Watcher {
            name,
            reports: requests.try_clone().map_err(refused)?,
            report,
            end_sent: Arc::clone(&end_sent),
            gone: Arc::clone(&gone),
            exits: around.exits,
        };
        let (supervisor, thread) = watcher.launch(around.network, supervisor).map_err(refused)?;
        let is_paused = AtomicBool::new(false);
        let limits = Limits::default();
        let watcher = Some(thread);
        let node = Self { name, supervisor, requests, reports, end_sent, gone, is_paused, limits, watcher };
        node.await_ready().inspect_err(|_| node.send_kill())?;
        Ok(node)
    }

    fn await_ready(&self) -> Result<(), LabError> {
        match self.reports.recv_timeout(START_TIMEOUT) {
            Ok(Report::Ready) => Ok(()),
            Ok(Report::Failed(why)) => Err(LabError::Start(self.name, why)),
            Ok(Report::Done | Report::Exited(_)) | Err(RecvTimeoutError::Disconnected) => {
                Err(LabError::Start(self.name, "it was killed before its program was executed".to_owned()))
            }
            Err(RecvTimeoutError::Timeout) => {
                Err(LabError::Unsettled(self.name, NodeState::Running, START_TIMEOUT))
            }
        }
    }

    /// Whether all its processes are gone.
    pub(super) fn is_gone(&self) -> bool {
        self.gone.load(Ordering::Acquire)
    }

    /// Its state, read from its processes.
    pub(super) fn state(&self) -> NodeState {
        if self.is_gone() {
            return NodeState::Down;
        }
        match node_state(self.supervisor) {
            // It is in the stopped phase of CPU throttling.
            NodeState::Paused if !self.awaits_resume() => NodeState::Running,
            state => state,
        }
    }

    /// How long its threads have waited for a CPU.
    pub(super) fn processor_waits(&self) -> CpuWaits {
        if self.is_gone() { CpuWaits::default() } else { CpuWaits::of_node(self.supervisor) }
    }

    pub(super) fn awaits_resume(&self) -> bool {
        self.is_paused.load(Ordering::Acquire)
    }

    pub(super) fn pause(&self) -> Result<(), LabError> {
        self.is_paused.store(true, Ordering::Release);
        self.request(Request::Stop, NodeState::Paused)
    }

    pub(super) fn resume(&self) -> Result<(), LabError> {
        self.is_paused.store(false, Ordering::Release);
        self.request(Request::Continue, NodeState::Running)
    }

    /// Replaces its resource limits.
    pub(super) fn set_limits(&mut self, limits: Limits) -> Result<(), LabError> {
        let former = std::mem::replace(&mut self.limits, limits);
        let more = |more: Option<u64>| more.unwrap_or(UNLIMITED);
        if limits.processor_percent != former.processor_percent {
            self.ask(Request::Run(more(limits.processor_percent)))?;
        }
        if limits.memory_more_bytes != former.memory_more_bytes {
            self.ask(Request::Memory(more(limits.memory_more_bytes)))?;
        }
        if limits.descriptors_more != former.descriptors_more {
            self.ask(Request::Descriptors(more(limits.descriptors_more)))?;
        }
        Ok(())
    }

    /// Whether its processes are seen to have this limit, if they should.
    pub(super) fn has_limit(&self, limit: Limit) -> bool {
        let (resource, more) = match limit {
            Limit::Processor { .. } => {
                let stops = || node_state(self.supervisor);
                return state_within(stops, NodeState::Paused, SETTLE_TIMEOUT) != NodeState::Running;
            }
            Limit::Memory { .. } => (Resource::Memory, self.limits.memory_more_bytes),
            Limit::Descriptors { .. } => (Resource::Descriptors, self.limits.descriptors_more),
        };
        more.is_none()
            || is_lowered(self.supervisor, resource)
            || self.settled(NodeState::Down) == NodeState::Down
    }

    /// Sends a request to the supervisor, and returns when the node has reached the `wanted` state.
    fn request(&self, request: Request, wanted: NodeState) -> Result<(), LabError> {
        self.ask(request)?;
        self.await_state(wanted)
    }

    /// Sends a request to the supervisor, and returns when it has been executed.
    fn ask(&self, request: Request) -> Result<(), LabError> {
        // A late answer to the last request is not the answer to this one.
        while self.reports.try_recv().is_ok() {}
        request.send(&self.requests).map_err(|_| LabError::Down(self.name))?;
        match self.reports.recv_timeout(PAUSE_TIMEOUT) {
            Ok(Report::Done) => Ok(()),
            Err(RecvTimeoutError::Timeout) => Err(LabError::Silent(self.name, PAUSE_TIMEOUT)),
            Ok(Report::Ready | Report::Failed(_) | Report::Exited(_))
            | Err(RecvTimeoutError::Disconnected) => Err(LabError::Down(self.name)),
        }
    }

    /// Its state, read until it is `wanted`, or the node is gone, or [`SETTLE_TIMEOUT`] has passed.
    pub(super) fn settled(&self, wanted: NodeState) -> NodeState {
        state_within(|| self.state(), wanted, SETTLE_TIMEOUT)
    }

    fn await_state(&self, wanted: NodeState) -> Result<(), LabError> {
        match state_within(|| self.state(), wanted, PAUSE_TIMEOUT) {
            state if state == wanted => Ok(()),
            NodeState::Down => Err(LabError::Down(self.name)),
            NodeState::Running | NodeState::Paused => {
                Err(LabError::Unsettled(self.name, wanted, PAUSE_TIMEOUT))
            }
        }
    }

    /// Stops its processes for good, so that they leave no connection behind when they are killed.
    pub(super) fn power_off(&self) {
        // If this fails, the node has ended, or is killed all the same.
        let _ = self.ask(Request::PowerOff);
    }

    /// Sends SIGTERM, and does not wait. The exit of the processes is not reported.
    pub(super) fn send_terminate(&self, scope: StopScope) {
        let request = match scope {
            StopScope::AllProcesses => Request::Terminate,
            StopScope::Watcher => Request::TerminateWatcher,
        };
        self.end_sent.store(true, Ordering::Release);
        // If this fails, the supervisor has ended already.
        let _ = request.send(&self.requests);
    }

    /// Kills every process, without waiting for their end.
    pub(super) fn send_kill(&self) {
        self.end_sent.store(true, Ordering::Release);
        // If this fails, the supervisor has ended already.
        let _ = Request::Kill.send(&self.requests);
    }

    /// Waits until SIGKILL is pending for every process, but not beyond `limit`. None of them executes another instruction then.
    pub(super) fn await_kill_sent(&self, limit: Instant) {
        while let Ok(report) = self.reports.recv_timeout(limit.saturating_duration_since(Instant::now())) {
            if report == Report::Done {
                return;
            }
        }
    }

    /// Waits until all processes are gone, but not beyond `limit`.
    pub(super) fn await_end(&mut self, limit: Instant) -> Result<(), LabError> {
        loop {
            match self.reports.recv_timeout(limit.saturating_duration_since(Instant::now())) {
                Ok(_) => {}
                Err(RecvTimeoutError::Disconnected) => break,
                Err(RecvTimeoutError::Timeout) => {
                    return Err(LabError::Unsettled(self.name, NodeState::Down, KILL_TIMEOUT));
                }
            }
        }
        // The watcher has dropped its sender, which is the last thing it does.
        self.watcher.take().map_or(Ok(()), JoinHandle::join).expect("the thread of a node does not panic");
        Ok(())
    }
}

/// Reads the state until it is `wanted`, or the node is gone, or `limit` has passed; returns the last one.
fn state_within(mut look: impl FnMut() -> NodeState, wanted: NodeState, limit: Duration) -> NodeState {
    let give_up = Instant::now() + limit;
    loop {
        let state = look();
        if state == wanted || state == NodeState::Down || give_up < Instant::now() {
            return state;
        }
        thread::sleep(CHECK_INTERVAL);
    }
}

/// The thread of a node. It lives as long as the node, because the kernel kills the supervisor when the thread that started it ends.
struct Watcher {
    name: NodeId,
    reports: UnixStream,
    report: Sender<Report>,
    end_sent: Arc<AtomicBool>,
    gone: Arc<AtomicBool>,
    exits: Sender<NodeExit>,
}

impl Watcher {
    /// Starts the thread, which starts the supervisor; returns when that is done.
    fn launch(self, network: Option<Arc<File>>, supervisor: Command) -> io::Result<(u32, JoinHandle<()>)> {
        let (spawned, spawning) = channel();
        let thread = thread::Builder::new().name(format!("lab-{}", self.name));
        let thread = thread.spawn(move || match spawn_in(network.as_deref(), supervisor) {
            Ok(child) => {
                // The receiver waits without limit, so it is still there.
                let _ = spawned.send(Ok(child.id()));
                self.watch(child);
            }
            Err(error) => drop(spawned.send(Err(error))),
        })?;
        let supervisor = spawning.recv().map_err(io::Error::other)??;
        Ok((supervisor, thread))
    }

    /// Forwards reports until the supervisor has ended, and reports the exit unless the lab has ended the node.
    fn watch(self, mut supervisor: Child) {
        let mut status = None;
        let mut was_started = false;
        while let Ok(report) = Report::receive(&self.reports) {
            match &report {
                Report::Exited(exited) => status = Some(*exited),
                Report::Ready => was_started = true,
                Report::Done | Report::Failed(_) => {}
            }
            // Fails when the node was dropped.
            let _ = self.report.send(report);
        }
        // The supervisor ends after every process of its namespace. Waiting for one's own child cannot fail.
        let _ = supervisor.wait();
        self.gone.store(true, Ordering::Release);
        if was_started && !self.end_sent.load(Ordering::Acquire) {
            let _ = self.exits.send(NodeExit { node: self.name, status });
        }
    }
}

/// The command that starts the supervisor, which starts the server with the same environment, directory and streams.
fn supervisor_command(
    command: &NodeCommand,
    engine: UnixStream,
    around: &NodeResources,
) -> io::Result<Command> {
    if !command.directory.is_dir() {
        return Err(named(&command.directory)(io::ErrorKind::NotADirectory.into()));
    }
    let mut supervisor = Role::Supervisor.command();
    if command.files == Files::Shared {
        supervisor.envs(&command.env.0);
    } else {
        carry_only(&command.env, &mut supervisor);
    }
    let [stdout, stderr] = &around.logs;
    let clock = around.clock.as_ref().map(|clock| clock.pass_to(&mut supervisor)).transpose()?;
    supervisor
        .arg(&around.hostname)
        .arg(clock.map_or_else(|| SHARED_CLOCK.to_owned(), |number| number.to_string()))
        .arg(around.boot_id.as_deref().unwrap_or_default())
        .arg(around.disk.clone().unwrap_or_default())
        .args(command.files.to_arguments())
        .arg(&command.program)
        .args(&command.args)
        .current_dir(&command.directory)
        .stdin(OwnedFd::from(engine))
        .stdout(stdout.try_clone()?)
        .stderr(stderr.try_clone()?);
    Ok(supervisor)
}

/// Starts a process as the first of a new PID namespace, on this network. Moves the calling thread to both. A host without a network of its
/// own has no PID namespace either.
fn spawn_in(network: Option<&File>, mut command: Command) -> io::Result<Child> {
    if let Some(network) = network {
        setns(network, CloneFlags::CLONE_NEWNET)?;
        unshare(CloneFlags::CLONE_NEWPID)?;
    }
    command.spawn()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use nemesis_policy::NodeState::{self, Down, Paused, Running};

    use super::state_within;

    /// Checks what is returned for a node that goes through `states` and stays in the last.
    fn check(states: &[NodeState], wanted: NodeState, limit: Duration, expected: NodeState) {
        let mut states = states.iter().copied();
        let mut last = None;
        let look = || *last.insert(states.next().or(last).expect("there is a state"));
        assert_eq!(state_within(look, wanted, limit), expected);
    }

    #[test]
    fn a_nodes_state_is_read_until_it_is_the_wanted_one_or_the_node_is_gone_or_time_is_over() {
        let long = Duration::from_secs(60);
        check(&[Running, Running, Paused, Running], Paused, long, Paused);
        check(&[Running, Down, Paused], Paused, long, Down);
        check(&[Running], Paused, Duration::ZERO, Running);
    }
}
