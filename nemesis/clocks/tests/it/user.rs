//! The users as whom tests run, and the programs that they start.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use clocks::Clock;
use nix::unistd::geteuid;
use tempfile::TempDir;

use super::TRACER;

/// The id of `nobody`.
const UNPRIVILEGED: u32 = 65_534;

/// A user as whom tests run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum User {
    Caller,
    Unprivileged,
}

impl User {
    /// Only root can become somebody else, and only the full suite does.
    pub(crate) fn all() -> Vec<Self> {
        if !skipped::is_full_suite() {
            return vec![Self::Caller];
        }
        if geteuid().is_root() {
            return vec![Self::Caller, Self::Unprivileged];
        }
        skipped::because("root", "the tests of clocks run only as this user");
        vec![Self::Caller]
    }

    pub(crate) fn prefix(self) -> &'static str {
        match self {
            Self::Caller => "",
            Self::Unprivileged => "unprivileged::",
        }
    }

    /// Makes the command that starts a program with this clock, and passes it to `start`.
    pub(crate) fn with_clock<T>(
        self,
        clock: &Clock,
        program: &Command,
        start: impl FnOnce(&mut Command) -> T,
    ) -> T {
        let mut command = this_binary();
        let number = clock.pass_to(&mut command).unwrap();
        if self == Self::Unprivileged {
            command.uid(UNPRIVILEGED).gid(UNPRIVILEGED);
        }
        command.args([TRACER, &number.to_string()]).arg(program.get_program());
        start(command.args(program.get_args()))
    }
}

/// This executable, even if the user may not read its directory.
pub(crate) fn this_binary() -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("clocks-test");
    command
}

/// A directory that every user may read.
pub(crate) fn shared_directory() -> TempDir {
    tempfile::Builder::new().permissions(Permissions::from_mode(0o755)).tempdir().unwrap()
}
