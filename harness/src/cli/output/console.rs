//! Shows the events of runs and campaigns: progress on standard error, results on standard output.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::time::Duration;

use build_info::COMMIT;
use campaign::event::{DiagnosisProgress, Event, Reporter};
use campaign::{Plan, progress};
use processes::host::machine_time;
use record::aggregate::identity::Identity;
use record::aggregate::outcome::FailureInfo;
use record::aggregate::shard::Shard;
use record::results::VerdictKind;
use report::progress_bar::ProgressDisplay;
use report::terminal::{fitted, print, print_exactly};

use super::next_steps;
use crate::cli::CliError;
use crate::summary;

/// A search shows progress at once. Any other campaign does so from its first run on, or after this time.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// What standard output gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Text,
    /// The results of the only run.
    JsonOfRun,
    /// One document after all runs.
    JsonOfSeries,
}

pub(crate) struct Console {
    display: ProgressDisplay,
    form: Form,
    began: Duration,
    /// Number of runs that a shard had when this process continued it.
    runs_before: Option<u64>,
    /// A series or a search prints each failure once. Its summary names all seeds.
    printed: BTreeSet<Identity>,
}

impl Console {
    pub(crate) fn new(display: ProgressDisplay, form: Form) -> Self {
        Self { display, form, began: machine_time(), runs_before: None, printed: BTreeSet::new() }
    }

    fn took(&self) -> Duration {
        machine_time().saturating_sub(self.began)
    }

    /// Tells of each new failure of a search at once, because its diagnosis can take minutes.
    fn announce(&mut self, plan: &Plan, shard: &Shard) -> io::Result<()> {
        if !plan.goals.has_search() || matches!(self.display, ProgressDisplay::None) {
            return Ok(());
        }
        for bucket in
            shard.buckets.iter().filter(|bucket| bucket.group.is_invalid() && !bucket.group.failure.is_known)
        {
            // The ledger has a failure as soon as its run is stored, which a built-in system has to repeat for that.
            if bucket.group.failure.record.is_none() && bucket.group.failure.digest.is_some() {
                continue;
            }
            if self.printed.insert(bucket.identity.clone()) {
                let line = fitted(&progress::found(bucket, shard), io::stderr());
                self.display.beside(|| io::stderr().write_all(line.as_bytes()))?;
            }
        }
        Ok(())
    }

    fn show(&mut self, plan: &Plan, shard: &Shard, diagnoses: &[DiagnosisProgress]) {
        let runs = shard.runs() - *self.runs_before.get_or_insert(shard.runs());
        let took = self.took();
        let has_begun = 0 < shard.runs() || !shard.canaries.is_empty() || plan.goals.has_search();
        let rate = runs as f64 / took.as_secs_f64();
        match self.display {
            ProgressDisplay::Live(_) => self
                .display
                .show(took, || progress::table(plan, shard, rate) + &progress::diagnoses(diagnoses, shard)),
            ProgressDisplay::Plain { .. } if has_begun || SILENCE_MAX <= took => self
                .display
                .show(took, || progress::line(plan, shard, rate) + &progress::diagnoses(diagnoses, shard)),
            ProgressDisplay::Plain { .. } | ProgressDisplay::None => {}
        }
    }
}

impl Reporter for Console {
    fn report(&mut self, event: Event<'_>) -> io::Result<()> {
        match (event, self.form) {
            (Event::Ran { test, results, directory }, Form::Text) => {
                summary::verdict(test, results, directory, Some(&next_steps::after(results, directory)))?
            }
            (Event::Ran { results, .. }, Form::JsonOfRun) => print_exactly(&results.json()?)?,
            (Event::Failed { seed, verdict, failure: failed }, Form::Text) => {
                let mut identities = failed.symptoms.identities();
                // One wrong answer leads to others, but an alarm or an exit may hide one.
                if failed.symptoms.iter().next().is_some_and(|first| first.identity.detail.is_none()) {
                    identities.retain(|identity| identity.detail.is_some());
                }
                identities.insert(failed.signature.clone().into());
                if !identities.is_subset(&self.printed) {
                    self.printed.extend(identities);
                    self.display.beside(|| print(&failure(seed, verdict, failed)))?;
                }
            }
            (Event::Ran { .. } | Event::Failed { .. }, _) => {}
            (Event::Problem(sentence), _) => drop(CliError::harness(sentence).report()),
            (Event::Worked { plan, shard, diagnoses }, _) => {
                self.announce(plan, shard)?;
                self.show(plan, shard, diagnoses);
            }
            (Event::Decided { .. }, _) if matches!(self.display, ProgressDisplay::None) => {}
            (Event::Decided { shard, bucket }, _) => {
                let text = fitted(&progress::decided(bucket, shard), io::stderr());
                self.display.beside(|| io::stderr().write_all(text.as_bytes()))?;
            }
        }
        Ok(())
    }
}

fn failure(
    seed: u64,
    verdict: VerdictKind,
    FailureInfo { cause, reason, is_of_branch, record, .. }: &FailureInfo,
) -> String {
    let verdict = verdict.name().to_uppercase();
    let which = if *is_of_branch { "in a branch of" } else { "with" };
    let replay =
        record.as_ref().map_or_else(String::new, |run| format!("  replay     {}\n", next_steps::replay(run)));
    format!("{verdict} ({cause}) {which} seed {seed}, commit {COMMIT}: {reason}\n{replay}")
}

#[cfg(test)]
mod tests {
    use record::aggregate::outcome::Outcome;
    use record::results::Cause;

    use super::*;

    #[test]
    fn a_silence_on_a_busy_machine_is_not_called_invalid() {
        let failed = FailureInfo {
            cause: Cause::Unavailable,
            ..Outcome::failed("pb", 1, String::new()).failure.unwrap()
        };
        assert!(failure(1, VerdictKind::Unknown, &failed).starts_with("UNKNOWN (unavailable)"));
        assert!(failure(1, VerdictKind::Invalid, &failed).starts_with("INVALID (unavailable)"));
    }
}
