//! Replays a simulated run of a system with a manifest, and compares every system call with the recorded one.

use std::slice;
use std::time::Duration;

use build_info::COMMIT;
use engine::{Case, StoredRun};
use histories::plain;
use record::exit_code::UNKNOWN;
use record::results::{Cause, Repetition, Results};
use record::store::{RunDirectory, Store};
use record::text::quoting::path;
use report::terminal;
use traced::{LoggedCalls, Recorded, Replay};
use trials::Registry;

use super::ReplayArgs;
use super::outcomes::{Outcomes, Replayed, ending};
use crate::cli::error::CliError;
use crate::summary;

/// At most so many changed inputs are named.
const CHANGES_SHOWN_MAX: usize = 5;

impl ReplayArgs {
    pub(super) fn traced(
        &self,
        directory: &RunDirectory,
        mut case: Case,
        registry: &Registry,
    ) -> Result<Replayed, CliError> {
        trials::check(slice::from_ref(&case), self.engine)?;
        // `latest` will soon be another run.
        let directory = RunDirectory::open(fs_err::canonicalize(directory.path())?);
        let before = Results::read(&directory.results()).ok();
        let recorded = Recorded::read(&directory)?;
        let drawn = case.clone();
        if let Some(recorded) = &recorded {
            recorded.restore_schedule(&mut case)?;
            terminal::print(&changes(recorded, &case))?;
        }
        let began =
            Duration::from_nanos(before.as_ref().and_then(|results| results.began_ns).unwrap_or_default());
        let log_calls = self.calls.clone().map(|period| LoggedCalls { began, period });
        let replay = Replay { of: recorded.is_some().then_some(&directory), log_calls, ..Replay::default() };
        let mut outcomes = Outcomes::new(before.as_ref());
        let has_changed = recorded.as_ref().is_none_or(|recorded| !changes(recorded, &case).is_empty());
        let mut exact = 0;
        let mut made = 0;
        for number in 1..=self.runs.get() {
            let StoredRun { folder: directory, results } =
                trials::runner::traced::run(&case, &Store::at(&self.store), self.engine, &replay)?;
            outcomes.count(&results);
            if results.cause == Some(Cause::Interrupted) {
                terminal::print(&format!("{}\n", ending(&results)))?;
                outcomes.code = outcomes.code.max(UNKNOWN);
                return Ok(outcomes.finish());
            }
            exact += u64::from(matches!(results.repetition, Some(Repetition::Exact { .. })));

            made = number;
            // A changed program would give the same run each time.
            if number == self.runs.get() || (has_changed && exact == 0) {
                summary::verdict(&case.test, &results, Some(&directory), None)?;
                if self.calls.is_some() {
                    terminal::print(&format!("  calls     {}\n", path(&directory.call_log())))?;
                }
                break;
            }
        }
        terminal::print(&format!("  exact       {exact} of {made}\n{outcomes}"))?;
        if exact == made || !has_changed {
            Ok(outcomes.finish())
        } else {
            self.after_change(&directory, drawn, outcomes.finish(), registry)
        }
    }
}

/// A row with what has changed since the run was recorded. Empty if nothing has.
pub(in crate::cli::stored) fn changes(recorded: &Recorded, case: &Case) -> String {
    let program = (case.test.commit != COMMIT)
        .then(|| format!("tribunal itself (the run is by commit {})", case.test.commit));
    let all: Vec<String> = program.into_iter().chain(recorded.changed_inputs(case)).collect();
    let (shown, others) = all.split_at(all.len().min(CHANGES_SHOWN_MAX));
    match (plain(&shown.join(", ")), others.len()) {
        _ if all.is_empty() => String::new(),
        (shown, 0) => format!("  changed     {shown}\n"),
        (shown, others) => format!("  changed     {shown}, and {others} more\n"),
    }
}
