//! The result of a campaign: the verdict, every signature, and how to run it again. Screens and reports show this and nothing else.
//!
//! Final reports come from the merged summary, not from progress events, because no process sees the events of other machines. The run with
//! the lowest seed represents each signature, so shards can be merged in any order.

mod other_nemeses;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use record::aggregate::identity::Identity;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Counts, Group, Shard, Shrunk, Symptoms};
use record::aggregate::signature::Signature;
use record::counted;
use record::exit_code::{HARNESS_FAILURE, UNKNOWN, VALID};
use record::results::{Cause, VerdictKind};
use record::text::pace::pace;
use record::text::quoting::{path, shell};
use serde::Serialize;

use self::other_nemeses::OtherNemeses;
use crate::base::{Base, Comparison};
use crate::cause::by_cause;
use crate::directory::CampaignDirectory;
use crate::excuse::unexcused;
use crate::flaw_stats::FlawStats;
use crate::plan::Plan;
use crate::search::Search;
use crate::table::{Table, distinct};

/// The most details of a failure that are printed.
const DETAILS_MAX: usize = 10;

/// The result of a campaign.
#[derive(Debug, Clone, Serialize)]
pub struct Summary {
    /// `valid`, `invalid` or `unknown`.
    pub verdict: VerdictKind,
    pub exit_code: u8,
    /// What is wrong, in short sentences. None if the campaign is valid.
    pub reasons: Vec<String>,
    /// What does not change the verdict, but may make it say less than it seems to.
    pub warnings: Vec<String>,
    pub failures: Vec<Failure>,
    pub regressions: Vec<Check>,
    pub canaries: Vec<Check>,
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
    /// Why each unfinished shard is so.
    #[serde(skip)]
    shard_problems: BTreeMap<u64, String>,
}

/// A failure and its runs.
#[derive(Debug, Clone, Serialize)]
pub struct Failure {
    /// The signature of most runs.
    pub signature: Signature,
    /// The signatures of other runs with the same cause.
    pub also: Vec<Signature>,
    /// Each different alarm, exit, assertion, test command, invariant and rule that its runs show.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<Detail>,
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
    #[serde(skip_serializing_if = "Vec::is_empty")]
    also_with: Vec<OtherNemeses>,
    /// Set if it has shown only with a number of nodes that the search has chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    only_with: Option<String>,
    /// The command that runs the first of them again.
    pub command: String,
    /// The runs of each signature.
    #[serde(skip)]
    pub groups: Vec<Group>,
    /// The same as `not_on_base`, with their details.
    #[serde(skip)]
    new_beside_base: BTreeSet<Identity>,
}

/// A failure with a detail, and the first run that shows it.
#[derive(Debug, Clone, Serialize)]
pub struct Detail {
    #[serde(flatten)]
    pub identity: Identity,
    pub seed: u64,
    pub reason: String,
    pub record: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrunk: Option<Shrunk>,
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

/// A recorded case, a canary or another part of the plan, and whether it ended as it should.
#[derive(Debug, Clone, Serialize)]
pub struct Check {
    pub name: String,
    pub exit_code: u8,
    pub result: String,
}

impl Summary {
    /// Merges the shards of the campaign in `directory`.
    pub fn of(directory: &CampaignDirectory) -> std::io::Result<Self> {
        let plan = directory.plan()?;
        let mut total = Shard { finished: true, ..Shard::new(plan.goals.cells.len()) };
        let mut problems = BTreeMap::new();
        for number in 0..plan.shards {
            let problem = match directory.shard(number) {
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
        Ok(Self::new(plan, total, problems))
    }

    pub(crate) fn new(plan: Plan, total: Shard, shard_problems: BTreeMap<u64, String>) -> Self {
        // A known failure must not hide a new one, so it is never put together with others.
        let (new, rest): (Vec<&Group>, Vec<&Group>) =
            total.failures.values().partition(|group| Status::of(group, &plan) == Status::New);
        let causes = by_cause(new).into_iter().chain(rest.into_iter().map(|group| vec![group]));
        let mut failures: Vec<Failure> = causes.map(|cause| Failure::of(&cause, &plan)).collect();
        // A wrong answer is worse than none.
        failures.sort_by_key(|it| (it.status != Status::New, it.groups[0].failure.cause != Cause::Violation));
        let searches = Search::all(&plan, &total);
        for failure in failures.iter_mut().filter(|failure| failure.status == Status::New) {
            let cells = Vec::from_iter(failure.groups.iter().flat_map(|group| group.runs.keys().copied()));
            failure.only_with = searches.iter().find_map(|search| search.chosen_sizes(&cells, &plan));
        }
        let mut warnings = broad_excuses(&plan, &total);
        warnings.extend(searches.iter().flat_map(|search| search.omissions(&plan, &total)));
        warnings.extend(failures.iter().filter_map(|failure| failure.advice_to_shrink(&plan)));
        let flaws = FlawStats::all(&plan, &total.canaries);
        let mut summary = Self {
            verdict: VerdictKind::Unknown,
            exit_code: UNKNOWN,
            reasons: Vec::new(),
            warnings,
            failures,
            regressions: total.regressions.iter().map(Check::of_regression).collect(),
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
            failure.not_on_base = new.iter().map(|identity| identity.signature.clone()).collect();
            failure.new_beside_base = new;
            failure.point_to_what_is_new(&self.plan);
        }
        self.judge();
    }

    /// The failures that make the campaign fail.
    pub fn new_failures(&self) -> impl Iterator<Item = &Failure> {
        self.failures.iter().filter(|failure| failure.status == Status::New)
    }

    /// The run that `latest` stands for: that of the first new failure, or else of any failure.
    pub fn first_run(&self) -> Option<&Path> {
        self.new_failures().chain(self.notable_failures()).find_map(Failure::run)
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
        self.regressions.iter().chain(missed).chain(&self.unfulfilled)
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
        Self {
            signature: group.failure.signature.clone(),
            also: groups[1..].iter().map(|group| group.failure.signature.clone()).collect(),
            details: Detail::all_of(groups),
            new_beside_base: BTreeSet::new(),
            status: Status::of(group, plan),
            base: None,
            not_on_base: BTreeSet::new(),
            runs: groups.iter().map(|group| group.count()).sum(),
            cells: distinct(cells.into_iter().map(|cell| plan.goals.cells[cell].name())),
            seed: first.seed,
            reason: group.failure.reason.clone(),
            record: group.failure.record.clone(),
            shrunk: group.first_shrunk().cloned(),
            also_with: groups.iter().flat_map(|group| OtherNemeses::all_of(group)).collect(),
            only_with: None,
            command: command(plan, &group.symptom_sets()[0]),
            groups: groups.iter().copied().cloned().collect(),
        }
    }

    /// The run to look at, which is the smallest one. `None` if none was kept.
    pub fn run(&self) -> Option<&Path> {
        self.shrunk.as_ref().map(|shrunk| &shrunk.record).or(self.record.as_ref()).map(PathBuf::as_path)
    }

    /// A search shrinks its findings, unless its budget is too short.
    fn advice_to_shrink(&self, plan: &Plan) -> Option<String> {
        let record = self.record.as_ref()?;
        let is_of_search = plan.goals.cells[self.groups[0].first().cell].is_of_search;
        (is_of_search && self.status == Status::New && self.shrunk.is_none())
            .then(|| format!("{} was not shrunk; use: tribunal shrink {}", self.signature, shell(record)))
    }

    /// If its first run shows only what the base shows too, lets another one represent it.
    fn point_to_what_is_new(&mut self, plan: &Plan) {
        let runs = self.groups.iter().flat_map(Group::symptom_sets);
        for (index, symptoms) in runs.enumerate() {
            let is_new = |identity| self.new_beside_base.contains(identity);
            let Some(position) = symptoms.failures.iter().position(|symptom| is_new(&symptom.identity))
            else {
                continue;
            };
            if let Some(symptom) = symptoms.failures.iter().nth(position)
                && (index, position) != (0, 0)
            {
                self.reason.clone_from(&symptom.sentence);
                self.seed = symptoms.run.seed;
                self.command = command(plan, &symptoms);
                self.record.clone_from(&symptoms.record);
                self.shrunk = None;
            }
            return;
        }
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
        let mut facts = Vec::from_iter(self.other_signatures().into_iter().map(|fact| ("also as", fact)));
        for Detail { identity, seed, record, shrunk, .. } in self.details.iter().take(DETAILS_MAX) {
            let record = shrunk.as_ref().map(|shrunk| &shrunk.record).or(record.as_ref());
            let run = record.map_or_else(|| format!("seed {seed}"), |record| path(record));
            let needs = shrunk.as_ref().and_then(|shrunk| shrunk.needs.as_ref());
            let needs = needs.map_or_else(String::new, |needs| format!(", needs {needs}"));
            let is_shown_below = self.details.len() == 1 || (shrunk.is_some() && *shrunk == self.shrunk);
            let place = if is_shown_below { String::new() } else { format!("{needs}, in {run}") };
            facts.push(("detail", format!("{}{place}", identity.failure())));
        }
        if DETAILS_MAX < self.details.len() {
            facts.push(("detail", format!("{} more are in summary.json", self.details.len() - DETAILS_MAX)));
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
                let kinds: Vec<String> = self.new_beside_base.iter().map(Identity::failure).collect();
                fact += &format!(", but none with {}", kinds.join(", "));
            }
            facts.push(("base", fact));
        }
        if matches!(self.status, Status::Old | Status::Known { .. })
            && let Some(undecided) =
                self.groups.iter().find_map(|group| group.failure.otherwise_unknown.as_ref())
        {
            facts.push(("unknown", format!("apart from this failure: {}", undecided.reason)));
        }
        if let Some(sizes) = &self.only_with {
            facts.push((
                "only with",
                format!("{sizes}, which the search chose; if the system is not meant for that, use --nodes"),
            ));
        }
        if let Some(shrunk) = &self.shrunk {
            facts.extend(shrunk.needs.clone().map(|needs| ("needs", needs)));
            facts.push(("smallest", shrunk.size.clone()));
            facts.extend(shrunk.decided.clone().map(|decided| ("decided", decided)));
        }
        for OtherNemeses { nemeses, detail, record } in self.also_with.iter().take(DETAILS_MAX) {
            let nemeses = Vec::from_iter(nemeses.iter().map(String::as_str)).join(",");
            let detail = match detail {
                Some(detail) if 1 < self.details.len() => format!(" ({detail})"),
                Some(_) | None => String::new(),
            };
            facts.push(("also with", format!("{nemeses}{detail}, in {}", path(record))));
        }
        if let Some(record) = self.run() {
            facts.push(("report", path(&record.join("report.html"))));
            facts.push(("replay", format!("tribunal replay {}", shell(record))));
        }
        facts.push(("run again", self.command.clone()));
        facts
    }

    /// Those that its runs show together, in one line, and then a line for each that its faults cause in a run of its own.
    fn other_signatures(&self) -> Vec<String> {
        let mut together = Vec::new();
        let mut apart = Vec::new();
        for Group { failure, shrunk, .. } in &self.groups[1..] {
            match shrunk {
                Some(Shrunk { same_faults_as: Some(_), record, .. }) => {
                    apart.push(format!("{}, with the same faults, in {}", failure.signature, path(record)));
                }
                Some(_) | None => together.push(failure.signature.to_string()),
            }
        }
        (!together.is_empty()).then(|| together.join(", ")).into_iter().chain(apart).collect()
    }
}

impl Detail {
    fn all_of(groups: &[&Group]) -> Vec<Self> {
        let mut details: Vec<Self> = Vec::new();
        let shrunk = |Identity { signature, detail }: &Identity| {
            let group = groups.iter().find(|group| group.failure.signature == *signature)?;
            group.shrunk_details.get(detail.as_ref()?).cloned()
        };
        for symptoms in groups.iter().flat_map(|group| group.symptom_sets()) {
            for symptom in symptoms.failures.iter().filter(|symptom| symptom.identity.detail.is_some()) {
                if details.iter().all(|known| known.identity != symptom.identity) {
                    details.push(Self {
                        identity: symptom.identity.clone(),
                        seed: symptoms.run.seed,
                        reason: symptom.sentence.clone(),
                        record: symptoms.record.clone(),
                        shrunk: shrunk(&symptom.identity),
                    });
                }
            }
        }
        details
    }
}

/// The command that makes a run again. Only a series has branches, and it chooses other ones than a search.
fn command(plan: &Plan, Symptoms { run, is_of_branch, record, .. }: &Symptoms) -> String {
    let cell = &plan.goals.cells[run.cell];
    match (is_of_branch, record) {
        (false, _) => cell.command(run.seed),
        (true, Some(record)) if cell.is_of_search => format!("tribunal replay {}", shell(record)),
        (true, _) => cell.command(run.seed) + " --runs 2",
    }
}

/// A warning for each known entry that covers several different failures.
fn broad_excuses(plan: &Plan, total: &Shard) -> Vec<String> {
    let symptoms = total.failures.values().flat_map(Group::symptom_sets);
    let shown: BTreeSet<Identity> = symptoms.flat_map(|symptoms| symptoms.identities()).collect();
    let mut warnings = Vec::new();
    for known in plan.goals.current_known() {
        let covered = shown.iter().filter(|identity| known.covers(identity));
        let details =
            Vec::from_iter(covered.filter_map(|identity| Some(format!("{:?}", identity.detail.as_ref()?))));
        if 1 < details.len() {
            warnings.push(format!(
                "the known signature {} covers {} different failures: {}; give each entry a `detail`",
                known.signature,
                details.len(),
                details[..details.len().min(DETAILS_MAX)].join(", ")
            ));
        }
    }
    warnings
}

impl Status {
    fn of(group: &Group, plan: &Plan) -> Self {
        let signature = &group.failure.signature;
        // The workers have applied the same rule, but an excuse may have expired since.
        let excuses = plan.goals.known_failures();
        let is_excused =
            |symptoms: &Symptoms| unexcused(signature, &symptoms.identities(), &excuses).is_empty();
        let identity = group.identities().pop_first().unwrap_or_else(|| signature.clone().into());
        let entry = plan.goals.current_known().find(|known| known.covers(&identity));
        let known = if group.symptom_sets().iter().all(is_excused) { entry } else { None };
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
