//! The init of a sandbox, seen from outside: starts it, sends it a command, and serves that command until it ends.

use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::AsFd;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use calls::Listener;
use disks::Mounted;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, poll};
use nix::sched::{CloneFlags, unshare};

use super::capture::Capture;
use super::init::{ROLE, Reply};
use super::opens::{self, Opens};
use super::{Exit, Job, View, syncs};
use crate::error::Abort;

/// How soon an interruption or a timeout is noticed, in milliseconds.
const POLL_MS: u8 = 50;

/// A running init. Dropping it kills every process of its namespace.
#[derive(Debug)]
pub(super) struct InitProcess {
    child: Child,
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
    listener: Listener,
    capture: Capture,
    pub(super) opens: Opens,
}

/// The end of a command.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ended {
    pub(super) exit: Exit,
    pub(super) took: Duration,
    /// Whether the next command would see no trace of this one.
    pub(super) is_reusable: bool,
}

/// What can be read without waiting.
#[derive(Debug, Clone, Copy)]
struct Ready {
    reply: bool,
    call: bool,
}

impl InitProcess {
    /// `noted_calls` are none, or [`opens::CALLS`].
    pub(super) fn start(view: View, noted_calls: &'static [libc::c_long]) -> io::Result<Self> {
        let capture = Capture::open()?;
        // In a thread of its own, because neither the seccomp filter nor the PID namespace for children can be undone.
        let spawner = thread::Builder::new().spawn(move || -> io::Result<(Child, Listener)> {
            let listener = syncs::intercept(noted_calls)?;
            unshare(CloneFlags::CLONE_NEWPID)?;
            let mut command = Command::new("/proc/self/exe");
            command.args([ROLE, view.name()]).stdin(Stdio::piped()).stdout(Stdio::piped());
            Ok((command.spawn()?, listener))
        })?;
        let (mut child, listener) = spawner.join().expect("starting a process does not panic")?;
        let requests = child.stdin.take().expect("it is piped");
        let replies = BufReader::new(child.stdout.take().expect("it is piped"));
        let mut init = Self { child, requests, replies, listener, capture, opens: Opens::default() };
        loop {
            let ready = init.wait()?;
            if ready.reply {
                break;
            }
            if ready.call {
                init.listener.next().into_iter().for_each(|call| init.listener.pass(call));
            }
        }
        // Its view is complete then. A disk that was mounted earlier would be read-only in it.
        init.read_line()?;
        Ok(init)
    }

    pub(super) fn capture(&mut self) -> &mut Capture {
        &mut self.capture
    }

    /// Runs `command`, which is that of `job` without placeholders, until none of its processes is left.
    pub(super) fn run(
        &mut self,
        command: &str,
        job: &Job<'_>,
        disk: &Mounted,
        interrupted: &AtomicBool,
    ) -> Result<Ended, Abort> {
        let request = serde_json::to_string(command).map_err(io::Error::other)? + "\n";
        self.requests.write_all(request.as_bytes())?;
        let started = Instant::now();
        let exit = loop {
            let ready = self.wait()?;
            self.capture.read()?;
            if self.capture.is_full() {
                break Exit::TooMuchOutput;
            }
            if ready.reply {
                let Reply { status, took, has_left_files } =
                    serde_json::from_str(&self.read_line()?).map_err(io::Error::other)?;
                let exit = Exit::Status(ExitStatus::from_raw(status));
                return Ok(Ended { exit, took, is_reusable: !has_left_files });
            }
            if ready.call {
                self.answer_call(disk)?;
            }
            if interrupted.load(Ordering::Relaxed) {
                return Err(Abort::Interrupted);
            }
            if job.timeout < started.elapsed() {
                break Exit::TimedOut(job.timeout);
            }
        };
        self.kill();
        Ok(Ended { exit, took: started.elapsed(), is_reusable: false })
    }

    fn answer_call(&mut self, disk: &Mounted) -> io::Result<()> {
        let Some(call) = self.listener.next() else { return Ok(()) };
        if !opens::CALLS.contains(&call.number.into()) {
            return syncs::answer(&self.listener, call, disk);
        }
        self.opens.note(call);
        self.listener.pass(call);
        Ok(())
    }

    fn wait(&self) -> io::Result<Ready> {
        let [stdout, stderr] = self.capture.pipes();
        let sources = [self.replies.get_ref().as_fd(), self.listener.as_fd(), stdout, stderr];
        let mut sources = sources.map(|source| PollFd::new(source, PollFlags::POLLIN));
        match poll(&mut sources, POLL_MS) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(errno.into()),
        }
        let has_call = sources[1].revents().is_some_and(|events| events.contains(PollFlags::POLLIN));
        Ok(Ready { reply: sources[0].any() == Some(true), call: has_call })
    }

    fn read_line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        let length = self.replies.read_line(&mut line)?;
        if length == 0 { Err(io::Error::other("the first process of a sandbox has ended")) } else { Ok(line) }
    }

    /// The kernel lets process 1 be reaped only after all others of its namespace have ended.
    pub(super) fn kill(&mut self) {
        // Both fail only if it has been reaped already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for InitProcess {
    fn drop(&mut self) {
        self.kill();
    }
}
