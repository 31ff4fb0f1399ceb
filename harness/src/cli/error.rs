//! The reason why a command was refused or failed: one sentence on standard error, and an exit code.

use std::error::Error as _;
use std::fmt::Display;
use std::io;

use clap::error::{ContextKind, ErrorKind};
use engine::config::template::TemplateError;
use engine::config::test::TestError;
use nemesis_policy::UnknownName;
use record::exit_code::{BAD_ARGUMENTS, HARNESS_FAILURE, UNKNOWN};
use trials::config::settings::SettingsError;

/// The reason why a command was refused or failed.
#[derive(Debug, thiserror::Error)]
#[error("{sentence}")]
pub struct CliError {
    code: u8,
    sentence: String,
}

impl CliError {
    /// The arguments are wrong: exit code 254.
    pub fn arguments(sentence: impl Display) -> Self {
        Self { code: BAD_ARGUMENTS, sentence: sentence.to_string() }
    }

    /// The command failed: exit code 255.
    pub fn harness(sentence: impl Display) -> Self {
        Self { code: HARNESS_FAILURE, sentence: sentence.to_string() }
    }

    /// The user interrupted the command before it had begun this part: exit code 2.
    pub fn interrupted(sentence: impl Display) -> Self {
        Self { code: UNKNOWN, sentence: sentence.to_string() }
    }

    /// The error for an option's value, such as `--rate 0: 0 is not a rate above 0`. `None` for other errors of the command line.
    pub fn of_value(error: &clap::Error) -> Option<Self> {
        let word = |kind| error.get(kind).map(ToString::to_string);
        let option = word(ContextKind::InvalidArg)?;
        let value = word(ContextKind::InvalidValue)?;
        // Without the placeholder of the value.
        let option = option.split_whitespace().next()?;
        if error.kind() != ErrorKind::ValueValidation {
            return None;
        }
        let reason = error.source()?.to_string();
        Some(Self::arguments(format!("{option} {value}: {reason}")))
    }

    /// The error for a command line that this program has put together, without the advice on its usage.
    pub(super) fn of_first_line(error: &clap::Error) -> Self {
        Self::arguments(error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: "))
    }

    /// The exit code.
    pub const fn code(&self) -> u8 {
        self.code
    }

    /// Prints the sentence on standard error, and returns the exit code.
    pub fn report(&self) -> u8 {
        trials::runner::entry::refuse(self.code, &self.sentence)
    }
}

impl From<io::Error> for CliError {
    fn from(error: io::Error) -> Self {
        Self::harness(error)
    }
}

impl From<TestError> for CliError {
    fn from(error: TestError) -> Self {
        Self::arguments(error)
    }
}

impl From<SettingsError> for CliError {
    fn from(error: SettingsError) -> Self {
        Self::arguments(error)
    }
}

impl From<TemplateError> for CliError {
    fn from(error: TemplateError) -> Self {
        Self::arguments(error)
    }
}

impl From<UnknownName> for CliError {
    fn from(error: UnknownName) -> Self {
        Self::arguments(error)
    }
}
