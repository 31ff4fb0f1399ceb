//! The counts of a series. Unlike a shard, it names every run that is not valid.

mod page;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use engine::config::fail_fast::FailFast;
use histories::plain;
use record::aggregate::outcome::{FailureInfo, Outcome};
use record::aggregate::shard::Counts;
use record::aggregate::tally::{Tally, Thresholds};
use record::counted;
use record::results::{Results, VerdictKind};
use record::store::RunDirectory;
use record::store::layout::UNREACHED;
use record::text::quoting::path;
use serde_json::{Value, json};

use crate::format::terminal::{TerminalSummary, rows};
use crate::summary::headline;
use crate::unreached::{self, UnreachedCode};

/// The runs of a series so far, counted in the order of their seeds.
#[derive(Debug, Default)]
pub struct Totals {
    /// The exit code for all runs so far: [`Self::exit_code`].
    pub code: u8,
    /// Whether the directory of a run could not be written.
    has_lost_a_run: bool,
    /// Number of requested runs.
    pub(crate) asked: u64,
    pub(crate) counts: Counts,
    /// The directories of the runs that were kept, by seed.
    pub(crate) kept: BTreeMap<u64, BTreeSet<PathBuf>>,
    /// `None` if it was not measured.
    pub(crate) unreached: Option<UnreachedCode>,
    /// The page of the series, once it has been written.
    page: Option<PathBuf>,
    first_seed: u64,
    /// Number of seeds before the last one that were not counted, because the series was interrupted.
    skipped: u64,
    not_judged: u64,
    /// Number of settings that were drawn again because their runs were vacuous.
    redrawn: u64,
    /// Why the first run that had no snapshot had none.
    snapshot_refusal: Option<String>,
    interrupted: bool,
    not_valid: Vec<NotValid>,
}

#[derive(Debug)]
struct NotValid {
    seed: u64,
    failure: String,
    /// The same for people: its signature, and each failure that has a detail.
    in_words: BTreeMap<String, FailureName>,
    record: Option<PathBuf>,
    reason: String,
}

/// What the page calls a failure.
#[derive(Debug)]
struct FailureName {
    headline: String,
    /// Its signature or its identity.
    name: String,
}

impl Totals {
    /// The exit code for all runs together.
    pub fn exit_code(&self) -> u8 {
        let mut tally = self.counts.tally();
        tally.merge(Tally {
            failed: u64::from(self.has_lost_a_run),
            aborted: u64::from(self.interrupted),
            ..Tally::default()
        });
        tally.conclusion(self.asked, Thresholds::SERIES).exit_code()
    }

    /// Whether the series is over: a run was invalid and it has to fail fast, or its system does not start.
    pub(crate) fn ends_by(&self, fail_fast: &FailFast) -> bool {
        !fail_fast.is_never() && 0 < self.counts.invalid || self.counts.never_starts()
    }

    /// The summary of a series that `took` this long.
    pub fn text(&self, took: Duration) -> String {
        let redrawn = format!("{}, because a run had tested too little", counted(self.redrawn, "time"));
        let refusal = |reason| format!("some runs began at the start instead: {}", plain(reason));
        let notes = [
            rows("redrawn", (0 < self.redrawn).then_some(redrawn)),
            rows("snapshots", self.snapshot_refusal.as_deref().map(refusal)),
            self.services(),
            self.unreached(),
        ];
        let early_end = self.early_end();
        let summary = TerminalSummary {
            verdict: VerdictKind::of_exit_code(self.exit_code()),
            reasons: early_end.as_slice(),
            paragraphs: self.seeds_by_failure(),
            runs: self.verdicts_of_runs(),
            counts: &self.counts,
            notes: notes.concat(),
            seconds: took.as_secs_f64(),
            cpu_s: self.counts.cpu_s,
        };
        format!("{}{}\n", summary.text(), rows("report", self.page.as_deref().map(path)))
    }

    fn early_end(&self) -> Option<String> {
        let after = format!("after {} of {} runs", self.counts.runs, self.asked);
        if self.interrupted {
            Some(format!("interrupted {after}"))
        } else if self.counts.never_starts() && self.counts.runs < self.asked {
            Some(format!("stopped {after}, because none of them could start"))
        } else {
            None
        }
    }

    fn verdicts_of_runs(&self) -> String {
        let Counts { runs, valid, unknown, invalid, .. } = self.counts;
        let seeds = match (self.first_seed, self.last_seed()) {
            (first, last) if first == last => format!("seed {first}"),
            (first, last) => format!("seeds {first} to {last}"),
        };
        let unknown = unknown - self.not_judged;
        let text = format!("{runs} with {seeds}: {valid} valid, {unknown} unknown, {invalid} invalid");
        if self.not_judged == 0 { text } else { format!("{text}, {} not judged", self.not_judged) }
    }

    /// A failure matters more, and may have cut the series short.
    fn unreached_lines(&self) -> Vec<String> {
        match &self.unreached {
            Some(unreached) if self.counts.invalid == 0 => unreached.lines(),
            Some(_) | None => Vec::new(),
        }
    }

    fn unreached(&self) -> String {
        let list = self.latest().map(|run| path(&run.join(UNREACHED)));
        unreached::paragraph(&self.unreached_lines(), list.as_deref())
    }

    /// What each service got in the last run that was kept.
    fn services(&self) -> String {
        let services = self
            .latest()
            .map(|run| report::services::sentences(&RunDirectory::open(run)))
            .unwrap_or_default();
        rows("last run", services)
    }

    /// The output of `tribunal run --json` for several runs.
    pub fn json(&self) -> io::Result<Value> {
        let Counts { runs, valid, unknown, invalid, operations, faults, length_s, .. } = self.counts;
        let results = self
            .kept
            .values()
            .flatten()
            .map(|directory| Results::read(&RunDirectory::open(directory).results()));
        let not_valid = self.not_valid.iter().map(|NotValid { seed, failure, reason, record, .. }| {
            json!({"seed": seed, "failure": failure, "reason": reason, "record": record})
        });
        Ok(json!({
            "asked": self.asked, "runs": runs, "valid": valid, "unknown": unknown - self.not_judged, "invalid": invalid,
            "not_judged": self.not_judged, "interrupted": self.interrupted,
            "first_seed": self.first_seed, "last_seed": self.last_seed(),
            "operations": operations, "faults": faults, "branches": self.counts.branches,
            "branch_verdicts": self.counts.branch_verdicts, "redrawn": self.redrawn, "duration_s": length_s,
            "not_exercised": self.counts.not_exercised, "unreached": self.unreached.as_ref().map(UnreachedCode::json),
            "not_valid": not_valid.collect::<Value>(), "results": results.collect::<io::Result<Vec<_>>>()?,
        }))
    }

    pub(crate) fn new(first_seed: u64, asked: u64) -> Self {
        Self { first_seed, asked, ..Self::default() }
    }

    /// The seed of the run with this number.
    pub(crate) const fn seed(&self, number: u64) -> u64 {
        self.first_seed.wrapping_add(number)
    }

    /// Counts a run and its branches. Of the branches that were not kept, it names one for each way to fail.
    pub(crate) fn add(&mut self, outcome: &Outcome) {
        self.counts.add(outcome);
        self.snapshot_refusal = self.snapshot_refusal.take().or_else(|| outcome.snapshot_refusal.clone());
        self.redrawn += u64::from(outcome.redrawn);
        self.code = self.exit_code();
        let mut runs = Vec::from_iter(outcome.runs());
        runs.sort_by_key(|run| Reverse(run.verdict));
        let mut named = BTreeSet::new();
        for failure in runs.into_iter().filter_map(|run| run.failure.as_ref()) {
            let in_words = in_words(failure);
            if in_words.keys().all(|words| named.contains(words)) && failure.record.is_none() {
                continue;
            }
            named.extend(in_words.keys().cloned());
            let FailureInfo { failure, reason, record, .. } = failure.clone();
            self.kept.entry(outcome.seed).or_default().extend(record.clone());
            self.not_valid.push(NotValid { seed: outcome.seed, failure, in_words, record, reason });
        }
    }

    /// Notes the directory of the run with this `seed`, which has been counted.
    pub(crate) fn keep(&mut self, seed: u64, directory: PathBuf) {
        if let Some(run) = self.not_valid.iter_mut().rfind(|run| run.seed == seed) {
            run.record.get_or_insert_with(|| directory.clone());
        }
        self.kept.entry(seed).or_default().insert(directory);
    }

    /// The run that `latest` should stand for: the first failure of the last seed with one, or else the last run that was kept.
    pub(crate) fn latest(&self) -> Option<&PathBuf> {
        let recorded = || self.not_valid.iter().filter(|run| run.record.is_some());
        let first_of_last =
            recorded().next_back().and_then(|last| recorded().find(|run| run.seed == last.seed));
        first_of_last.and_then(|run| run.record.as_ref()).or_else(|| self.kept.values().flatten().next_back())
    }

    /// Counts a run that could not be judged.
    pub(crate) fn add_failed(&mut self, reason: String) {
        self.counts.add(&Outcome::failed("", 0, String::new()));
        self.not_judged += 1;
        self.code = self.exit_code();
        let failure = "not judged".to_owned();
        let name = FailureName { headline: "The harness failed".to_owned(), name: failure.clone() };
        let in_words = [(format!("the harness failed ({})", plain(&reason)), name)].into();
        self.not_valid.push(NotValid { seed: self.last_seed(), failure, in_words, record: None, reason });
    }

    /// Notes that a run could not be written. Returns the sentence that says so.
    pub(crate) fn lose(&mut self, seed: u64, reason: &impl Display) -> String {
        self.has_lost_a_run = true;
        self.code = self.exit_code();
        format!("the run with seed {seed} was not kept: {reason}")
    }

    /// The next run that is counted has this number.
    pub(crate) const fn skip_to(&mut self, number: u64) {
        self.skipped = number - self.counts.runs;
    }

    pub(crate) fn interrupt(&mut self) {
        self.interrupted = true;
        self.code = self.exit_code();
    }

    const fn last_seed(&self) -> u64 {
        self.seed((self.counts.runs + self.skipped).saturating_sub(1))
    }

    fn seeds_by_failure(&self) -> String {
        let line = |(failure, runs): (_, Vec<&NotValid>)| {
            let seeds = Vec::from_iter(runs.iter().map(|run| run.seed.to_string()));
            let runs = counted(seeds.len() as u64, "run");
            let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
            format!("\nIn {runs}, {failure}\n{}", rows(noun, [seeds.join(", ")]))
        };
        self.runs_by_failure().into_iter().map(line).collect()
    }
}

/// Each failure of a run that has a detail, and its signature unless one of those stands for it.
fn in_words(failure: &FailureInfo) -> BTreeMap<String, FailureName> {
    let mut in_words = BTreeMap::new();
    for symptom in failure.symptoms.iter() {
        let Some(detail) = &symptom.identity.detail else { continue };
        let headline = symptom.kind.meaning().headline.to_owned();
        in_words.insert(
            format!("{}, namely {detail:?}", symptom.identity.signature.in_words()),
            FailureName { headline, name: symptom.identity.to_string() },
        );
    }
    if failure.symptoms.iter().next().is_none_or(|first| first.identity.detail.is_none()) {
        let name = FailureName { headline: headline(failure), name: failure.signature.to_string() };
        in_words.insert(failure.signature.in_words(), name);
    }
    in_words
}
