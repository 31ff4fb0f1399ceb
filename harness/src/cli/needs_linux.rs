//! The commands that only Linux has. Elsewhere they take any arguments, and say in one line what is missing.

use std::ffi::OsString;

use clap::Args;
use processes::host::Unsupported;
use trials::Registry;

use super::CliError;

#[derive(Debug, Args)]
struct Ignored {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

#[derive(Debug, Args)]
pub(super) struct CrashArgs {
    #[command(flatten)]
    ignored: Ignored,
}

impl CrashArgs {
    pub(super) fn execute(self) -> Result<u8, CliError> {
        Err(CliError::harness(Unsupported::NotLinux("tribunal crash")))
    }
}

#[derive(Debug, Args)]
pub(super) struct DoctorArgs {
    #[command(flatten)]
    ignored: Ignored,
}

impl DoctorArgs {
    pub(super) fn execute(self) -> Result<u8, CliError> {
        Err(CliError::harness(Unsupported::NotLinux("a real cluster")))
    }
}

#[derive(Debug, Args)]
pub(super) struct TryArgs {
    #[command(flatten)]
    ignored: Ignored,
}

impl TryArgs {
    pub(super) fn execute(self, _: &Registry) -> Result<u8, CliError> {
        Err(CliError::harness(Unsupported::NotLinux("tribunal try")))
    }
}
