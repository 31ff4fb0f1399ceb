//! Runs the check on the state after a power loss, at most once for each distinct state, and judges the result.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use disks::{Recording, Volume};
use record::crash_test::FailureKind;

use crate::Settings;
use crate::acknowledgements::{NextCommit, Validity};
use crate::baseline::Baseline;
use crate::error::Abort;
use crate::point::PowerCut;
use crate::printed::Printed;
use crate::sandbox::{Execution, Exit, Job, Sandbox};

/// The most memory for outputs that have been judged.
const OUTPUT_CACHE_BYTES: usize = 64 << 20;

/// [`Timeout::Short`] is this many times as long as the slowest check that has ended, and at least [`SHORT_TIMEOUT_MIN`].
const SHORT_TIMEOUT_FACTOR: u32 = 3;
const SHORT_TIMEOUT_MIN: Duration = Duration::from_millis(250);

/// The check command, and what it has shown so far. All threads share it.
#[derive(Debug)]
pub(crate) struct Checker<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) baseline: &'a Baseline,
    pub(crate) printed: &'a Printed,
    /// A thread holds the lock of a state while it checks it.
    observations: Mutex<BTreeMap<StateId, Arc<Mutex<Option<Observation>>>>>,
    outputs: Mutex<OutputCache>,
    cost: Mutex<Cost>,
}

/// How long a check may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timeout {
    Full,
    /// For states that are likely to hang. Exceeding it proves nothing.
    Short,
}

/// The result of the check for one power loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    Failed(FailureKind),
    /// It exceeded [`Timeout::Short`].
    Abandoned,
}

/// What the checks have cost.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cost {
    /// Number of distinct states that were judged.
    pub(crate) states: u64,
    /// Number of times the check ran. A failure is checked again.
    pub(crate) runs: u64,
    /// Number of those that were abandoned.
    pub(crate) abandoned: u64,
    /// The time of the check command itself.
    pub(crate) commands: Duration,
    /// The part of it that ended in a timeout.
    pub(crate) timeouts: Duration,
    /// The time that threads have waited for the check of another thread.
    pub(crate) waits: Duration,
    /// The longest check that ended by itself.
    slowest: Duration,
}

/// A power loss, and a run of the check that shows its failure.
#[derive(Debug)]
pub(crate) struct Counterexample {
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
    Printed(Arc<Validity>),
    Abandoned,
}

/// Many states have the same output, which may be long.
#[derive(Debug, Default)]
struct OutputCache {
    /// By the length of the output first, because outputs have long common prefixes.
    validities: BTreeMap<usize, BTreeMap<Vec<u8>, Arc<Validity>>>,
    bytes: usize,
}

impl<'a> Checker<'a> {
    pub(crate) fn new(settings: &'a Settings, baseline: &'a Baseline, printed: &'a Printed) -> Self {
        Self {
            settings,
            baseline,
            printed,
            observations: Mutex::default(),
            outputs: Mutex::default(),
            cost: Mutex::new(Cost { slowest: baseline.took, ..Cost::default() }),
        }
    }

    /// Whether the state after `cut` keeps the promise.
    pub(crate) fn judge(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
        timeout: Timeout,
    ) -> Result<Outcome, Abort> {
        let observation = self.observe(sandbox, cut, timeout)?;
        self.outcome(sandbox, cut, &observation, timeout)
    }

    /// Runs the check again on a state that has failed. `None` if it passes this time, and from then on.
    pub(crate) fn repeat(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
    ) -> Result<Option<Counterexample>, Abort> {
        let state = cut.state();
        let slot = self.slot(&state, cut);
        let execution = self.run(sandbox, self.job(cut, Timeout::Full), state)?;
        let observation = self.observation(&execution);
        *lock(&slot) = Some(observation.clone());
        Ok(match self.outcome(sandbox, cut, &observation, Timeout::Full)? {
            Outcome::Failed(kind) => Some(Counterexample { cut: cut.clone(), kind, execution }),
            Outcome::Passed | Outcome::Abandoned => None,
        })
    }

    /// The file operations of the check on the state after `cut`.
    pub(crate) fn record(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<Recording, Abort> {
        let execution =
            self.run(sandbox, Job { is_recorded: true, ..self.job(cut, Timeout::Full) }, cut.state())?;
        Ok(execution.recording.expect("the job is recorded"))
    }

    pub(crate) fn cost(&self) -> Cost {
        *lock(&self.cost)
    }

    fn observe(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
        timeout: Timeout,
    ) -> Result<Observation, Abort> {
        let state = cut.state();
        let slot = self.slot(&state, cut);
        let started = Instant::now();
        let mut known = lock(&slot);
        lock(&self.cost).waits += started.elapsed();
        match &*known {
            Some(Observation::Abandoned) if timeout == Timeout::Full => {}
            Some(observation) => return Ok(observation.clone()),
            None => {}
        }
        let execution = self.run(sandbox, self.job(cut, timeout), state)?;
        let observation = match execution.exit {
            Exit::TimedOut(limit) if limit < self.baseline.timeout => {
                lock(&self.cost).abandoned += 1;
                Observation::Abandoned
            }
            Exit::Status(_) | Exit::TimedOut(_) | Exit::TooMuchOutput => {
                lock(&self.cost).states += 1;
                self.observation(&execution)
            }
        };
        Ok(known.insert(observation).clone())
    }

    fn outcome(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
        observation: &Observation,
        timeout: Timeout,
    ) -> Result<Outcome, Abort> {
        let validity = match observation {
            Observation::Failed(kind) => return Ok(Outcome::Failed(*kind)),
            Observation::Abandoned => return Ok(Outcome::Abandoned),
            Observation::Printed(validity) => validity,
        };
        let count = cut.point.acknowledged;
        let next = match validity.failure(count, NextCommit::NotBegun) {
            Some(_) => self.next_commit(sandbox, cut, timeout)?,
            None => return Ok(Outcome::Passed),
        };
        Ok(validity.failure(count, next).map_or(Outcome::Passed, Outcome::Failed))
    }

    /// The next commit has not begun if no file operation has followed the last line, and the files show no later value even without a
    /// loss. A state that shows the next value is then stale, not early.
    fn next_commit(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
        timeout: Timeout,
    ) -> Result<NextCommit, Abort> {
        if !cut.point.follows_line {
            return Ok(NextCommit::MayHaveBegun);
        }
        Ok(match self.observe(sandbox, &cut.without_loss(), timeout)? {
            Observation::Printed(validity)
                if validity.failure(cut.point.acknowledged, NextCommit::NotBegun).is_none() =>
            {
                NextCommit::NotBegun
            }
            Observation::Printed(_) | Observation::Failed(_) | Observation::Abandoned => {
                NextCommit::MayHaveBegun
            }
        })
    }

    fn slot(&self, state: &Volume, cut: &PowerCut) -> Arc<Mutex<Option<Observation>>> {
        let acknowledged = self.settings.check_reads_acknowledged().then_some(cut.point.acknowledged);
        let id = StateId { hash: state.content_hash(), acknowledged };
        Arc::clone(lock(&self.observations).entry(id).or_default())
    }

    fn job(&self, cut: &PowerCut, timeout: Timeout) -> Job<'_> {
        let timeout = match timeout {
            Timeout::Full => self.baseline.timeout,
            Timeout::Short => {
                (SHORT_TIMEOUT_FACTOR * self.cost().slowest).max(SHORT_TIMEOUT_MIN).min(self.baseline.timeout)
            }
        };
        let acknowledged = self.printed.text(0..cut.point.acknowledged);
        Job { command: &self.settings.check, acknowledged, timeout, is_recorded: false }
    }

    fn run(&self, sandbox: &mut Sandbox<'_>, job: Job<'_>, state: Volume) -> Result<Execution, Abort> {
        let execution = sandbox.run(job, state)?;
        let mut cost = lock(&self.cost);
        cost.runs += 1;
        cost.commands += execution.took;
        if execution.exit.has_ended() {
            cost.slowest = cost.slowest.max(execution.took);
        } else {
            cost.timeouts += execution.took;
        }
        Ok(execution)
    }

    fn observation(&self, execution: &Execution) -> Observation {
        match execution.exit {
            Exit::Status(status) if status.success() => {
                Observation::Printed(self.validity(&execution.stdout))
            }
            Exit::Status(_) => Observation::Failed(FailureKind::CheckFailed),
            Exit::TimedOut(_) | Exit::TooMuchOutput => Observation::Failed(FailureKind::CheckHung),
        }
    }

    fn validity(&self, output: &[u8]) -> Arc<Validity> {
        if let Some(known) = lock(&self.outputs).get(output) {
            return known;
        }
        let validity = Arc::new(self.baseline.acknowledgements.validity(output));
        lock(&self.outputs).insert(output, Arc::clone(&validity));
        validity
    }
}

impl OutputCache {
    fn get(&self, output: &[u8]) -> Option<Arc<Validity>> {
        self.validities.get(&output.len())?.get(output).cloned()
    }

    fn insert(&mut self, output: &[u8], validity: Arc<Validity>) {
        if OUTPUT_CACHE_BYTES < self.bytes {
            *self = Self::default();
        }
        self.bytes += output.len();
        self.validities.entry(output.len()).or_default().insert(output.to_vec(), validity);
    }
}

/// Locks a value that no panic can leave half changed.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
