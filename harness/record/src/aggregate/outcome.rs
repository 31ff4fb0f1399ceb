//! The result of a run, small enough to keep for every run of a campaign.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::iter;
use std::path::PathBuf;

use histories::{History, Operation};
use serde::{Deserialize, Serialize};
use twox_hash::XxHash64;

use crate::aggregate::failure::Failure;
use crate::aggregate::signature::Signature;
use crate::aggregate::symptoms::Symptoms;
use crate::aggregate::tally::{Tally, counts_in_branch};
use crate::aggregate::time_use::TimeUse;
use crate::fault::evidence::effective_nemeses;
use crate::finding::Needs;
use crate::results::{Cause, Property, Results, Undecided, Unobserved, VerdictKind};

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    pub seed: u64,
    pub verdict: VerdictKind,
    pub operations: u64,
    /// Number of faults that were injected.
    pub faults: u64,
    /// The nemeses whose faults have touched the system.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub effective_nemeses: BTreeSet<String>,
    /// Number of further runs that branched from it.
    #[serde(default)]
    pub branches: u64,
    /// Their outcomes. If a failing branch has ended the run of the seed, this outcome is that branch's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub branch_outcomes: Vec<Self>,
    /// In a search, their kinds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub branch_kinds: Vec<String>,
    /// Number of branches for which no time was left.
    #[serde(default)]
    pub skipped_branches: u64,
    /// Whether a failure has ended the run, or the search of its branches.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut_short: bool,
    /// Why it or a branch could not begin at a snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_refusal: Option<String>,
    /// Number of settings that were drawn before, and gave vacuous runs.
    pub redrawn: u32,
    /// Length of the run, in simulated time if it was simulated.
    pub length_s: f64,
    /// CPU time of the run, judging included.
    pub cpu_s: f64,
    /// The parts of a run of simulated processes.
    #[serde(default, skip_serializing_if = "TimeUse::is_empty")]
    pub time: TimeUse,
    /// Why it is not valid.
    #[serde(rename = "red")]
    pub failure: Option<FailureInfo>,
    /// The situations that it did not reach. None are listed for an invalid run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub not_exercised: BTreeSet<String>,
    /// The invariants and assertions that it exercised, by the same names.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub exercised: BTreeSet<String>,
    /// Those that it did not even observe, although some run must.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unobserved: BTreeSet<String>,
}

/// Why a run is not valid.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FailureInfo {
    pub signature: Signature,
    /// The signatures of all its anomalies.
    pub shows: BTreeSet<Signature>,
    /// Each different failure among them.
    #[serde(default)]
    pub symptoms: Symptoms,
    /// Whether the campaign knows all of these.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_known: bool,
    /// How the run counts if its failures are excused. `None`: as valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub otherwise_unknown: Option<Undecided>,
    pub cause: Cause,
    /// The cause, and the kinds of the anomalies.
    pub failure: String,
    pub reason: String,
    /// Digest of the history, to check that the run is the same when it is repeated.
    pub digest: Option<u64>,
    /// Directory of the run, if it was kept.
    pub record: Option<PathBuf>,
    /// Whether a branch has failed, and not the run of the seed itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_branch: bool,
    /// The nemeses that a search has chosen for the run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub nemeses: BTreeSet<String>,
    /// The faults before the failure.
    #[serde(default, skip_serializing_if = "Needs::is_empty")]
    pub faults: Needs,
}

impl Outcome {
    /// The outcome of the run with these `results`. `history` is needed if the run can be repeated exactly.
    pub fn of(results: &Results, history: Option<&History>) -> Self {
        let failed =
            Failure::of(results).zip(Signature::of(results)).map(|(failure, signature)| FailureInfo {
                signature,
                shows: Signature::all_of(results),
                symptoms: Symptoms::of(results),
                is_known: false,
                otherwise_unknown: otherwise_unknown(results),
                cause: failure.cause,
                failure: failure.to_string(),
                reason: reason(results),
                digest: history.map(digest_of),
                faults: Needs::of_run(results, &[], &[], failure.shown_in(results)),
                record: None,
                is_of_branch: false,
                nemeses: BTreeSet::new(),
            });
        Self {
            seed: results.seed,
            verdict: results.verdict,
            operations: results.ops.invoked,
            faults: results.injected().count() as u64,
            effective_nemeses: effective_nemeses(results),
            branches: 0,
            branch_outcomes: Vec::new(),
            branch_kinds: Vec::new(),
            skipped_branches: 0,
            is_cut_short: false,
            snapshot_refusal: None,
            redrawn: 0,
            length_s: results.duration().as_secs_f64(),
            cpu_s: 0.0,
            time: TimeUse::default(),
            failure: failed,
            not_exercised: not_exercised(results),
            exercised: results
                .properties
                .iter()
                .filter(|it| it.gap().is_none())
                .map(|it| situation(it, results))
                .collect(),
            unobserved: unobserved(results),
        }
    }

    /// The outcome of a run that could not be judged because of `reason`.
    pub fn failed(system: &str, seed: u64, reason: String) -> Self {
        let results = Results {
            system: system.to_owned(),
            seed,
            verdict: VerdictKind::Unknown,
            cause: Some(Cause::Harness),
            reason: Some(reason),
            ..Results::default()
        };
        Self::of(&results, None)
    }

    /// The run, and the branches that count against its seed if they are not valid.
    pub fn runs(&self) -> impl Iterator<Item = &Self> {
        iter::once(self).chain(self.branch_outcomes.iter().filter(|branch| counts_in_branch(branch.cause())))
    }

    /// The failures of [`Self::runs`], to be changed.
    pub fn failures_mut(&mut self) -> impl Iterator<Item = &mut FailureInfo> {
        let of_branches = self.branch_outcomes.iter_mut().filter_map(|branch| branch.failure.as_mut());
        self.failure.iter_mut().chain(of_branches.filter(|failure| counts_in_branch(Some(failure.cause))))
    }

    /// The directories of all runs that were kept.
    pub fn records(&self) -> impl Iterator<Item = &PathBuf> {
        self.runs().filter_map(|run| run.failure.as_ref()?.record.as_ref())
    }

    /// Why the run itself is not valid.
    pub fn cause(&self) -> Option<Cause> {
        self.failure.as_ref().map(|failure| failure.cause)
    }

    /// The worst verdict of the run and its branches.
    pub fn worst_verdict(&self) -> VerdictKind {
        self.runs().map(|run| run.verdict).fold(self.verdict, Ord::max)
    }

    /// The run and its branches, counted as one.
    pub fn tally(&self) -> Tally {
        let mut tally = Tally::default();
        self.runs().for_each(|run| tally.add(run.verdict, run.cause()));
        tally.as_one_run()
    }

    /// Whether the system or the harness has failed before the first operation.
    pub fn has_not_started(&self) -> bool {
        self.operations == 0
            && matches!(self.cause(), Some(Cause::BrokenProgram | Cause::Unsupported | Cause::Harness))
    }

    /// The exit code that says how the run ended.
    pub fn exit_code(&self) -> u8 {
        self.verdict.exit_code_with(self.cause())
    }
}

/// A run that has stopped at a failure says nothing about what would have followed.
fn otherwise_unknown(results: &Results) -> Option<Undecided> {
    if results.verdict == VerdictKind::Invalid && results.stopped_early_ns.is_some() {
        return Some(Undecided {
            cause: Cause::Interrupted,
            reason: "`fail-fast` has stopped the run".to_owned(),
        });
    }
    results.otherwise_unknown.clone()
}

fn not_exercised(results: &Results) -> BTreeSet<String> {
    let mut situations: BTreeSet<String> = results.gaps().iter().map(|gap| gap.situation.clone()).collect();
    for property in &results.properties {
        let was_listed = situations.remove(&property.situation());
        if was_listed {
            situations.insert(situation(property, results));
        }
    }
    situations
}

/// A subset of [`not_exercised`].
fn unobserved(results: &Results) -> BTreeSet<String> {
    if results.verdict == VerdictKind::Invalid {
        return BTreeSet::new();
    }
    let unobserved = results.properties.iter().filter(|it| it.unobserved == Unobserved::Forbidden);
    unobserved.map(|property| situation(property, results)).collect()
}

/// Two systems of a campaign may have properties of the same name.
fn situation(property: &Property, results: &Results) -> String {
    format!("{} of {}", property.situation(), results.system)
}

/// A digest of all operations and their times. Two runs that differ anywhere soon differ in these.
pub fn digest_of(history: &History) -> u64 {
    let mut hasher = XxHash64::with_seed(0);
    for Operation { index, process, call, completed, .. } in history.operations().iter() {
        (index, process, call, completed).hash(&mut hasher);
    }
    hasher.finish()
}

/// Why a run is not valid: as its story begins, if the nodes' event logs were recorded.
fn reason(results: &Results) -> String {
    let text = results.story.as_ref().map(|story| story.summary());
    text.or_else(|| results.reason.clone()).unwrap_or_else(|| "unknown reason".to_owned())
}
