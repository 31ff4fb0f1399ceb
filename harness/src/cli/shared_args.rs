//! The options that mean the same in `run`, `search` and `campaign`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use nemesis_policy::{Families, FileSystem};

use super::duration;
use super::upgrade::UpgradeArgs;

#[derive(Debug, Default, Args)]
#[command(about = None, long_about = None)]
pub(super) struct SharedArgs {
    /// How long all runs together may take [default: 10m, unless their number is fixed]
    #[arg(long, value_name = "TIME", value_parser = duration::parse, help_heading = "Runs")]
    pub(super) budget: Option<Duration>,
    /// Directory of findings and recorded runs that must not fail again
    #[arg(long, value_name = "DIRECTORY", help_heading = "Earlier failures")]
    pub(super) regressions: Option<PathBuf>,
    #[command(flatten)]
    pub(super) upgrade: UpgradeArgs,
}

/// `run` has these among its [`Settings`](trials::Settings).
#[derive(Debug, Default, Args)]
#[command(about = None, long_about = None)]
pub(super) struct SeedArgs {
    /// The first random seed [default: random, and written to the plan]
    #[arg(long, help_heading = "Runs")]
    pub(super) seed: Option<u64>,
    /// End at the first new failure; a search prints it, and shrinks it until no smaller case is left or the budget ends
    #[arg(long, help_heading = "Runs")]
    pub(super) fail_fast: bool,
    /// Families of faults to leave out, separated by commas, such as power,disk
    #[arg(long, value_name = "FAMILIES", help_heading = "Faults")]
    pub(super) without: Option<Families>,
    /// What a power loss can lose: what ext4, xfs or btrfs can, what any of them can (linux), or all that posix allows [default: linux]
    #[arg(long, value_name = "NAME", value_parser = FileSystem::parse, help_heading = "Faults")]
    pub(super) file_system: Option<FileSystem>,
}
