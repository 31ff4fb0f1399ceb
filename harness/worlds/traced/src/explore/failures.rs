//! Keeps the failing runs of a seed.
//!
//! A failure counts only if its case also fails from the start. So the first run that shows it is made again, without a snapshot.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;

use engine::StoredRun;
use engine::judge::analyzed_run::rewrite_page;
use processes::interrupt;
use processes::runner::{ExploreOptions, Explored, ExploredRun};
use record::aggregate::identity::IdentitySet;
use record::aggregate::symptoms::Symptoms;
use record::aggregate::tally::counts_in_branch;
use record::results::{Cause, Results, VerdictKind};
use record::store::tidy::remove_run;
use record::store::{Store, layout};

use super::Trials;
use crate::branches::Began;
use crate::run::{WantedClues, run_again};
use crate::stored_cases::StoredCases;

/// Confirms the new failures of the trunk, and moves the first branch that fails in each other way to `store`.
pub(super) fn keep_failures(
    cases: &StoredCases,
    Trials { trunk, branches, is_cut_short }: Trials,
    store: &Store,
    ExploreOptions { known, early_stop, search, .. }: &ExploreOptions,
) -> io::Result<Explored> {
    let is_new = |results: &Results| Symptoms::of(results).first_beyond(known).is_some();
    // A system with many failures would leave a search little time for new runs. Their diagnoses collect all clues.
    let has_failed_before = search.as_ref().is_some_and(|search| !search.failures.is_empty());
    let clues = if has_failed_before { WantedClues::OfOneSimulation } else { WantedClues::All };
    let trunk = trunk.map(|trunk| {
        let run = StoredRun { folder: trunk.directory(), results: trunk.results };
        if is_new(&run.results) { confirm(cases, run, trunk.began, store, clues) } else { Ok(run) }
    });
    let trunk = trunk.transpose()?;
    let mut shown = IdentitySet::default();
    shown.identities.extend(trunk.iter().flat_map(|trunk| Symptoms::of(&trunk.results).identities()));
    let mut causes = BTreeSet::new();
    let mut explored = Explored {
        trunk: trunk.map(ExploredRun::from),
        branches: Vec::new(),
        branch_kinds: branches.trials.iter().filter_map(|branch| branch.kind.clone()).collect(),
        skipped_branches: branches.skipped,
        is_cut_short,
        refusal: branches.refusal,
    };
    for branch in branches.trials {
        let is_first = match branch.results.verdict {
            VerdictKind::Valid => false,
            VerdictKind::Unknown => {
                counts_in_branch(branch.results.cause) && causes.insert(branch.results.cause)
            }
            VerdictKind::Invalid => Symptoms::of(&branch.results).first_beyond(&shown).is_some(),
        };
        if !is_first {
            explored.branches.push(ExploredRun { results: branch.results, directory: None });
            continue;
        }
        let directory = store.take(&branch.directory())?;
        let mut run = StoredRun { folder: directory.clone(), results: branch.results };
        // A series, which stops early, also prints further runs with a failure. A branch lacks the data of its nodes until it is made again.
        if is_new(&run.results) || (early_stop.may_stop_a_run() && search.is_none()) {
            run = confirm(cases, run, branch.began, store, clues)?;
        }
        if run.folder.path() != directory.path() {
            remove_run(&directory);
        }
        shown.identities.extend(Symptoms::of(&run.results).identities());
        explored.branches.push(run.into());
    }
    Ok(explored)
}

/// Runs the case of an invalid `run` from its start, and returns the run that counts. After Ctrl-C, that is the one which has ended.
fn confirm(
    cases: &StoredCases,
    run: StoredRun,
    began: Began,
    store: &Store,
    clues: WantedClues,
) -> io::Result<StoredRun> {
    if run.results.verdict != VerdictKind::Invalid || interrupt::shared_flag()?.load(Ordering::Relaxed) {
        return Ok(run);
    }
    let StoredRun { folder: directory, mut results } = run;
    let again = run_again(cases, &directory, store, clues)?;
    if again.results.verdict == VerdictKind::Invalid {
        return Ok(again);
    }
    remove_run(&again.folder);
    store.make_latest(&directory.name())?;
    if again.results.cause == Some(Cause::Interrupted) {
        return Ok(StoredRun { folder: directory, results });
    }
    results.repetition = again.results.repetition;
    if began == Began::AtSnapshot {
        results = blamed_on_snapshot(results);
    }
    results.write(&directory.results())?;
    layout::list(directory.path())?;
    rewrite_page(&directory)?;
    Ok(StoredRun { folder: directory, results })
}

fn blamed_on_snapshot(results: Results) -> Results {
    let reason = format!(
        "the run failed after a snapshot, but not from its start, so the snapshot is suspect; TRIBUNAL_SNAPSHOTS=off runs \
         without any. The failure was: {}",
        results.reason.as_deref().unwrap_or_default()
    );
    Results {
        verdict: VerdictKind::Unknown,
        cause: Some(Cause::Unsupported),
        reason: Some(reason),
        ..results.without_anomalies()
    }
}
