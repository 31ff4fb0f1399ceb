//! Decides which of the branches that the nemesis offers are made, and when a seed has shown enough.

use std::time::Duration;

use engine::Case;
use engine::config::fail_fast::FailFast;
use histories::Anomaly;
use nemesis_policy::FaultFamily;
use nemesis_policy::reactive::BranchClass;
use nemesis_policy::schedule::Branch;
use processes::host::machine_time;
use processes::runner::{EarlyStop, ExploreOptions, SearchMemory};
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::results::{Cause, VerdictKind};

use crate::branches::{Plan, Trial};
use crate::world::TracedWorld;

/// No branch begins after so much real time, so that a system which is slow to restart still gets further seeds.
const BRANCHING_TIME_MAX: Duration = Duration::from_mins(5);

/// In a search, no branch begins after so many have failed in a new way. The moment after one at which a node crashes may show another bug.
const NEW_FAILURES_MAX: usize = 2;

/// What ends the search of a seed.
#[derive(Clone)]
pub(super) struct Goal {
    pub(super) early_stop: EarlyStop,
    search: Option<SearchMemory>,
    /// Whether a search has made the run to interrupt its actions. The runs without actions branch at the other moments.
    is_for_tasks: bool,
    /// With `--fail-fast`.
    ends_at_any_failure: bool,
    /// No branch begins after so much real time.
    pub(super) branching_time: Duration,
}

/// Takes the branches that are offered, until the time is up or one has reached the goal.
pub(super) struct Offers {
    /// By the machine's clock.
    until: Duration,
    goal: Goal,
    /// The number of branches that have ended without reaching the goal.
    checked: usize,
    time_limit: Duration,
    is_in_branch: bool,
    /// The number of offers for which no time was left.
    pub(super) declined: u64,
}

impl Goal {
    pub(super) fn of(case: &Case, options: &ExploreOptions) -> Self {
        let ExploreOptions { early_stop, search, branching_time, .. } = options;
        let has_actions = case.test.nemesis.has_family(FaultFamily::Action);
        Self {
            early_stop: early_stop.clone(),
            search: search.clone(),
            is_for_tasks: has_actions && search.as_ref().is_some_and(|search| search.is_for_branches),
            ends_at_any_failure: case.test.fail_fast == FailFast::Any,
            branching_time: branching_time.unwrap_or(Duration::MAX).min(BRANCHING_TIME_MAX),
        }
    }

    /// A crash or a downtime is often an easier symptom of the same windows as a violation, so it does not end the search.
    pub(super) fn is_reached_by(&self, Trial { results, .. }: &Trial) -> bool {
        let is_new_violation = || match &self.early_stop {
            EarlyStop::Never => false,
            EarlyStop::AtViolationBeyond(reported) => {
                results.cause == Some(Cause::Violation)
                    && Symptoms::of(results)
                        .iter()
                        .any(|symptom| !reported.contains(&symptom.identity.signature))
            }
        };
        results.verdict == VerdictKind::Invalid && (self.ends_at_any_failure || is_new_violation())
    }

    /// Whether further branches are wanted after those that have `ended`.
    pub(super) fn wants_branches_after(&self, ended: &[Trial]) -> bool {
        let new_failures = ended.iter().filter(|branch| self.is_new_to_search(branch)).count();
        let would_only_repeat = self.search.is_some() && have_inherited_failure(ended);
        new_failures < NEW_FAILURES_MAX && !would_only_repeat
    }

    /// Whether a further branch may begin after those that have `ended`. The moment after a new failure is tried even if it is late.
    pub(super) fn has_time_after(&self, ended: &[Trial], until: Duration) -> bool {
        machine_time() < until || ended.last().is_some_and(|branch| self.is_new_to_search(branch))
    }

    fn is_new_to_search(&self, Trial { results, .. }: &Trial) -> bool {
        let Some(SearchMemory { failures: known, .. }) = &self.search else { return false };
        results.verdict == VerdictKind::Invalid
            && Signature::of(results).is_some_and(|signature| !known.contains(&signature))
    }
}

impl Offers {
    /// For a trunk with this `time_limit`.
    pub(super) const fn new(goal: Goal, until: Duration, time_limit: Duration) -> Self {
        Self { until, goal, checked: 0, time_limit, is_in_branch: false, declined: 0 }
    }
}

impl Plan for Offers {
    fn wants(&self, kind: &str, taken: &[String]) -> bool {
        match &self.goal.search {
            None => true,
            Some(search) if self.is_in_branch => search.wants_second_branch(kind, taken),
            Some(_) if self.goal.is_for_tasks && BranchClass::of_kind(kind) != BranchClass::Task => false,
            Some(search) => search.wants_branch(kind, taken, self.time_limit),
        }
    }

    /// A series remembers no moments, so each of its seeds would repeat the same second branches.
    fn within_branch(&self) -> Option<Self> {
        let may_branch = self.goal.search.is_some() && !self.is_in_branch;
        may_branch.then(|| Self { goal: self.goal.clone(), checked: 0, is_in_branch: true, ..*self })
    }

    fn branches(
        &mut self,
        _: &mut TracedWorld,
        offer: Option<Branch>,
        ended: &[Trial],
    ) -> Option<Vec<Branch>> {
        if ended[self.checked..].iter().any(|branch| self.goal.is_reached_by(branch)) {
            return None;
        }
        self.checked = ended.len();
        if offer.is_none() || !self.goal.wants_branches_after(ended) {
            return Some(Vec::new());
        }
        if !self.goal.has_time_after(ended, self.until) {
            self.declined += 1;
            return Some(Vec::new());
        }
        Some(Vec::from_iter(offer))
    }
}

/// Whether two of the `branches` have the very same anomaly. It then lies in the history that they share, and later branches of that
/// history would have it too.
fn have_inherited_failure(branches: &[Trial]) -> bool {
    branches.iter().enumerate().any(|(index, branch)| {
        let mut earlier = branches[..index].iter().flat_map(|earlier| &earlier.results.anomalies);
        earlier.any(|anomaly| branch.results.anomalies.iter().any(|own| is_same_occurrence(own, anomaly)))
    })
}

fn is_same_occurrence(left: &Anomaly, right: &Anomaly) -> bool {
    let is_located = !left.ops.is_empty() || left.at_ns.is_some();
    is_located
        && (left.kind, &left.key, &left.ops, left.at_ns) == (right.kind, &right.key, &right.ops, right.at_ns)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use histories::AnomalyKind;
    use histories::journal::Index;
    use record::results::Results;

    use super::*;
    use crate::branches::Began;

    /// The goal of a run for branches, in a search that has seen only violations.
    fn goal_of_search() -> Goal {
        let failures = Signature::of(&branch(Some(Cause::Violation)).results).into_iter().collect();
        Goal {
            early_stop: EarlyStop::Never,
            search: Some(SearchMemory { failures, is_for_branches: true, ..SearchMemory::default() }),
            is_for_tasks: false,
            ends_at_any_failure: false,
            branching_time: Duration::ZERO,
        }
    }

    fn branch(cause: Option<Cause>) -> Trial {
        let verdict = if cause.is_some() { VerdictKind::Invalid } else { VerdictKind::Valid };
        Trial {
            path: PathBuf::new(),
            results: Results { verdict, cause, ..Results::default() },
            branched_at: Duration::ZERO,
            began: Began::AtSnapshot,
            kind: None,
        }
    }

    #[test]
    fn a_new_failure_gets_one_more_branch_when_the_time_is_up() {
        let has_time_after = |causes: &[Option<Cause>]| {
            let ended = Vec::from_iter(causes.iter().copied().map(branch));
            goal_of_search().has_time_after(&ended, Duration::ZERO)
        };
        assert!(has_time_after(&[None, Some(Cause::Unavailable)]));
        assert!(!has_time_after(&[Some(Cause::Unavailable), None]));
        assert!(!has_time_after(&[None, Some(Cause::Violation)]));
    }

    #[test]
    fn a_search_leaves_a_seed_after_two_new_failures() {
        let wants_more = |causes: [Cause; 2]| {
            goal_of_search().wants_branches_after(&causes.map(|cause| branch(Some(cause))))
        };
        assert!(wants_more([Cause::Violation, Cause::Unavailable]));
        assert!(!wants_more([Cause::Unavailable, Cause::Unavailable]));
    }

    /// A branch with a stale read that these operations prove.
    fn branch_with_proof(ops: &[u64]) -> Trial {
        let ops = ops.iter().copied().map(Index).collect();
        let anomaly =
            Anomaly { kind: AnomalyKind::StaleRead, key: None, ops, sentence: String::new(), at_ns: None };
        let mut trial = branch(Some(Cause::Violation));
        trial.results.anomalies.push(anomaly);
        trial
    }

    #[test]
    fn a_search_leaves_a_seed_whose_branches_inherit_a_known_failure() {
        let wants_more = |proofs: [&[u64]; 2]| {
            let ended = proofs.map(branch_with_proof);
            let failures = Signature::of(&ended[0].results).into_iter().collect();
            let search = Some(SearchMemory { failures, ..SearchMemory::default() });
            Goal { search, ..goal_of_search() }.wants_branches_after(&ended)
        };
        assert!(!wants_more([&[4, 9], &[4, 9]]));
        assert!(wants_more([&[4, 9], &[4, 31]]));
        assert!(wants_more([&[], &[]]));
        let series = Goal { search: None, ..goal_of_search() };
        assert!(series.wants_branches_after(&[&[4, 9], &[4, 9]].map(|ops| branch_with_proof(ops))));
    }

    #[test]
    fn a_run_that_is_made_for_its_actions_branches_only_within_them() {
        let wanted = |is_for_tasks| {
            let offers =
                Offers::new(Goal { is_for_tasks, ..goal_of_search() }, Duration::MAX, Duration::from_secs(6));
            ["task a", "ordinary b"].map(|kind| offers.wants(kind, &[]))
        };
        assert_eq!([wanted(true), wanted(false)], [[true, false], [true, true]]);
    }
}
