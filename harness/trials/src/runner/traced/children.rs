//! The processes in which copies of a simulation run. Each returns a value or an error to its parent.
#![expect(clippy::disallowed_methods, reason = "it polls its child processes")]

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::marker::PhantomData;
use std::os::unix::process::ExitStatusExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitStatus;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use record::exit_code::HARNESS_FAILURE;
use record::text::duration::nanos;
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use worlds::traced::{Forked, TracedWorld};

use super::interrupted;

/// With the value `off`, every run begins at its start.
const SNAPSHOTS_VARIABLE: &str = "TRIBUNAL_SNAPSHOTS";

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The CPU time of the programs that children have simulated, in nanoseconds.
static CHILDRENS_PROGRAMS_NS: AtomicU64 = AtomicU64::new(0);

/// On which side of [`fork`] a process is.
pub(super) enum Side<T> {
    Parent(Child<T>),
    Child(Parent<T>),
    /// There is no child, for this reason.
    Refused(String),
}

/// A process that will return a `T`.
pub(super) struct Child<T> {
    pub(super) pid: Pid,
    reply: File,
    has_been_interrupted: bool,
    value: PhantomData<T>,
}

/// A process that waits for a `T` from this one.
pub(super) struct Parent<T> {
    reply: File,
    cpu_time_at_fork: Duration,
    value: PhantomData<T>,
}

#[derive(Serialize, Deserialize)]
struct Reply<T> {
    result: Result<T, String>,
    cpu_time_of_programs: Duration,
}

/// Forks `world`, unless the user has turned that off.
pub(super) fn fork<T>(world: &mut TracedWorld) -> io::Result<Side<T>> {
    if std::env::var_os(SNAPSHOTS_VARIABLE).is_some_and(|value| value == "off") {
        return Ok(Side::Refused(format!("{SNAPSHOTS_VARIABLE} is off")));
    }
    let reply = File::from(memfd_create("reply", MemfdFlags::CLOEXEC)?);
    let value = PhantomData;
    match world.fork()? {
        Forked::Parent(pid) => Ok(Side::Parent(Child { pid, reply, has_been_interrupted: false, value })),
        Forked::Child => {
            Ok(Side::Child(Parent { reply, cpu_time_at_fork: cpu_time_of_ended_programs(), value }))
        }
        Forked::Refused(reason) => Ok(Side::Refused(reason)),
        other => Err(io::Error::other(format!("a fork has ended as {other:?}"))),
    }
}

/// Of the programs that this process and its finished children have simulated.
pub(super) fn cpu_time_of_ended_programs() -> Duration {
    procsim::cpu_time_of_ended_programs()
        + Duration::from_nanos(CHILDRENS_PROGRAMS_NS.load(Ordering::Relaxed))
}

/// Lets children work for a moment.
pub(super) fn pause() {
    std::thread::sleep(POLL_INTERVAL);
}

impl<T: Serialize> Parent<T> {
    /// Ends this process with the result of `work`. It must never return to the callers that it shares with its parent, not even by a panic.
    pub(super) fn exit_after(mut self, work: impl FnOnce() -> io::Result<T>) -> ! {
        let result = match catch_unwind(AssertUnwindSafe(work)) {
            Ok(result) => result.map_err(|error| error.to_string()),
            Err(_) => Err("the harness has panicked".to_owned()),
        };
        let cpu_time_of_programs = cpu_time_of_ended_programs().saturating_sub(self.cpu_time_at_fork);
        let reply = serde_json::to_vec(&Reply { result, cpu_time_of_programs });
        let has_replied = reply.is_ok_and(|reply| self.reply.write_all(&reply).is_ok());
        std::process::exit(if has_replied { 0 } else { HARNESS_FAILURE.into() })
    }
}

impl<T: DeserializeOwned> Child<T> {
    /// Waits for its value.
    pub(super) fn wait(mut self) -> io::Result<T> {
        loop {
            match self.poll() {
                Some(result) => return result,
                None => pause(),
            }
        }
    }

    /// Its value, once it has ended. An interruption of this process is passed on to it.
    pub(super) fn poll(&mut self) -> Option<io::Result<T>> {
        self.try_wait().transpose()
    }

    fn try_wait(&mut self) -> io::Result<Option<T>> {
        let Some((_, status)) = waitpid(Some(self.pid), WaitOptions::NOHANG)? else {
            if interrupted()?.load(Ordering::Relaxed) && !self.has_been_interrupted {
                self.has_been_interrupted = true;
                kill_process(self.pid, Signal::TERM)?;
            }
            return Ok(None);
        };
        let status = ExitStatus::from_raw(status.as_raw());
        if !status.success() {
            return Err(io::Error::other(format!("the process of a copy has ended ({status})")));
        }
        let mut reply = Vec::new();
        self.reply.rewind()?;
        self.reply.read_to_end(&mut reply)?;
        let Reply { result, cpu_time_of_programs } = serde_json::from_slice(&reply)?;
        CHILDRENS_PROGRAMS_NS.fetch_add(nanos(cpu_time_of_programs), Ordering::Relaxed);
        result.map(Some).map_err(io::Error::other)
    }
}
