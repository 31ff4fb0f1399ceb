//! A command of the manifest that is run repeatedly for its exit code.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use contract::shell::end;
use contract::system::SIMULATED_VARIABLE;

use super::wakeup::POLL_INTERVAL;

/// By how much a command may slow down in a simulation.
const SLOWDOWN_MAX: u32 = 5;

/// Longer output of one run is discarded.
const OUTPUT_BYTES_MAX: u64 = 16 << 20;

/// A command that is run repeatedly.
#[derive(Debug)]
pub(super) struct Probe {
    command: Command,
    /// Receives the output of the latest run.
    output: PathBuf,
    pace: Pace,
    /// The current time between two runs.
    pause: Duration,
    /// Of the last run.
    result: Option<bool>,
    state: State,
}

/// How often a command runs, and for how long.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    /// Time between two runs.
    pub(super) every: Duration,
    /// While the server prints nothing and the result stays the same, that time doubles up to this.
    pub(super) every_max: Duration,
    /// Time limit for one run.
    pub(super) limit: Duration,
}

impl Pace {
    pub(super) const fn steady(every: Duration, limit: Duration) -> Self {
        Self { every, every_max: every, limit }
    }

    /// Starting programs is most of the work of a simulation. So there, a command slows down while nothing happens.
    pub(super) fn slowing(self) -> Self {
        let is_simulated = std::env::var_os(SIMULATED_VARIABLE).is_some();
        if is_simulated { Self { every_max: SLOWDOWN_MAX * self.every, ..self } } else { self }
    }
}

#[derive(Debug)]
enum State {
    Waiting { until: Instant },
    Running { child: Child, since: Instant, output: File },
}

impl Probe {
    pub(super) fn new(command: Command, output: &Path, pace: Pace) -> Self {
        Self {
            command,
            output: output.to_owned(),
            pace,
            pause: pace.every,
            result: None,
            state: State::Waiting { until: Instant::now() },
        }
    }

    /// Returns to the shortest time between two runs, because the result may have changed.
    pub(super) fn reset_interval(&mut self) {
        self.pause = self.pace.every;
        if let State::Waiting { until } = &mut self.state {
            *until = (*until).min(Instant::now() + self.pace.every);
        }
    }

    /// How long it need not be polled.
    pub(super) fn idle_time(&self) -> Duration {
        match self.state {
            State::Waiting { until } => until.saturating_duration_since(Instant::now()),
            State::Running { .. } => POLL_INTERVAL,
        }
    }

    /// Starts a run, or checks the current one, without waiting. When a run has ended, returns whether it succeeded.
    pub(super) fn poll(&mut self) -> io::Result<Option<bool>> {
        match &mut self.state {
            State::Waiting { until } if Instant::now() < *until => Ok(None),
            State::Waiting { .. } => {
                let output = OpenOptions::new().create(true).append(true).open(&self.output)?;
                output.set_len(0)?;
                self.command.stdout(output.try_clone()?).stderr(output.try_clone()?);
                let child = self.command.process_group(0).spawn()?;
                self.state = State::Running { child, since: Instant::now(), output };
                Ok(None)
            }
            State::Running { child, since, output } => {
                if OUTPUT_BYTES_MAX < output.metadata()?.len() {
                    output.set_len(0)?;
                    let mib = OUTPUT_BYTES_MAX >> 20;
                    writeln!(output, "tribunal: this log was longer than {mib} MiB and was truncated")?;
                }
                let overdue = self.pace.limit < since.elapsed();
                if overdue {
                    end(child);
                }
                let Some(status) = child.try_wait()? else { return Ok(None) };
                let result = Some(status.success() && !overdue);
                if result != self.result {
                    self.pause = self.pace.every;
                }
                self.result = result;
                self.state = State::Waiting { until: Instant::now() + self.pause };
                self.pause = self.pace.every_max.min(2 * self.pause);
                Ok(result)
            }
        }
    }
}
