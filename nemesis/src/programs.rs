//! The environment variables of programs on trial, and where those find other programs.
//!
//! They inherit only the variables that say where software is installed, because a CI job has its credentials in the others.

use std::collections::BTreeMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::process::Command;

/// Programs inherit the variables with these names, and those whose names have these endings.
const INHERITED_NAMES: [&str; 6] = ["HOME", "LANG", "LC_ALL", "TZ", "VIRTUAL_ENV", "CONDA_PREFIX"];
const INHERITED_ENDINGS: [&str; 3] = ["PATH", "_HOME", "ROOT"];

/// The variables for programs pass through our own processes under this prefix. They may come from a stranger's pack, whose
/// `LD_LIBRARY_PATH` must have no effect outside the sandbox.
const CARRIER_PREFIX: &str = "TRIBUNAL_FOR_PROGRAMS_";

/// The home directory is read-only, and compilers refuse to work without a cache.
pub const CACHE_VARIABLE: (&str, &str) = ("XDG_CACHE_HOME", "/tmp/cache");

/// With the value `off`, programs run without a sandbox where there are no namespaces.
pub(crate) const SANDBOX_VARIABLE: &str = "TRIBUNAL_SANDBOX";

/// What shells use if there is no `PATH`.
const PATH_DEFAULT: &str = "/usr/local/bin:/usr/bin:/bin";

/// Directories with servers, which the `PATH` of ordinary users often lacks.
const OF_SERVERS: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// Environment variables, by their names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Variables(pub BTreeMap<String, OsString>);

/// The machine has no sandbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "programs on trial need a sandbox, and this machine has neither user namespaces nor the Landlock of Linux 6.2; \
     `tribunal doctor` says how to enable namespaces, and {SANDBOX_VARIABLE}=off runs the programs with all your rights"
)]
pub struct NoSandbox;

impl Variables {
    /// What programs inherit from this process.
    pub fn inherited() -> Self {
        let Self(mut variables) = Self::carried().unwrap_or_else(Self::of_this_process);
        // A variable such as `VAULT_ROOT` may have a token instead of a path.
        variables.retain(|name, value| {
            let value = value.to_string_lossy();
            is_inherited(name) && (value.contains('/') || !secrets::looks_random(&value))
        });
        let directories = with_servers(variables.get("PATH").map(OsString::as_os_str));
        variables.insert("PATH".to_owned(), env::join_paths(directories).unwrap_or_default());
        Self(variables)
    }

    /// Those of this process with these `names`, if they are set.
    pub fn named(names: &[String]) -> Self {
        Self(names.iter().filter_map(|name| Some((name.clone(), env::var_os(name)?))).collect())
    }

    /// All that a program in the sandbox gets, if its manifest has `passed` further ones.
    pub fn in_sandbox(passed: &[String]) -> Self {
        let Self(mut variables) = Self::inherited();
        variables.insert(CACHE_VARIABLE.0.to_owned(), CACHE_VARIABLE.1.into());
        variables.extend(Self::named(passed).0);
        Self(variables)
    }

    /// Those that this process has received for its programs from [`Self::carry`].
    pub fn carried() -> Option<Self> {
        let all = Self::of_this_process().0.into_iter();
        let carried =
            all.filter_map(|(name, value)| Some((name.strip_prefix(CARRIER_PREFIX)?.to_owned(), value)));
        Some(Self(carried.collect())).filter(|carried| !carried.0.is_empty())
    }

    /// Lets `command`, which is a process of our own, give them to its programs.
    pub fn carry(&self, command: &mut Command) {
        for name in Self::carried().unwrap_or_default().0.keys() {
            command.env_remove(format!("{CARRIER_PREFIX}{name}"));
        }
        command.envs(self.0.iter().map(|(name, value)| (format!("{CARRIER_PREFIX}{name}"), value)));
    }

    fn of_this_process() -> Self {
        Self(env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value))).collect())
    }
}

pub fn may_run_without_sandbox() -> bool {
    env::var_os(SANDBOX_VARIABLE).is_some_and(|value| value == "off")
}

/// Whether programs may inherit a variable with this `name`.
pub fn is_inherited(name: &str) -> bool {
    INHERITED_NAMES.contains(&name) || INHERITED_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Where nodes and clients find their programs: in the directories of `PATH`, then in those of servers.
pub fn program_directories() -> Vec<PathBuf> {
    env::split_paths(&Variables::inherited().0["PATH"]).collect()
}

/// Whether nodes and clients find the program called `name`.
pub fn is_installed(name: &str) -> bool {
    program_directories().iter().any(|directory| directory.join(name).is_file())
}

/// The directories of a `PATH`, then those of servers.
pub(crate) fn with_servers(path: Option<&OsStr>) -> Vec<PathBuf> {
    let mut directories: Vec<PathBuf> = env::split_paths(path.unwrap_or(PATH_DEFAULT.as_ref())).collect();
    for directory in OF_SERVERS.map(PathBuf::from) {
        if !directories.contains(&directory) {
            directories.push(directory);
        }
    }
    directories
}
