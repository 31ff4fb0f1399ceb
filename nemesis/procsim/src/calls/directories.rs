//! The calls that change a file by its name.

use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;

use disks::FileOp;
use rustix::fs::{AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, Stat, fstat, open, openat2, statat};
use syscalls::Sysno;

use super::Handled;
use crate::descriptor::Inode;
use crate::disk::{Change, Disk};
use crate::error::StepError;
use crate::host::{Outcome, Step};
use crate::tracee::Call;

/// Paths that are not on a host's disk.
const NOT_ON_DISK: [&[u8]; 4] = [b"/dev/", b"/proc/", b"/tmp/", b"/var/tmp/"];

/// A path in a program's memory, and the descriptor of the directory that it is relative to.
#[derive(Debug, Clone, Copy)]
pub(super) struct Name {
    pub(super) directory: i32,
    pub(super) path: u64,
}

/// What happens if the last part of a path is a symbolic link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Symlinks {
    Follow,
    Keep,
}

/// What a call does to the name that it is given.
#[derive(Debug, Clone, Copy)]
enum Effect {
    Create,
    Link,
    Remove,
    Rename { from: Name },
    Modify,
    ChangeStatus,
}

impl Name {
    pub(super) const fn in_working_directory(path: u64) -> Self {
        Self { directory: libc::AT_FDCWD, path }
    }
}

impl Step<'_> {
    pub(super) fn change_directory(&mut self, call: Call) -> Handled {
        let (name, effect) = effect_of(call);
        if let Some(wait) = self.ask_disk(name, effect)? {
            return Ok(wait);
        }
        let symlinks = if matches!(effect, Effect::Modify | Effect::ChangeStatus) {
            Symlinks::Follow
        } else {
            Symlinks::Keep
        };
        let before = if matches!(effect, Effect::Remove | Effect::Rename { .. } | Effect::Modify) {
            self.look_up(name, symlinks)?
        } else {
            None
        };
        let result = self.execute(call)?;
        let after = if matches!(effect, Effect::Remove) { None } else { self.look_up(name, symlinks)? };
        if let (Some(before), Some(after)) = (before, after)
            && before.st_ino == after.st_ino
            && before.st_size == after.st_size
        {
            // It has truncated a file to its length, or renamed it to another of its names.
            return Ok(Outcome::Return(result));
        }
        if let (Some(removed), Effect::Remove | Effect::Rename { .. }) = (before, effect) {
            self.note_removal(&removed);
        }
        if let Some(stat) = after {
            self.host.has_fifos |= FileType::from_raw_mode(stat.st_mode) == FileType::Fifo;
            match effect {
                Effect::Create => self.note_creation(Inode::of(&stat)),
                Effect::Modify => self.note_modification(Inode::of(&stat)),
                Effect::Link | Effect::Remove | Effect::Rename { .. } | Effect::ChangeStatus => {
                    self.note_status_change(Inode::of(&stat))
                }
            }
        }
        match effect {
            Effect::Create | Effect::Link | Effect::Remove => self.note_change_of_parent(name)?,
            Effect::Rename { from } => {
                [from, name].into_iter().try_for_each(|name| self.note_change_of_parent(name))?
            }
            Effect::Modify | Effect::ChangeStatus => {}
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn note_change_of_parent(&mut self, name: Name) -> Result<(), StepError> {
        let path = self.thread.tracee.read_path(name.path)?;
        let end = path.iter().rposition(|byte| *byte != b'/').unwrap_or(0);
        let parent =
            path[..end].iter().rposition(|byte| *byte == b'/').map_or(&b"."[..], |slash| &path[..=slash]);
        if let Some(stat) = self.look_up_path(name.directory, parent, Symlinks::Follow)? {
            self.note_modification(Inode::of(&stat));
        }
        Ok(())
    }

    /// What the thread would find under a name. It is not found if the path goes through a link of `/proc`.
    pub(super) fn look_up(&mut self, name: Name, symlinks: Symlinks) -> Result<Option<Stat>, StepError> {
        let path = self.thread.tracee.read_path(name.path)?;
        self.look_up_path(name.directory, &path, symlinks)
    }

    /// The path of a name. It stays relative if it is relative to the working directory.
    pub(super) fn absolute_path(&mut self, name: Name) -> Result<Vec<u8>, StepError> {
        let path = self.thread.tracee.read_path(name.path)?;
        if path.starts_with(b"/") || name.directory == libc::AT_FDCWD {
            return Ok(path);
        }
        Ok([&self.path_of_descriptor(name.directory)?, &b"/"[..], &path].concat())
    }

    pub(super) fn path_of_descriptor(&mut self, number: i32) -> Result<Vec<u8>, StepError> {
        let descriptor = self.descriptor(number)?;
        let path = std::fs::read_link(format!("/proc/self/fd/{}", descriptor.file.as_raw_fd()))?;
        Ok(path.as_os_str().as_bytes().to_owned())
    }

    /// The disk, if the path may be on it.
    pub(super) fn disk_of(&mut self, path: &[u8]) -> Option<&mut Disk> {
        let disk = self.host.disk.as_mut()?;
        disk.note_activity();
        (!NOT_ON_DISK.iter().any(|prefix| path.starts_with(prefix))).then_some(disk)
    }

    /// The disk may refuse the call, or make it wait.
    fn ask_disk(&mut self, name: Name, effect: Effect) -> Result<Option<Outcome>, StepError> {
        if self.host.disk.is_none() {
            return Ok(None);
        }
        let path = self.absolute_path(name)?;
        let Some(disk) = self.disk_of(&path) else { return Ok(None) };
        disk.allow(if matches!(effect, Effect::Create) { Change::Growing } else { Change::InPlace })?;
        if !matches!(effect, Effect::Rename { .. }) {
            return Ok(None);
        }
        let name = String::from_utf8_lossy(path.rsplit(|byte| *byte == b'/').next().unwrap_or_default());
        let wait = self.announce(FileOp::Rename, &name);
        self.thread.progress.on_disk =
            wait.is_some().then(|| disks::Call { op: FileOp::Rename, path: name.into_owned(), range: None });
        Ok(wait)
    }

    /// A file has lost a name. `stat` is from before.
    fn note_removal(&mut self, stat: &Stat) {
        let inode = Inode::of(stat);
        self.host.note_inode(inode);
        let has_other_names =
            1 < stat.st_nlink && FileType::from_raw_mode(stat.st_mode) != FileType::Directory;
        let mut descriptors = self.host.processes.values().flat_map(|process| process.descriptors.values());
        if has_other_names || descriptors.any(|descriptor| descriptor.inode == inode) {
            self.note_status_change(inode);
        } else {
            self.host.file_times.remove(self.host.identity(inode));
        }
    }

    fn look_up_path(
        &mut self,
        directory: i32,
        path: &[u8],
        symlinks: Symlinks,
    ) -> Result<Option<Stat>, StepError> {
        let tid = self.thread.tracee.tid();
        let at_flags = if symlinks == Symlinks::Keep { AtFlags::SYMLINK_NOFOLLOW } else { AtFlags::empty() };
        let found = if path.starts_with(b"/") {
            let flags = OFlags::PATH | OFlags::CLOEXEC;
            let last = if symlinks == Symlinks::Keep { OFlags::NOFOLLOW } else { OFlags::empty() };
            let root = open(format!("/proc/{tid}/root"), flags, Mode::empty())?;
            // The kernel gives up if anything on the machine is renamed or mounted while it resolves `..`.
            let mut attempts = std::iter::repeat_with(|| {
                openat2(&root, path, flags | last, Mode::empty(), ResolveFlags::IN_ROOT)
            });
            attempts
                .find(|opened| !matches!(opened, Err(rustix::io::Errno::AGAIN)))
                .expect("they never end")
                .and_then(fstat)
        } else if directory == libc::AT_FDCWD {
            statat(CWD, [format!("/proc/{tid}/cwd/").as_bytes(), path].concat(), at_flags)
        } else {
            statat(&self.descriptor(directory)?.file, path, at_flags)
        };
        Ok(found.ok())
    }
}

/// The name that a call makes, removes or changes.
fn effect_of(call: Call) -> (Name, Effect) {
    let plain = |index: usize| Name::in_working_directory(call.args[index]);
    let at = |index: usize| Name { directory: call.int(index), path: call.args[index + 1] };
    match call.kind() {
        Some(Sysno::mkdir | Sysno::mknod) => (plain(0), Effect::Create),
        Some(Sysno::mkdirat | Sysno::mknodat) => (at(0), Effect::Create),
        Some(Sysno::symlink) => (plain(1), Effect::Create),
        Some(Sysno::symlinkat) => (at(1), Effect::Create),
        Some(Sysno::link) => (plain(1), Effect::Link),
        Some(Sysno::linkat) => (at(2), Effect::Link),
        Some(Sysno::rename) => (plain(1), Effect::Rename { from: plain(0) }),
        Some(Sysno::renameat | Sysno::renameat2) => (at(2), Effect::Rename { from: at(0) }),
        Some(Sysno::unlink | Sysno::rmdir) => (plain(0), Effect::Remove),
        Some(Sysno::unlinkat) => (at(0), Effect::Remove),
        Some(Sysno::truncate) => (plain(0), Effect::Modify),
        Some(Sysno::fchmodat) => (at(0), Effect::ChangeStatus),
        _ => (plain(0), Effect::ChangeStatus),
    }
}
