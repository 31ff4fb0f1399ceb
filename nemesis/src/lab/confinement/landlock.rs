//! Enforces a view of the files with Landlock, on a machine that allows no namespaces.
//!
//! Landlock cannot give a program another `/tmp`. So the machine's is forbidden, and `TMPDIR` names a directory of the program's own.
//! Landlock can only allow, so a directory with a hidden path is allowed entry by entry.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use caps::errors::CapsError;
use caps::{CapSet, Capability};
use landlock::{
    ABI, Access as _, AccessFs, AccessNet, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreatedAttr,
    RulesetError, Scope, path_beneath_rules,
};
use nemesis_policy::node_files::{Access, Directory, Files};

use super::temporary_files_in;
use crate::lab::node::mounts::{DEVICES, FRESH, create_for_all_users};
use crate::programs::{NoSandbox, Variables, may_run_without_sandbox};

/// The first version that forbids truncating a file, of Linux 6.2.
const REQUIRED: ABI = ABI::V3;

/// What later kernels can forbid is used where they have it: signals, Unix sockets and UDP.
const NEWEST: ABI = ABI::V10;

/// Programs need it for semaphores, and no variable names another place.
const SHARED_MEMORY: &str = "/dev/shm";

/// What root needs to switch users and to supervise its own processes. Others get around Landlock: with `CAP_PERFMON`, a program can
/// read the variables of any process.
const KEPT_CAPABILITIES: [Capability; 12] = [
    Capability::CAP_CHOWN,
    Capability::CAP_DAC_OVERRIDE,
    Capability::CAP_FOWNER,
    Capability::CAP_FSETID,
    Capability::CAP_IPC_LOCK,
    Capability::CAP_KILL,
    Capability::CAP_NET_BIND_SERVICE,
    Capability::CAP_SETGID,
    Capability::CAP_SETPCAP,
    Capability::CAP_SETUID,
    Capability::CAP_SYS_PTRACE,
    Capability::CAP_SYS_RESOURCE,
];

/// The connections that a program may open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::lab) enum Network {
    /// The relay of the lab decides.
    OfLab,
    None,
}

/// Checks that programs may run here even without namespaces.
pub fn check_landlock() -> Result<(), NoSandbox> {
    if may_run_without_sandbox() {
        Ok(())
    } else {
        required_ruleset()?.create().map(drop).map_err(|_| NoSandbox)
    }
}

/// Confines the calling thread and its future children to `files` and to `scratch`. Returns the variables that send them there.
pub(in crate::lab) fn restrict(files: &Files, scratch: &Path, network: Network) -> io::Result<Variables> {
    let Some(directories) = files.directories() else { return Ok(Variables::default()) };
    if may_run_without_sandbox() {
        return Ok(Variables::default());
    }
    create_for_all_users(scratch)?;
    let ruleset = required_ruleset().map_err(io::Error::other)?;
    enforce(ruleset, directories, scratch, network).map_err(io::Error::other)?;
    drop_capabilities().map_err(io::Error::other)?;
    Ok(temporary_files_in(scratch))
}

/// Landlock has set `no_new_privs`, so no program of root regains them.
fn drop_capabilities() -> Result<(), CapsError> {
    for set in [CapSet::Ambient, CapSet::Inheritable, CapSet::Effective, CapSet::Permitted] {
        let mut kept = caps::read(None, set)?;
        kept.retain(|capability| KEPT_CAPABILITIES.contains(capability));
        caps::set(None, set, &kept)?;
    }
    Ok(())
}

fn required_ruleset() -> Result<Ruleset, NoSandbox> {
    let ruleset = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    let ruleset = ruleset.handle_access(AccessFs::from_write(REQUIRED)).map_err(|_| NoSandbox)?;
    Ok(ruleset.set_compatibility(CompatLevel::BestEffort))
}

fn enforce(
    ruleset: Ruleset,
    directories: &[Directory],
    scratch: &Path,
    network: Network,
) -> Result<(), RulesetError> {
    let mut hidden = Vec::from(FRESH.map(PathBuf::from));
    // The program of the harness may lie in a hidden directory.
    let mut readable = vec![PathBuf::from("/proc/self/exe")];
    let mut writable = vec![scratch.to_owned(), SHARED_MEMORY.into()];
    writable.extend(DEVICES.map(|name| Path::new("/dev").join(name)));
    for Directory { source, access, .. } in directories {
        match access {
            Access::Hidden => hidden.extend(source.canonicalize()),
            Access::ReadOnly => readable.push(source.clone()),
            Access::Writable | Access::SupervisorOnly => writable.push(source.clone()),
            Access::Temporary => {}
        }
    }
    add_visible(Path::new("/"), &hidden, &mut readable);

    let everything = AccessFs::from_write(NEWEST) | AccessFs::ResolveUnix | AccessFs::ReadFile;
    let mut ruleset = ruleset.handle_access(everything)?.scope(Scope::from_all(NEWEST))?;
    if network == Network::None {
        ruleset = ruleset.handle_access(AccessNet::from_all(NEWEST))?;
    }
    ruleset
        .create()?
        .add_rules(path_beneath_rules(readable, AccessFs::ReadFile))?
        .add_rules(path_beneath_rules(writable, everything & !(AccessFs::MakeChar | AccessFs::MakeBlock)))?
        .restrict_self()
        .map(drop)
}

/// Adds the largest trees at or below `path` that have nothing `hidden`. A link is judged by where it leads.
fn add_visible(path: &Path, hidden: &[PathBuf], visible: &mut Vec<PathBuf>) {
    if path.is_symlink() || hidden.iter().any(|hidden| hidden == path) {
        return;
    }
    let toward_hidden = hidden.iter().filter_map(|hidden| hidden.strip_prefix(path).ok()?.iter().next());
    let mut entries = BTreeSet::from_iter(toward_hidden.map(|name| path.join(name)));
    if entries.is_empty() {
        visible.push(path.to_owned());
        return;
    }
    entries.extend(fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()));
    entries.iter().for_each(|entry| add_visible(entry, hidden, visible));
}
