//! The program that a node runs: when it has ended, and what its end means.

use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use super::daemons::Daemons;
use super::wakeup::Woken;
use super::{CHECK_INTERVAL, launcher};
use crate::manifest::{Lifetime, Restart, Service};

/// Time between two checks of the daemons of a node that was asked to end.
const STOPPING_INTERVAL: Duration = Duration::from_millis(20);

/// The file in a node's home that says that its command has succeeded, and must not run again.
const DONE: &str = "run.done";

/// The command of a node, and the hooks that run beside it.
pub(super) struct Server<'a> {
    service: &'a Service,
    phase: Phase,
    hooks: Vec<Child>,
    daemons: Daemons,
    /// Whether the node got SIGTERM.
    is_stopping: Arc<AtomicBool>,
    /// The signal that is yet to be passed on then. `None` if every process gets SIGTERM.
    stop_signal: Option<Signal>,
    done: PathBuf,
}

enum Phase {
    Running(Child),
    /// The command has ended, and has left processes in the background.
    Detached(ExitStatus),
    /// The command has succeeded, as its service allows. The node stays up without it.
    Done,
}

/// How a server is started.
pub(super) struct Start<'a> {
    pub(super) command: Command,
    pub(super) hooks: Vec<Command>,
    pub(super) stop_signal: Option<Signal>,
    pub(super) is_stopping: Arc<AtomicBool>,
    /// The node's home, writable.
    pub(super) records: &'a Path,
}

impl<'a> Server<'a> {
    pub(super) fn start(service: &'a Service, start: Start<'_>) -> io::Result<Self> {
        let Start { mut command, mut hooks, stop_signal, is_stopping, records } = start;
        let done = records.join(DONE);
        let mut server = Self {
            service,
            phase: Phase::Done,
            hooks: Vec::new(),
            daemons: Daemons::default(),
            is_stopping,
            stop_signal,
            done,
        };
        if service.lifetime == Lifetime::Test || service.lifetime != Lifetime::Server && server.done.exists()
        {
            return Ok(server);
        }
        if service.restart != Restart::Never {
            std::os::unix::process::CommandExt::process_group(&mut command, 0);
        }
        server.phase = Phase::Running(launcher::spawn(&mut command)?);
        server.hooks = hooks.iter_mut().map(launcher::spawn).collect::<io::Result<_>>()?;
        Ok(server)
    }

    /// The process of the command, while it runs.
    #[cfg(feature = "maelstrom")]
    pub(super) const fn process(&mut self) -> Option<&mut Child> {
        match &mut self.phase {
            Phase::Running(child) => Some(child),
            Phase::Detached(_) | Phase::Done => None,
        }
    }

    /// Whether the node can be ready. A job is only after its end.
    pub(super) fn may_be_ready(&self) -> bool {
        self.service.lifetime != Lifetime::Job || self.is_done()
    }

    /// Whether its command has run and succeeded.
    pub(super) fn has_succeeded(&self) -> bool {
        self.is_done() && self.service.lifetime != Lifetime::Test
    }

    pub(super) const fn is_done(&self) -> bool {
        matches!(self.phase, Phase::Done)
    }

    /// When [`Self::poll`] must be called again, even without a signal.
    pub(super) fn due(&self) -> Option<Instant> {
        let interval = if self.is_stopping() { STOPPING_INTERVAL } else { CHECK_INTERVAL };
        matches!(self.phase, Phase::Detached(_)).then(|| Instant::now() + interval)
    }

    /// The exit code with which the node ends now, if it does.
    pub(super) fn poll(&mut self, woken: &Woken) -> io::Result<Option<u8>> {
        if woken.has_signal
            && let Some(code) = self.note_signal()?
        {
            return Ok(Some(code));
        }
        match self.phase {
            Phase::Running(_) => Ok(None),
            Phase::Done => Ok(self.is_stopping().then_some(0)),
            Phase::Detached(status) => {
                if !self.has_ended(status) {
                    return Ok(None);
                }
                let is_done = match self.service.lifetime {
                    Lifetime::Server => false,
                    Lifetime::Job | Lifetime::Test => true,
                    Lifetime::Any => {
                        !matches!(self.service.restart, Restart::Always | Restart::UnlessStopped)
                    }
                };
                if is_done && status.success() && !self.is_stopping() {
                    fs::write(&self.done, "")?;
                    self.phase = Phase::Done;
                    return Ok(None);
                }
                Ok(Some(code(status)))
            }
        }
    }

    /// Passes a request to stop on, and collects the processes that have exited. Returns the exit code of a hook that has failed.
    fn note_signal(&mut self) -> io::Result<Option<u8>> {
        let is_stopping = self.is_stopping();
        let Phase::Running(child) = &mut self.phase else { return Ok(None) };
        if is_stopping && let Some(signal) = self.stop_signal.take() {
            kill_process(Pid::from_child(child), signal)?;
        }
        let mut failed = None;
        for hook in &mut self.hooks {
            let status = hook.try_wait()?;
            failed = failed.or(status.filter(|status| !status.success() && !is_stopping));
        }
        if failed.is_some() {
            child.kill()?;
            child.wait()?;
            eprintln!("a command of `post-start` has failed");
        }
        let Some(status) = child.try_wait()? else { return Ok(None) };
        if self.service.restart != Restart::Never {
            // Nothing may be left for the next start. This fails if nothing is.
            let _ = kill_process_group(Pid::from_child(child), Signal::KILL);
        }
        self.phase = Phase::Detached(status);
        Ok(failed.map(code))
    }

    /// Whether the node ends, given that its command has ended. A shell that got SIGTERM leaves its server alone for a moment. A container
    /// ends with its first process.
    fn has_ended(&mut self, status: ExitStatus) -> bool {
        let is_container = self.service.passes_stop_on() || self.service.restart != Restart::Never;
        let has_failed = !status.success() && !self.is_stopping();
        is_container || has_failed || !self.daemons.any_is_running()
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Relaxed)
    }
}

/// The exit code that a shell would report: 128 and the signal's number for a process that was killed.
fn code(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX)
}
