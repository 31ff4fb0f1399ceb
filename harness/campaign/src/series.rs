//! The runs of `tribunal run`: one cell, one seed after another.
//!
//! A series uses the same workers as a campaign. Its seeds are consecutive and it names every failing one, because scripts rely on both.
//! By default its real runs go one at a time, and each prints its verdict.

mod sweep;

use std::io;

use contract::Recording;
use engine::Case;
use engine::config::template::CaseTemplate;
use engine::runner::sim::SimRunOptions;
use processes::interrupt;
use processes::progress::ProgressLine;
use processes::runner::ExploredRun;
use record::aggregate::outcome::Outcome;
use record::results::Cause;
use record::store::Store;
use trials::{RunOptions, Settings};

use crate::event::{Event, Reporter};
use crate::pool::processors;
use crate::seed::{self, REDRAWN_MAX, SeedRun};
pub use crate::totals::Totals;

/// Runs that differ in their seed only. The first has the seed of the template.
#[derive(Debug)]
pub struct Series {
    pub template: CaseTemplate,
    /// The settings from which workers make the same template.
    pub settings: Settings,
    pub count: u64,
    /// Number of runs at a time. By default, one real run, or one simulated run for each CPU.
    pub jobs: Option<usize>,
    pub store: Store,
    pub options: RunOptions,
}

impl Series {
    /// Executes all runs, unless the user interrupts them.
    pub fn run(&self, reporter: &mut dyn Reporter) -> io::Result<Totals> {
        let mut totals = Totals::new(self.template.test.seed, self.count);
        let execution = self.template.test.execution();
        let is_real = !execution.is_deterministic();
        let jobs = self.jobs.unwrap_or_else(|| if is_real { 1 } else { processors() });
        if 1 < self.count && !(is_real && jobs == 1) {
            trials::check(&[self.template.case(totals.seed(0), 0)?], self.options)?;
            sweep::run(self, jobs, &mut totals, reporter)?;
        } else if execution.has_processes() {
            self.one_by_one(&mut totals, reporter)?;
        } else {
            self.single(&mut totals, reporter)?;
        }
        if 1 < self.count
            && let Err(error) = totals.write(&self.template.test)
        {
            reporter.report(Event::Problem(&format!("the page of the series was not written: {error}")))?;
        }
        Ok(totals)
    }

    /// Runs of processes take turns, and each is kept.
    fn one_by_one(&self, totals: &mut Totals, reporter: &mut dyn Reporter) -> io::Result<()> {
        let cases = (0..self.count).map(|number| self.template.case(totals.seed(number), 0));
        let cases: Vec<Case> = cases.collect::<Result<_, _>>()?;
        trials::check(&cases, self.options)?;
        // Whoever asks for one seed wants to see the run of that seed.
        let redrawn_max = if self.count == 1 { 0 } else { REDRAWN_MAX };
        for case in &cases {
            if interrupt::came_during_a_real_run() {
                totals.interrupt();
                break;
            }
            let execute = |case: &Case| trials::run(case, &self.store, self.options).map(Into::into);
            match seed::run(&self.template, case.test.seed, redrawn_max, execute) {
                Ok(SeedRun { case, explored, outcome }) => {
                    let ExploredRun { results, directory } =
                        explored.trunk.expect("a run without branches has a trunk");
                    reporter.report(Event::Ran {
                        test: &case.test,
                        results: &results,
                        directory: directory.as_ref(),
                    })?;
                    totals.add(&outcome);
                    directory
                        .iter()
                        .for_each(|directory| totals.keep(results.seed, directory.path().to_owned()));
                    if results.cause == Some(Cause::Interrupted) {
                        totals.interrupt();
                        break;
                    }
                }
                Err(error) => {
                    totals.add_failed(error.to_string());
                    reporter.report(Event::Problem(&error.to_string()))?;
                }
            }
            if totals.ends_by(&case.test.fail_fast) {
                break;
            }
        }
        Ok(())
    }

    /// A directory that cannot be written does not hide the verdict. An interrupted run has no directory: its seed gives it again.
    fn single(&self, totals: &mut Totals, reporter: &mut dyn Reporter) -> io::Result<()> {
        let options = SimRunOptions { recording: Recording::Events, interrupted: interrupt::flag()? };
        let progress =
            || ProgressLine::new(self.options.progress.on_terminals(), self.template.test.time_limit);
        let run = self.template.run(totals.seed(0), &options, &mut progress())?.trial;
        let test = &run.judgement.case.test;
        let results = &run.judgement.results;
        totals.add(&Outcome::of(results, None));
        let kept = (results.cause != Some(Cause::Interrupted)).then(|| run.keep(&self.store));
        reporter.report(Event::Ran { test, results, directory: kept.iter().flatten().next() })?;
        let Some(Err(error)) = kept else { return Ok(()) };
        reporter.report(Event::Problem(&totals.lose(test.seed, &error)))
    }
}
