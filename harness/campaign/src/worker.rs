//! A worker process, seen from the campaign: a job goes in, an answer comes out.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};

use crate::job::{Answer, Job, Setup};

/// The number of this signal on Linux.
const SIGKILL: i32 = 9;

/// Maximum length of a dead worker's last output in an error message, in bytes.
const STDERR_TAIL_BYTES: usize = 2_000;

/// A worker process. It is killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    process: Child,
    jobs: ChildStdin,
    answers: BufReader<ChildStdout>,
    /// What it writes on standard error.
    errors: File,
}

/// Waits at most `timeout` until some of these busy workers have answered or died, and returns their indexes.
pub(crate) fn ready<'a>(
    workers: impl Iterator<Item = &'a Worker>,
    timeout: Duration,
) -> io::Result<Vec<usize>> {
    let mut pipes: Vec<_> =
        workers.map(|worker| PollFd::new(worker.answers.get_ref(), PollFlags::IN)).collect();
    match poll(&mut pipes, Some(&Timespec::try_from(timeout).map_err(io::Error::other)?)) {
        Ok(_) | Err(Errno::INTR) => {
            Ok((0..pipes.len()).filter(|&at| !pipes[at].revents().is_empty()).collect())
        }
        Err(error) => Err(error.into()),
    }
}

impl Worker {
    /// Starts a process with the command `worker`.
    pub(crate) fn start(setup: &Setup) -> io::Result<Self> {
        let errors = tempfile::tempfile()?;
        let mut command = Command::new(worlds::host::this_program()?);
        command.arg("worker").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone()?);
        // In a group of its own: Ctrl-C is the campaign's to handle.
        let mut process = command.process_group(0).spawn()?;
        let jobs = process.stdin.take().expect("it is piped");
        let answers = BufReader::new(process.stdout.take().expect("it is piped"));
        let mut worker = Self { process, jobs, answers, errors };
        send(&mut worker.jobs, setup)?;
        Ok(worker)
    }

    pub(crate) fn give(&mut self, job: &Job) {
        // If the worker has died, its answer says so.
        drop(send(&mut self.jobs, job));
    }

    /// The answer of a worker that is [`ready`]. If it has died, the error has the end of its output.
    pub(crate) fn answer(&mut self) -> io::Result<Answer> {
        let mut line = String::new();
        match self.answers.read_line(&mut line) {
            Ok(1..) => Ok(serde_json::from_str(&line)?),
            Ok(0) | Err(_) => Err(io::Error::other(self.cause_of_death()?)),
        }
    }

    /// Asks it to end its job early.
    pub(crate) fn interrupt(&mut self) {
        if matches!(self.process.try_wait(), Ok(None)) {
            // If that fails, it is killed later.
            let _ = kill_process(Pid::from_child(&self.process), Signal::TERM);
        }
    }

    pub(crate) fn kill(&mut self) {
        // It fails if the worker has ended already.
        drop(self.process.kill().and_then(|()| self.process.wait()));
    }

    fn cause_of_death(&mut self) -> io::Result<String> {
        let status = self.process.wait()?;
        let mut words = Vec::new();
        self.errors.seek(SeekFrom::Start(0))?;
        self.errors.read_to_end(&mut words)?;
        let last = words.len().saturating_sub(STDERR_TAIL_BYTES);
        let words = String::from_utf8_lossy(&words[last..]).trim().replace('\n', "; ");
        Ok(cause(status, &words))
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Why a job ended its process. `words` is the end of its standard error.
fn cause(status: ExitStatus, words: &str) -> String {
    let was_killed = status.signal() == Some(SIGKILL);
    match words {
        "" if was_killed => {
            "the process of the run was killed; perhaps the machine ran out of memory".to_owned()
        }
        "" => format!("the process of the run ended ({status})"),
        words => format!("the process of the run ended ({status}): {words}"),
    }
}

fn send(out: &mut ChildStdin, message: &impl serde::Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    out.write_all(&line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_of_a_death_is_never_empty() {
        let [killed, failed] = [9, 1 << 8].map(ExitStatus::from_raw);
        let check = |status, words, expected: &str| assert_eq!(cause(status, words), expected);
        check(killed, "", "the process of the run was killed; perhaps the machine ran out of memory");
        check(failed, "", "the process of the run ended (exit status: 1)");
        check(failed, "no disk", "the process of the run ended (exit status: 1): no disk");
    }
}
