//! The runs of `tribunal run`: a campaign of one cell, with consecutive seeds.
//!
//! Its plan and its shard stay in memory, and its runs go directly into the store. It diagnoses nothing, tolerates no unknown run, and
//! names every failing seed, because scripts rely on that.

mod runs;

use std::collections::BTreeMap;
use std::io;

use engine::config::template::CaseTemplate;
use record::store::layout::{self, SERIES_PAGE};
use record::store::{RunDirectory, Store, files};
use trials::{RunOptions, Settings};

pub(crate) use self::runs::SeriesRuns;
use crate::event::{Event, Reporter};
use crate::plan::{Cell, Goals, Plan};
use crate::{Summary, format, work};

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
    pub fn run(&self, reporter: &mut dyn Reporter) -> io::Result<Summary> {
        let plan = self.plan();
        let (shard, runs) = work::series::execute(self, &plan, reporter)?;
        let mut summary = Summary::of_series(plan, shard, runs);
        summary.left_out.clone_from(&self.template.test.left_out);
        if 1 < self.count
            && let Err(error) = write_files(&summary)
        {
            reporter.report(Event::Problem(&format!("the page of the series was not written: {error}")))?;
        }
        Ok(summary)
    }

    fn plan(&self) -> Plan {
        let test = &self.template.test;
        let system = test.system.name().to_owned();
        let settings = Settings { seed: None, ..self.settings.clone() };
        let cell = Cell::new(system.clone(), test.workload_name(), 1.0, Some(self.count), settings);
        let goals = Goals {
            cells: vec![cell],
            fail_fast: self.settings.fail_fast.then_some(1),
            real_runs: Some(self.jobs.unwrap_or(1)),
            is_series: true,
            ..Goals::default()
        };
        let commits = BTreeMap::from_iter(test.system_commit.clone().map(|commit| (system, commit)));
        Plan { first_seed: test.seed, commits, ..Plan::of_goals(goals) }
    }
}

/// A series has no directory of its own, so its page, its counts and its unreached code are in that of its latest run.
fn write_files(summary: &Summary) -> io::Result<()> {
    let Some(runs) = &summary.series else { return Ok(()) };
    let Some(run) = runs.latest() else { return Ok(()) };
    runs.unreached.iter().try_for_each(|unreached| unreached.write(run))?;
    files::write(&run.join(SERIES_PAGE), format::page(summary, run))?;
    summary.total.cells[0].write_series(&RunDirectory::open(run))?;
    layout::list(run)
}
