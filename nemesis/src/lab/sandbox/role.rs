//! The roles of the lab's own processes. Each process is this executable again, and its first argument names its role.

use std::os::unix::process::CommandExt;
use std::process::Command;

/// The role of a process of the lab.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Launcher,
    Init,
    /// Replaces the launcher and init, where there are no namespaces.
    Subreaper,
    Supervisor,
    Probe,
    /// Waits for a single command in the sandbox.
    Command,
    /// Becomes the shell of that command.
    Shell,
}

impl Role {
    pub(crate) const ALL: [Self; 7] = [
        Self::Launcher,
        Self::Init,
        Self::Subreaper,
        Self::Supervisor,
        Self::Probe,
        Self::Command,
        Self::Shell,
    ];

    /// The first argument of a process in this role.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Launcher => "lab-gate",
            Self::Init => "lab-init",
            Self::Subreaper => "lab-warden",
            Self::Supervisor => "lab-node",
            Self::Probe => "lab-probe",
            Self::Command => "lab-command",
            Self::Shell => "lab-shell",
        }
    }

    /// The command that starts this executable in this role.
    pub(crate) fn command(self) -> Command {
        let mut command = this_program();
        command.arg(self.name());
        command
    }
}

/// The command that starts this executable, even if its file has been replaced since.
pub(crate) fn this_program() -> Command {
    let mut command = Command::new("/proc/self/exe");
    if let Some(name) = std::env::args_os().next() {
        command.arg0(name);
    }
    command
}
