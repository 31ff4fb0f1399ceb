//! Keeps a cluster that has just started, so that further runs with the same start can begin there.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, io};

use engine::Case;
use processes::pool::Worker;
use procsim::Binaries;
use record::store::RunDirectory;

use crate::children::{self, Parent, Side};
use crate::run::{Purpose, Simulator, StartSettings, run_with};

/// A number of nodes that only a search has chosen gets so many times the longest start so far, and at least this time.
const START_FACTOR: u32 = 3;
const START_TIMEOUT_MIN: Duration = Duration::from_secs(10);

/// At most one snapshot, of the latest start. While there is one, this thread is pinned to a CPU.
#[derive(Default)]
pub(crate) struct Snapshots {
    start: Option<(StartSettings, Simulator)>,
    /// A start that could not be copied, and why.
    refused: Option<(StartSettings, String)>,
    /// For each system, the virtual time of its longest start.
    longest_starts: BTreeMap<String, Duration>,
    /// See [`Simulator::in_series`].
    pub(crate) coverage: Option<PathBuf>,
}

/// Where a run goes on.
pub(crate) enum Resumed {
    /// In this child process.
    Elsewhere(Worker),
    /// This process is that child.
    InChild(Box<Simulator>, Parent),
    /// There is no snapshot. The simulator may have started its cluster.
    Here(Box<Simulator>),
}

impl Snapshots {
    /// Begins a trial of `case`, which is `stored` in `directory` already, in a child process. `None` if there is no snapshot for it.
    pub(crate) fn fork_for(
        &mut self,
        case: &Case,
        stored: &Case,
        directory: &RunDirectory,
    ) -> io::Result<Option<Worker>> {
        if self.refusal(case).is_some() {
            return Ok(None);
        }
        match self.resume(case, stored, None)? {
            Resumed::Elsewhere(child) => Ok(Some(child)),
            Resumed::InChild(simulator, parent) => parent.exit_after(|| {
                // Ctrl-C is the parent's to handle.
                rustix::process::setpgid(None, None)?;
                run_with(*simulator, stored, directory, Purpose::Trial)
            }),
            Resumed::Here(_) => Ok(None),
        }
    }

    /// The CPU time of all programs that this process and its children have simulated, those of the snapshot included.
    pub(crate) fn cpu_time_of_programs(&mut self) -> Duration {
        let running =
            self.start.as_mut().map(|(_, start)| start.world.simulation().cpu_time_of_running_programs());
        children::cpu_time_of_ended_programs() + running.unwrap_or_default()
    }

    /// Why the start of `case` could not be copied, if that was tried.
    pub(crate) fn refusal(&self, case: &Case) -> Option<&str> {
        let (settings, reason) = self.refused.as_ref()?;
        (*settings == StartSettings::of(case)).then_some(reason)
    }

    /// How long the system of `case` gets to start with a number of nodes for which it may not be meant. To wait in vain for the whole
    /// timeout of the manifest can cost more than twenty runs.
    pub(crate) fn timeout_of_other_size(&self, case: &Case) -> Option<Duration> {
        let longest = self.longest_starts.get(case.test.system.name())?;
        Some(START_TIMEOUT_MIN.max(START_FACTOR * *longest))
    }

    /// Copies the started cluster of `case`. It is started from the `stored` case, if that is needed.
    pub(crate) fn resume(
        &mut self,
        case: &Case,
        stored: &Case,
        start_timeout: Option<Duration>,
    ) -> io::Result<Resumed> {
        let settings = StartSettings::of(case);
        let mut simulator = self.kept_or_new(&settings, stored)?;
        if self.refusal(case).is_some() {
            return Ok(Resumed::Here(Box::new(simulator)));
        }
        let has_started = simulator.start(stored, start_timeout);
        if !has_started {
            self.refused = Some((settings, "the cluster did not start".to_owned()));
            return Ok(Resumed::Here(Box::new(simulator)));
        }
        let longest = self.longest_starts.entry(case.test.system.name().to_owned()).or_default();
        *longest = simulator.world.simulation().now().max(*longest);
        match children::fork(&mut simulator.world)? {
            Side::Parent(child) => {
                self.start = Some((settings, simulator));
                Ok(Resumed::Elsewhere(child))
            }
            Side::Child(parent) => Ok(Resumed::InChild(Box::new(simulator), parent)),
            Side::Refused(reason) => {
                self.refused = Some((settings, reason));
                Ok(Resumed::Here(Box::new(simulator)))
            }
        }
    }

    fn kept_or_new(&mut self, settings: &StartSettings, stored: &Case) -> io::Result<Simulator> {
        let mut binaries = Binaries::default();
        if let Some((kept_settings, mut kept)) = self.start.take() {
            if kept_settings == *settings && kept.adapt_to(stored) {
                return Ok(kept);
            }
            binaries = std::mem::take(kept.world.simulation().binaries());
        }
        let mut simulator = Simulator::in_series(stored, self.coverage.as_deref())?;
        *simulator.world.simulation().binaries() = binaries;
        Ok(simulator)
    }
}

impl fmt::Debug for Snapshots {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Snapshots").field("refused", &self.refused).finish_non_exhaustive()
    }
}
