//! A child process, seen from its parent. Jobs and answers are lines of JSON.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, BufRead, BufReader, PipeReader, PipeWriter, Read, Seek, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitStatus};

use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::host::this_program;

/// The number of this signal on Linux.
const SIGKILL: i32 = 9;

/// Maximum length of a dead worker's last output in an error message, in bytes.
const STDERR_TAIL_BYTES: usize = 2_000;

/// A child process. It is killed when this is dropped.
#[derive(Debug)]
pub struct Worker {
    state: State,
    answers: BufReader<PipeReader>,
    /// Its standard input and error. A fork shares those of this process.
    jobs: Option<PipeWriter>,
    errors: Option<File>,
}

#[derive(Debug, Clone, Copy)]
enum State {
    /// It has not been waited for, so the id is still its own.
    Started {
        pid: Pid,
        was_interrupted: bool,
    },
    Ended(ExitStatus),
}

impl Worker {
    /// Starts this program with these `arguments`. It answers on its standard output.
    pub fn start(arguments: &[&OsStr]) -> io::Result<Self> {
        let (input, jobs) = io::pipe()?;
        let (answers, output) = io::pipe()?;
        let errors = tempfile::tempfile()?;
        let mut command = Command::new(this_program()?);
        command.args(arguments).stdin(input).stdout(output).stderr(errors.try_clone()?);
        // In a group of its own: Ctrl-C is this process's to handle.
        let pid = Pid::from_child(&command.process_group(0).spawn()?);
        let mut worker = Self::forked(pid, answers);
        worker.jobs = Some(jobs);
        worker.errors = Some(errors);
        Ok(worker)
    }

    /// The fork of this process that has this `pid`.
    pub fn forked(pid: Pid, answers: PipeReader) -> Self {
        let state = State::Started { pid, was_interrupted: false };
        Self { state, answers: BufReader::new(answers), jobs: None, errors: None }
    }

    pub fn give(&mut self, job: &impl Serialize) {
        // If the worker has died, its answer says so.
        self.jobs.iter_mut().for_each(|jobs| drop(send(jobs, job)));
    }

    /// Asks it to end its job early, unless it has been asked already.
    pub fn interrupt(&mut self) {
        if let State::Started { pid, was_interrupted: false } = self.state {
            self.state = State::Started { pid, was_interrupted: true };
            // This fails only if it has ended.
            let _ = kill_process(pid, Signal::TERM);
        }
    }

    pub fn kill(&mut self) {
        if let State::Started { pid, .. } = self.state {
            // These fail only if it has ended.
            let _ = kill_process(pid, Signal::KILL);
            drop(self.wait());
        }
    }

    pub(super) fn answers(&self) -> &PipeReader {
        self.answers.get_ref()
    }

    /// Whether a further line was read together with the last one.
    pub(super) fn has_buffered_answer(&self) -> bool {
        !self.answers.buffer().is_empty()
    }

    pub(super) fn answer<A: DeserializeOwned>(&mut self) -> io::Result<A> {
        let mut line = String::new();
        match self.answers.read_line(&mut line) {
            // Files are parsed from bytes too, so each type needs only one parser.
            Ok(_) if line.ends_with('\n') => Ok(serde_json::from_slice(line.as_bytes())?),
            Ok(_) | Err(_) => Err(io::Error::other(self.cause_of_death()?)),
        }
    }

    fn wait(&mut self) -> io::Result<ExitStatus> {
        let pid = match self.state {
            State::Started { pid, .. } => pid,
            State::Ended(status) => return Ok(status),
        };
        let ended = retry_on_intr(|| waitpid(Some(pid), WaitOptions::empty()))?;
        let status = ExitStatus::from_raw(ended.expect("the call blocks until it has ended").1.as_raw());
        self.state = State::Ended(status);
        Ok(status)
    }

    fn cause_of_death(&mut self) -> io::Result<String> {
        let status = self.wait()?;
        let mut words = Vec::new();
        if let Some(errors) = &mut self.errors {
            errors.rewind()?;
            errors.read_to_end(&mut words)?;
        }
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

/// Writes a job or an answer.
pub fn send(out: &mut impl Write, message: &impl Serialize) -> io::Result<()> {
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
