//! The run of one seed.

use contract::Recording;
use trials::progress::NoProgress;
use trials::template::CaseTemplate;
use trials::trial::{Trial, TrialOptions};

/// Names the only seed that is run, to repeat a failure.
pub(crate) const SEED: &str = "TRIBUNAL_SEED";

pub(crate) fn simulate(template: &CaseTemplate, seed: u64) -> Trial {
    let options = TrialOptions::recording(Recording::Nothing);
    let run = template.run(seed, &options, &mut NoProgress);
    run.expect("the first case was drawn, and the others differ only by their seed").trial
}
