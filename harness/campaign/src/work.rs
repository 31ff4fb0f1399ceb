//! Works on a shard: first the regressions, the canaries and the open findings, then the cells, and finally the failing runs are stored
//! and diagnosed. A search does that as soon as it finds them.
//!
//! Results are written every few seconds, in the order of the runs. So a shard can be continued after its process was killed.

mod capacity;
mod cells;
mod checks;
mod failures;
mod open_findings;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use engine::config::test::WorldKind::{self, Real, Sim};
use processes::host::machine_time;
use processes::interrupt;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Group, Shard};
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};

use self::cells::Cells;
use self::checks::Checks;
use self::failures::{Failures, LastFailures};
use self::open_findings::OpenFindings;
use crate::buckets;
use crate::directory::{CampaignDirectory, Lock};
use crate::event::{Event, Reporter};
use crate::job::Setup;
use crate::plan::Plan;
use crate::pool::{self, End};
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
struct Work<'a> {
    directory: &'a CampaignDirectory,
    plan: &'a Plan,
    number: u64,
    lock: Lock,
    shard: Shard,
    /// Directories of runs that are deleted unless the shard's file still names them.
    unneeded: Vec<PathBuf>,
    failures: Failures,
    /// The time of the machine's clock at which nothing would have been done yet.
    began: Duration,
    /// The CPU time of all jobs so far.
    cpu_s: f64,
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
    let began = machine_time().saturating_sub(Duration::from_secs_f64(shard.seconds));
    let mut work = Work {
        directory,
        plan,
        number,
        lock,
        cpu_s: shard.cpu_s(),
        shard,
        unneeded: Vec::new(),
        failures: Failures::default(),
        began,
        written: Duration::ZERO,
        renewed: Duration::ZERO,
        reporter,
    };
    work.shard.finished = work.all_phases(workers, &interrupted)?;
    work.write()?;
    Store::at(directory.runs(number)).repair_latest()?;
    Ok(work.shard.finished)
}

impl Work<'_> {
    /// Whether all phases came to their end.
    fn all_phases(&mut self, workers: usize, interrupted: &AtomicBool) -> io::Result<bool> {
        let cells = self.plan.goals.cells.iter().map(|cell| cell.settings.clone()).collect();
        let known = self.plan.goals.known_failures();
        // What the runs of another process have entered is not known here.
        let has_all_runs = self.plan.shards == 1 && self.shard.runs() == 0;
        let entered =
            (self.plan.goals.has_search() && has_all_runs).then(UnreachedCode::directory).transpose()?;
        let coverage = entered.as_ref().map(|directory| directory.path().to_owned());
        let setup = &Setup {
            cells,
            origins: self.directory.origins(self.plan)?,
            known,
            store: self.directory.runs(self.number),
            coverage,
        };
        let is_serial = workers == 1 && self.plan.goals.has_search();
        let real = self.plan.goals.real_runs.unwrap_or(if is_serial {
            1
        } else {
            workers * REAL_RUNS_PER_PROCESSOR
        });
        let is_done = self.run_checks(workers, setup, interrupted)? == End::Done
            && pool::run(workers, setup, interrupted, &mut OpenFindings::new(workers, self))? == End::Done
            && self.run_cells(Sim, workers, setup, interrupted)? == End::Done
            && self.run_cells(Real, real, setup, interrupted)? == End::Done
            && pool::run(workers, setup, interrupted, &mut LastFailures::new(workers, self))? == End::Done;
        if let Some(entered) = &entered
            && is_done
            && self.new_failures() == 0
        {
            self.note_unreached_code(entered.path())?;
        }
        Ok(is_done)
    }

    /// Real runs do not note what they enter, so nothing is known after one.
    fn note_unreached_code(&mut self, entered: &Path) -> io::Result<()> {
        let mut cells = self.plan.goals.cells.iter().zip(&self.shard.cells);
        if cells.any(|(cell, counts)| cell.settings.world == Real && 0 < counts.runs) {
            return Ok(());
        }
        let unreached = UnreachedCode::read(entered)?;
        self.shard.unreached = unreached.lines();
        unreached.write(self.directory.path())
    }

    /// The rates of the regressions decide how long they take, so the budget of the cells begins after them.
    fn run_checks(&mut self, workers: usize, setup: &Setup, interrupted: &AtomicBool) -> io::Result<End> {
        let began = machine_time();
        let end = pool::run(workers, setup, interrupted, &mut Checks::new(self))?;
        if !self.plan.regressions.is_empty() && !self.plan.goals.cells.is_empty() {
            self.began += machine_time().saturating_sub(began);
        }
        Ok(end)
    }

    fn run_cells(
        &mut self,
        world: WorldKind,
        workers: usize,
        setup: &Setup,
        interrupted: &AtomicBool,
    ) -> io::Result<End> {
        let mut cells = Cells::new(world, workers, self);
        let end = pool::run(workers, setup, interrupted, &mut cells)?;
        if end == End::Done {
            cells.count_waiting();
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
        let budget = self.plan.goals.budget?;
        let time = (self.limit(1.0).saturating_sub(self.spent()) * 3 / 4).min(budget / 3);
        let cells = self.shard.cells.iter();
        let trials: u64 = cells.clone().map(|counts| counts.runs + counts.branches).sum();
        let trial_s = cells.map(|counts| counts.cpu_s).sum::<f64>() / trials.max(1) as f64;
        (SHRINK_TIME_MIN <= time && 3.0 * trial_s <= time.as_secs_f64()).then_some(time)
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
    }

    fn write(&mut self) -> io::Result<()> {
        self.shard.seconds = self.spent().as_secs_f64();
        self.shard.other_work.cpu_s = (self.cpu_s - self.shard.sum().cpu_s).max(0.0);
        self.directory.write_shard(self.plan, self.number, &self.shard)?;
        let needed = BTreeSet::from_iter(self.shard.groups().flat_map(Group::records));
        for directory in self.unneeded.drain(..).filter(|run| !needed.contains(run)) {
            remove_run(&RunDirectory::open(directory));
        }
        self.written = machine_time();
        Ok(())
    }

    fn tick(&mut self) -> io::Result<()> {
        self.shard.seconds = self.spent().as_secs_f64();
        if self.shard.runs() != 0 && self.written + SAVE_INTERVAL <= machine_time() {
            self.write()?;
        }
        if self.renewed + SAVE_INTERVAL <= machine_time() {
            self.lock.renew()?;
            self.renewed = machine_time();
        }
        self.reporter.report(Event::Worked { plan: self.plan, shard: &self.shard })
    }
}
