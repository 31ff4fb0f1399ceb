//! A command of the manifest that is run repeatedly for the values in its output.
//!
//! One run ends before the next begins, and each has a new file. So its reports are in order however slow it is, and a process that an
//! earlier run has left behind cannot add to them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use nemesis::safe_open;

use super::PROBE_TIME_MAX;
use super::probe::{Pace, Probe};
use super::wakeup::POLL_INTERVAL;
use crate::event::Event;
use crate::manifest::{Pattern, ValueCommand};
use crate::report::{Report, Source};

/// The directory in a node's home with the last output of each command.
const DIRECTORY: &str = "values";

/// Longer output is not searched.
const OUTPUT_BYTES_MAX: u64 = 1 << 20;

#[derive(Debug)]
pub(super) struct Query<'a> {
    /// Of the commands in the manifest, counted from 1.
    number: usize,
    pattern: &'a Pattern,
    probe: Probe,
    /// Receives the output of the current run.
    output: PathBuf,
    reports: u64,
}

impl<'a> Query<'a> {
    /// `shell` runs the `command`. `records` is the node's home.
    pub(super) fn new(
        number: usize,
        command: &'a ValueCommand,
        shell: Command,
        records: &Path,
    ) -> io::Result<Self> {
        fs::create_dir_all(records.join(DIRECTORY))?;
        let output = records.join(DIRECTORY).join(format!("{number}.running"));
        let probe = Probe::new(shell, &output, Pace::steady(command.every.0, PROBE_TIME_MAX).slowing());
        Ok(Self { number, pattern: &command.pattern, probe, output, reports: 0 })
    }

    /// Starts a run, or checks the current one, without waiting. Returns the events of a run that has succeeded.
    pub(super) fn poll(&mut self) -> Vec<Event> {
        // A node that is short of memory or file descriptors tries again later.
        self.try_poll().unwrap_or_default()
    }

    /// How long it need not be polled. A command that cannot be started is not tried again at once.
    pub(super) fn idle_time(&self) -> Duration {
        self.probe.idle_time().max(POLL_INTERVAL)
    }

    /// Returns to the usual pace, because the values may have changed.
    pub(super) fn reset_interval(&mut self) {
        self.probe.reset_interval();
    }

    fn try_poll(&mut self) -> io::Result<Vec<Event>> {
        let Some(has_succeeded) = self.probe.poll()? else { return Ok(Vec::new()) };
        let kept = self.output.with_extension("log");
        fs::rename(&self.output, &kept)?;
        if !has_succeeded {
            return Ok(Vec::new());
        }
        let output = safe_open::read_begin(&kept, OUTPUT_BYTES_MAX + 1)?;
        if OUTPUT_BYTES_MAX < output.len() as u64 {
            let number = self.number;
            let mib = OUTPUT_BYTES_MAX >> 20;
            return Ok(vec![Event::Warning(format!(
                "command {number} of `values` printed more than {mib} MiB, which was skipped"
            ))]);
        }
        let output = String::from_utf8_lossy(&output);
        let source = Source::Command(self.number);
        let reports = Report::of_output(self.pattern, &output, source, self.reports + 1);
        self.reports += reports.len() as u64;
        Ok(reports.into_iter().map(Event::Reported).collect())
    }
}
