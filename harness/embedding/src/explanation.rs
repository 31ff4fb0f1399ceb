//! Explains why a run failed, as a panic message.

use std::env;
use std::fmt::Write;
use std::path::PathBuf;

use contract::Recording;
use record::aggregate::failure::Failure;
use record::store::Store;
use trials::Case;
use trials::config::template::CaseTemplate;
use trials::runner::progress::NoProgress;
use trials::runner::sim::{SimRun, SimRunOptions};
use trials::shrink::{Attempts, Shrinker};

use crate::seed::{SEED, simulate};

/// The maximum number of smaller cases that are tried.
const SMALLER_MAX: u64 = 300;

/// The story of the smallest run that fails like that of `seed`.
pub(crate) fn explain(template: &CaseTemplate, seed: u64, test: &str) -> String {
    let failed = simulate(template, seed).judgement;
    let smallest = Failure::of(&failed.results).and_then(|failure| smallest(&failed.case, failure));
    let run = SimRun::run(
        &smallest.unwrap_or(failed.case),
        &SimRunOptions::recording(Recording::Events),
        &mut NoProgress,
    );
    let results = &run.judgement.results;
    let mut text = format!("{} broke a promise.\n\n", template.test.system);
    match &results.story {
        Some(story) => write!(text, "{story}"),
        None => write!(text, "{}", results.reason.as_deref().unwrap_or_default()),
    }
    .expect("writing to a string cannot fail");
    writeln!(text, "\n  repeat    {SEED}={seed} cargo test {test}").expect("writing to a string cannot fail");
    if let Some(folder) = keep(&run) {
        writeln!(text, "  report    {}", folder.display()).expect("writing to a string cannot fail");
    }
    text
}

fn smallest(case: &Case, failure: Failure) -> Option<Case> {
    let mut reproducer = Attempts { seeds: 1, ..Attempts::new(Store::at(env::temp_dir()), None) };
    let shrunk = Shrinker::new(&mut reproducer, failure, SMALLER_MAX).shrink(case, |_, _| {});
    shrunk.ok().flatten().map(|shrunk| shrunk.case)
}

/// Writes the run beside the compiled tests. Returns its report. The verdict does not depend on it.
fn keep(run: &SimRun) -> Option<PathBuf> {
    let program = env::current_exe().ok()?;
    let target = program.ancestors().find(|path| path.ends_with("deps"))?.parent()?.parent()?;
    Some(run.keep(&Store::at(target.join("tribunal"))).ok()?.report())
}
