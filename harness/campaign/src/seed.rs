//! Runs one seed of a system of processes. A series and the workers share this, so the number of jobs cannot change a verdict.

use std::io;
use std::path::PathBuf;

use engine::Case;
use engine::config::template::CaseTemplate;
use processes::runner::{Explored, ExploredRun};
use record::aggregate::outcome::Outcome;
use record::results::{Cause, VerdictKind};
use record::store::RunDirectory;

use crate::pool::remove_records;

/// How often a run that has tested too little is replaced by a run of another seed.
pub(crate) const REDRAWN_MAX: u32 = 2;

/// The distance to that other seed. The next seeds belong to the next runs.
const REDRAWN_SEED_STEP: u64 = 1_000_000_000;

/// The run that counts for a seed.
pub(crate) struct SeedRun {
    pub(crate) case: Case,
    pub(crate) explored: Explored,
    pub(crate) outcome: Outcome,
}

/// Lets `execute` run the case of `seed`. If that run and its branches show nothing, up to `redrawn_max` other seeds are tried.
pub(crate) fn run(
    template: &CaseTemplate,
    seed: u64,
    redrawn_max: u32,
    mut execute: impl FnMut(&Case) -> io::Result<Explored>,
) -> io::Result<SeedRun> {
    let mut redrawn = 0;
    loop {
        let case = template.case(seed.wrapping_add(u64::from(redrawn) * REDRAWN_SEED_STEP), 0)?;
        let explored = execute(&case)?;
        let outcome = Outcome { redrawn, ..outcome_of(&explored)? };
        let shows_nothing = outcome.cause() == Some(Cause::Vacuous)
            && outcome.runs().skip(1).all(|branch| branch.verdict == VerdictKind::Valid);
        if !shows_nothing || redrawn == redrawn_max {
            return Ok(SeedRun { case, explored, outcome });
        }
        remove_records(&outcome);
        redrawn += 1;
    }
}

/// The directory of the trunk, if the trunk is valid.
pub(crate) fn valid_run(explored: Explored) -> Option<RunDirectory> {
    explored.trunk.filter(|trunk| trunk.results.verdict == VerdictKind::Valid)?.directory
}

/// The outcome of a seed with those of all its branches.
pub(crate) fn outcome_of(explored: &Explored) -> io::Result<Outcome> {
    let of_run = |ExploredRun { results, directory }: &ExploredRun, is_branch| {
        let mut outcome = Outcome::of(results, None);
        if let Some(failure) = &mut outcome.failure {
            failure.record = directory.as_ref().map(|directory| PathBuf::from(directory.path()));
            failure.is_of_branch = is_branch;
        }
        outcome
    };
    let mut branch_outcomes = Vec::from_iter(explored.branches.iter().map(|branch| of_run(branch, true)));
    let first = match &explored.trunk {
        Some(trunk) => of_run(trunk, false),
        None => {
            let failed = branch_outcomes.iter().rposition(|branch| branch.records().next().is_some());
            branch_outcomes
                .remove(failed.ok_or_else(|| io::Error::other("the run has ended without a failure"))?)
        }
    };
    Ok(Outcome {
        branches: explored.branches.len() as u64,
        branch_outcomes,
        branch_kinds: explored.branch_kinds.clone(),
        skipped_branches: explored.skipped_branches,
        is_cut_short: explored.is_cut_short,
        snapshot_refusal: explored.refusal.clone(),
        ..first
    })
}
