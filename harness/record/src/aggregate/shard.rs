//! The results of a shard so far. Valid runs are counted, not listed, so that its size does not grow with their number.
//!
//! Of every cell the runs are counted in their order, without gaps. So their number shows where to continue after the process was killed.

mod group;
mod migrate;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use histories::plain;
use serde::{Deserialize, Serialize};

use crate::aggregate::identity::{Identity, IdentitySet};
use crate::aggregate::outcome::Outcome;
use crate::aggregate::tally::{Tally, counts_in_branch};
use crate::aggregate::time_use::TimeUse;
use crate::counted;
use crate::finding::{Diagnosis, Retested};
use crate::results::{Gap, VerdictKind};
use crate::store::layout::SERIES_COUNTS;
use crate::store::{RunDirectory, files};

pub use self::group::{FailingRun, Group, Shrunk, Symptoms};

/// The results of a shard so far.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Shard {
    /// The runs of each cell, in the order of the plan.
    pub cells: Vec<Counts>,
    /// The results of the recorded cases, by name.
    pub regressions: BTreeMap<String, Outcome>,
    /// How the search for each canary ended, by its index in the plan.
    pub canaries: BTreeMap<usize, Finding>,
    /// The runs that are not valid, by their probable cause.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub buckets: Vec<Bucket>,
    /// The retests of the recorded cases, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retested_cases: BTreeMap<String, Retested>,
    /// The retests of the open findings, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retested_findings: BTreeMap<String, Retested>,
    /// How long it was worked on.
    pub seconds: f64,
    #[serde(default, skip_serializing_if = "TimeUse::is_empty")]
    pub time: TimeUse,
    #[serde(default)]
    pub other_work: OtherWork,
    /// Whether everything was done.
    pub finished: bool,
    /// Whether `fail-fast` has ended its runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut_short: bool,
    /// Whether its searches have given up waiting for their first simulated run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_simulation_stuck: bool,
    /// What it is a shard of. `None` if the plan has no id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The code of the servers that no run has entered, in a few lines. Only a search in one shard measures it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<String>,
}

/// All that the cells do not count: diagnoses, retests, canaries, and runs that were interrupted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct OtherWork {
    pub cpu_s: f64,
}

/// A run that is not valid, and the later ones that probably have the same cause. Only invalid runs are diagnosed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Bucket {
    /// Unique within its shard.
    pub id: u64,
    /// The failure of the first run that the bucket is about.
    pub identity: Identity,
    pub group: Group,
    pub diagnosis: Option<Diagnosis>,
    /// What its first run shows without any experiment. The ledger has that until there is a diagnosis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provisional: Option<Diagnosis>,
}

/// Ties a shard to its plan, and so to the build that may work on that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The id of the plan.
    pub plan: String,
    pub number: u64,
}

/// How the search for a flaw ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Finding {
    /// Any checker found it after this many runs, and clients saw it after this many, if they did.
    Found { runs: u64, clients: Option<u64> },
    /// No run showed it.
    Missed,
    /// The search was aborted, for example because the system without the flaw was invalid.
    Failed(String),
}

/// Counts of runs. A run has the worst verdict of itself and its branches.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Counts {
    pub runs: u64,
    pub valid: u64,
    pub unknown: u64,
    pub invalid: u64,
    pub operations: u64,
    pub faults: u64,
    /// By the name of the nemesis. `None` until they have been counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub injections: Option<BTreeMap<String, Injections>>,
    /// Further runs that branched from these.
    #[serde(default)]
    pub branches: u64,
    #[serde(default)]
    pub branch_verdicts: BranchVerdicts,
    /// How the runs and their branches ended. See [`Counts::tally`].
    #[serde(default)]
    pub endings: Tally,
    /// Runs that failed before their first operation.
    #[serde(default)]
    pub not_started: u64,
    /// Length of all runs together, in simulated time if they were simulated.
    pub length_s: f64,
    /// CPU time of all runs together.
    pub cpu_s: f64,
    /// For each situation, the number of runs that did not reach it.
    #[serde(default)]
    pub not_exercised: BTreeMap<String, u64>,
    /// The invariants and assertions that some run has exercised. That is enough, so they are not in `not_exercised`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub exercised: BTreeSet<String>,
    /// For each of those, the number of runs that have exercised it, by themselves or in a branch.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reached: BTreeMap<String, u64>,
    /// For each invariant or assertion that some run must observe, the number of runs that did not.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unobserved: BTreeMap<String, u64>,
}

/// The runs in which the faults of a nemesis have touched the system.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Injections {
    pub runs: u64,
    /// How many of those runs were valid or invalid.
    pub with_verdict: u64,
}

/// What became of the branches that were not valid.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BranchVerdicts {
    pub invalid: u64,
    pub unknown: u64,
    /// Those that showed no failure, but tested too little.
    pub vacuous: u64,
    /// Those for which no time was left.
    pub skipped: u64,
}

impl Shard {
    /// Reads `shard.json`.
    pub fn read(path: &Path) -> io::Result<Self> {
        let mut stored = files::read_json(path)?;
        migrate::to_present(&mut stored);
        serde_json::from_value(stored).map_err(|error| files::malformed(path, &error))
    }

    pub fn write(&self, path: &Path) -> io::Result<()> {
        files::write(path, files::json(self)?)
    }

    /// A shard of a plan with this number of cells, before the first run.
    pub fn new(cells: usize) -> Self {
        Self { cells: vec![Counts::default(); cells], ..Self::default() }
    }

    /// The runs of each bucket.
    pub fn groups(&self) -> impl Iterator<Item = &Group> + Clone {
        self.buckets.iter().map(|bucket| &bucket.group)
    }

    pub fn invalid_groups(&self) -> impl Iterator<Item = &Group> {
        self.groups().filter(|group| group.is_invalid())
    }

    /// The failures for which a kept run comes before `run`, so that `run` need not be kept for them.
    pub fn failures_before(&self, run: FailingRun) -> IdentitySet {
        let all = self.invalid_groups().flat_map(|group| &group.symptoms);
        let earlier = all.filter(|symptoms| symptoms.run < run && symptoms.record.is_some());
        let identities = earlier.filter_map(Symptoms::own_identity).cloned().collect();
        IdentitySet { identities, ..IdentitySet::default() }
    }

    /// All failures that its invalid runs have shown, also beside others.
    pub fn failures_shown(&self) -> IdentitySet {
        let all = self.invalid_groups().flat_map(|group| &group.symptoms);
        IdentitySet { identities: all.flat_map(Symptoms::identities).collect(), ..IdentitySet::default() }
    }

    /// Number of runs of all cells.
    pub fn runs(&self) -> u64 {
        self.cells.iter().map(|counts| counts.runs).sum()
    }

    /// The CPU time of its runs, and of all other work.
    pub fn cpu_s(&self) -> f64 {
        self.cells.iter().map(|counts| counts.cpu_s).sum::<f64>() + self.other_work.cpu_s
    }

    /// The counts of all cells together.
    pub fn sum(&self) -> Counts {
        let mut sum = Counts::default();
        self.cells.iter().for_each(|counts| sum.merge(counts));
        sum
    }

    /// Adds the results of another shard.
    pub fn merge(&mut self, other: Self) {
        for (mine, theirs) in self.cells.iter_mut().zip(&other.cells) {
            mine.merge(theirs);
        }
        self.regressions.extend(other.regressions);
        self.canaries.extend(other.canaries);
        self.buckets.extend(other.buckets);
        self.retested_cases.extend(other.retested_cases);
        self.retested_findings.extend(other.retested_findings);
        self.seconds = self.seconds.max(other.seconds);
        self.time.merge(&other.time);
        self.other_work.cpu_s += other.other_work.cpu_s;
        self.finished &= other.finished;
        self.is_cut_short |= other.is_cut_short;
        self.is_simulation_stuck |= other.is_simulation_stuck;
        self.unreached.extend(other.unreached);
    }
}

impl Counts {
    /// If so many runs have not started, and none has, no further one is tried.
    pub const FAILED_STARTS_MAX: u64 = 3;

    /// Reads `series.json`, which the latest `run` of a series has.
    pub fn read_series(run: &RunDirectory) -> io::Result<Self> {
        let path = run.path().join(SERIES_COUNTS);
        serde_json::from_value(files::read_json(&path)?).map_err(|error| files::malformed(&path, &error))
    }

    pub fn write_series(&self, run: &RunDirectory) -> io::Result<()> {
        files::write(&run.path().join(SERIES_COUNTS), files::json(self)?)
    }

    /// Counts one more run, and its branches.
    pub fn add(&mut self, outcome: &Outcome) {
        self.runs += 1;
        match outcome.worst_verdict() {
            VerdictKind::Valid => self.valid += 1,
            VerdictKind::Unknown => self.unknown += 1,
            VerdictKind::Invalid => self.invalid += 1,
        }
        self.operations += outcome.operations;
        self.faults += outcome.faults;
        let one =
            Injections { runs: 1, with_verdict: u64::from(outcome.worst_verdict() != VerdictKind::Unknown) };
        self.add_injections(outcome.effective_nemeses.iter().map(|name| (name, &one)));
        self.endings.merge(outcome.tally());
        self.not_started += u64::from(outcome.has_not_started());
        self.branches += outcome.branches;
        self.branch_verdicts.add(outcome);
        self.length_s += outcome.length_s;
        self.cpu_s += outcome.cpu_s;
        for situation in &outcome.not_exercised {
            *self.not_exercised.entry(situation.clone()).or_default() += 1;
        }
        for property in &outcome.unobserved {
            *self.unobserved.entry(property.clone()).or_default() += 1;
        }
        let of_branches = outcome.branch_outcomes.iter().flat_map(|branch| &branch.exercised);
        let exercised = BTreeSet::from_iter(outcome.exercised.iter().chain(of_branches).cloned());
        self.add_exercised(&exercised);
        for property in exercised {
            *self.reached.entry(property).or_default() += 1;
        }
    }

    /// Whether further runs would be a waste of time, because several have failed before their first operation and none got further.
    pub const fn never_starts(&self) -> bool {
        Self::FAILED_STARTS_MAX <= self.runs && self.not_started == self.runs
    }

    fn add_injections<'a>(&mut self, injections: impl Iterator<Item = (&'a String, &'a Injections)>) {
        let all = self.injections.get_or_insert_default();
        for (name, more) in injections {
            let sum = all.entry(name.clone()).or_default();
            sum.runs += more.runs;
            sum.with_verdict += more.with_verdict;
        }
    }

    fn add_exercised(&mut self, exercised: &BTreeSet<String>) {
        self.exercised.extend(exercised.iter().cloned());
        self.not_exercised.retain(|situation, _| !self.exercised.contains(situation));
    }

    /// ``a successful `cas` in 3 of 200 runs``, for each situation that some runs did not reach, the most frequent first.
    pub fn gaps(&self) -> Option<String> {
        let mut gaps: Vec<(&String, &u64)> = self.not_exercised.iter().collect();
        gaps.sort_by_key(|(_, runs)| Reverse(**runs));
        let all = counted(self.runs, "run");
        let gaps: Vec<String> =
            gaps.iter().map(|(situation, runs)| format!("{} in {runs} of {all}", plain(situation))).collect();
        Gap::joined(&gaps)
    }

    /// The invariants and assertions that no run has observed, although one must.
    pub fn never_observed(&self) -> Vec<String> {
        // A run that has observed a property has either exercised it, or lists it only as not exercised.
        let never = self.unobserved.iter().filter(|(name, runs)| self.not_exercised.get(*name) == Some(runs));
        never.map(|(name, _)| plain(name)).collect()
    }

    /// How the runs ended.
    pub fn tally(&self) -> Tally {
        Tally { runs: self.runs, ..self.endings }
    }

    /// Adds the counts of other runs.
    pub fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        self.valid += other.valid;
        self.unknown += other.unknown;
        self.invalid += other.invalid;
        self.operations += other.operations;
        self.faults += other.faults;
        if let Some(injections) = &other.injections {
            self.add_injections(injections.iter());
        }
        self.endings.merge(other.endings);
        self.not_started += other.not_started;
        self.branches += other.branches;
        self.branch_verdicts.merge(other.branch_verdicts);
        self.length_s += other.length_s;
        self.cpu_s += other.cpu_s;
        for (situation, runs) in &other.not_exercised {
            *self.not_exercised.entry(situation.clone()).or_default() += runs;
        }
        for (property, runs) in &other.unobserved {
            *self.unobserved.entry(property.clone()).or_default() += runs;
        }
        self.add_exercised(&other.exercised);
        for (property, runs) in &other.reached {
            *self.reached.entry(property.clone()).or_default() += runs;
        }
    }
}

impl BranchVerdicts {
    fn add(&mut self, outcome: &Outcome) {
        let is_branch = outcome.failure.as_ref().is_some_and(|failure| failure.is_of_branch);
        for branch in outcome.branch_outcomes.iter().chain(is_branch.then_some(outcome)) {
            match branch.verdict {
                VerdictKind::Valid => {}
                VerdictKind::Unknown if counts_in_branch(branch.cause()) => self.unknown += 1,
                VerdictKind::Unknown => self.vacuous += 1,
                VerdictKind::Invalid => self.invalid += 1,
            }
        }
        self.skipped += outcome.skipped_branches;
    }

    const fn merge(&mut self, other: Self) {
        self.invalid += other.invalid;
        self.unknown += other.unknown;
        self.vacuous += other.vacuous;
        self.skipped += other.skipped;
    }

    /// `1 invalid, 2 tested too little`. `None` if all were valid.
    pub fn in_words(&self) -> Option<String> {
        let counts = [
            (self.invalid, "invalid"),
            (self.unknown, "unknown"),
            (self.vacuous, "tested too little"),
            (self.skipped, "more skipped for lack of time"),
        ];
        let parts = Vec::from_iter(
            counts.iter().filter(|(count, _)| 0 < *count).map(|(count, how)| format!("{count} {how}")),
        );
        (!parts.is_empty()).then(|| parts.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::aggregate::outcome::FailureInfo;
    use crate::results::Cause;

    fn outcome(seed: u64, kind: &str) -> Outcome {
        let failed = Outcome::failed("pb", seed, format!("seed {seed}"));
        let signature = serde_json::from_value(kind.into()).unwrap();
        let failure = failed.failure.map(|failure| FailureInfo {
            signature,
            cause: Cause::Violation,
            failure: kind.to_owned(),
            ..failure
        });
        Outcome {
            verdict: VerdictKind::Invalid,
            operations: 10,
            faults: 1,
            length_s: 1.0,
            cpu_s: 0.5,
            failure,
            ..failed
        }
    }

    #[test]
    fn shards_add_up_what_their_runs_did_not_exercise() {
        let shard = |runs: &[&[&str]]| {
            let mut shard = Shard::new(1);
            for situations in runs {
                let not_exercised = situations.iter().map(|situation| (*situation).to_owned()).collect();
                shard.cells[0].add(&Outcome {
                    verdict: VerdictKind::Valid,
                    failure: None,
                    not_exercised,
                    ..outcome(1, "pb/a")
                });
            }
            shard
        };
        let mut total = shard(&[&["a lock"], &[]]);
        total.merge(shard(&[&["a lock", "a cas"]]));
        assert_eq!(total.sum().gaps().as_deref(), Some("a lock in 2 of 3 runs; a cas in 1 of 3 runs"));
        assert_eq!(shard(&[&[]]).sum().gaps(), None);
    }

    #[test]
    fn an_assertion_is_exercised_if_any_run_of_its_system_has_reached_it() {
        use crate::results::PropertyStatus::{Held, NotExercised};
        use crate::results::{Property, PropertyKind, Results, Unobserved};
        let counts = |runs: &[(&str, _)]| {
            let mut counts = Counts::default();
            for &(system, status) in runs {
                let kind = PropertyKind::Assertion;
                let name = "sometimes: a".to_owned();
                let property =
                    Property { kind, name, status, detail: String::new(), unobserved: Unobserved::No };
                let not_exercised = Vec::from_iter(property.gap());
                let properties = vec![property];
                let results =
                    Results { system: system.to_owned(), not_exercised, properties, ..Results::default() };
                counts.add(&Outcome::of(&results, None));
            }
            counts
        };
        assert_eq!(counts(&[("a", NotExercised), ("a", Held), ("a", NotExercised)]).gaps(), None);
        let mut total = counts(&[("a", NotExercised), ("b", NotExercised)]);
        total.merge(&counts(&[("a", Held)]));
        assert_eq!(total.gaps().as_deref(), Some("assertion `sometimes: a` of b in 1 of 3 runs"));
    }

    #[test]
    fn one_run_that_observes_an_invariant_is_enough() {
        let run = |is_observed: bool| {
            let not_exercised = BTreeSet::from(["invariant".to_owned()]);
            let unobserved = if is_observed { BTreeSet::new() } else { not_exercised.clone() };
            let mut counts = Counts::default();
            counts.add(&Outcome { not_exercised, unobserved, ..outcome(1, "pb/a") });
            counts
        };
        let mut total = run(false);
        total.merge(&run(false));
        assert_eq!(total.never_observed(), ["invariant"]);
        total.merge(&run(true));
        assert_eq!(total.never_observed(), [""; 0]);
    }

    #[test]
    fn a_branch_counts_against_its_seed_unless_it_has_only_tested_too_little() {
        let unknown = |cause| {
            let mut branch = Outcome::failed("pb", 1, String::new());
            branch.failure.as_mut().unwrap().cause = cause;
            branch
        };
        let check = |branch_outcomes: Vec<Outcome>, expected: [u64; 4]| {
            let mut counts = Counts::default();
            counts.add(&Outcome {
                verdict: VerdictKind::Valid,
                failure: None,
                branch_outcomes,
                ..outcome(1, "pb/a")
            });
            assert_eq!([counts.valid, counts.unknown, counts.invalid, counts.tally().aborted], expected);
        };
        check(vec![unknown(Cause::Vacuous)], [1, 0, 0, 0]);
        check(vec![unknown(Cause::Unsupported), unknown(Cause::Unsupported)], [0, 1, 0, 1]);
        check(vec![outcome(1, "pb/a"), unknown(Cause::Unsupported)], [0, 0, 1, 1]);
    }
}
