//! The counts of a series. Unlike a shard, it names every run that is not valid.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Counts;
use record::aggregate::tally::{Tally, Thresholds};
use record::counted;
use record::exit_code::{HARNESS_FAILURE, UNKNOWN, VALID, worse};
use record::results::{Cause, Results, VerdictKind};
use record::store::RunDirectory;
use record::text::pace::pace;
use report::terminal::banner;
use serde_json::{Value, json};
use trials::config::fail_fast::FailFast;

/// The runs of a series so far, counted in the order of their seeds.
#[derive(Debug, Default)]
pub struct Totals {
    /// The exit code for all runs so far: [`Self::exit_code`].
    pub code: u8,
    tally: Tally,
    /// Whether the directory of a run could not be written.
    has_lost_a_run: bool,
    /// Number of requested runs.
    pub(crate) asked: u64,
    pub(crate) counts: Counts,
    /// The directories of the runs that were kept, by seed.
    pub(crate) kept: BTreeMap<u64, PathBuf>,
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
    /// The same for people.
    in_words: String,
    reason: String,
}

impl Totals {
    /// The exit code for all runs together.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        let of_series = if self.has_lost_a_run {
            HARNESS_FAILURE
        } else if self.interrupted {
            UNKNOWN
        } else {
            VALID
        };
        worse(self.tally.conclusion(Thresholds::SERIES).exit_code(), of_series)
    }

    /// Whether the series is over, because a run was invalid and it has to fail fast.
    pub(crate) fn ends_by(&self, fail_fast: &FailFast) -> bool {
        !fail_fast.is_never() && 0 < self.counts.invalid
    }

    /// The summary of a series that `took` this long.
    #[must_use]
    pub fn text(&self, took: Duration) -> String {
        let Counts { runs, valid, unknown, invalid, operations, faults, length_s, .. } = self.counts;
        let Self { asked, first_seed, not_judged, redrawn, .. } = self;
        let last_seed = self.last_seed();
        let took_s = took.as_secs_f64().max(1e-9);
        let only = |is_so: bool, text: String| if is_so { text } else { String::new() };
        [
            format!("\n{}\n\n", banner(VerdictKind::of_exit_code(self.exit_code()))),
            only(self.interrupted, format!("  interrupted after {runs} of {asked} runs\n")),
            format!("  runs        {runs} with seeds {first_seed} to {last_seed}: "),
            format!("{valid} valid, {unknown} unknown, {invalid} invalid"),
            only(0 < *not_judged, format!(", {not_judged} not judged")) + "\n",
            self.seeds_by_failure(),
            only(
                0 < *redrawn,
                format!("  redrawn     {redrawn} settings, because their runs had tested too little\n"),
            ),
            only(
                0 < self.counts.branches,
                format!(
                    "  branches    {} more runs, each of which interrupted a node in the middle of a change\n",
                    self.counts.branches
                ),
            ),
            self.snapshot_refusal.as_ref().map_or_else(String::new, |reason| {
                format!("  snapshots   some runs began at the start instead: {}\n", histories::plain(reason))
            }),
            self.counts.gaps().map_or_else(String::new, |gaps| format!("  not exercised: {gaps}\n")),
            format!("  done        {}, {}\n", counted(operations, "operation"), counted(faults, "fault")),
            format!("  time        {took_s:.1} s"),
            pace(runs, took_s).map_or_else(String::new, |pace| format!(": {pace}")),
            // A real run takes longer than its load.
            only(took_s < length_s, format!(", {:.0} simulated seconds per second", length_s / took_s)),
            "\n\n".to_owned(),
        ]
        .concat()
    }

    /// The output of `tribunal run --json` for several runs.
    ///
    /// # Errors
    /// When the results of a kept run cannot be read.
    pub fn json(&self) -> io::Result<Value> {
        let Counts { runs, valid, unknown, invalid, operations, faults, length_s, .. } = self.counts;
        let results =
            self.kept.values().map(|directory| Results::read(&RunDirectory::open(directory).results()));
        let not_valid = self.not_valid.iter().map(|NotValid { seed, failure, reason, .. }| {
            json!({"seed": seed, "failure": failure, "reason": reason, "record": self.kept.get(seed)})
        });
        Ok(json!({
            "asked": self.asked, "runs": runs, "valid": valid, "unknown": unknown, "invalid": invalid,
            "not_judged": self.not_judged, "interrupted": self.interrupted,
            "first_seed": self.first_seed, "last_seed": self.last_seed(),
            "operations": operations, "faults": faults, "branches": self.counts.branches,
            "redrawn": self.redrawn, "duration_s": length_s,
            "not_exercised": self.counts.not_exercised,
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

    pub(crate) fn add(&mut self, outcome: &Outcome) {
        self.counts.add(outcome);
        self.snapshot_refusal = self.snapshot_refusal.take().or_else(|| outcome.snapshot_refusal.clone());
        self.redrawn += u64::from(outcome.redrawn);
        self.tally.add(outcome.verdict, outcome.failure.as_ref().map(|failure| failure.cause));
        self.code = self.exit_code();
        let seed = outcome.seed;
        let failure = outcome.failure.clone();
        self.not_valid.extend(failure.map(|failure| NotValid {
            seed,
            in_words: failure.signature.in_words(),
            failure: failure.failure,
            reason: failure.reason,
        }));
    }

    /// Counts a run that could not be judged.
    pub(crate) fn add_failed(&mut self, reason: String) {
        self.counts.runs += 1;
        self.not_judged += 1;
        self.tally.add(VerdictKind::Unknown, Some(Cause::Harness));
        self.code = self.exit_code();
        let failure = "not judged".to_owned();
        let in_words = "the harness failed".to_owned();
        self.not_valid.push(NotValid { seed: self.last_seed(), failure, in_words, reason });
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
        let mut seeds: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for run in &self.not_valid {
            seeds.entry(&run.in_words).or_default().push(run.seed.to_string());
        }
        let line = |(failure, seeds): (_, Vec<_>)| {
            let runs = counted(seeds.len() as u64, "run");
            let noun = if seeds.len() == 1 { "seed" } else { "seeds" };
            format!("  not valid   in {runs}, {failure}: {noun} {}\n", seeds.join(", "))
        };
        seeds.into_iter().map(line).collect()
    }
}
