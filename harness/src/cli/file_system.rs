//! The option `--file-system` of the commands that run clusters.

use clap::Args;
use nemesis::FileSystem;

#[derive(Debug, Clone, Copy, Default, Args)]
#[command(about = None, long_about = None)]
pub(super) struct FileSystemArg {
    /// What a power loss can lose: what ext4, xfs or btrfs can, what any of them can (linux), or all that posix allows [default: linux]
    #[arg(long, value_name = "NAME", value_parser = FileSystem::parse, help_heading = "Faults")]
    pub(super) file_system: Option<FileSystem>,
}
