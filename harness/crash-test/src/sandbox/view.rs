//! What the commands of a sandbox see of the machine.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, io};

use caps::{CapSet, CapsHashSet};
use nemesis::lab::{FileView, set_boot_id};
use nemesis_policy::node_files::{Access, Directory, Files};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::sys::statvfs::statvfs;

use super::SHARED;
use super::tmp::{self, TMP_LOWER};

/// The writable file systems of an isolated view. Its `/tmp` keeps its changes in `/run`.
const SCRATCH: [&str; 4] = ["/tmp", "/var/tmp", "/run", "/dev"];

/// The directories that an isolated view hides, except for the current directory.
pub(crate) const HIDDEN: [&str; 3] = ["/var/tmp", "/run", "/dev/shm"];

/// The process ids of checks begin here, so that a pid file of the workload names no process of theirs.
const CHECK_PIDS_FROM: &str = "20000";

const NOTHING: Option<&str> = None;

/// What the commands of a sandbox see of the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum View {
    /// They can write wherever the user can.
    Shared,
    /// They can write only to the directory under test, and to temporary directories that are discarded.
    Isolated,
}

impl View {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Shared => "shared",
            Self::Isolated => "isolated",
        }
    }

    pub(super) fn named(name: &OsStr) -> Option<Self> {
        [Self::Shared, Self::Isolated].into_iter().find(|view| name == view.name())
    }

    /// Gives this view to the calling process, which is the first of a PID namespace.
    pub(super) fn apply(self) -> io::Result<()> {
        unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWUTS)?;
        mount(NOTHING, "/run", NOTHING, MsFlags::MS_SLAVE, NOTHING)?;
        let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
        mount(Some("proc"), "/proc", Some("proc"), flags, NOTHING)?;
        set_boot_id(&random_uuid()?)?;
        if self == Self::Isolated {
            // Only kernels with CONFIG_CHECKPOINT_RESTORE have this file. On others, ids repeat as they do after a real boot.
            drop(std::fs::write("/proc/sys/kernel/ns_last_pid", CHECK_PIDS_FROM));
            isolate()?;
        }
        for set in [CapSet::Ambient, CapSet::Inheritable] {
            caps::set(None, set, &CapsHashSet::new()).map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// The number of free inodes in each temporary file system. It changes when a command leaves a file there.
    pub(super) fn free_inodes(self) -> io::Result<Vec<u64>> {
        if self == Self::Shared {
            return Ok(Vec::new());
        }
        let existing = SCRATCH.into_iter().filter(|path| Path::new(path).is_dir());
        existing.map(|path| Ok(statvfs(path)?.files_free())).collect()
    }
}

/// Gives the sandbox another boot id. Unlike [`set_boot_id`], which has made the domain name that id, this mounts nothing.
pub(super) fn change_boot_id() -> io::Result<()> {
    Ok(rustix::system::setdomainname(random_uuid()?.as_bytes())?)
}

fn random_uuid() -> io::Result<String> {
    Ok(fs_err::read_to_string("/proc/sys/kernel/random/uuid")?.trim_end().to_owned())
}

/// The view of a node, except that the files in `/tmp` stay visible: the check may be installed there.
fn isolate() -> io::Result<()> {
    let here = env::current_dir()?;
    fs_err::create_dir_all(TMP_LOWER)?;
    mount(Some("/tmp"), TMP_LOWER, NOTHING, MsFlags::MS_BIND | MsFlags::MS_REC, NOTHING)?;
    let read_only = |path: &Path, source: &str| Directory {
        path: path.to_owned(),
        source: PathBuf::from(source),
        access: Access::ReadOnly,
    };
    let mut directories = vec![read_only(Path::new(SHARED), SHARED)];
    // The view would hide it, or make it writable if it were one of those directories itself.
    let is_hidden = SCRATCH.iter().any(|scratch| here.starts_with(scratch) && here != Path::new(scratch));
    if is_hidden {
        directories.push(read_only(&here, "."));
    }
    Files::Isolated(directories).apply(&mut Command::new("sh"))?;
    tmp::show()?;
    umount2(TMP_LOWER, MntFlags::MNT_DETACH)?;
    env::set_current_dir(here)
}
