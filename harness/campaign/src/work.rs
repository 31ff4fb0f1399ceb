//! Works on a shard: first the regressions, the canaries and the open findings, then the cells, and finally the failing runs are stored
//! and diagnosed. A search does that as soon as it finds them.
//!
//! Results are written every few seconds, in the order of the runs. So a shard can be continued after its process was killed.

mod capacity;
mod cells;
mod checks;
mod diagnosis_time;
mod failures;
mod open_findings;
mod provisional;
pub(crate) mod series;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use engine::config::test::WorldKind::{Real, Sim};
use processes::host::machine_time;
use processes::interrupt;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Counts, Group, Shard};
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};
use tempfile::TempDir;
use trials::Registry;

use self::cells::Cells;
use self::checks::Checks;
use self::failures::{Failures, LastFailures};
use self::open_findings::OpenFindings;
use self::provisional::Provisional;
use crate::buckets;
use crate::directory::{CampaignDirectory, Lock};
use crate::event::{Event, Reporter};
use crate::job::Setup;
use crate::plan::Plan;
use crate::pool::{self, End};
use crate::series::SeriesRuns;
use crate::unreached::UnreachedCode;

/// Time between two writes of the shard's file.
const SAVE_INTERVAL: Duration = Duration::from_secs(2);

/// The most real runs at a time for each CPU. They mostly wait; how many the machine can sustain is measured.
const REAL_RUNS_PER_PROCESSOR: usize = 4;

/// Share of the budget that is kept for failures, once there are any.
const FOR_FAILURES: f64 = 0.1;

/// Share of the budget that a search keeps for ending its runs, and for its summary.
const FOR_THE_END: f64 = 0.02;

/// With less time than this, a search leaves a failure as it is.
const SHRINK_TIME_MIN: Duration = Duration::from_millis(500);

/// The work on a shard. All phases share it.
pub(crate) struct Work<'a> {
    plan: &'a Plan,
    number: u64,
    /// Where the shard is stored. That of a series is not.
    stored: Option<(&'a CampaignDirectory, Lock)>,
    series: Option<SeriesRuns>,
    pub(crate) shard: Shard,
    /// Directories of runs that are deleted unless the shard's file still names them.
    unneeded: Vec<PathBuf>,
    failures: Failures,
    /// `None` for a series, which has no findings.
    provisional: Option<Provisional<'a>>,
    /// The time of the machine's clock at which nothing would have been done yet.
    began: Duration,
    /// The CPU time of all jobs so far.
    pub(crate) cpu_s: f64,
    written: Duration,
    /// When the lock was renewed.
    renewed: Duration,
    reporter: &'a mut dyn Reporter,
}

/// Works on the shard with this `number` and this many worker processes until it is finished or interrupted, and returns whether it is
/// finished. Continues where an earlier process stopped.
pub fn execute(
    directory: &CampaignDirectory,
    plan: &Plan,
    number: u64,
    workers: usize,
    registry: &Registry,
    reporter: &mut dyn Reporter,
) -> io::Result<bool> {
    let interrupted = interrupt::flag()?;
    let lock = directory.lock(number)?;
    let mut stored = directory.shard(plan, number)?;
    if stored.take_if(|shard| shard.origin != plan.origin(number)).is_some() {
        reporter.report(Event::Problem(&format!(
            "the results in shard-{number} are of another plan or shard, and are replaced"
        )))?;
    }
    let shard = stored.unwrap_or_else(|| Shard::new(plan.goals.cells.len()));
    if shard.finished {
        return Ok(true);
    }
    let mut work = Work {
        stored: Some((directory, lock)),
        provisional: Some(Provisional::new(registry)),
        ..Work::new(plan, number, shard, reporter)
    };
    if work.shard.runs() == 0 {
        // The user sees a line of progress before the first cluster starts.
        work.tick()?;
    }
    work.shard.finished = work.all_phases(directory, workers, &interrupted)?;
    work.write()?;
    Store::at(directory.runs(number)).repair_latest()?;
    Ok(work.shard.finished)
}

impl<'a> Work<'a> {
    fn new(plan: &'a Plan, number: u64, shard: Shard, reporter: &'a mut dyn Reporter) -> Self {
        Self {
            plan,
            number,
            stored: None,
            series: None,
            began: machine_time().saturating_sub(Duration::from_secs_f64(shard.seconds)),
            cpu_s: shard.cpu_s(),
            shard,
            unneeded: Vec::new(),
            failures: Failures::default(),
            provisional: None,
            written: Duration::ZERO,
            renewed: Duration::ZERO,
            reporter,
        }
    }

    /// Whether all phases came to their end.
    fn all_phases(
        &mut self,
        directory: &CampaignDirectory,
        workers: usize,
        interrupted: &AtomicBool,
    ) -> io::Result<bool> {
        // What the runs of another process have entered is not known here.
        let has_all_runs = self.plan.shards == 1 && self.shard.runs() == 0;
        let entered =
            (self.plan.goals.has_search() && has_all_runs).then(UnreachedCode::directory).transpose()?;
        let origins = directory.origins(self.plan)?;
        let setup = &Setup { origins, ..self.setup(directory.runs(self.number), entered.as_ref()) };
        let is_done = self.run_checks(directory, workers, setup, interrupted)? == End::Done
            && pool::run(workers, setup, interrupted, &mut OpenFindings::new(workers, self))? == End::Done
            && self.run_cells_and_failures(workers, setup, interrupted)? == End::Done;
        if let Some(entered) = &entered
            && is_done
            && self.new_failures() == 0
        {
            self.note_unreached_code(entered.path(), directory)?;
        }
        Ok(is_done)
    }

    /// Workers keep their runs in `store`, and note in `entered` which functions those enter.
    fn setup(&self, store: PathBuf, entered: Option<&TempDir>) -> Setup {
        Setup {
            cells: self.plan.goals.cells.iter().map(|cell| cell.settings.clone()).collect(),
            origins: BTreeMap::new(),
            known: self.plan.goals.known_failures(),
            store,
            coverage: entered.map(|directory| directory.path().to_owned()),
        }
    }

    fn run_cells_and_failures(
        &mut self,
        workers: usize,
        setup: &Setup,
        interrupted: &AtomicBool,
    ) -> io::Result<End> {
        let is_serial = workers == 1 && self.plan.goals.has_search();
        let real_runs_max = if is_serial { 1 } else { workers * REAL_RUNS_PER_PROCESSOR };
        for (world, runs_max) in [(Sim, workers), (Real, self.plan.goals.real_runs.unwrap_or(real_runs_max))]
        {
            let mut cells = Cells::new(world, runs_max, self);
            let end = pool::run(runs_max, setup, interrupted, &mut cells)?;
            cells.count_waiting(end)?;
            if end == End::Interrupted {
                return Ok(end);
            }
        }
        pool::run(workers, setup, interrupted, &mut LastFailures::new(workers, self))
    }

    /// Real runs do not note what they enter, so nothing is known after one.
    fn note_unreached_code(&mut self, entered: &Path, directory: &CampaignDirectory) -> io::Result<()> {
        let mut cells = self.plan.goals.cells.iter().zip(&self.shard.cells);
        if cells.any(|(cell, counts)| cell.settings.world == Real && 0 < counts.runs) {
            return Ok(());
        }
        let unreached = UnreachedCode::read(entered)?;
        self.shard.unreached = unreached.lines();
        unreached.write(directory.path())
    }

    /// The rates of the regressions decide how long they take, so the budget of the cells begins after them.
    fn run_checks(
        &mut self,
        directory: &CampaignDirectory,
        workers: usize,
        setup: &Setup,
        interrupted: &AtomicBool,
    ) -> io::Result<End> {
        let began = machine_time();
        let end = pool::run(workers, setup, interrupted, &mut Checks::new(directory, self))?;
        if !self.plan.regressions.is_empty() && !self.plan.goals.cells.is_empty() {
            self.began += machine_time().saturating_sub(began);
        }
        Ok(end)
    }

    /// How long the shard has been worked on.
    fn spent(&self) -> Duration {
        machine_time().saturating_sub(self.began)
    }

    fn time_left(&self) -> Duration {
        self.plan.goals.budget.map_or(Duration::MAX, |budget| budget.saturating_sub(self.spent()))
    }

    /// The time that runs may take until this `share` of the budget is spent.
    fn limit(&self, share: f64) -> Duration {
        let Some(budget) = self.plan.goals.budget else { return Duration::MAX };
        let kept = match (self.plan.goals.has_search(), self.new_failures()) {
            (true, _) => FOR_THE_END,
            (false, 0) => 0.0,
            (false, _) => FOR_FAILURES,
        };
        budget.mul_f64(share * (1.0 - kept))
    }

    /// How long a search may diagnose a failure from now on. `None` if not even a few runs would fit.
    fn time_to_diagnose(&self) -> Option<Duration> {
        self.plan.goals.budget?;
        let time = self.limit(1.0).saturating_sub(self.spent()) * 3 / 4;
        self.is_worth_diagnosing(time).then_some(time)
    }

    /// Whether three runs fit into this `time`.
    fn is_worth_diagnosing(&self, time: Duration) -> bool {
        SHRINK_TIME_MIN.max(3 * self.trial_cost()) <= time
    }

    /// The mean CPU time of the runs and branches so far.
    fn trial_cost(&self) -> Duration {
        let Counts { runs, branches, cpu_s, .. } = self.shard.sum();
        Duration::from_secs_f64(cpu_s / (runs + branches).max(1) as f64)
    }

    /// Number of different failures that are not known.
    fn new_failures(&self) -> usize {
        let mut identities = BTreeSet::new();
        let mut without_anomalies = BTreeSet::new();
        for group in self.shard.invalid_groups().filter(|group| !group.failure.is_known) {
            let own = group.identities();
            if own.is_empty() {
                without_anomalies.insert(&group.failure.signature);
            }
            identities.extend(own);
        }
        identities.len() + without_anomalies.len()
    }

    /// Counts the next run of a `cell`.
    fn count(&mut self, cell: usize, outcome: &Outcome) {
        buckets::count_run(&mut self.shard, self.plan, cell, outcome);
        self.unneeded.extend(outcome.records().cloned());
        if let Some(series) = &mut self.series {
            series.add(outcome);
        }
    }

    fn write(&mut self) -> io::Result<()> {
        self.register_new_failures()?;
        self.shard.seconds = self.spent().as_secs_f64();
        self.shard.other_work.cpu_s = (self.cpu_s - self.shard.sum().cpu_s).max(0.0);
        if let Some((directory, _)) = &self.stored {
            directory.write_shard(self.plan, self.number, &self.shard)?;
        }
        let needed = BTreeSet::from_iter(self.shard.groups().flat_map(Group::records));
        for run in self.unneeded.drain(..).filter(|run| !needed.contains(run)) {
            if self.series.as_ref().is_none_or(|series| !series.keeps(&run)) {
                remove_run(&RunDirectory::open(run));
            }
        }
        self.written = machine_time();
        Ok(())
    }

    pub(crate) fn tick(&mut self) -> io::Result<()> {
        self.register_new_failures()?;
        self.shard.seconds = self.spent().as_secs_f64();
        if self.shard.runs() != 0 && self.written + SAVE_INTERVAL <= machine_time() {
            self.write()?;
        }
        if let Some((_, lock)) = &mut self.stored
            && self.renewed + SAVE_INTERVAL <= machine_time()
        {
            lock.renew()?;
            self.renewed = machine_time();
        }
        let diagnoses = &self.failures.progress();
        self.reporter.report(Event::Worked { plan: self.plan, shard: &self.shard, diagnoses })
    }
}
