//! The template from which the cases of a series are made, one for each seed.

use std::io;

use nemesis_policy::profile::ProfileError;
use nemesis_policy::schedule::DrawError;
use nemesis_policy::{Profile, RunChoices, Schedule, Selection, StatedChoices};
use record::results::Cause;

use crate::config::case::Case;
use crate::config::swarm::{Randomized, draw};
use crate::config::test::Test;
use crate::runner::progress::Progress;
use crate::runner::sim::{SimRun, SimRunOptions};

/// How many times a seed draws new settings because the previous ones gave vacuous runs.
const REDRAWN_MAX: u32 = 4;

/// A template for cases.
#[derive(Debug)]
pub struct CaseTemplate {
    /// The settings that all cases share, except for those that are drawn.
    pub test: Test,
    pub nemeses: Selection,
    /// The seed decides the others.
    pub choices: StatedChoices,
    /// The settings that each seed draws. `None`: only the faults.
    pub free: Option<Randomized>,
    /// The faults of all cases. `None`: each seed draws its own.
    pub schedule: Option<Schedule>,
}

/// A simulated run of a series.
#[derive(Debug)]
pub struct SeedRun {
    pub trial: SimRun,
    /// Number of settings drawn before these, whose runs were vacuous.
    pub redrawn: u32,
}

/// Why no case can be made.
#[derive(Debug, thiserror::Error)]
pub enum TemplateError {
    #[error(transparent)]
    Profile(#[from] ProfileError),
    #[error(transparent)]
    Draw(#[from] DrawError),
}

impl CaseTemplate {
    /// The case of `seed`, after `redrawn` other settings of that seed.
    pub fn case(&self, seed: u64, redrawn: u32) -> Result<Case, TemplateError> {
        let test = Test { seed, ..self.test.clone() };
        let (mut test, nemeses) = match self.free {
            Some(randomized) => draw(&test, randomized, &self.nemeses, redrawn),
            None => (test, self.nemeses.clone()),
        };
        test.choices = RunChoices::of_seed(seed, &test.nemesis).with(self.choices, seed);
        test.draw_open_options();
        let schedule = self.schedule.clone().map_or_else(|| draw_schedule(&test, nemeses), Ok)?;
        Ok(Case { test, schedule })
    }

    /// Runs the case of `seed` in a simulation. If nothing succeeded under the faults, the run shows nothing and the seed draws other
    /// settings.
    pub fn run(
        &self,
        seed: u64,
        options: &SimRunOptions,
        progress: &mut dyn Progress,
    ) -> Result<SeedRun, TemplateError> {
        let mut redrawn = 0;
        loop {
            let case = self.case(seed, redrawn)?;
            let run = SimRun::run(&case, options, progress);
            let vacuous = run.judgement.results.cause == Some(Cause::Vacuous);
            if !vacuous || self.free.is_none() || redrawn == REDRAWN_MAX {
                return Ok(SeedRun { trial: run, redrawn });
            }
            redrawn += 1;
        }
    }
}

fn draw_schedule(test: &Test, nemeses: Selection) -> Result<Schedule, TemplateError> {
    let detector = test.conditions.unwrap_or_default().timeout(test.system.detector());
    let execution = test.execution();
    let interval = if execution.has_processes() && test.nemesis_interval.is_zero() {
        Profile::INTERVAL_DEFAULT
    } else {
        test.nemesis_interval
    };
    let profile = Profile::new(nemeses, interval, test.time_limit, detector, execution.visibility())?;
    if execution.has_processes()
        && let Some(reactive) = Schedule::reactive(profile.nemeses(), &test.roster())?
    {
        return Ok(reactive);
    }
    Ok(Schedule::draw(&profile, test.seed, &test.roster())?)
}

impl From<TemplateError> for io::Error {
    fn from(error: TemplateError) -> Self {
        Self::other(error)
    }
}
