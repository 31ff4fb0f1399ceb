//! Runs the check on the state after a power loss, at most once for each distinct state, and judges the result.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use disks::{Recording, Volume};
use record::crash_test::FailureKind;

use crate::Settings;
use crate::acknowledgements::{Acknowledgements, Validity};
use crate::error::Abort;
use crate::point::PowerCut;
use crate::sandbox::{Execution, Exit, Job, Sandbox};

/// The most memory for outputs that have been judged.
const OUTPUT_CACHE_BYTES: usize = 256 << 20;

/// The check command, and what it has shown so far. All threads share it.
#[derive(Debug)]
pub(crate) struct Checker<'a> {
    settings: &'a Settings,
    pub(crate) acknowledgements: Acknowledgements,
    pub(crate) timeout: Duration,
    /// A thread holds the lock of a state while it checks it.
    observations: Mutex<BTreeMap<StateId, Arc<Mutex<Option<Observation>>>>>,
    /// Many states have the same output, which may be long.
    validities: Mutex<BTreeMap<Vec<u8>, Validity>>,
    cost: Mutex<Cost>,
}

/// What the checks have cost.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cost {
    /// Number of distinct states.
    pub(crate) states: u64,
    /// Number of times the check ran. A failure is checked again.
    pub(crate) runs: u64,
    /// The time of the check command itself.
    pub(crate) commands: Duration,
    /// The time that threads have waited for the check of another thread.
    pub(crate) waits: Duration,
}

/// A power loss, and a run of the check that shows its failure.
#[derive(Debug)]
pub(crate) struct Witness {
    pub(crate) cut: PowerCut,
    pub(crate) kind: FailureKind,
    pub(crate) execution: Execution,
}

/// All that the result of the check depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct StateId {
    hash: u64,
    /// Only if the check reads the acknowledged lines.
    acknowledged: Option<usize>,
}

#[derive(Debug, Clone)]
enum Observation {
    Failed(FailureKind),
    Printed(Validity),
}

impl<'a> Checker<'a> {
    pub(crate) fn new(settings: &'a Settings, acknowledgements: Acknowledgements, timeout: Duration) -> Self {
        Self {
            settings,
            acknowledgements,
            timeout,
            observations: Mutex::default(),
            validities: Mutex::default(),
            cost: Mutex::default(),
        }
    }

    /// How the state after `cut` breaks the promise, if it does.
    pub(crate) fn judge(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
    ) -> Result<Option<FailureKind>, Abort> {
        let state = cut.state();
        let slot = self.slot(&state, cut);
        let started = Instant::now();
        let mut observation = lock(&slot);
        lock(&self.cost).waits += started.elapsed();
        if observation.is_none() {
            let mut execution = self.run(sandbox, self.job(cut), state.clone())?;
            if matches!(execution.exit, Exit::TimedOut(_)) {
                // The machine may have stalled.
                execution = self.run(sandbox, self.job(cut), state)?;
            }
            *observation = Some(self.observe(&execution));
            lock(&self.cost).states += 1;
        }
        Ok(observation.as_ref().and_then(|observation| observation.failure(cut.point.acknowledged)))
    }

    /// Runs the check again on a state that has failed. `None` if it passes this time, and from then on.
    pub(crate) fn repeat(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<Option<Witness>, Abort> {
        let state = cut.state();
        let slot = self.slot(&state, cut);
        let execution = self.run(sandbox, self.job(cut), state)?;
        let observation = self.observe(&execution);
        let failure = observation.failure(cut.point.acknowledged);
        *lock(&slot) = Some(observation);
        Ok(failure.map(|kind| Witness { cut: cut.clone(), kind, execution }))
    }

    /// The file operations of the check on the state after `cut`.
    pub(crate) fn record(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<Recording, Abort> {
        let execution = self.run(sandbox, Job { is_recorded: true, ..self.job(cut) }, cut.state())?;
        Ok(execution.recording.expect("the job is recorded"))
    }

    pub(crate) fn cost(&self) -> Cost {
        *lock(&self.cost)
    }

    fn slot(&self, state: &Volume, cut: &PowerCut) -> Arc<Mutex<Option<Observation>>> {
        let acknowledged = self.settings.check_reads_acknowledged().then_some(cut.point.acknowledged);
        let id = StateId { hash: state.content_hash(), acknowledged };
        Arc::clone(lock(&self.observations).entry(id).or_default())
    }

    fn job(&self, cut: &PowerCut) -> Job<'_> {
        let acknowledged = self.acknowledgements.text(0..cut.point.acknowledged);
        Job { command: &self.settings.check, acknowledged, timeout: self.timeout, is_recorded: false }
    }

    fn run(&self, sandbox: &mut Sandbox<'_>, job: Job<'_>, state: Volume) -> Result<Execution, Abort> {
        let execution = sandbox.run(job, state)?;
        let mut cost = lock(&self.cost);
        cost.runs += 1;
        cost.commands += execution.took;
        Ok(execution)
    }

    fn validity(&self, output: &[u8]) -> Validity {
        if let Some(known) = lock(&self.validities).get(output) {
            return known.clone();
        }
        let validity = self.acknowledgements.validity(output);
        let mut validities = lock(&self.validities);
        if OUTPUT_CACHE_BYTES < validities.keys().map(Vec::len).sum() {
            validities.clear();
        }
        validities.insert(output.to_vec(), validity.clone());
        validity
    }

    fn observe(&self, execution: &Execution) -> Observation {
        match execution.exit {
            Exit::Status(status) if status.success() => {
                Observation::Printed(self.validity(&execution.stdout))
            }
            Exit::Status(_) => Observation::Failed(FailureKind::CheckFailed),
            Exit::TimedOut(_) | Exit::TooMuchOutput => Observation::Failed(FailureKind::CheckHung),
        }
    }
}

impl Observation {
    fn failure(&self, acknowledged: usize) -> Option<FailureKind> {
        match self {
            Self::Failed(kind) => Some(*kind),
            Self::Printed(validity) => validity.failure(acknowledged),
        }
    }
}

/// Locks a value that no panic can leave half changed.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
