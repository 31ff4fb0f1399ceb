//! Runs commands on a disk, one at a time, each as if the machine had just booted.
//!
//! A sandbox belongs to one thread, which has its own mount and network namespaces. The thread mounts each disk at the same path, and an
//! [`init`] process in a PID namespace runs the command. The init stays for the next command, unless this one has left files outside the
//! disk or had to be killed. So a command costs one mount and one `sh`, however large this process or the disk is.

pub(crate) mod capture;
pub(crate) mod init;
mod opens;
mod process;
mod syncs;
mod tmp;
mod view;

use std::collections::BTreeSet;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use std::{fmt, io, thread};

use disks::{Mounted, Recording, Volume};
use nemesis::lab;
use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};

use self::capture::Captured;
pub(crate) use self::capture::STDOUT_BYTES_MAX;
use self::process::{Ended, InitProcess};
pub(crate) use self::view::{HIDDEN, View};
use crate::error::Abort;
use crate::error_message::error_message;
use crate::settings::{ACKNOWLEDGED, DATA, mentions, substitute};

/// The directory that a sandbox shares with its commands.
const SHARED: &str = "/run/tribunal";

/// What [`DATA`] stands for. It is the same for all commands, because engines store absolute paths.
pub(crate) const DATA_PATH: &str = "/run/tribunal/data";

/// What [`ACKNOWLEDGED`] stands for.
const ACKNOWLEDGED_PATH: &str = "/run/tribunal/acknowledged";

/// The namespaces of the calling thread, in which commands run.
#[derive(Debug)]
pub(crate) struct Sandbox<'a> {
    view: View,
    init: Option<InitProcess>,
    interrupted: &'a AtomicBool,
}

/// A command to run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Job<'a> {
    /// With placeholders.
    pub(crate) command: &'a str,
    /// The contents of the file [`ACKNOWLEDGED`].
    pub(crate) acknowledged: &'a [u8],
    pub(crate) timeout: Duration,
    pub(crate) is_recorded: bool,
}

/// What a command did.
#[derive(Debug)]
pub(crate) struct Execution {
    pub(crate) exit: Exit,
    pub(crate) stdout: Vec<u8>,
    /// Whether it printed several lines with one call. Only [`View::Shared`] can tell.
    pub(crate) has_joined_lines: bool,
    /// The end of its standard error.
    pub(crate) stderr: Vec<u8>,
    pub(crate) took: Duration,
    /// Whether it looked into the directory under test.
    pub(crate) has_used_disk: bool,
    /// The disk afterwards.
    pub(crate) volume: Volume,
    pub(crate) recording: Option<Recording>,
}

/// How a command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Exit {
    Status(ExitStatus),
    TimedOut(Duration),
    TooMuchOutput,
}

impl<'a> Sandbox<'a> {
    /// Moves the calling thread into new namespaces for good. It must be inside the lab.
    pub(crate) fn enter(view: View, interrupted: &'a AtomicBool) -> io::Result<Self> {
        unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWNET)?;
        lab::bring_up_loopback()?;
        // A server that the next command starts must find its port free, as after a boot. A read-only /proc/sys keeps the default.
        drop(std::fs::write("/proc/sys/net/ipv4/tcp_max_tw_buckets", "0"));
        let nothing = None::<&str>;
        // The thread may come from another sandbox, which must not get these mounts.
        mount(nothing, "/run", nothing, MsFlags::MS_PRIVATE, nothing).or_else(ignore_if_no_mount)?;
        mount(Some("tmpfs"), "/run", Some("tmpfs"), MsFlags::MS_NOSUID, Some("mode=1777"))?;
        // So the disks that are mounted later appear in the mount namespace of the init.
        mount(nothing, "/run", nothing, MsFlags::MS_SHARED, nothing)?;
        fs_err::create_dir_all(DATA_PATH)?;
        Ok(Self { view, init: None, interrupted })
    }

    /// Runs one `job` in another sandbox, which has the view of a check.
    pub(crate) fn run_isolated(&self, job: Job<'_>, volume: Volume) -> Result<Execution, Abort> {
        let interrupted = self.interrupted;
        let run = || Sandbox::enter(View::Isolated, interrupted)?.run(job, volume);
        thread::scope(|scope| scope.spawn(run).join()).expect("running a command does not panic")
    }

    /// Runs `job`, and also returns the files of the machine that it has opened. That slows every `open` down.
    pub(crate) fn run_noting_opens(
        &mut self,
        job: Job<'_>,
        volume: Volume,
    ) -> Result<(Execution, BTreeSet<PathBuf>), Abort> {
        self.init = None;
        let mut init = InitProcess::start(self.view, opens::CALLS)?;
        let (execution, _) = self.run_in(&mut init, job, volume)?;
        Ok((execution, std::mem::take(&mut init.opens.0)))
    }

    /// Runs `job` with `volume` as the directory under test. Afterwards none of its processes is left.
    pub(crate) fn run(&mut self, job: Job<'_>, volume: Volume) -> Result<Execution, Abort> {
        let mut init = match self.init.take() {
            Some(init) => init,
            None => InitProcess::start(self.view, &[])?,
        };
        let (execution, ended) = self.run_in(&mut init, job, volume)?;
        if ended.is_reusable {
            self.init = Some(init);
        }
        Ok(execution)
    }

    fn run_in(
        &self,
        init: &mut InitProcess,
        job: Job<'_>,
        volume: Volume,
    ) -> Result<(Execution, Ended), Abort> {
        if mentions(job.command, ACKNOWLEDGED) {
            fs_err::write(ACKNOWLEDGED_PATH, job.acknowledged)?;
        }
        let disk = Mounted::new(volume, Path::new(DATA_PATH))?;
        if job.is_recorded {
            disk.record(Box::new(init.capture().stdout_length()));
        }
        let command = substitute(&substitute(job.command, DATA, DATA_PATH), ACKNOWLEDGED, ACKNOWLEDGED_PATH);
        let ended = init.run(&command, &job, &disk, self.interrupted).inspect_err(|_| init.kill())?;
        let Captured { stdout, has_joined_lines, stderr } = init.capture().take()?;
        let has_used_disk = disk.was_used();
        let (volume, recording) = disk.unmount()?;
        let execution = Execution {
            exit: ended.exit,
            stdout,
            has_joined_lines,
            stderr,
            took: ended.took,
            has_used_disk,
            volume,
            recording,
        };
        Ok((execution, ended))
    }
}

impl Execution {
    /// How it ended, and its error message: `exited with code 1: no such table`.
    pub(crate) fn summary(&self) -> String {
        self.summary_beyond(&[])
    }

    /// The same, but it prefers a message that is not in the `usual` output of the command.
    pub(crate) fn summary_beyond(&self, usual: &[u8]) -> String {
        if self.exit == Exit::TooMuchOutput {
            return self.exit.to_string();
        }
        match error_message(&self.stderr, &self.stdout, usual) {
            Some(line) => format!("{}: {line}", self.exit),
            None => self.exit.to_string(),
        }
    }
}

impl Exit {
    /// Whether the command ended by itself.
    pub(crate) fn has_ended(self) -> bool {
        matches!(self, Self::Status(_))
    }

    pub(crate) fn is_success(self) -> bool {
        matches!(self, Self::Status(status) if status.success())
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => match (status.code(), status.signal()) {
                (Some(code), _) => write!(f, "exited with code {code}"),
                (None, signal) => write!(f, "was killed by signal {}", signal.unwrap_or_default()),
            },
            Self::TimedOut(timeout) => write!(f, "did not end within {:.1} s", timeout.as_secs_f64()),
            Self::TooMuchOutput => write!(f, "printed more than {} MiB", STDOUT_BYTES_MAX >> 20),
        }
    }
}

fn ignore_if_no_mount(errno: Errno) -> Result<(), Errno> {
    if errno == Errno::EINVAL { Ok(()) } else { Err(errno) }
}
