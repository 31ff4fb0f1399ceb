//! Compares the build under test with the one that has the bug, from the moment at which they first differ.
//!
//! A deep failure needs a long chain of events, which few variations draw again. But a fixed program does exactly what the old one did,
//! until the fix matters. So the [reruns](crate::finding::reruns) begin just before that fork.
//!
//! A rerun that fails shows that the bug is still there. Reruns that pass never make a finding fixed, because they all take one path to
//! the bug: a partial fix can close that path, and so can a sleep.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use engine::{Case, Test};
use processes::runner::{Difference, Fork};
use record::finding::{AtFork, Rate};
use record::results::Results;
use record::store::{RunDirectory, files};
use record::text::duration::nanos;

use super::progress::{Stage, Watch};
use super::{Plan, Retest};
use crate::RunOptions;
use crate::finding::diagnosis::failure_with;
use crate::finding::experiments::Experiments;
use crate::finding::promise::take_build;
use crate::finding::reruns::Original;
use crate::finding::sample::Seen;
use crate::finding::statistics::{Ending, Tally};
use crate::runner::executors::runner;

/// A failure that shows in a fifth of its variations needs few of them, so reruns would only delay the verdict.
const COMMON_RATE_MIN: f64 = 0.2;

/// The share of the remaining time that the comparison may take. The verdict needs the rest.
pub(super) const RERUNS_SHARE: f64 = 0.2;

/// 8 of 10 reruns of the old build must fail, and 15 of the new one must pass.
const OLD_RERUNS: u64 = 10;
const OLD_FAILURES_MIN: u64 = 8;
const NEW_RERUNS: u64 = 15;

/// With those that do not count.
const NEW_RERUNS_MAX: u64 = 2 * NEW_RERUNS;

/// Whether a retest compares the builds at their fork.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reruns {
    Wanted,
    Skipped,
}

pub(super) enum Compared {
    /// Enough reruns have passed.
    Passed(AtFork),
    /// A rerun of the new build has failed, perhaps in another way.
    Failed(AtFork, Box<Seen>),
    /// Reruns say nothing, for this reason.
    Inconclusive(String),
    /// The run cannot be repeated with both builds, or the user has interrupted that.
    Skipped,
}

impl Retest<'_> {
    pub(super) fn compare_at_fork(
        self,
        recorded: &RunDirectory,
        plan: &Plan,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Compared> {
        let Some(original) = self.original(recorded, plan, experiments)? else {
            return Ok(Compared::Skipped);
        };
        let new = with_build_of(&original.case, &plan.exact.test);
        watch.report(Stage::Comparison);
        experiments.jobs.cancel_all();
        let runner = runner(new.test.execution(), RunOptions::SILENT)?;
        let fork =
            match runner.find_fork(&original.case, &new, original.load_end(), &experiments.scratch.store) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(Compared::Skipped),
                fork => fork?,
            };
        let (at, branch_at, difference) = match fork {
            Fork::None => {
                return Ok(Compared::Inconclusive(
                    "the failing run shows no difference between the two builds".to_owned(),
                ));
            }
            Fork::InStart { node } => return Ok(too_early(&format!("while the cluster starts, on {node}"))),
            Fork::InLoad { at, node, difference: difference @ Difference::Timing, .. } => {
                return Ok(too_early(&format!("at {:.3} s, when {node} {difference}", at.as_secs_f64())));
            }
            Fork::InLoad { at, branch_at, node, difference } => {
                (at, branch_at, format!("{node} {difference}"))
            }
        };
        let before = original.rerun_old_build(branch_at, experiments, watch)?;
        if experiments.time_left().is_zero() {
            return Ok(out_of_time());
        }
        if before.failed < OLD_FAILURES_MIN {
            return Ok(Compared::Inconclusive(format!(
                "the builds first differ at {:.3} s, when {difference}; from there, only {} of {} reruns of the build with the bug failed",
                at.as_secs_f64(),
                before.failed,
                before.attempts
            )));
        }
        let (tally, seen) = original.rerun_new_build(&new, branch_at, experiments, watch)?;
        let at_fork = AtFork { at_ns: nanos(at), difference, before, now: tally.rate };
        Ok(if seen.failing.is_some() || !seen.others.is_empty() {
            Compared::Failed(at_fork, Box::new(seen))
        } else if NEW_RERUNS <= tally.rate.attempts {
            Compared::Passed(at_fork)
        } else if !experiments.time_left().is_zero()
            && let Some(miss) = seen.last_miss
        {
            Compared::Inconclusive(format!(
                "too few reruns of the failing run count; in the last one, {miss}"
            ))
        } else {
            out_of_time()
        })
    }

    /// `None` if the run cannot be repeated with the build under test.
    fn original(
        self,
        recorded: &RunDirectory,
        plan: &Plan,
        experiments: &Experiments<'_>,
    ) -> io::Result<Option<Original>> {
        let case = Case::load(recorded, self.registry)?;
        let current = &plan.exact.test;
        let are_comparable = case.test.execution().has_snapshots()
            && current.execution().has_snapshots()
            && case.test.own == current.own;
        if !are_comparable {
            return Ok(None);
        }
        let Some(symptom) = &plan.symptom else { return Ok(None) };
        let Some(results) = files::optional(Results::read(&recorded.results()))? else { return Ok(None) };
        let Ok(failure) = failure_with(symptom, &results) else { return Ok(None) };
        Original::of(&case, &results, Some(recorded), &failure, experiments)
    }
}

impl Original {
    /// Ends as soon as too many have passed.
    fn rerun_old_build(
        &self,
        branch_at: Duration,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Rate> {
        let mut cases = (1..=OLD_RERUNS).map(|seed| self.rerun(&self.case, branch_at, seed));
        let mut seen = Seen::default();
        let mut rate = Rate::default();
        while rate.attempts - rate.failed <= OLD_RERUNS - OLD_FAILURES_MIN {
            watch.report(Stage::OldReruns(rate));
            let Some(attempt) = experiments.next_ended(&mut cases)? else { break };
            match seen.add(attempt, None, experiments) {
                Ending::Failed => rate.count_failure(),
                Ending::Passed | Ending::OtherFailure | Ending::Missed | Ending::Undecided => {
                    rate.count_pass()
                }
            }
        }
        experiments.jobs.cancel_all();
        Ok(rate)
    }

    /// Ends at the first failure.
    fn rerun_new_build(
        &self,
        new: &Case,
        branch_at: Duration,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<(Tally, Seen)> {
        let needed = families_between(&self.results, branch_at, self.shown);
        let mut cases = (1..=NEW_RERUNS_MAX).map(|seed| self.rerun(new, branch_at, seed));
        let mut seen = Seen::default();
        let mut tally = Tally::default();
        while tally.rate.attempts < NEW_RERUNS && seen.failing.is_none() && seen.others.is_empty() {
            watch.report(Stage::NewReruns { passed: tally.rate.attempts, needed: NEW_RERUNS });
            let Some(attempt) = experiments.next_ended(&mut cases)? else { break };
            let injected = families_between(&attempt.results, branch_at, Duration::MAX);
            let miss =
                needed.difference(&injected).next().map(|family| format!("no fault of {family} followed"));
            tally.add(seen.add(attempt, miss, experiments));
        }
        experiments.jobs.cancel_all();
        Ok((tally, seen))
    }
}

pub(super) fn is_common(rate: Rate) -> bool {
    COMMON_RATE_MIN <= rate.share()
}

pub(super) fn with_build_of(case: &Case, other: &Test) -> Case {
    let mut case = case.clone();
    take_build(&mut case.test, other.system.clone());
    case.test.flaw.clone_from(&other.flaw);
    case
}

/// The families of the faults that have begun in this period.
fn families_between(results: &Results, from: Duration, until: Duration) -> BTreeSet<String> {
    let faults =
        results.injected().filter(|fault| (from..until).contains(&Duration::from_nanos(fault.begin_ns)));
    faults.map(|fault| fault.family.clone()).collect()
}

fn too_early(place: &str) -> Compared {
    Compared::Inconclusive(format!(
        "your build leaves the failing run {place}, so only variations can test it"
    ))
}

fn out_of_time() -> Compared {
    Compared::Inconclusive("the time for reruns of the failing run is over".to_owned())
}
