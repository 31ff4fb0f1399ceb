//! Runs the shell command of a probe, with its output in a file.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use contract::shell::end;
use nemesis::safe_open;

use super::{Method, OUTPUT_BYTES_MAX};
use crate::node::wakeup::Woken;

/// Longer output of one run is discarded.
const LOG_BYTES_MAX: u64 = 16 << 20;

/// The time between two measurements of the output. It doubles while the command prints nothing.
const MEASURE_INTERVAL_MIN: Duration = Duration::from_millis(20);
const MEASURE_INTERVAL_MAX: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(in crate::node) struct Shell {
    command: Command,
    /// Receives the output of the current run.
    current: PathBuf,
    /// Has the output of the last run that ended. It may be the same file.
    log: PathBuf,
    run: Option<Run>,
}

#[derive(Debug)]
struct Run {
    child: Child,
    output: File,
    /// The length of the output when it was last measured.
    bytes: u64,
    measured: Instant,
    measure_interval: Duration,
}

impl Shell {
    pub(in crate::node) fn new(command: Command, log: &Path) -> Self {
        Self { command, current: log.to_owned(), log: log.to_owned(), run: None }
    }

    /// Gives each run a new file, so that a process that an earlier run has left behind cannot add to its output.
    pub(in crate::node) fn with_new_files(self) -> Self {
        Self { current: self.log.with_extension("running"), ..self }
    }

    fn finish(&mut self) -> io::Result<()> {
        self.run = None;
        if self.current == self.log { Ok(()) } else { fs::rename(&self.current, &self.log) }
    }
}

impl Method for Shell {
    fn begin(&mut self) -> io::Result<Option<bool>> {
        let output = OpenOptions::new().create(true).append(true).open(&self.current)?;
        output.set_len(0)?;
        self.command.stdout(output.try_clone()?).stderr(output.try_clone()?);
        let child = self.command.process_group(0).spawn()?;
        let measured = Instant::now();
        self.run = Some(Run { child, output, bytes: 0, measured, measure_interval: MEASURE_INTERVAL_MIN });
        Ok(None)
    }

    fn advance(&mut self, woken: &Woken) -> io::Result<Option<bool>> {
        let Some(run) = &mut self.run else { return Ok(Some(false)) };
        let status = if woken.has_signal { run.child.try_wait()? } else { None };
        if status.is_some() || run.measure_interval <= run.measured.elapsed() {
            run.limit_output()?;
        }
        let Some(status) = status else { return Ok(None) };
        self.finish()?;
        Ok(Some(status.success()))
    }

    fn abort(&mut self, _: Duration) -> io::Result<()> {
        let Some(run) = &mut self.run else { return Ok(()) };
        end(&mut run.child);
        run.limit_output()?;
        self.finish()
    }

    fn due(&self) -> Option<Instant> {
        self.run.as_ref().map(|run| run.measured + run.measure_interval)
    }

    fn output(&self) -> io::Result<Vec<u8>> {
        safe_open::read_begin(&self.log, OUTPUT_BYTES_MAX as u64 + 1)
    }
}

impl Run {
    fn limit_output(&mut self) -> io::Result<()> {
        self.measured = Instant::now();
        let bytes = self.output.metadata()?.len();
        self.measure_interval = if bytes == self.bytes {
            MEASURE_INTERVAL_MAX.min(2 * self.measure_interval)
        } else {
            MEASURE_INTERVAL_MIN
        };
        self.bytes = bytes;
        if bytes <= LOG_BYTES_MAX {
            return Ok(());
        }
        self.output.set_len(0)?;
        let mib = LOG_BYTES_MAX >> 20;
        writeln!(self.output, "tribunal: this log was longer than {mib} MiB and was truncated")
    }
}
