//! Works on the shard of a series. Workers make its runs as those of any cell. Only a single run, and real runs that take turns, are
//! made by this process, so that each shows its progress and prints its verdict.

use std::io;

use contract::Recording;
use engine::Case;
use engine::runner::progress::NoProgress;
use engine::runner::sim::SimRunOptions;
use processes::interrupt;
use processes::progress::ProgressLine;
use processes::runner::ExploredRun;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shard;
use record::results::Cause;
use record::store::RunDirectory;

use super::Work;
use super::failures::extra_run;
use crate::buckets;
use crate::event::{Event, Reporter};
use crate::plan::Plan;
use crate::pool::{End, processors};
use crate::seed::{self, REDRAWN_MAX, SeedRun};
use crate::series::{Series, SeriesRuns};
use crate::unreached::UnreachedCode;

/// Makes the runs of `series`, which has this `plan`.
pub(crate) fn execute(
    series: &Series,
    plan: &Plan,
    reporter: &mut dyn Reporter,
) -> io::Result<(Shard, SeriesRuns)> {
    let mut work =
        Work { series: Some(SeriesRuns::default()), ..Work::new(plan, 0, Shard::new(1), reporter) };
    let execution = series.template.test.execution();
    let takes_turns = !execution.is_deterministic() && series.jobs.unwrap_or(1) == 1;
    let has_workers = 1 < series.count && !takes_turns;
    let end = if has_workers {
        work.run_with_workers(series)?
    } else if execution.has_processes() {
        work.run_in_turns(series)?
    } else {
        work.simulate_once(series)?
    };
    work.shard.finished = end == End::Done;
    work.write()?;
    let mut runs = work.series.unwrap_or_default();
    runs.finish(&work.shard);
    if has_workers && let Some(run) = runs.latest() {
        series.store.make_latest(&RunDirectory::open(run).name())?;
    }
    Ok((work.shard, runs))
}

impl Work<'_> {
    /// Whether it is a series that counts no further run: one was invalid and it has to fail fast, or its system does not start.
    pub(super) fn has_series_ended(&self) -> bool {
        if self.series.is_none() {
            return false;
        }
        let counts = &self.shard.cells[0];
        (self.plan.goals.fail_fast.is_some() && 0 < counts.invalid) || counts.never_starts()
    }

    /// Counts the next run of a `cell`, which a worker has made. A series reports its new failures, and keeps those of its last seed.
    pub(super) fn count_and_report(&mut self, cell: usize, outcome: &Outcome) -> io::Result<()> {
        self.count(cell, outcome);
        let Some(series) = &mut self.series else { return Ok(()) };
        if self.plan.goals.cells[cell].runs == Some(series.seeds) {
            outcome.records().for_each(|run| series.keep(outcome.seed, run));
        }
        series.report(outcome, self.reporter)
    }

    /// Counts it as a failure of the harness that the run with this `seed` could not be written.
    pub(super) fn lose_run(&mut self, seed: u64, reason: &str) -> io::Result<()> {
        let sentence = format!("the run with seed {seed} was not kept: {reason}");
        self.reporter.report(Event::Problem(&sentence))?;
        if let Some(run) = extra_run(0, Outcome::failed(&self.plan.goals.cells[0].system, seed, sentence)) {
            buckets::add(&mut self.shard.buckets, run, self.plan);
        }
        Ok(())
    }

    fn run_with_workers(&mut self, series: &Series) -> io::Result<End> {
        let Series { template, store, .. } = series;
        trials::check(&[template.case(self.plan.first_seed, 0)?], series.options)?;
        let execution = template.test.execution();
        let entered = execution.has_snapshots().then(UnreachedCode::directory).transpose()?;
        let setup = self.setup(store.root().to_owned(), entered.as_ref());
        let workers = series.jobs.unwrap_or_else(processors);
        let end = self.run_cells_and_failures(workers, &setup, &*interrupt::flag()?)?;
        if let Some(entered) = &entered {
            let unreached = UnreachedCode::read(entered.path())?;
            // A failure matters more, and may have cut the series short.
            if self.new_failures() == 0 {
                self.shard.unreached = unreached.lines();
            }
            self.runs_of_series().unreached = Some(unreached);
        }
        if end == End::Done && !execution.has_processes() && self.shard.runs() == series.count {
            self.keep_last_simulation(series)?;
        }
        Ok(end)
    }

    /// Workers keep the last run of processes, but record nothing of a built-in system.
    fn keep_last_simulation(&mut self, series: &Series) -> io::Result<()> {
        let seed = self.plan.seed(0, series.count - 1);
        if self.runs_of_series().keeps_seed(seed) {
            return Ok(());
        }
        let run = series.template.run(seed, &SimRunOptions::recording(Recording::Events), &mut NoProgress)?;
        match run.trial.keep(&series.store) {
            Ok(directory) => self.runs_of_series().keep(seed, directory.path()),
            Err(error) => self.lose_run(seed, &error.to_string())?,
        }
        Ok(())
    }

    /// Every run is kept.
    fn run_in_turns(&mut self, series: &Series) -> io::Result<End> {
        let Series { template, store, options, .. } = series;
        let cases = (0..series.count).map(|index| template.case(self.plan.seed(0, index), 0));
        let cases: Vec<Case> = cases.collect::<Result<_, _>>()?;
        trials::check(&cases, *options)?;
        // Whoever asks for one seed wants to see the run of that seed.
        let redrawn_max = if series.count == 1 { 0 } else { REDRAWN_MAX };
        for seed in cases.iter().map(|case| case.test.seed) {
            if interrupt::came_during_a_real_run() {
                return Ok(End::Interrupted);
            }
            let execute = |case: &Case| trials::run(case, store, *options).map(Into::into);
            let outcome = match seed::run(template, seed, redrawn_max, execute) {
                Ok(SeedRun { case, explored, outcome }) => {
                    let ExploredRun { results, directory } =
                        explored.trunk.expect("a run without branches has a trunk");
                    directory.iter().for_each(|run| self.runs_of_series().keep(results.seed, run.path()));
                    self.reporter.report(Event::Ran {
                        test: &case.test,
                        results: &results,
                        directory: directory.as_ref(),
                    })?;
                    outcome
                }
                Err(error) => {
                    self.reporter.report(Event::Problem(&error.to_string()))?;
                    Outcome::failed(template.test.system.name(), seed, error.to_string())
                }
            };
            self.count(0, &outcome);
            if outcome.cause() == Some(Cause::Interrupted) {
                return Ok(End::Interrupted);
            }
            if self.has_series_ended() {
                break;
            }
        }
        Ok(End::Done)
    }

    /// A directory that cannot be written does not hide the verdict. An interrupted run has no directory: its seed gives it again.
    fn simulate_once(&mut self, series: &Series) -> io::Result<End> {
        let options = SimRunOptions { recording: Recording::Events, interrupted: interrupt::flag()? };
        let time_limit = series.template.test.time_limit;
        let mut progress = ProgressLine::new(series.options.progress.on_terminals(), time_limit);
        let run = series.template.run(self.plan.first_seed, &options, &mut progress)?.trial;
        drop(progress);
        let test = &run.judgement.case.test;
        let results = &run.judgement.results;
        let kept = (results.cause != Some(Cause::Interrupted)).then(|| run.keep(&series.store));
        let directory = kept.iter().flatten().next();
        let mut outcome = Outcome::of(results, None);
        outcome
            .failures_mut()
            .for_each(|failure| failure.record = directory.map(|run| run.path().to_owned()));
        self.count(0, &outcome);
        self.reporter.report(Event::Ran { test, results, directory })?;
        if let Some(Err(error)) = &kept {
            self.lose_run(test.seed, &error.to_string())?;
        }
        Ok(End::Done)
    }

    fn runs_of_series(&mut self) -> &mut SeriesRuns {
        self.series.as_mut().expect("it works on a series")
    }
}
