//! The run of one seed.

use contract::Recording;
use trials::config::template::CaseTemplate;
use trials::runner::progress::NoProgress;
use trials::runner::sim::{SimRun, SimRunOptions};

/// Names the only seed that is run, to repeat a failure.
pub(crate) const SEED: &str = "TRIBUNAL_SEED";

pub(crate) fn simulate(template: &CaseTemplate, seed: u64) -> SimRun {
    let options = SimRunOptions::recording(Recording::Nothing);
    let run = template.run(seed, &options, &mut NoProgress);
    run.expect("the first case was drawn, and the others differ only by their seed").trial
}
