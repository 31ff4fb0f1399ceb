//! Programs that users write beside a workload: one draws operations, one for each request, another judges a whole history. What they write
//! to standard error reaches the user.
#![expect(clippy::disallowed_methods, reason = "they are real processes, with limits in time")]

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::os::{await_readable, set_nonblocking, unnamed_file};
use crate::shell::{Reach, end, sandboxed_shell};

/// How long a program may take for an answer.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(10);

/// How long it may take for its start and its first answer.
const FIRST_ANSWER_TIME_MAX: Duration = Duration::from_secs(30);

/// A program that has left this many bytes of requests unread gets no further ones.
const UNSENT_BYTES_MAX: usize = 64 << 20;

/// Time between two attempts to write to a full pipe.
const RESEND_INTERVAL: Duration = Duration::from_millis(1);

/// How long a program may take to judge a history.
const JUDGE_TIME_MAX: Duration = Duration::from_secs(60);

/// The longest answer, in bytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Time between two checks whether to stop waiting for a program.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Time between two checks whether a program has judged a history.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The program's own error is on the terminal, and names the path or the variable.
const SANDBOX_ADVICE: &str = "if a file was the cause: it can write only to /tmp, and needs its files in `include` (tribunal help sandbox)";

/// A program that answers each line with a line.
#[derive(Debug)]
pub struct LineProtocol {
    child: Child,
    /// `None` once it is clear that the program does not read them. It may still print answers.
    requests: Option<ChildStdin>,
    /// The requests for which the pipe had no room.
    unsent: VecDeque<u8>,
    answers: ChildStdout,
    /// What it has printed after its last answer.
    unread_output: Vec<u8>,
    has_answered: bool,
}

/// Why a program that draws operations gave no answer.
#[derive(Debug, thiserror::Error)]
pub enum GeneratorError {
    #[error("the program that draws operations printed a line of more than {ANSWER_BYTES_MAX} bytes")]
    LineTooLong,
    #[error("the program that draws operations gave no answer within {0:?}; does it flush its output?")]
    Timeout(Duration),
    #[error("the program that draws operations was interrupted")]
    Interrupted,
    #[error("the program that draws operations has ended; {SANDBOX_ADVICE}")]
    Ended,
    #[error("the program that draws operations {0}")]
    Io(#[from] io::Error),
}

/// Why a program that judges a history gave no result. Each variant has its command.
#[derive(Debug, thiserror::Error)]
pub enum JudgeError {
    #[error("`{0}` cannot be run: {1}")]
    Io(String, #[source] io::Error),
    #[error("`{0}` did not end within {JUDGE_TIME_MAX:?}, or printed too much")]
    OverLimit(String),
    #[error("`{0}` was killed before it had judged the history")]
    Interrupted(String),
    #[error("`{0}` failed: {1}; {SANDBOX_ADVICE}")]
    Failed(String, ExitStatus),
    #[error("`{0}` printed something other than text")]
    NotText(String),
}

impl LineProtocol {
    /// Starts `command` in a shell.
    pub fn start(command: &str, directory: &Path) -> io::Result<Self> {
        let mut shell = sandboxed_shell(command, directory, Reach::default());
        let mut child = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let requests = child.stdin.take().expect("its standard input is a pipe");
        let answers = child.stdout.take().expect("its standard output is a pipe");
        set_nonblocking(requests.as_fd())?;
        let requests = Some(requests);
        Ok(Self {
            child,
            requests,
            unsent: VecDeque::new(),
            answers,
            unread_output: Vec::new(),
            has_answered: false,
        })
    }

    /// The answer to `request`, one line.
    pub fn ask(&mut self, request: &Value) -> Result<String, GeneratorError> {
        self.ask_while(request, &|| true)
    }

    /// The same, but it stops waiting when `should_continue` returns false.
    pub fn ask_while(
        &mut self,
        request: &Value,
        should_continue: &dyn Fn() -> bool,
    ) -> Result<String, GeneratorError> {
        self.unsent.extend(format!("{request}\n").as_bytes());
        let limit = if self.has_answered { ANSWER_TIME_MAX } else { FIRST_ANSWER_TIME_MAX };
        let deadline = Instant::now() + limit;
        loop {
            self.send();
            if let Some(end) = self.unread_output.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.unread_output.drain(..=end).collect();
                self.has_answered = true;
                return Ok(String::from_utf8_lossy(&line).trim().to_owned());
            }
            if ANSWER_BYTES_MAX < self.unread_output.len() {
                return Err(GeneratorError::LineTooLong);
            }
            if deadline <= Instant::now() {
                return Err(GeneratorError::Timeout(limit));
            }
            if !should_continue() {
                return Err(GeneratorError::Interrupted);
            }
            let wait = if self.unsent.is_empty() { POLL_INTERVAL } else { RESEND_INTERVAL };
            if await_readable(self.answers.as_fd(), wait).unwrap_or(false) {
                let mut part = [0; 4096];
                match self.answers.read(&mut part)? {
                    0 => return Err(GeneratorError::Ended),
                    length => self.unread_output.extend(&part[..length]),
                }
            }
        }
    }

    /// Writes as much as the pipe takes. It never blocks, because a program may print operations without reading anything.
    fn send(&mut self) {
        while let Some(requests) = &mut self.requests
            && !self.unsent.is_empty()
        {
            match requests.write(self.unsent.as_slices().0) {
                Ok(length) => drop(self.unsent.drain(..length)),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error)
                    if error.kind() == io::ErrorKind::WouldBlock && self.unsent.len() < UNSENT_BYTES_MAX =>
                {
                    return;
                }
                Err(_) => self.requests = None,
            }
        }
        self.unsent.clear();
    }
}

impl Drop for LineProtocol {
    fn drop(&mut self) {
        end(&mut self.child);
    }
}

/// What `command` prints when it gets `input`. The program is ended when `should_continue` returns false.
pub fn stdout_of(
    command: &str,
    directory: &Path,
    input: &[u8],
    should_continue: &dyn Fn() -> bool,
) -> Result<String, JudgeError> {
    let failed = |error| JudgeError::Io(command.to_owned(), error);
    // Files, because two pipes could deadlock.
    let mut given = unnamed_file().map_err(failed)?;
    given.write_all(input).and_then(|()| given.rewind()).map_err(failed)?;
    let mut printed = unnamed_file().map_err(failed)?;
    let output = printed.try_clone().map_err(failed)?;
    let mut shell = sandboxed_shell(command, directory, Reach::default());
    let mut child = shell.stdin(given).stdout(output).spawn().map_err(failed)?;
    let give_up = Instant::now() + JUDGE_TIME_MAX;
    let status = loop {
        let exit = child.try_wait().map_err(failed)?;
        if let Some(status) = exit
            && !has_too_much(&printed)
        {
            break status;
        }
        if give_up < Instant::now() || has_too_much(&printed) {
            end(&mut child);
            return Err(JudgeError::OverLimit(command.to_owned()));
        }
        if !should_continue() {
            end(&mut child);
            return Err(JudgeError::Interrupted(command.to_owned()));
        }
        thread::sleep(EXIT_POLL_INTERVAL);
    };
    end(&mut child);
    if !status.success() {
        return Err(JudgeError::Failed(command.to_owned(), status));
    }
    let mut text = Vec::new();
    printed.rewind().map_err(failed)?;
    printed.take(ANSWER_BYTES_MAX as u64).read_to_end(&mut text).map_err(failed)?;
    String::from_utf8(text).map_err(|_| JudgeError::NotText(command.to_owned()))
}

fn has_too_much(printed: &File) -> bool {
    printed.metadata().is_ok_and(|printed| ANSWER_BYTES_MAX as u64 <= printed.len())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_program_answers_each_question_with_a_line() {
        let mut cat = LineProtocol::start("cat", Path::new("/")).expect("there is a shell");
        for number in 0..3 {
            assert_eq!(cat.ask(&json!({"n": number})).unwrap(), format!("{{\"n\":{number}}}"));
        }
        let mut gone = LineProtocol::start("exit 1", Path::new("/")).expect("there is a shell");
        assert!(gone.ask(&json!(1)).is_err_and(|error| error.to_string().contains("has ended")));
    }

    #[test]
    fn a_program_that_does_not_read_its_questions_blocks_nobody() {
        // The requests are far more than a pipe holds.
        let request = json!("x".repeat(10_000));
        for command in ["yes 7", "exec <&-; yes 7"] {
            let mut program = LineProtocol::start(command, Path::new("/")).expect("there is a shell");
            for _ in 0..100 {
                assert_eq!(program.ask(&request).unwrap(), "7");
            }
        }
    }

    #[test]
    fn a_long_question_arrives_whole() {
        let request = json!("x".repeat(300_000));
        let mut cat = LineProtocol::start("cat", Path::new("/")).expect("there is a shell");
        assert_eq!(cat.ask(&request).unwrap(), request.to_string());
    }

    #[test]
    fn an_interruption_ends_the_wait_for_a_program() {
        let mut silent = LineProtocol::start("sleep 1000", Path::new("/")).expect("there is a shell");
        assert!(
            silent
                .ask_while(&json!(1), &|| false)
                .is_err_and(|error| error.to_string().contains("interrupted"))
        );
        let judged = stdout_of("sleep 1000", Path::new("/"), b"", &|| false);
        assert!(judged.is_err_and(|error| error.to_string().contains("was killed")));
    }

    #[test]
    fn a_judge_that_fails_gives_no_judgement() {
        let run = |command| stdout_of(command, Path::new("/"), b"3\n4\n", &|| true);
        assert_eq!(run("wc -l").unwrap().trim(), "2");
        assert!(run("exit 3").is_err_and(|error| error.to_string().contains("failed")));
        assert!(
            run("printf '\\377'").is_err_and(|error| error.to_string().contains("something other than text"))
        );
        assert!(
            run("head -c 1048600 /dev/zero")
                .is_err_and(|error| error.to_string().contains("printed too much"))
        );
        assert!(run("yes").is_err_and(|error| error.to_string().contains("printed too much")));
    }
}
