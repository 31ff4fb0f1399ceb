//! One entry of a summary: a finding with its runs, or the runs with a signature that is no violation.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use histories::AnomalyKind;
use record::aggregate::identity::Identity;
use record::aggregate::outcome::FailureInfo;
use record::aggregate::shard::{Bucket, Group, Shard, Shrunk, Symptoms};
use record::aggregate::signature::Signature;
use record::causality::Causality;
use record::clues::Clues;
use record::counted;
use record::finding::{Catalog, Diagnosis, Entry, Finding, Ledger, Relation, State};
use record::results::Cause;
use record::store::RunDirectory;
use record::text::quoting::{path, shell};
use report::clues::summary_of;
use serde::Serialize;

use super::{Compared, DETAILS_MAX, Status};
use crate::base::{Base, Comparison};
use crate::cause::by_cause;
use crate::plan::Plan;
use crate::table::distinct;

/// A failure and its runs.
#[derive(Debug, Clone, Serialize)]
pub struct Failure {
    /// `None` if no run was diagnosed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub finding: Option<NamedFinding>,
    /// What happened, in a few words.
    pub headline: String,
    /// The functions and handlers to look at first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub suspects: Vec<String>,
    /// The signature of the run that represents it.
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
    /// `seed`, `reason`, `record` and `command` are of one run.
    pub seed: u64,
    pub reason: String,
    pub record: Option<PathBuf>,
    pub shrunk: Option<Shrunk>,
    /// In a series, the seeds of all its runs.
    #[serde(skip)]
    seeds: BTreeSet<u64>,
    /// The number of all runs and branches of its system.
    #[serde(skip)]
    runs_of_system: u64,
    /// Set if clients saw nothing in the run to look at, but did in another: what they saw, and the command that repeats that.
    #[serde(skip)]
    seen_elsewhere: Option<[String; 2]>,
    /// Set if it has shown only with a number of nodes that the search has chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) only_with: Option<String>,
    /// The command that runs the first of them again.
    pub command: String,
    /// The runs of each bucket.
    #[serde(skip)]
    pub groups: Vec<Group>,
    /// The diagnosis of each of those groups, or of none.
    #[serde(skip)]
    diagnoses: Vec<Diagnosis>,
    /// The same as `not_on_base`, with their details.
    #[serde(skip)]
    new_beside_base: BTreeSet<Identity>,
    /// Why no run on the base has had a verdict.
    #[serde(skip_serializing_if = "Option::is_none")]
    base_without_verdict: Option<String>,
    /// Why a known finding that has the same symptom does not cover it.
    #[serde(skip_serializing_if = "Option::is_none")]
    not_known: Option<String>,
}

/// What the ledger says about the finding of a failure.
#[derive(Debug, Clone, Serialize)]
pub struct NamedFinding {
    pub name: String,
    pub state: State,
    pub since: String,
    #[serde(skip)]
    state_in_words: String,
    /// The option with which other commands find the ledger.
    #[serde(skip)]
    store_option: String,
    /// The run that its name stands for in other commands, as a canonical path.
    #[serde(skip)]
    run: Option<PathBuf>,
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

impl Failure {
    /// The failures of a campaign. `entries` has that of each bucket in the ledger.
    pub(super) fn all_of(total: &Shard, entries: &[Option<Entry>], plan: &Plan) -> Vec<Self> {
        // A known failure must not hide a new one, so it is never put together with others.
        let mut findings: BTreeMap<(&String, bool), (&Entry, Vec<&Bucket>)> = BTreeMap::new();
        let mut groups = Vec::new();
        for (bucket, entry) in total.buckets.iter().zip(entries) {
            let Some(entry) = entry else {
                groups.push(&bucket.group);
                continue;
            };
            let key = (&entry.finding.name, Status::of_bucket(bucket, plan) == Status::New);
            findings.entry(key).or_insert((entry, Vec::new())).1.push(bucket);
        }
        let unnamed = unnamed_failures(groups, plan).into_iter();
        let named = findings.into_values().map(|(entry, buckets)| Self::of_finding(entry, buckets, plan));
        let mut failures = Vec::from_iter(named.chain(unnamed.map(|groups| Self::of(&groups, plan))));
        for failure in &mut failures {
            let cells = plan.goals.cells.iter().zip(&total.cells);
            let own = cells.filter(|(cell, _)| cell.system == failure.signature.system());
            failure.runs_of_system = own.map(|(_, counts)| counts.runs + counts.branches).sum();
            failure.suspects = failure.clues().suspects();
        }
        failures
    }

    /// Lets its commands name the finding as the `ledger` does, whose contents are `catalog`.
    pub(super) fn refer_to(&mut self, ledger: &Ledger, catalog: &Catalog) {
        let Some(finding) = &mut self.finding else { return };
        finding.store_option = ledger.store_option();
        finding.run = catalog.get(&finding.name).and_then(|entry| entry.run.as_ref()?.canonicalize().ok());
    }

    fn of_finding(entry: &Entry, mut buckets: Vec<&Bucket>, plan: &Plan) -> Self {
        buckets.sort_by_key(|bucket| {
            let quality = bucket.diagnosis.as_ref().map(Diagnosis::quality);
            (bucket.identity != entry.finding.symptom, Reverse(quality), bucket.group.shrunk.is_none())
        });
        let diagnoses = Vec::from_iter(buckets.iter().filter_map(|bucket| bucket.diagnosis.clone()));
        let mut signatures = distinct(buckets.iter().map(|bucket| bucket.identity.signature.clone()));
        let of_groups = Self::of(&Vec::from_iter(buckets.iter().map(|bucket| &bucket.group)), plan);
        let first_run = &buckets[0].group.failure;
        let mut later_symptoms = first_run.symptoms.iter().skip(1);
        let symptom = later_symptoms.find(|symptom| symptom.identity == buckets[0].identity);
        let is_unseen = first_run.symptoms.are_only_in_logs() && diagnoses[0].evidence.proof.is_empty();
        Self {
            finding: Some(NamedFinding {
                name: entry.finding.name.clone(),
                state: entry.state,
                since: entry.since.clone(),
                state_in_words: entry.state_in_words(),
                store_option: String::new(),
                run: None,
            }),
            headline: diagnoses[0].finding.headline.clone(),
            seen_elsewhere: if is_unseen { seen_by_clients(&of_groups.groups, plan) } else { None },
            signature: signatures.remove(0),
            also: signatures,
            status: Status::of_bucket(buckets[0], plan),
            reason: symptom.map_or(&first_run.reason, |symptom| &symptom.sentence).clone(),
            not_known: why_not_known(&diagnoses[0].finding, plan),
            diagnoses,
            ..of_groups
        }
    }

    /// Marks the failure as old if the `base` of its system shows what each of its buckets does.
    pub(super) fn compare_with(&mut self, base: &dyn Base, plan: &Plan) {
        let mut all = Compared::default();
        for index in 0..self.groups.len() {
            let finding = self.diagnoses.get(index).map(|diagnosis| &diagnosis.finding);
            let Comparison { repetitions, new, obstacle } =
                Comparison::of(&self.groups[index], finding, &plan.goals, base);
            if repetitions.runs == 0 {
                self.base_without_verdict = obstacle;
                return;
            }
            if !new.is_empty() {
                self.base = Some(repetitions);
                self.not_on_base = new.iter().map(|identity| identity.signature.clone()).collect();
                self.new_beside_base = new;
                return self.point_to_what_is_new(index, plan);
            }
            all = Compared { runs: all.runs + repetitions.runs, failed: all.failed + repetitions.failed };
        }
        self.base = Some(all);
        self.status = Status::Old;
    }

    /// The failure with these `groups` of runs, at least one. The first group represents it.
    fn of(groups: &[&Group], plan: &Plan) -> Self {
        let group = groups[0];
        let first = group.first();
        let cells: BTreeSet<usize> = groups.iter().flat_map(|group| group.runs.keys().copied()).collect();
        let seeds = groups.iter().flat_map(|group| &group.seeds).map(|run| run.seed);
        Self {
            seeds: if plan.goals.is_series { seeds.collect() } else { BTreeSet::new() },
            headline: headline(&group.failure),
            suspects: Vec::new(),
            runs_of_system: 0,
            seen_elsewhere: None,
            signature: group.failure.signature.clone(),
            finding: None,
            diagnoses: Vec::new(),
            also: distinct(groups.iter().map(|group| group.failure.signature.clone())).split_off(1),
            details: Detail::all_of(groups),
            new_beside_base: BTreeSet::new(),
            base_without_verdict: None,
            not_known: None,
            status: Status::of(group, plan),
            base: None,
            not_on_base: BTreeSet::new(),
            runs: groups.iter().map(|group| group.count()).sum(),
            cells: distinct(cells.into_iter().map(|cell| plan.goals.cells[cell].name())),
            seed: first.seed,
            reason: group.failure.reason.clone(),
            record: group.failure.record.clone(),
            shrunk: group.shrunk.clone(),
            only_with: None,
            command: command(plan, &group.symptoms[0]),
            groups: groups.iter().copied().cloned().collect(),
        }
    }

    /// The run to look at, which is the smallest one. `None` if none was kept.
    pub fn run(&self) -> Option<&Path> {
        self.shrunk.as_ref().map(|shrunk| &shrunk.record).or(self.record.as_ref()).map(PathBuf::as_path)
    }

    /// Those of the run to look at.
    fn clues(&self) -> Clues {
        self.run().map(|run| Clues::of(&RunDirectory::open(run))).unwrap_or_default()
    }

    /// When the failure of the run to look at was decided.
    fn decided(&self) -> Option<String> {
        match &self.shrunk {
            Some(shrunk) => shrunk.decided.clone(),
            None => Causality::decided_in(&RunDirectory::open(self.run()?)),
        }
    }

    /// The diagnosis of the run to look at.
    fn diagnosis(&self) -> Option<&Diagnosis> {
        self.diagnoses.iter().find(|diagnosis| Some(diagnosis.run.as_path()) == self.run())
    }

    /// What went wrong in the run to look at.
    pub(crate) fn reason_of_run(&self) -> &str {
        match self.diagnosis() {
            Some(diagnosis) if self.shrunk.is_some() => &diagnosis.evidence.reason,
            Some(_) | None => &self.reason,
        }
    }

    /// The same without the headline, with which it may begin.
    pub(crate) fn sentence(&self) -> &str {
        let reason = self.reason_of_run();
        reason.strip_prefix(&self.headline).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(reason)
    }

    /// The lines of the drawing of the operations that prove it.
    pub(crate) fn proof(&self) -> &[String] {
        match self.diagnosis() {
            Some(diagnosis) if self.status == Status::New => &diagnosis.evidence.proof,
            Some(_) | None => &[],
        }
    }

    /// `kv/lost-append-3f2a`, or else the signature.
    pub(crate) fn name(&self) -> String {
        match &self.finding {
            Some(finding) => format!("{}/{}", self.signature.system(), finding.name),
            None => self.signature.to_string(),
        }
    }

    /// A search shrinks its findings, unless its budget is too short.
    pub(super) fn advice_to_shrink(&self, plan: &Plan) -> Option<String> {
        let record = self.record.as_ref()?;
        let is_of_search = plan.goals.cells[self.groups[0].first().cell].is_of_search;
        let is_shrunk = self.shrunk.is_some() || self.diagnosis().is_some_and(|it| it.finding.reduced);
        (is_of_search && self.status == Status::New && !is_shrunk)
            .then(|| format!("{} was not shrunk; use: tribunal shrink {}", self.name(), shell(record)))
    }

    /// If its first run shows only what the base shows too, lets a run of this `group` represent it.
    fn point_to_what_is_new(&mut self, group: usize, plan: &Plan) {
        for (index, symptoms) in self.groups[group].symptoms.iter().enumerate() {
            let is_new = |identity| self.new_beside_base.contains(identity);
            let Some(position) = symptoms.failures.iter().position(|symptom| is_new(&symptom.identity))
            else {
                continue;
            };
            if let Some(symptom) = symptoms.failures.iter().nth(position)
                && ((group, index) != (0, 0)
                    || self.diagnosis().map_or(0 < position, |it| it.finding.symptom != symptom.identity))
            {
                symptom.kind.meaning().headline.clone_into(&mut self.headline);
                self.seen_elsewhere = None;
                self.reason.clone_from(&symptom.sentence);
                self.seed = symptoms.run.seed;
                self.command = command(plan, symptoms);
                self.record.clone_from(&symptoms.record);
                self.shrunk = None;
            }
            return;
        }
    }

    pub(super) fn is_in_stock_software(&self) -> bool {
        self.diagnosis().is_some_and(|it| it.evidence.stock_node.is_some())
    }

    /// `kv/lost-append-3f2a (new): An acknowledged append was lost (in 3 of 16 runs)`.
    pub(crate) fn heading(&self) -> String {
        format!("{}: {} ({})", self.name_and_status(), self.headline, self.frequency())
    }

    pub(crate) fn name_and_status(&self) -> String {
        match (&self.finding, &self.status) {
            (Some(finding), Status::New) => format!("{} ({})", self.name(), finding.state_in_words),
            (_, status) => format!("{} ({status})", self.name()),
        }
    }

    pub(crate) fn frequency(&self) -> String {
        frequency(self.runs, self.runs_of_system)
    }

    /// Where to look, and what to type.
    pub(crate) fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = self.occurrences();
        if !self.also.is_empty() {
            facts.push(("also as", Vec::from_iter(self.also.iter().map(Signature::to_string)).join(", ")));
        }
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
        // Nobody looks at the runs of a failure that does not count, or expects a wrong answer behind a crash.
        let is_excused = matches!(self.status, Status::Old | Status::Known { .. });
        let is_crash = self.signature.failure() == AnomalyKind::Departed.name();
        if (is_excused || is_crash) && !others.is_empty() {
            facts.push(("shows too", Vec::from_iter(others).join(", ")));
        }
        if let Some(Compared { runs, failed }) = self.base {
            let mut fact = format!("{failed} of {} failed on the base", counted(runs, "run"));
            let is_rarer = self
                .diagnoses
                .iter()
                .any(|it| 0 < it.finding.rate.failed && self.new_beside_base.contains(&it.finding.symptom));
            if 0 < failed && is_rarer {
                fact += ", too few for the same bug";
            } else if 0 < failed && !self.not_on_base.is_empty() {
                let kinds: Vec<String> = self.new_beside_base.iter().map(Identity::failure).collect();
                fact += &format!(", but none with {}", kinds.join(", "));
            }
            facts.push(("base", fact));
        }
        facts.extend(
            self.base_without_verdict
                .iter()
                .map(|why| ("base", format!("not compared, because it has no verdict: {why}"))),
        );
        facts.extend(self.not_known.clone().map(|why| ("not known", why)));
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
        if let Some(other) = self.unsure_diagnosis() {
            facts.push((
                "unsure",
                format!(
                    "there was no time to diagnose all of its runs; for one more: tribunal keep {}{}",
                    shell(&other.run),
                    self.finding.as_ref().map_or("", |it| &it.store_option)
                ),
            ));
        }
        facts.extend(self.facts_of_run());
        facts
    }

    /// Where it has shown.
    fn occurrences(&self) -> Vec<(&'static str, String)> {
        let mut facts = Vec::new();
        match &self.cells[..] {
            _ if !self.seeds.is_empty() => {
                let label = if self.seeds.len() == 1 { "seed" } else { "seeds" };
                facts.push((label, Vec::from_iter(self.seeds.iter().map(u64::to_string)).join(", ")));
            }
            [] => {}
            [cell] => facts.push(("found in", cell.clone())),
            [cell, rest @ ..] => {
                facts.push(("found in", format!("{cell}, and {}", counted(rest.len() as u64, "other cell"))));
            }
        }
        if let Some([sentence, command]) = &self.seen_elsewhere {
            facts.push(("clients", format!("saw it only in other runs, such as this one: {sentence}")));
            facts.push(("that run", command.clone()));
        }
        facts
    }

    /// A diagnosis that had too little time to show that its run is of the same bug as the run to look at.
    fn unsure_diagnosis(&self) -> Option<&Diagnosis> {
        let finding =
            self.diagnosis().map(|diagnosis| &diagnosis.finding).filter(|finding| finding.reduced)?;
        let mut hurried = self.diagnoses.iter().filter(|other| !other.finding.reduced);
        hurried.find(|other| !Relation::between(finding, &other.finding).is_same())
    }

    /// All of these are about one run.
    fn facts_of_run(&self) -> Vec<(&'static str, String)> {
        let needs = self
            .diagnosis()
            .map(|it| it.finding.needs_in_words())
            .or_else(|| self.shrunk.as_ref()?.needs.clone());
        let mut facts = Vec::from_iter(needs.map(|needs| ("needs", needs)));
        if let Some(Diagnosis { finding, evidence, .. }) = self.diagnosis() {
            facts.extend(evidence.scope());
            facts.extend(evidence.errors.iter().map(|error| ("printed", error.clone())));
            facts.extend((0 < finding.rate.attempts).then(|| ("fails in", finding.rate.to_string())));
        }
        if let Some(shrunk) = &self.shrunk {
            facts.push(("smallest", shrunk.size.clone()));
        }
        facts.extend(self.decided().map(|decided| ("decided", decided)));
        let clues = self.clues();
        facts.extend(clues.path.as_ref().map(|path| ("value", summary_of(path))));
        let suspects = clues.suspects();
        facts.extend((!suspects.is_empty()).then(|| ("look at", suspects.join(", "))));
        if let Some(record) = self.run() {
            facts.push(("report", path(&record.join("report.html"))));
            facts.push(("replay", self.replay(record)));
        }
        match &self.finding {
            Some(NamedFinding { name, store_option, .. }) => {
                facts.push(("retest", format!("tribunal retest {}{store_option}", shell(name))))
            }
            None if facts.iter().any(|(_, fact)| *fact == self.command) => {}
            None => facts.push(("run again", self.command.clone())),
        }
        facts
    }

    /// The name of a finding may stand for a better run of an earlier search.
    fn replay(&self, record: &Path) -> String {
        match &self.finding {
            Some(NamedFinding { name, store_option, run: Some(run), .. })
                if record.canonicalize().is_ok_and(|record| record == *run) =>
            {
                format!("tribunal replay {}{store_option}", shell(name))
            }
            Some(_) | None => format!("tribunal replay {}", shell(record)),
        }
    }
}

impl Detail {
    fn all_of(groups: &[&Group]) -> Vec<Self> {
        let mut details: Vec<Self> = Vec::new();
        let shrunk = |Identity { signature, detail }: &Identity| {
            let mut own = groups.iter().filter(|group| group.failure.signature == *signature);
            own.find_map(|group| group.shrunk_details.get(detail.as_ref()?).cloned())
        };
        for symptoms in groups.iter().flat_map(|group| &group.symptoms) {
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

/// Divides the `groups` that have no diagnosis into failures: new ones by their cause, and the others by signature and status.
fn unnamed_failures<'a>(groups: Vec<&'a Group>, plan: &Plan) -> Vec<Vec<&'a Group>> {
    let mut new = Vec::new();
    let mut others: BTreeMap<(&Signature, Status), Vec<&Group>> = BTreeMap::new();
    for group in groups {
        match Status::of(group, plan) {
            Status::New => new.push(group),
            status => others.entry((&group.failure.signature, status)).or_default().push(group),
        }
    }
    by_cause(new).into_iter().chain(others.into_values()).collect()
}

/// `in 3 of 16 runs`. A diagnosis may add failing runs that are not among `all`.
pub(crate) fn frequency(runs: u64, all: u64) -> String {
    if runs <= all && 1 < all {
        format!("in {runs} of {all} runs")
    } else {
        format!("in {}", counted(runs, "run"))
    }
}

fn headline(failure: &FailureInfo) -> String {
    let own = failure.symptoms.iter().find(|symptom| symptom.identity.signature == failure.signature);
    let headline = match own {
        Some(symptom) => symptom.kind.meaning().headline,
        None if failure.cause == Cause::Violation => "A promise was broken",
        None if failure.cause == Cause::Harness => "A run could not be judged",
        None => "Nothing could be decided",
    };
    headline.to_owned()
}

/// The first wrong answer that a client got in a run of these `groups`, and the command that repeats that run.
fn seen_by_clients(groups: &[Group], plan: &Plan) -> Option<[String; 2]> {
    let mut runs = groups.iter().flat_map(|group| &group.symptoms);
    runs.find_map(|run| Some([run.failures.seen_by_clients()?.sentence.clone(), command(plan, run)]))
}

fn why_not_known(finding: &Finding, plan: &Plan) -> Option<String> {
    if plan.findings.excuse_for(finding).is_some() {
        return None;
    }
    let known = plan.findings.known_with(&finding.symptom)?;
    Some(format!("compared with {}, {}", known.name, Relation::between(known, finding)))
}

/// The command that makes a run again. No single seed gives a branch.
fn command(plan: &Plan, Symptoms { run, is_of_branch, record, .. }: &Symptoms) -> String {
    let cell = &plan.goals.cells[run.cell];
    match (is_of_branch, record) {
        (false, _) => cell.command(run.seed),
        (true, Some(record)) => format!("tribunal replay {}", shell(record)),
        (true, None) => cell.command(run.seed) + " --runs 2",
    }
}

#[cfg(test)]
mod tests {
    use histories::Anomaly;
    use record::aggregate::outcome::Outcome;
    use record::aggregate::shard::FailingRun;
    use record::finding::Evidence;
    use record::results::{Results, VerdictKind};
    use trials::Settings;

    use super::*;
    use crate::plan::{Cell, Goals};

    const FINDING: &str = "format = 1\nname = 'bug'\nheadline = 'It broke'\nreduced = true\nschedule = ''\nneeds = []\n\
        test = {}\nsymptom.signature = 'kv/broken-succession'\nrate = { failed = 1, attempts = 1 }";

    fn run(seed: u64, kinds: &[AnomalyKind]) -> Group {
        let sentence = |kind| format!("{kind} with seed {seed}");
        let anomaly =
            |&kind| Anomaly { kind, key: None, ops: Vec::new(), at_ns: None, sentence: sentence(kind) };
        let results = Results {
            system: "kv".to_owned(),
            verdict: VerdictKind::Invalid,
            cause: Some(Cause::Violation),
            reason: Some(sentence(kinds[0])),
            anomalies: kinds.iter().map(anomaly).collect(),
            ..Results::default()
        };
        let failure = Outcome::of(&results, None).failure.unwrap();
        Group::of(FailingRun { cell: 0, seed }, VerdictKind::Invalid, failure)
    }

    /// The failure of a `group` whose first run has been shrunk.
    fn failure(mut group: Group) -> Failure {
        let cell = Cell::new("kv".to_owned(), "append".to_owned(), 1.0, None, Settings::default());
        let plan = Plan::of_goals(Goals { cells: vec![cell], ..Goals::default() });
        let finding: Finding = toml::from_str(FINDING).unwrap();
        let evidence = Evidence { reason: "It broke: in the smallest run".to_owned(), ..Evidence::default() };
        group.shrunk = Some(serde_json::from_str(r#"{"record": "smallest", "size": ""}"#).unwrap());
        let diagnosis = Diagnosis { finding: finding.clone(), evidence, run: "smallest".into() };
        let bucket = Bucket {
            id: 0,
            identity: finding.symptom.clone(),
            group,
            diagnosis: Some(diagnosis),
            provisional: None,
        };
        Failure::of_finding(&Entry::of_kept(finding), vec![&bucket], &plan)
    }

    #[test]
    fn scripts_get_the_first_run_and_people_the_smallest() {
        let failure = failure(run(7, &[AnomalyKind::BrokenSuccession]));
        assert_eq!((failure.seed, failure.reason.as_str()), (7, "broken-succession with seed 7"));
        assert_eq!(failure.sentence(), "in the smallest run");
    }

    #[test]
    fn a_finding_without_operations_names_a_run_in_which_clients_saw_it() {
        let mut group = run(7, &[AnomalyKind::BrokenSuccession]);
        group.absorb(&run(8, &[AnomalyKind::BrokenSuccession, AnomalyKind::LostAppend]));
        let facts = BTreeMap::from_iter(failure(group).facts());
        assert!(facts["clients"].ends_with("lost-append with seed 8"), "{facts:?}");
        assert!(facts["that run"].ends_with("--seed 8"), "{facts:?}");
    }
}
