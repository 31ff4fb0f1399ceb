//! Runs the shell command of a probe, with its output in a file.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};
use std::{fs, io};

use contract::shell::end;
use nemesis_policy::safe_open;

use super::{Method, OUTPUT_BYTES_MAX};
use crate::node::launcher::spawn;
use crate::node::limited_log::LimitedLog;
use crate::node::wakeup::Woken;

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
    output: LimitedLog,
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
        let output = LimitedLog::create(&self.current)?;
        output.attach(&mut self.command)?;
        let child = match spawn(self.command.process_group(0)) {
            // A shell would say the same, and fail.
            Err(error)
                if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied) =>
            {
                fs::write(&self.current, format!("{error}\n"))?;
                return self.finish().map(|()| Some(false));
            }
            child => child?,
        };
        self.run = Some(Run { child, output });
        Ok(None)
    }

    fn advance(&mut self, woken: &Woken) -> io::Result<Option<bool>> {
        let Some(run) = &mut self.run else { return Ok(Some(false)) };
        let status = if woken.has_signal { run.child.try_wait()? } else { None };
        if status.is_some() || run.output.due() <= Instant::now() {
            run.output.limit()?;
        }
        let Some(status) = status else { return Ok(None) };
        self.finish()?;
        Ok(Some(status.success()))
    }

    fn abort(&mut self, _: Duration) -> io::Result<()> {
        let Some(run) = &mut self.run else { return Ok(()) };
        end(&mut run.child);
        run.output.limit()?;
        self.finish()
    }

    fn due(&self) -> Option<Instant> {
        self.run.as_ref().map(|run| run.output.due())
    }

    fn output(&self) -> io::Result<Vec<u8>> {
        safe_open::read_begin(&self.log, OUTPUT_BYTES_MAX as u64 + 1)
    }
}
