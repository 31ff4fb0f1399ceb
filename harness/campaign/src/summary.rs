//! The result of a campaign: the verdict, every finding, and how to run it again. Screens and reports show this and nothing else.
//!
//! Final reports come from the merged summary, not from progress events, because no process sees the events of other machines. The best
//! diagnosis represents each finding, so shards can be merged in any order.

mod failure;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use record::aggregate::identity::Identity;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Bucket, Counts, Group, Shard, Symptoms};
use record::counted;
use record::exit_code::{HARNESS_FAILURE, UNKNOWN, VALID};
use record::finding::{Entry, Finding, RetestVerdict, Retested};
use record::results::{Cause, VerdictKind};
use record::store::files;
use record::text::pace::pace;
use record::text::quoting::shell;
use serde::Serialize;
use serde_json::Value;

pub(crate) use self::failure::frequency;
pub use self::failure::{Detail, Failure, NamedFinding};
use crate::base::Base;
use crate::directory::CampaignDirectory;
use crate::excuse::unexcused;
use crate::findings;
use crate::flaw_stats::FlawStats;
use crate::plan::Plan;
use crate::search::Search;
use crate::series::SeriesRuns;
use crate::table::{Table, distinct};

/// The most details of a failure that are printed.
const DETAILS_MAX: usize = 10;

/// The result of a campaign.
#[derive(Debug, Serialize)]
pub struct Summary {
    /// `valid`, `invalid` or `unknown`.
    pub verdict: VerdictKind,
    pub exit_code: u8,
    /// What is wrong, in short sentences. None if the campaign is valid.
    pub reasons: Vec<String>,
    /// What does not change the verdict, but may make it say less than it seems to.
    pub warnings: Vec<String>,
    /// Which families `all` has left out, and why.
    pub left_out: Vec<String>,
    pub failures: Vec<Failure>,
    pub regressions: Vec<Check>,
    pub canaries: Vec<Check>,
    /// The findings of earlier searches that have not failed again.
    pub retests: Vec<Check>,
    /// Numbers of the shards that are not finished.
    pub unfinished: Vec<u64>,
    /// Each part of the plan that was not carried out.
    pub unfulfilled: Vec<Check>,
    /// The commit of this program.
    pub commit: String,
    /// The commit of each external system.
    pub system_commits: BTreeMap<String, String>,
    pub first_seed: u64,
    pub total: Shard,
    #[serde(skip)]
    pub plan: Plan,
    #[serde(skip)]
    pub(crate) flaws: Vec<FlawStats>,
    #[serde(skip)]
    pub(crate) series: Option<SeriesRuns>,
    /// Why each unfinished shard is so.
    #[serde(skip)]
    shard_problems: BTreeMap<u64, String>,
}

/// Repetitions of a failing run with another build.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Compared {
    pub runs: u64,
    /// Number of those that failed in the same way.
    pub failed: u64,
}

/// What a signature means for the campaign.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// A guarantee was violated.
    New,
    /// A guarantee was violated, and the base violates it, too.
    Old,
    /// A guarantee was violated, and the failure is known.
    Known { issue: Option<String>, until: String },
    /// Nothing could be decided.
    Undecided,
    /// The harness failed.
    Harness,
}

/// A recorded case, a canary or another part of the plan, and whether it ended as it should.
#[derive(Debug, Clone, Serialize)]
pub struct Check {
    pub name: String,
    pub exit_code: u8,
    pub result: String,
}

impl Summary {
    /// Merges the shards of the campaign in `directory`.
    pub fn of(directory: &CampaignDirectory) -> io::Result<Self> {
        let plan = directory.plan()?;
        let mut total = Shard { finished: true, ..Shard::new(plan.goals.cells.len()) };
        let mut problems = BTreeMap::new();
        for number in 0..plan.shards {
            let problem = match directory.shard(&plan, number) {
                Err(error) => format!("it cannot be read: {error}"),
                Ok(None) => "it was not begun".to_owned(),
                Ok(Some(shard)) if shard.origin != plan.origin(number) => {
                    "its results are of another plan or shard".to_owned()
                }
                Ok(Some(shard)) => {
                    let is_finished = shard.finished;
                    total.merge(shard);
                    if is_finished {
                        continue;
                    }
                    "it is not finished".to_owned()
                }
            };
            problems.insert(number, problem);
        }
        total.finished = problems.is_empty();
        // The verdict counts, also if the store cannot be written.
        let (entries, error) = match findings::register(&plan, &total, directory.ledger.as_ref()) {
            Ok(entries) => (entries, None),
            Err(error) => (findings::register(&plan, &total, None)?, Some(error)),
        };
        let mut summary = Self::with_entries(plan, total, &entries, problems);
        summary.warnings.extend(error.map(|error| format!("the findings were not stored: {error}")));
        if let Some(ledger) = &directory.ledger {
            // Without the catalog, commands name their runs by path.
            let catalog = ledger.read().unwrap_or_default();
            summary.failures.iter_mut().for_each(|failure| failure.refer_to(ledger, &catalog));
        }
        Ok(summary)
    }

    /// The result of a series, whose only `shard` has these `runs`.
    pub(crate) fn of_series(plan: Plan, shard: Shard, runs: SeriesRuns) -> Self {
        let problems = BTreeMap::from_iter((!shard.finished).then(|| (0, "it is not finished".to_owned())));
        Self { series: Some(runs), ..Self::new(plan, shard, problems) }
    }

    /// The result of a campaign whose failures have no names.
    pub(crate) fn new(plan: Plan, total: Shard, shard_problems: BTreeMap<u64, String>) -> Self {
        let entries = vec![None; total.buckets.len()];
        Self::with_entries(plan, total, &entries, shard_problems)
    }

    /// `entries` has the entry of each bucket in the ledger.
    fn with_entries(
        plan: Plan,
        total: Shard,
        entries: &[Option<Entry>],
        shard_problems: BTreeMap<u64, String>,
    ) -> Self {
        let mut failures = Failure::all_of(&total, entries, &plan);
        // A wrong answer is worse than none.
        failures.sort_by_key(|it| {
            (
                it.status != Status::New,
                it.is_in_stock_software(),
                it.groups[0].failure.cause != Cause::Violation,
            )
        });
        let searches = Search::all(&plan, &total);
        for failure in failures.iter_mut().filter(|failure| failure.status == Status::New) {
            let cells = Vec::from_iter(failure.groups.iter().flat_map(|group| group.runs.keys().copied()));
            failure.only_with = searches.iter().find_map(|search| search.chosen_sizes(&cells, &plan));
        }
        let mut warnings = broad_excuses(&plan, &total);
        warnings.extend(searches.iter().flat_map(|search| search.omissions(&plan, &total)));
        warnings.extend(plan.goals.policy.warning());
        warnings.extend(failures.iter().filter_map(|failure| failure.advice_to_shrink(&plan)));
        let has_failed =
            |name: &String| failures.iter().flat_map(|it| &it.finding).any(|it| it.name == *name);
        let open =
            plan.findings.open.iter().map(|open| &open.finding).filter(|finding| !has_failed(&finding.name));
        let retests = open
            .filter_map(|it| Check::of_open_finding(it, total.retested_findings.get(&it.name)?, &plan))
            .collect();
        let flaws = FlawStats::all(&plan, &total.canaries);
        let mut summary = Self {
            verdict: VerdictKind::Unknown,
            exit_code: UNKNOWN,
            reasons: Vec::new(),
            warnings,
            left_out: plan.goals.left_out.clone(),
            failures,
            regressions: total
                .regressions
                .iter()
                .map(|(name, outcome)| Check::of_regression(name, outcome, total.retested_cases.get(name)))
                .collect(),
            retests,
            canaries: flaws.iter().map(Check::of_flaw).collect(),
            unfinished: shard_problems.keys().copied().collect(),
            unfulfilled: Vec::new(),
            shard_problems,
            commit: plan.program.commit.clone(),
            system_commits: plan.commits.clone(),
            first_seed: plan.first_seed,
            total,
            plan,
            flaws,
            series: None,
        };
        summary.judge();
        summary
    }

    /// Marks new failures as old if the `base` of their system shows all of their anomalies, too.
    pub fn compare_with(&mut self, base: &dyn Base) {
        for failure in self.failures.iter_mut().filter(|failure| failure.status == Status::New) {
            failure.compare_with(base, &self.plan);
        }
        self.failures.sort_by_key(|failure| failure.status != Status::New);
        self.judge();
    }

    /// The text of `summary.json`, and the output of `--json`.
    pub fn json(&self) -> io::Result<String> {
        #[derive(Serialize)]
        struct Document<'a> {
            #[serde(flatten)]
            summary: &'a Summary,
            #[serde(flatten)]
            series: Option<Value>,
        }
        let series = self.series.as_ref().map(|runs| runs.json(&self.plan, &self.total)).transpose()?;
        files::json(&Document { summary: self, series })
    }

    /// The failures that make the campaign fail.
    pub fn new_failures(&self) -> impl Iterator<Item = &Failure> {
        self.failures.iter().filter(|failure| failure.status == Status::New)
    }

    /// The run that `latest` stands for: that of the first new failure, or else of any failure.
    pub fn first_run(&self) -> Option<&Path> {
        self.new_failures().chain(self.notable_failures()).find_map(Failure::run)
    }

    /// The flaws that are switched on in its cells, if there are any.
    pub(crate) fn flaws_of_cells(&self) -> Option<String> {
        let flaws = distinct(self.plan.goals.cells.iter().filter_map(|cell| cell.settings.flaw.as_deref()));
        (!flaws.is_empty()).then(|| flaws.join(", "))
    }

    /// Number and rate of the runs, in a sentence.
    pub(crate) fn runs(&self) -> String {
        let Counts { runs, valid, unknown, invalid, branches, .. } = self.total.sum();
        let cpu_s = self.total.cpu_s();
        let seconds = self.total.seconds;
        if self.total.cells.is_empty() {
            let cases = counted(self.regressions.len() as u64, "recorded case");
            let flaws = counted(FlawStats::count(&self.flaws).all as u64, "flaw");
            let seed = self.first_seed;
            return match (self.regressions.len(), self.flaws.len()) {
                (0, _) => format!("{flaws} in {seconds:.0} s, from seed {seed}"),
                (_, 0) => format!("{cases} in {seconds:.0} s"),
                (_, _) => format!("{cases} and {flaws} in {seconds:.0} s, from seed {seed}"),
            };
        }
        let pace = pace(runs, seconds).map_or_else(String::new, |pace| format!("{pace}, "));
        let runs = match branches {
            0 => self.runs_by_world(),
            1 => format!("{} and 1 branch", self.runs_by_world()),
            _ => format!("{} and {branches} branches", self.runs_by_world()),
        };
        format!(
            "{runs} in {seconds:.0} s: {valid} valid, {unknown} unknown, {invalid} invalid; {pace}{cpu_s:.0} s of CPU time"
        )
    }

    /// `200 simulated runs: 199 valid, 0 unknown, 1 invalid`.
    pub(crate) fn verdicts_of_runs(&self) -> String {
        if self.total.cells.is_empty() {
            return self.runs();
        }
        let Counts { runs, valid, unknown, invalid, .. } = self.total.sum();
        let runs = match self.series.as_ref().map(|series| series.last_seed(&self.plan)) {
            None => self.runs_by_world(),
            Some(last) if last == self.first_seed => format!("{runs} with seed {last}"),
            Some(last) => format!("{runs} with seeds {} to {last}", self.first_seed),
        };
        format!("{runs}: {valid} valid, {unknown} unknown, {invalid} invalid")
    }

    /// `4 real runs and 200 simulated runs`.
    fn runs_by_world(&self) -> String {
        let mut runs: BTreeMap<&str, u64> = BTreeMap::new();
        for (cell, counts) in self.plan.goals.cells.iter().zip(&self.total.cells) {
            if 0 < counts.runs || !cell.is_of_search || runs.is_empty() {
                *runs.entry(cell.run_noun()).or_default() += counts.runs;
            }
        }
        Vec::from_iter(runs.into_iter().map(|(noun, runs)| counted(runs, noun))).join(" and ")
    }

    /// The failures for people. A search does not list the runs that tested too little, or whose cells do not count.
    pub(crate) fn notable_failures(&self) -> Vec<&Failure> {
        let counted = BTreeSet::from_iter(self.parts().iter().flat_map(|part| part.cells(&self.plan)));
        let is_notable = |group: &Group| {
            let is_vacuous = group.failure.cause == Cause::Vacuous;
            let counts = |cell: &usize| {
                !self.plan.goals.cells[*cell].is_of_search || (counted.contains(cell) && !is_vacuous)
            };
            group.is_invalid() || group.failure.cause == Cause::Unsupported || group.runs.keys().any(counts)
        };
        self.failures.iter().filter(|failure| failure.groups.iter().any(is_notable)).collect()
    }

    /// All regressions, the canaries that were missed, and what was not carried out.
    pub(crate) fn notable_checks(&self) -> impl Iterator<Item = &Check> {
        let missed = self.canaries.iter().filter(|check| check.exit_code != VALID);
        // An interruption explains all that is missing, and so do the reasons of a series.
        let unfulfilled =
            if self.is_interrupted() || self.plan.goals.is_series { &[][..] } else { &self.unfulfilled };
        self.regressions.iter().chain(&self.retests).chain(missed).chain(unfulfilled)
    }

    /// The runs, and the flaws of each system.
    pub(crate) fn tables(&self) -> Vec<Table> {
        if self.plan.goals.is_series {
            return Vec::new();
        }
        Table::of_runs(&self.plan, &self.total).into_iter().chain(Table::of_flaws(&self.flaws)).collect()
    }
}

/// A warning for each known entry that covers several different failures.
fn broad_excuses(plan: &Plan, total: &Shard) -> Vec<String> {
    let symptoms = total.groups().flat_map(|group| &group.symptoms);
    let shown: BTreeSet<Identity> = symptoms.flat_map(Symptoms::identities).collect();
    let mut warnings = Vec::new();
    for known in plan.goals.current_known() {
        let covered = shown.iter().filter(|identity| known.covers(identity));
        let details =
            Vec::from_iter(covered.filter_map(|identity| Some(format!("{:?}", identity.detail.as_ref()?))));
        if 1 < details.len()
            && let Some(signature) = &known.signature
        {
            warnings.push(format!(
                "the known signature {signature} covers {} different failures: {}; give each entry a `detail`",
                                details.len(),
                details[..details.len().min(DETAILS_MAX)].join(", ")
            ));
        }
    }
    warnings
}

impl Status {
    fn of_bucket(Bucket { group, diagnosis, .. }: &Bucket, plan: &Plan) -> Self {
        let Some(excuse) =
            diagnosis.as_ref().and_then(|diagnosis| plan.findings.excuse_for(&diagnosis.finding))
        else {
            return Self::of(group, plan);
        };
        let is_all_excused = group
            .symptoms
            .iter()
            .all(|set| plan.failures_beyond(excuse, &group.failure.signature, &set.identities()).is_empty());
        match plan.goals.current_known().find(|known| known.finding_name() == Some(&excuse.name)) {
            Some(known) if is_all_excused => {
                Self::Known { issue: known.issue.clone(), until: known.until.to_string() }
            }
            Some(_) | None => Self::of(group, plan),
        }
    }

    fn of(group: &Group, plan: &Plan) -> Self {
        let signature = &group.failure.signature;
        // The workers have applied the same rule, but an excuse may have expired since.
        let excuses = plan.goals.known_failures();
        let is_excused =
            |symptoms: &Symptoms| unexcused(signature, &symptoms.identities(), &excuses).is_empty();
        let identity = group.identities().pop_first().cloned().unwrap_or_else(|| signature.clone().into());
        let entry = plan.goals.current_known().find(|known| known.covers(&identity));
        let known = if group.symptoms.iter().all(is_excused) { entry } else { None };
        match (known, group.failure.cause) {
            (Some(known), _) => Self::Known { issue: known.issue.clone(), until: known.until.to_string() },
            (None, Cause::Harness) => Self::Harness,
            (None, _) if group.is_invalid() => Self::New,
            (None, _) => Self::Undecided,
        }
    }
}

impl std::fmt::Display for Status {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::New => f.write_str("new"),
            Self::Old => f.write_str("old"),
            Self::Known { issue: Some(issue), until } => write!(f, "known until {until}, {issue}"),
            Self::Known { issue: None, until } => write!(f, "known until {until}"),
            Self::Undecided => f.write_str("undecided"),
            Self::Harness => f.write_str("the harness failed"),
        }
    }
}

impl Check {
    fn of_regression(name: &str, outcome: &Outcome, retested: Option<&Retested>) -> Self {
        let result = match (&outcome.failure, retested) {
            (None, Some(retested)) => format!("valid; it {retested}"),
            (None, None) => "valid".to_owned(),
            (Some(failure), Some(Retested { run: None, .. })) => format!("unknown: {}", failure.reason),
            (Some(failure), Some(Retested { run: Some(run), .. })) => {
                format!("{}: {}; tribunal replay {}", failure.signature, failure.reason, shell(run))
            }
            (Some(failure), None) => format!("{}: {}", failure.signature, failure.reason),
        };
        Self { name: name.to_owned(), exit_code: outcome.exit_code(), result }
    }

    /// `None` if the finding is among the failures, or may fail.
    fn of_open_finding(finding: &Finding, retested: &Retested, plan: &Plan) -> Option<Self> {
        let name = &finding.name;
        let is_known = plan.findings.excuse_for(finding).is_some()
            || plan.goals.known_failures().contains(&finding.symptom);
        let (exit_code, result) = match retested.verdict {
            RetestVerdict::Fixed | RetestVerdict::Passed => (VALID, format!("fixed; it {retested}")),
            RetestVerdict::OtherFailure if !is_known => {
                (UNKNOWN, "its case now fails in another way".to_owned())
            }
            RetestVerdict::Unknown if !is_known => (
                UNKNOWN,
                format!("not known to be fixed: {}", retested.reason.as_deref().unwrap_or_default()),
            ),
            RetestVerdict::StillFails | RetestVerdict::OtherFailure | RetestVerdict::Unknown => return None,
        };
        Some(Self { name: format!("{}/{name}", finding.system()), exit_code, result })
    }

    fn of_flaw(stats: &FlawStats) -> Self {
        let exit_code = if stats.is_caught() { VALID } else { HARNESS_FAILURE };
        Self { name: format!("canary {} {}", stats.system, stats.flaw), exit_code, result: stats.to_string() }
    }
}
