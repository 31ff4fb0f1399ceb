//! The idle client programs.
//!
//! Each node has one spare program, because starting a program can take longer than a whole fault. In a simulation, a start takes
//! almost no virtual time but much real time, so there are no spares.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;
use std::{fs, io};

use contract::Addresses;
use contract::shell::shell;
use histories::Invocation;
use nemesis::programs::Variables;
use replication::NodeId;
use tokio::time::Instant;

use super::answer::is_success;
use super::hangs::Hangs;
use super::node_addresses::NodeAddresses;
use super::pauses::Pauses;
use super::program::Program;
use super::sandbox;
use super::slow_answers::SlowAnswers;
use crate::template::Template;
use crate::{Manifest, is_simulated, lock};

/// How long a program that exceeded the timeout may still take before it is killed. Its library may be waiting for a timeout of its own.
const LATE_ANSWER_MAX: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct Pool {
    pub(super) manifest: Manifest,
    pub(super) addresses: NodeAddresses,
    /// Working directory of the programs.
    directory: PathBuf,
    /// Set when the thread of the clients has entered the sandbox.
    variables: OnceLock<Variables>,
    idle: Mutex<Idle>,
    pauses: Mutex<Pauses>,
    hangs: Mutex<Hangs>,
    slow_answers: Mutex<SlowAnswers>,
}

#[derive(Debug, Default)]
struct Idle {
    programs: BTreeMap<NodeId, Vec<Program>>,
    started: u64,
}

impl Pool {
    pub(crate) fn new(manifest: Manifest, addresses: Addresses, directory: PathBuf) -> Self {
        Self {
            manifest,
            addresses: addresses.into(),
            directory,
            variables: OnceLock::new(),
            idle: Mutex::default(),
            pauses: Mutex::default(),
            hangs: Mutex::default(),
            slow_answers: Mutex::default(),
        }
    }

    pub(super) fn pauses(&self) -> MutexGuard<'_, Pauses> {
        lock(&self.pauses)
    }

    pub(super) fn hangs(&self) -> MutexGuard<'_, Hangs> {
        lock(&self.hangs)
    }

    pub(super) fn slow_answers(&self) -> MutexGuard<'_, SlowAnswers> {
        lock(&self.slow_answers)
    }

    /// Returns a program for `node`: an idle one, or else a new one. In a real run, keeps a spare one ready.
    pub(super) fn take(&self, node: NodeId) -> io::Result<Program> {
        let Idle { programs, started } = &mut *lock(&self.idle);
        let waiting = programs.entry(node).or_default();
        waiting.retain(|program| !program.has_extra_output() && self.is_current(program));
        let program = waiting.pop().map_or_else(|| self.start(node, started), Ok)?;
        if waiting.is_empty() && !is_simulated() {
            waiting.push(self.start(node, started)?);
        }
        Ok(program)
    }

    pub(super) fn set_address(&self, node: NodeId, address: IpAddr) {
        self.addresses.set(node, address);
        self.hangs().forget(node);
    }

    /// Whether the node of `program` still has the address with which the program was started.
    pub(super) fn is_current(&self, program: &Program) -> bool {
        program.address == self.addresses.of(program.node)
    }

    /// Takes back a program that is no longer used.
    pub(super) fn put(&self, program: Program) {
        lock(&self.idle).programs.entry(program.node).or_default().push(program);
    }

    /// Takes back a program that exceeded the timeout, as soon as it has given its late answer. With its `invocation`, it may be watched.
    pub(super) fn await_late_answer(
        self: &Arc<Self>,
        mut program: Program,
        asked: Instant,
        invocation: Option<&Invocation>,
    ) {
        let is_watched = self.is_current(&program)
            && invocation.is_some_and(|invocation| self.hangs().watch(program.node, invocation));
        let pool = Arc::clone(self);
        tokio::task::spawn_local(async move {
            let answer = tokio::time::timeout(
                if is_watched { Duration::MAX } else { LATE_ANSWER_MAX },
                program.answer(),
            )
            .await;
            if is_watched {
                pool.hangs().forget(program.node);
            }
            if let Ok(Ok(line)) = answer {
                if is_success(&line) {
                    let timeout_max = pool.manifest.recovers_within.0;
                    pool.slow_answers().note_late_success(program.node, asked..Instant::now(), timeout_max);
                }
                if is_watched {
                    pool.hangs().note_late_answer(program.node);
                }
                pool.put(program);
            }
        });
    }

    fn start(&self, node: NodeId, started: &mut u64) -> io::Result<Program> {
        let command =
            self.manifest.client_command().ok_or_else(|| io::Error::other("there is no `client`"))?;
        let command = Template::new(&self.manifest, node, &self.addresses.all()).fill(command);
        let logs = self.directory.join(record::store::layout::CLIENTS);
        fs::create_dir_all(&logs)?;
        *started += 1;
        let mut shell = shell(&command, &self.directory);
        if !is_simulated() {
            shell.env_clear().envs(&self.enter_sandbox()?.0);
        }
        Program::start(node, self.addresses.of(node), shell, logs.join(format!("{node}-{started}.log")))
    }

    /// Confines the calling thread, which starts all client programs. Returns their variables. A simulation has done that for its host.
    fn enter_sandbox(&self) -> io::Result<&Variables> {
        if let Some(variables) = self.variables.get() {
            return Ok(variables);
        }
        let variables = sandbox::enter(&self.manifest, &self.directory)?;
        Ok(self.variables.get_or_init(|| variables))
    }
}
