//! A running client program.

use std::fs::{self, OpenOptions};
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use nemesis_policy::safe_open;
use replication::NodeId;
use rustix::io::ioctl_fionread;
use rustix::process::{Pid, Signal};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::time::{Instant, sleep};

use super::pauses::signal;

/// The longest time from a program's start until it reads its first line.
const START_TIME_MAX: Duration = Duration::from_secs(30);

/// Time between two checks whether it has read the line.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// How long a program that has closed its output may take to end.
const END_TIME_MAX: Duration = Duration::from_secs(1);

/// The longest answer, in bytes. A list of all tokens of a key is far shorter.
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// How much of what a program wrote to standard error is searched for its last line.
const STDERR_TAIL_BYTES: u64 = 64 << 10;

/// A running client program.
#[derive(Debug)]
pub(super) struct Program {
    pub(super) node: NodeId,
    /// The address that the node had when the program was started.
    pub(super) address: IpAddr,
    pub(super) group: Pid,
    child: Child,
    requests: ChildStdin,
    answers: BufReader<ChildStdout>,
    /// The beginning of a line that it has not finished.
    line: Vec<u8>,
    /// Whether it has read a request. Until then it may still be loading its libraries.
    pub(super) has_read: bool,
    /// How many bytes of the next request it has got already.
    sent_ahead: usize,
    errors: PathBuf,
    /// Length of the error file when the program was started.
    errors_begin: u64,
}

impl Program {
    /// Starts a `shell`. What it writes to standard error is appended to the file `errors`.
    pub(super) fn start(
        node: NodeId,
        address: IpAddr,
        shell: std::process::Command,
        errors: PathBuf,
    ) -> io::Result<Self> {
        let log = OpenOptions::new().create(true).append(true).open(&errors)?;
        let errors_begin = log.metadata()?.len();
        let mut shell = Command::from(shell);
        let mut child =
            shell.kill_on_drop(true).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log).spawn()?;
        let group =
            child.id().and_then(|id| Pid::from_raw(id.cast_signed())).expect("nobody has waited for it");
        let requests = child.stdin.take().expect("its standard input is a pipe");
        let answers = BufReader::new(child.stdout.take().expect("its standard output is a pipe"));
        Ok(Self {
            node,
            address,
            group,
            child,
            requests,
            answers,
            line: Vec::new(),
            has_read: false,
            sent_ahead: 0,
            errors,
            errors_begin,
        })
    }

    /// Waits until the program reads its input, without sending a request: it gets only the brace with which every request begins.
    pub(super) async fn await_start(&mut self) -> Result<(), String> {
        if !self.has_read {
            self.ask(b"{").await?;
            self.sent_ahead = 1;
        }
        Ok(())
    }

    pub(super) fn has_ended(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(Some(_)))
    }

    /// Sends a request, and returns when the program has read it: until then the operation has not begun.
    pub(super) async fn ask(&mut self, line: &[u8]) -> Result<(), String> {
        let rest = &line[std::mem::take(&mut self.sent_ahead)..];
        if self.requests.write_all(rest).await.is_err() {
            return Err(self.stderr_tail().await);
        }
        let give_up = Instant::now() + START_TIME_MAX;
        while !self.has_read && ioctl_fionread(&self.requests).is_ok_and(|waiting| 0 < waiting) {
            if self.has_ended() {
                return Err(self.stderr_tail().await);
            }
            if give_up < Instant::now() {
                return Err(format!(
                    "the client did not read a line within {START_TIME_MAX:?} after its start"
                ));
            }
            sleep(POLL_INTERVAL).await;
        }
        self.has_read = true;
        Ok(())
    }

    /// Whether it has printed something that nobody asked for. Its next answer would belong to another request.
    pub(super) fn has_extra_output(&self) -> bool {
        !self.line.is_empty()
            || !self.answers.buffer().is_empty()
            || ioctl_fionread(self.answers.get_ref()).is_ok_and(|waiting| 0 < waiting)
    }

    /// The next line of its output. If this is cancelled the next call continues with the same line.
    pub(super) async fn answer(&mut self) -> Result<Vec<u8>, String> {
        let room = (ANSWER_BYTES_MAX + 1 - self.line.len()) as u64;
        // After an error the line is incomplete, as at the end of the output.
        let _ = (&mut self.answers).take(room).read_until(b'\n', &mut self.line).await;
        if self.line.last() == Some(&b'\n') {
            self.line.pop();
            Ok(std::mem::take(&mut self.line))
        } else if ANSWER_BYTES_MAX < self.line.len() {
            Err(format!("the client's answer is longer than {ANSWER_BYTES_MAX} bytes"))
        } else {
            Err(self.stderr_tail().await)
        }
    }

    /// Why a program has ended: the last line it wrote to standard error.
    async fn stderr_tail(&mut self) -> String {
        let status = match tokio::time::timeout(END_TIME_MAX, self.child.wait()).await {
            Ok(Ok(status)) => status.to_string(),
            Ok(Err(_)) | Err(_) => "output closed".to_owned(),
        };
        let written =
            fs::metadata(&self.errors).map_or(0, |file| file.len().saturating_sub(self.errors_begin));
        let message = safe_open::read_end(&self.errors, written.min(STDERR_TAIL_BYTES)).unwrap_or_default();
        let message = String::from_utf8_lossy(&message);
        format!(
            "the client died: {}",
            message.lines().map(str::trim).rfind(|line| !line.is_empty()).unwrap_or(&status)
        )
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        signal(self.group, Signal::KILL);
    }
}
