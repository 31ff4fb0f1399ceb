//! The files of a series. It has no directory of its own, so they are in that of its latest run.

use std::collections::BTreeMap;
use std::io;

use build_info::COMMIT;
use engine::Test;
use record::counted;
use record::results::VerdictKind;
use record::store::files;
use record::store::layout::{self, SERIES_COUNTS, SERIES_PAGE};
use record::text::quoting::shell;

use super::{FailureName, NotValid, Totals};
use crate::format::page::{Finding, Page};
use crate::summary::frequency;

/// A finding lists so many seeds.
const SEEDS_MAX: usize = 20;

impl Totals {
    /// Writes the page, the counts and the unreached code of a series of `test`, if it has kept a run.
    pub(crate) fn write(&mut self, test: &Test) -> io::Result<()> {
        let Some(run) = self.latest().cloned() else { return Ok(()) };
        self.unreached.iter().try_for_each(|unreached| unreached.write(&run))?;
        files::write(&run.join(SERIES_PAGE), self.page(test).html(&run))?;
        files::write(&run.join(SERIES_COUNTS), files::json(&self.counts)?)?;
        self.page = Some(run.join(SERIES_PAGE));
        layout::list(&run)
    }

    fn page(&self, test: &Test) -> Page {
        let counts = &self.counts;
        let nemeses = if test.nemesis.is_empty() {
            String::new()
        } else {
            format!(" under {}", test.nemesis.names().join(", "))
        };
        let branches = match counts.branches {
            0 => String::new(),
            1 => " and 1 branch".to_owned(),
            branches => format!(" and {branches} branches"),
        };
        let runs = format!(
            "{}{branches} of {} with {}{nemeses}, from seed {}: {} valid, {} unknown, {} invalid; {}, {}",
            counted(counts.runs, "run"),
            test.system.name(),
            test.workload_name(),
            self.first_seed,
            counts.valid,
            counts.unknown,
            counts.invalid,
            counted(counts.operations, "operation"),
            counted(counts.faults, "fault"),
        );
        let interruption =
            self.interrupted.then(|| format!("interrupted after {} of {} runs", counts.runs, self.asked));
        let flaw = test.flaw.as_ref().map_or_else(String::new, |flaw| format!(", flaw {flaw}"));
        Page {
            title: format!("series of {}{flaw}", test.system.name()),
            verdict: VerdictKind::of_exit_code(self.exit_code()),
            reasons: Vec::from_iter(interruption),
            checks: Vec::new(),
            warnings: Vec::new(),
            findings: self.findings(),
            runs,
            tables: Vec::new(),
            counts: counts.clone(),
            unreached: self.unreached_lines(),
            commit: test.system_commit.clone().unwrap_or_else(|| COMMIT.to_owned()),
        }
    }

    fn findings(&self) -> Vec<Finding> {
        self.runs_by_failure()
            .into_iter()
            .map(|(failure, runs)| finding(failure, &runs, self.counts.runs))
            .collect()
    }

    /// The first run of each seed with each failure.
    pub(super) fn runs_by_failure(&self) -> BTreeMap<&str, Vec<&NotValid>> {
        let mut runs: BTreeMap<&str, Vec<&NotValid>> = BTreeMap::new();
        for run in &self.not_valid {
            run.in_words.keys().for_each(|words| runs.entry(words).or_default().push(run));
        }
        runs.values_mut().for_each(|runs| runs.dedup_by_key(|run| run.seed));
        runs
    }
}

/// The first of the `runs` that was kept represents them. The series has `all` runs.
fn finding(failure: &str, runs: &[&NotValid], all: u64) -> Finding {
    let first = runs.iter().find(|run| run.record.is_some()).unwrap_or(&runs[0]);
    let seeds = Vec::from_iter(runs.iter().take(SEEDS_MAX).map(|run| run.seed.to_string())).join(", ");
    let mut facts = vec![(if SEEDS_MAX < runs.len() { "first seeds" } else { "seeds" }, seeds)];
    facts
        .extend(first.record.as_ref().map(|record| ("replay", format!("tribunal replay {}", shell(record)))));
    let FailureName { headline, name } = &first.in_words[failure];
    Finding {
        proof: Vec::new(),
        headline: headline.clone(),
        caption: format!("{name}, {}", frequency(runs.len() as u64, all)),
        reason: first.reason.clone(),
        facts,
        run: first.record.clone(),
    }
}
