//! Starts programs inside the root directory of a node, as a user of its image.
//!
//! In the lab, each program gets a user namespace in which the caller has that user's ids. In a simulation, the caller has the capability
//! to change its root, and the simulation keeps the ids. Either way the program cannot leave the root.

use std::ffi::{CStr, CString};
use std::io;
use std::os::fd::BorrowedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use caps::Capability;
use nemesis_policy::node_files::{ROOT, Users};
use nix::errno::Errno;
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::set_dumpable;
use nix::unistd::{chdir, chroot, getegid, geteuid};
use rustix::fs::{Mode, OFlags, openat};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use serde::{Deserialize, Serialize};

use super::private_mount::{PROC_DESCRIPTOR, inherited_mount};

/// What root may do in an image. They reach only the files and processes of the node.
const CAPABILITIES: [Capability; 8] = [
    Capability::CAP_CHOWN,
    Capability::CAP_DAC_OVERRIDE,
    Capability::CAP_FOWNER,
    Capability::CAP_FSETID,
    Capability::CAP_KILL,
    Capability::CAP_SETGID,
    Capability::CAP_SETUID,
    Capability::CAP_SETPCAP,
];

/// A user of an image.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub user: u32,
    pub group: u32,
    /// The supplementary groups.
    pub groups: Vec<u32>,
}

/// The limits on the number of open files. Neither is raised above the caller's hard limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpenFiles {
    pub soft: u64,
    pub hard: u64,
}

/// How the first program of a node starts others in its root.
#[derive(Debug, Clone)]
pub struct RootEntry {
    root: CString,
    directory: CString,
    identity: Identity,
    open_files: Option<OpenFiles>,
    /// `None` in a simulation.
    namespace: Option<UserNamespace>,
}

#[derive(Debug, Clone)]
struct UserNamespace {
    /// A writable mount of `/proc`.
    proc: BorrowedFd<'static>,
    user_map: String,
    group_map: String,
}

impl Identity {
    /// What the lab must do for it. Only root can become another user, and a namespace with one group has no supplementary ones.
    pub fn users(&self) -> Users {
        let has_one_group = self.groups.iter().all(|group| *group == self.group);
        if self.user != 0 && has_one_group { Users::Fixed } else { Users::Emulated }
    }
}

impl RootEntry {
    /// Programs start in `directory` of the root. Call it before any other program is started.
    pub fn new(directory: &Path, identity: Identity, open_files: Option<OpenFiles>) -> io::Result<Self> {
        let namespace = inherited_mount(PROC_DESCRIPTOR)?.map(|proc| UserNamespace {
            proc,
            user_map: format!("{} {} 1", identity.user, geteuid()),
            group_map: format!("{} {} 1", identity.group, getegid()),
        });
        let directory = CString::new(directory.as_os_str().as_bytes())?;
        Ok(Self { root: CString::new(ROOT)?, directory, identity, open_files, namespace })
    }

    /// Makes `command` enter the root before its program is looked up.
    pub fn apply(&self, command: &mut Command) {
        let entry = self.clone();
        // SAFETY: `enter` only makes system calls, and allocates nothing.
        unsafe { command.pre_exec(move || entry.enter()) };
    }

    fn enter(&self) -> io::Result<()> {
        if let Some(namespace) = &self.namespace {
            namespace.enter()?;
        }
        chroot(self.root.as_c_str())?;
        chdir(self.directory.as_c_str())?;
        if let Some(OpenFiles { soft, hard }) = self.open_files {
            let hard = hard.min(getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX));
            setrlimit(Resource::Nofile, Rlimit { current: Some(soft.min(hard)), maximum: Some(hard) })?;
        }
        let is_root_alone =
            self.identity.user == 0 && self.identity.groups.iter().all(|id| *id == self.identity.group);
        match self.namespace {
            // The kernel gives the right answers, and sooner.
            Some(_) if is_root_alone || self.identity.users() == Users::Fixed => Ok(()),
            Some(_) => self.identity.assume(),
            None => {
                let none = CapabilitySet::empty();
                set_capabilities(
                    None,
                    CapabilitySets { effective: none, permitted: none, inheritable: none },
                )?;
                self.identity.assume()
            }
        }
    }
}

impl UserNamespace {
    fn enter(&self) -> io::Result<()> {
        unshare(CloneFlags::CLONE_NEWUSER)?;
        // Otherwise its files in `/proc` belong to root.
        set_dumpable(true)?;
        self.write(c"self/setgroups", "deny")?;
        self.write(c"self/uid_map", &self.user_map)?;
        self.write(c"self/gid_map", &self.group_map)?;
        let is_kept = |number: &u8| CAPABILITIES.iter().any(|kept| kept.index() == *number);
        for number in (0..64).filter(|number| !is_kept(number)) {
            // SAFETY: passes numbers only.
            match Errno::result(unsafe {
                libc::prctl(libc::PR_CAPBSET_DROP, libc::c_ulong::from(number), 0, 0, 0)
            }) {
                // The kernel has fewer.
                Ok(_) | Err(Errno::EINVAL) => {}
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(())
    }

    fn write(&self, path: &CStr, text: &str) -> io::Result<()> {
        let file = openat(self.proc, path, OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty())?;
        Ok(rustix::io::write(file, text.as_bytes()).map(drop)?)
    }
}

impl Identity {
    fn assume(&self) -> io::Result<()> {
        // SAFETY: the list has that many groups, and the other calls pass numbers only.
        unsafe {
            Errno::result(libc::syscall(libc::SYS_setgroups, self.groups.len(), self.groups.as_ptr()))?;
            Errno::result(libc::syscall(libc::SYS_setgid, self.group))?;
            Errno::result(libc::syscall(libc::SYS_setuid, self.user))?;
        }
        Ok(())
    }
}
