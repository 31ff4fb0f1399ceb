//! The result of a campaign: the verdict, every signature, and how to run it again. Screens and reports show this and nothing else.
//!
//! Final reports come from the merged summary, not from progress events, because no process sees the events of other machines. The run with
//! the lowest seed represents each signature, so shards can be merged in any order.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Counts, Group, Shard, Shrunk, Symptoms};
use record::aggregate::signature::Signature;
use record::aggregate::tally::{Tally, Thresholds};
use record::counted;
use record::exit_code::{HARNESS_FAILURE, INVALID, UNKNOWN, VALID, worse};
use record::results::{Cause, VerdictKind};
use record::text::pace::pace;
use record::text::quoting::{path, shell};
use serde::Serialize;

use crate::base::{Base, Comparison};
use crate::cause::by_cause;
use crate::directory::CampaignDirectory;
use crate::excuse::unexcused;
use crate::flaw_stats::FlawStats;
use crate::plan::Plan;
use crate::table::Table;

/// The result of a campaign.
#[derive(Debug, Clone, Serialize)]
pub struct Summary {
    /// `valid`, `invalid` or `unknown`.
    pub verdict: VerdictKind,
    pub exit_code: u8,
    /// What is wrong, in short sentences. None if the campaign is valid.
    pub reasons: Vec<String>,
    pub failures: Vec<Failure>,
    pub regressions: Vec<Check>,
    pub canaries: Vec<Check>,
    /// Numbers of the shards that are not finished.
    pub unfinished: Vec<u64>,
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
}

/// A failure and its runs.
#[derive(Debug, Clone, Serialize)]
pub struct Failure {
    /// The signature of most runs.
    pub signature: Signature,
    /// The signatures of other runs with the same cause.
    pub also: Vec<Signature>,
    pub status: Status,
    /// How it ended with what the campaign is compared with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base: Option<Compared>,
    /// The anomalies that make it new although it was compared with a base.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub not_on_base: BTreeSet<Signature>,
    pub runs: u64,
    /// The cells it was found in.
    pub cells: Vec<String>,
    pub seed: u64,
    pub reason: String,
    pub record: Option<PathBuf>,
    pub shrunk: Option<Shrunk>,
    /// The command that runs the first of them again.
    pub command: String,
    /// The runs of each signature.
    #[serde(skip)]
    pub groups: Vec<Group>,
}

/// Repetitions of a failing run with another build.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Compared {
    pub runs: u64,
    /// Number of those that failed in the same way.
    pub failed: u64,
}

/// What a signature means for the campaign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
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

/// A recorded case or a canary, and whether it ended as it should.
#[derive(Debug, Clone, Serialize)]
pub struct Check {
    pub name: String,
    pub exit_code: u8,
    pub result: String,
}

impl Summary {
    /// Merges the shards of the campaign in `directory`.
    ///
    /// # Errors
    /// When the plan or a shard cannot be read.
    pub fn of(directory: &CampaignDirectory) -> std::io::Result<Self> {
        let plan = directory.plan()?;
        let mut total = Shard { finished: true, ..Shard::new(plan.goals.cells.len()) };
        let mut unfinished = Vec::new();
        for number in 0..plan.shards {
            let shard = directory.shard(number)?.unwrap_or_default();
            if !shard.finished {
                unfinished.push(number);
            }
            total.merge(shard);
        }
        Ok(Self::new(plan, total, unfinished))
    }

    pub(crate) fn new(plan: Plan, total: Shard, unfinished: Vec<u64>) -> Self {
        // A known failure must not hide a new one, so it is never put together with others.
        let (new, rest): (Vec<&Group>, Vec<&Group>) =
            total.failures.values().partition(|group| Status::of(group, &plan) == Status::New);
        let causes = by_cause(new).into_iter().chain(rest.into_iter().map(|group| vec![group]));
        let failures: Vec<Failure> = causes.map(|cause| Failure::of(&cause, &plan)).collect();
        let flaws = FlawStats::all(&plan, &total.canaries);
        let mut summary = Self {
            verdict: VerdictKind::Valid,
            exit_code: VALID,
            reasons: Vec::new(),
            failures,
            regressions: total.regressions.iter().map(Check::of_regression).collect(),
            canaries: flaws.iter().map(Check::of_flaw).collect(),
            unfinished,
            commit: plan.program.commit.clone(),
            system_commits: plan.commits.clone(),
            first_seed: plan.first_seed,
            total,
            plan,
            flaws,
        };
        summary.judge();
        summary
    }

    /// Marks new failures as old if the `base` of their system shows all of their anomalies, too.
    pub fn compare_with(&mut self, base: &dyn Base) {
        for failure in self.failures.iter_mut().filter(|failure| failure.status == Status::New) {
            let Comparison { repetitions, new } = Comparison::of(&failure.groups, &self.plan.goals, base);
            if repetitions.runs == 0 {
                continue;
            }
            failure.base = Some(repetitions);
            if new.is_empty() {
                failure.status = Status::Old;
            }
            failure.not_on_base = new;
        }
        self.judge();
    }

    pub(crate) fn judge(&mut self) {
        let cells = (0..self.total.cells.len())
            .map(|cell| self.tally(cell).conclusion(Thresholds::CAMPAIGN).exit_code());
        let checks = self.regressions.iter().chain(&self.canaries).map(|check| check.exit_code);
        let shards = if self.unfinished.is_empty() { VALID } else { UNKNOWN };
        self.exit_code = cells.chain(checks).fold(shards, worse);
        self.verdict = VerdictKind::of_exit_code(self.exit_code);
        self.reasons = self.what_is_wrong();
    }

    /// The runs of `cell`. Known and old failures are accepted.
    fn tally(&self, cell: usize) -> Tally {
        let runs_with = |status: Status| {
            let failures = self.failures.iter().filter(|failure| failure.status == status);
            failures.flat_map(|failure| &failure.groups).filter_map(|group| group.runs.get(&cell)).sum()
        };
        Tally {
            invalid: runs_with(Status::New),
            failed: runs_with(Status::Harness),
            ..self.total.cells[cell].tally()
        }
    }

    fn what_is_wrong(&self) -> Vec<String> {
        let count =
            |checks: &[Check], code: u8| checks.iter().filter(|check| check.exit_code == code).count();
        let cases = |code| count(&self.regressions, code);
        let with = |status: &Status| self.failures.iter().filter(|failure| failure.status == *status).count();
        let cells =
            |is_wrong: fn(&Counts) -> bool| self.total.cells.iter().filter(|cell| is_wrong(cell)).count();
        let findings = [
            (with(&Status::New), "new signature", "new signatures"),
            (cases(INVALID), "regression", "regressions"),
            (count(&self.canaries, HARNESS_FAILURE), "missed canary", "missed canaries"),
            (with(&Status::Harness), "failure of the harness", "failures of the harness"),
            (
                cases(HARNESS_FAILURE),
                "recorded case that could not be run",
                "recorded cases that could not be run",
            ),
            (cases(UNKNOWN), "undecided recorded case", "undecided recorded cases"),
            (self.unfinished.len(), "unfinished shard", "unfinished shards"),
            (cells(|counts| counts.runs == 0), "cell without a run", "cells without a run"),
            (cells(Counts::is_undecided), "undecided cell", "undecided cells"),
        ];
        let found = findings.into_iter().filter(|(count, ..)| *count != 0);
        found
            .map(|(count, one, several)| format!("{count} {}", if count == 1 { one } else { several }))
            .collect()
    }

    /// The failures that make the campaign fail.
    pub fn new_failures(&self) -> impl Iterator<Item = &Failure> {
        self.failures.iter().filter(|failure| failure.status == Status::New)
    }

    /// The run that `latest` stands for: that of the first new failure, or else of any failure.
    #[must_use]
    pub fn first_run(&self) -> Option<&Path> {
        self.new_failures().chain(&self.failures).find_map(Failure::run)
    }

    /// Number and rate of the runs, in a sentence.
    pub(crate) fn runs(&self) -> String {
        let Counts { runs, valid, unknown, invalid, branches, cpu_s, .. } = self.total.sum();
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

    /// `4 real runs and 200 simulated runs`.
    fn runs_by_world(&self) -> String {
        let mut runs: BTreeMap<&str, u64> = BTreeMap::new();
        for (cell, counts) in self.plan.goals.cells.iter().zip(&self.total.cells) {
            *runs.entry(cell.run_noun()).or_default() += counts.runs;
        }
        Vec::from_iter(runs.into_iter().map(|(noun, runs)| counted(runs, noun))).join(" and ")
    }

    /// All regressions, and the canaries that were missed.
    pub(crate) fn notable_checks(&self) -> impl Iterator<Item = &Check> {
        self.regressions.iter().chain(self.canaries.iter().filter(|check| check.exit_code != VALID))
    }

    /// The runs, and the flaws of each system.
    pub(crate) fn tables(&self) -> Vec<Table> {
        let cells = (!self.plan.goals.cells.is_empty()).then(|| Table::of_runs(&self.plan, &self.total));
        cells.into_iter().chain(Table::of_flaws(&self.flaws)).collect()
    }
}

impl Failure {
    /// The failure with these `groups` of runs, at least one. The first group represents it.
    fn of(groups: &[&Group], plan: &Plan) -> Self {
        let group = groups[0];
        let first = group.first();
        let cells: BTreeSet<usize> = groups.iter().flat_map(|group| group.runs.keys().copied()).collect();
        let with_branches = if group.failure.is_of_branch { " --runs 2" } else { "" };
        Self {
            signature: group.failure.signature.clone(),
            also: groups[1..].iter().map(|group| group.failure.signature.clone()).collect(),
            status: Status::of(group, plan),
            base: None,
            not_on_base: BTreeSet::new(),
            runs: groups.iter().map(|group| group.count()).sum(),
            cells: cells.into_iter().map(|cell| plan.goals.cells[cell].name()).collect(),
            seed: first.seed,
            reason: group.failure.reason.clone(),
            record: group.failure.record.clone(),
            shrunk: group.shrunk.clone(),
            command: plan.goals.cells[first.cell].command(first.seed) + with_branches,
            groups: groups.iter().copied().cloned().collect(),
        }
    }

    /// The run to look at, which is the smallest one. `None` if none was kept.
    #[must_use]
    pub fn run(&self) -> Option<&Path> {
        self.shrunk.as_ref().map(|shrunk| &shrunk.record).or(self.record.as_ref()).map(PathBuf::as_path)
    }

    /// The signature, what it means, and where it was found.
    pub(crate) fn headline(&self) -> String {
        let cells = match &self.cells[..] {
            [cell] => cell.clone(),
            [cell, rest @ ..] => format!("{cell}, and {}", counted(rest.len() as u64, "other cell")),
            [] => String::new(),
        };
        format!("{} ({}): {} of {cells}", self.signature, self.status, counted(self.runs, "run"))
    }

    /// Where to look, and what to type.
    pub(crate) fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = Vec::new();
        if !self.also.is_empty() {
            let also: Vec<String> = self.also.iter().map(ToString::to_string).collect();
            facts.push(("also as", also.join(", ")));
        }
        let ever = self.groups.iter().flat_map(|group| &group.ever);
        let others: BTreeSet<&str> = ever
            .filter(|other| **other != self.signature && !self.also.contains(other))
            .map(Signature::failure)
            .collect();
        // Nobody looks at the runs of a failure that does not count.
        if matches!(self.status, Status::Old | Status::Known { .. }) && !others.is_empty() {
            facts.push(("shows too", Vec::from_iter(others).join(", ")));
        }
        if let Some(Compared { runs, failed }) = self.base {
            let mut fact = format!("{failed} of {} failed on the base", counted(runs, "run"));
            if 0 < failed && !self.not_on_base.is_empty() {
                let kinds: Vec<&str> = self.not_on_base.iter().map(Signature::failure).collect();
                fact += &format!(", but none with {}", kinds.join(", "));
            }
            facts.push(("base", fact));
        }
        if let Some(shrunk) = &self.shrunk {
            facts.push(("smallest", shrunk.size.clone()));
        }
        if let Some(record) = self.run() {
            facts.push(("report", path(&record.join("report.html"))));
            facts.push(("replay", format!("tribunal replay {}", shell(record))));
        }
        facts.push(("run again", self.command.clone()));
        facts
    }
}

impl Status {
    fn of(group: &Group, plan: &Plan) -> Self {
        let signature = &group.failure.signature;
        // The workers have applied the same rule, but an excuse may have expired since.
        let excuses = plan.goals.known_signatures();
        let is_excused = |symptoms: &Symptoms| unexcused(signature, &symptoms.shows, &excuses).is_empty();
        let known =
            if group.symptom_sets().iter().all(is_excused) { plan.goals.known(signature) } else { None };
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
    fn of_regression((name, outcome): (&String, &Outcome)) -> Self {
        let failure = outcome.failure.as_ref();
        let result = failure.map_or_else(
            || "valid".to_owned(),
            |failure| format!("{}: {}", failure.signature, failure.reason),
        );
        Self { name: name.clone(), exit_code: outcome.exit_code(), result }
    }

    fn of_flaw(stats: &FlawStats) -> Self {
        let exit_code = if stats.is_caught() { VALID } else { HARNESS_FAILURE };
        Self { name: format!("canary {} {}", stats.system, stats.flaw), exit_code, result: stats.to_string() }
    }
}
