//! What the user asked for.

use std::path::PathBuf;
use std::time::Duration;

use nemesis_policy::FileSystem;
use record::crash_test::{LineModel, Promise};
use record::text::quoting::path;
use serde::{Deserialize, Serialize};

/// In a command: the directory under test.
pub(crate) const DATA: &str = "{data}";

/// In the check: a file with what the workload had printed before the power loss.
pub(crate) const ACKNOWLEDGED: &str = "{acknowledged}";

/// How long states are checked, unless the user gives a budget.
pub const BUDGET_DEFAULT: Duration = Duration::from_mins(1);

/// The settings of a crash test. Commands are for `/bin/sh`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Settings {
    /// A directory whose contents are there at the start.
    pub initial: Option<PathBuf>,
    /// Prepares the directory. It is not crashed.
    pub setup: Option<String>,
    pub workload: String,
    pub check: String,
    /// `None` chooses the strongest that the commands allow.
    pub promise: Option<Promise>,
    pub lines: LineModel,
    pub file_system: FileSystem,
    /// Whether the power also fails while the check runs.
    pub crash_recovery: bool,
    /// `None` is [`BUDGET_DEFAULT`], or less once failures have been found.
    pub budget: Option<Duration>,
    /// Whether the first failure ends the test.
    pub fail_fast: bool,
    /// The time limit of the setup, and that of the workload.
    pub workload_timeout: Duration,
    /// `None` derives it from the time that the check takes without a crash.
    pub check_timeout: Option<Duration>,
    /// Number of checks at a time.
    pub jobs: usize,
    pub seed: u64,
    /// The command line that repeats the test.
    pub again: String,
    /// The commit of this program.
    pub commit: String,
}

/// Why settings are refused.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    #[error(
        "--{0} must mention {DATA}, the directory under test: pass it as an argument, or begin with `cd {DATA} &&`"
    )]
    NoData(&'static str),
    #[error("--{0} mentions {ACKNOWLEDGED}, which exists only for --check")]
    Acknowledged(&'static str),
    #[error("--initial {}: there is no such directory", path(.0))]
    NoInitial(PathBuf),
}

impl Settings {
    /// Checks what can be checked before anything runs.
    pub fn validate(&self) -> Result<(), SettingsError> {
        for (option, command) in [("workload", &self.workload), ("check", &self.check)] {
            if !mentions(command, DATA) {
                return Err(SettingsError::NoData(option));
            }
        }
        for (option, command) in [("workload", Some(&self.workload)), ("setup", self.setup.as_ref())] {
            if command.is_some_and(|command| mentions(command, ACKNOWLEDGED)) {
                return Err(SettingsError::Acknowledged(option));
            }
        }
        match &self.initial {
            Some(initial) if !initial.is_dir() => Err(SettingsError::NoInitial(initial.clone())),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether only the exit code of the check counts, whatever the workload prints.
    pub(crate) fn ignores_output_of_check(&self) -> bool {
        self.promise.map_or_else(|| self.check_reads_acknowledged(), |promise| promise == Promise::Opens)
    }

    /// Whether the result of the check may depend on what was acknowledged.
    pub(crate) fn check_reads_acknowledged(&self) -> bool {
        mentions(&self.check, ACKNOWLEDGED)
    }
}

/// `command` with `path` for `placeholder`. The shell's `${data}` stays.
pub(crate) fn substitute(command: &str, placeholder: &str, path: &str) -> String {
    let variable = format!("${placeholder}");
    let parts: Vec<String> = command.split(&variable).map(|part| part.replace(placeholder, path)).collect();
    parts.join(&variable)
}

pub(crate) fn mentions(command: &str, placeholder: &str) -> bool {
    substitute(command, placeholder, "") != command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_variable_is_not_a_placeholder() {
        assert_eq!(substitute("data={data}; ls ${data} {data}/a", DATA, "/d"), "data=/d; ls ${data} /d/a");
        assert!(!mentions("ls ${data}", DATA));
    }
}
