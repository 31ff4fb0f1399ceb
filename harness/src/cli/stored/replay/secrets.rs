//! The secrets that a recorded run may have had, and that its replay lacks.

use std::{env, fmt, io};

use engine::Case;
use histories::plain;
use record::exit_code::{INVALID, UNKNOWN};
use record::finding::RetestVerdict;
use record::store::RunDirectory;
use report::terminal;

use super::outcomes::Replayed;

pub(super) struct MissingSecrets {
    made_up: Vec<String>,
    unset_variables: Vec<String>,
    is_hidden_in_workload: bool,
    has_recorded_run_failed: bool,
}

/// The variables of `pass-env` that this process lacks.
pub(in crate::cli::stored) fn unset_variables(case: &Case) -> Vec<String> {
    let passed = case.test.system.as_processes().into_iter().flat_map(|system| system.passed_variables());
    passed.filter(|name| env::var_os(name).is_none()).cloned().collect()
}

impl MissingSecrets {
    pub(super) fn of(case: &Case, recorded: &RunDirectory) -> Self {
        let system = case.test.system.as_processes();
        Self {
            made_up: system.into_iter().flat_map(|system| system.contents().made_up_secrets).collect(),
            unset_variables: unset_variables(case),
            is_hidden_in_workload: case.test.own.as_ref().is_some_and(|workload| workload.lacks_secrets()),
            has_recorded_run_failed: super::has_failed(recorded),
        }
    }

    /// A wrong password can make a correct server fail. So with replaced secrets, only the recorded failure counts.
    pub(super) fn qualify(&self, replayed: Replayed) -> io::Result<Replayed> {
        let has_replacements = !self.made_up.is_empty() || self.is_hidden_in_workload;
        let shows_recorded_failure = (self.has_recorded_run_failed && 0 < replayed.reproduced)
            || replayed.retest.as_ref().is_some_and(|retest| retest.verdict == RetestVerdict::StillFails);
        if !has_replacements || replayed.exit_code != INVALID || shows_recorded_failure {
            return Ok(replayed);
        }
        terminal::print(
            "UNKNOWN  the recorded run did not fail like this, and the missing secrets may be the cause\n",
        )?;
        Ok(Replayed { exit_code: UNKNOWN, ..replayed })
    }
}

impl fmt::Display for MissingSecrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = [
            (&self.made_up, "made-up values replace the secrets"),
            (&self.unset_variables, "programs lack those of `pass-env`"),
        ];
        for (names, effect) in rows.into_iter().filter(|(names, _)| !names.is_empty()) {
            writeln!(f, "  not set     {}, so {effect}", plain(&names.join(", ")))?;
        }
        if self.is_hidden_in_workload {
            writeln!(
                f,
                "  workload    has <hidden> in the place of its secrets, because the original is not here"
            )?;
        }
        Ok(())
    }
}
