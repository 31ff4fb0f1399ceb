//! The calls that change a file by its name.

use std::os::fd::OwnedFd;

use nemesis_policy::disk::FileOp;
use rustix::fs::{AtFlags, CWD, FileType, Mode, OFlags, ResolveFlags, Stat, open, openat2, statat};
use syscalls::Sysno;

use super::Handled;
use super::root::real_path;
use crate::descriptor::Inode;
use crate::disk::{Change, Disk};
use crate::error::StepError;
use crate::host::{Outcome, Step};
use crate::root_inodes::{LAYER_DEVICE, SHARED_DEVICE};
use crate::tracee::Call;

/// Paths that are not on a host's disk.
const NOT_ON_DISK: [&[u8]; 3] = [b"/dev/", b"/proc/", b"/tmp/"];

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
    Link { from: Name },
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
        let result = self.execute_and_renumber(call, name, effect)?;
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
            let is_fifo = FileType::from_raw_mode(stat.st_mode) == FileType::Fifo;
            if is_fifo && stat.st_dev == SHARED_DEVICE {
                return Err(StepError::unsupported("a FIFO in a shared volume"));
            }
            self.host.has_fifos |= is_fifo;
            match effect {
                Effect::Create => self.note_creation(Inode::of(&stat)),
                Effect::Modify => self.note_modification(Inode::of(&stat)),
                Effect::Link { .. } | Effect::Remove | Effect::Rename { .. } | Effect::ChangeStatus => {
                    self.note_status_change(Inode::of(&stat))
                }
            }
        }
        match effect {
            Effect::Create | Effect::Link { .. } | Effect::Remove => self.note_change_of_parent(name)?,
            Effect::Rename { from } => {
                [from, name].into_iter().try_for_each(|name| self.note_change_of_parent(name))?
            }
            Effect::Modify | Effect::ChangeStatus => {}
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn note_change_of_parent(&mut self, name: Name) -> Result<(), StepError> {
        let path = self.thread.tracee.read_path(name.path)?;
        if let Some(stat) = self.look_up_path(name.directory, parent_of(&path), Symlinks::Follow)? {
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
        let path = real_path(&descriptor.file)?;
        let inside = self.host.software.root().and_then(|root| root.inside(&path));
        Ok(match inside {
            Some(inside) if self.is_in_root() => inside.to_owned(),
            _ => path,
        })
    }

    /// The disk, if the path may be on it.
    pub(super) fn disk_of(&mut self, path: &[u8]) -> Result<Option<&mut Disk>, StepError> {
        let Some(disk) = &mut self.host.disk else { return Ok(None) };
        disk.note_activity();
        if !self.is_in_root() {
            let is_elsewhere = NOT_ON_DISK.iter().any(|prefix| path.starts_with(prefix));
            return Ok(if is_elsewhere { None } else { self.host.disk.as_mut() });
        }
        // Only the volumes are on it, and one of them may be a single file.
        for path in [parent_of(path), path] {
            let found = self.look_up_path(libc::AT_FDCWD, path, Symlinks::Follow)?;
            if found.is_some_and(|stat| self.disk_with(Inode::of(&stat)).is_some()) {
                return Ok(self.host.disk.as_mut());
            }
        }
        Ok(None)
    }

    /// Makes the call. The inode numbers of an image follow its paths.
    fn execute_and_renumber(&mut self, call: Call, name: Name, effect: Effect) -> Result<i64, StepError> {
        let source = match effect {
            Effect::Remove => Some(name),
            Effect::Link { from } | Effect::Rename { from } => Some(from),
            Effect::Create | Effect::Modify | Effect::ChangeStatus => None,
        };
        let from = source.map(|source| self.path_in_layer(source)).transpose()?.flatten();
        let result = self.execute(call)?;
        let Some(from) = from else { return Ok(result) };
        let to = self.path_in_layer(name)?;
        let is_exchange =
            call.kind() == Some(Sysno::renameat2) && call.args[4] as u32 & libc::RENAME_EXCHANGE != 0;
        let inodes = &mut self.host.layer_inodes;
        match (effect, to) {
            (Effect::Link { .. }, Some(to)) => inodes.link(&from, &to),
            (Effect::Rename { .. }, Some(to)) if is_exchange => inodes.exchange(&from, &to),
            (Effect::Rename { .. }, Some(to)) => inodes.rename(&from, &to),
            _ => inodes.remove(&from),
        }
        Ok(result)
    }

    /// The path under which the host knows a name. `None` unless it is in the overlay of an image.
    fn path_in_layer(&mut self, name: Name) -> Result<Option<Vec<u8>>, StepError> {
        if !self.is_in_root() {
            return Ok(None);
        }
        let path = self.thread.tracee.read_path(name.path)?;
        let Some(file) = self.open_in_root(name.directory, &path, Symlinks::Keep)? else { return Ok(None) };
        let is_in_layer = self.identify(&file)?.st_dev == LAYER_DEVICE;
        Ok(if is_in_layer { Some(real_path(&file)?) } else { None })
    }

    /// The disk may refuse the call, or make it wait.
    fn ask_disk(&mut self, name: Name, effect: Effect) -> Result<Option<Outcome>, StepError> {
        if self.host.disk.is_none() {
            return Ok(None);
        }
        let path = self.absolute_path(name)?;
        let Some(disk) = self.disk_of(&path)? else { return Ok(None) };
        disk.allow(if matches!(effect, Effect::Create) { Change::Growing } else { Change::InPlace })?;
        if !matches!(effect, Effect::Rename { .. }) {
            return Ok(None);
        }
        let name = String::from_utf8_lossy(path.rsplit(|byte| *byte == b'/').next().unwrap_or_default());
        let wait = self.announce(FileOp::Rename, &name);
        self.thread.progress.on_disk = wait.is_some().then(|| nemesis_policy::disk::Call {
            op: FileOp::Rename,
            path: name.into_owned(),
            range: None,
        });
        Ok(wait)
    }

    /// A file has lost a name. `stat` is from before.
    fn note_removal(&mut self, stat: &Stat) {
        let inode = Inode::of(stat);
        self.host.note_inode(inode);
        let has_other_names =
            1 < stat.st_nlink && FileType::from_raw_mode(stat.st_mode) != FileType::Directory;
        if inode.device == SHARED_DEVICE && !has_other_names {
            self.shared.shared_inodes.remove(inode);
        }
        let mut descriptors = self.host.processes.values().flat_map(|process| process.descriptors.values());
        if has_other_names || descriptors.any(|descriptor| descriptor.inode == inode) {
            self.note_status_change(inode);
        } else {
            let identity = self.host.identity(inode);
            self.file_times(identity).remove(identity);
        }
    }

    fn look_up_path(
        &mut self,
        directory: i32,
        path: &[u8],
        symlinks: Symlinks,
    ) -> Result<Option<Stat>, StepError> {
        if self.is_in_root() || path.starts_with(b"/") {
            let file = self.open_in_root(directory, path, symlinks)?;
            return Ok(file.and_then(|file| self.identify(&file).ok()));
        }
        let tid = self.thread.tracee.tid();
        let at_flags = if symlinks == Symlinks::Keep { AtFlags::SYMLINK_NOFOLLOW } else { AtFlags::empty() };
        let found = if directory == libc::AT_FDCWD {
            statat(CWD, [format!("/proc/{tid}/cwd/").as_bytes(), path].concat(), at_flags)
        } else {
            statat(&self.descriptor(directory)?.file, path, at_flags)
        };
        Ok(found.ok())
    }

    /// Follows a path from the root directory of the thread. It may be relative only in an image.
    fn open_in_root(
        &mut self,
        directory: i32,
        path: &[u8],
        symlinks: Symlinks,
    ) -> Result<Option<OwnedFd>, StepError> {
        let tid = self.thread.tracee.tid();
        let flags = OFlags::PATH | OFlags::CLOEXEC;
        let mut whole = path.to_owned();
        if !path.starts_with(b"/") {
            let start = match directory {
                libc::AT_FDCWD => real_path(&open(format!("/proc/{tid}/cwd"), flags, Mode::empty())?)?,
                number => real_path(&self.descriptor(number)?.file)?,
            };
            let Some(start) = self.host.software.root().and_then(|root| root.inside(&start)) else {
                return Ok(None);
            };
            whole = [start, b"/", path].concat();
        }
        let last = if symlinks == Symlinks::Keep { OFlags::NOFOLLOW } else { OFlags::empty() };
        let root = open(format!("/proc/{tid}/root"), flags, Mode::empty())?;
        // The kernel gives up if anything on the machine is renamed or mounted while it resolves `..`.
        let mut attempts = std::iter::repeat_with(|| {
            openat2(&root, &whole, flags | last, Mode::empty(), ResolveFlags::IN_ROOT)
        });
        Ok(attempts
            .find(|opened| !matches!(opened, Err(rustix::io::Errno::AGAIN)))
            .expect("they never end")
            .ok())
    }
}

fn parent_of(path: &[u8]) -> &[u8] {
    let end = path.iter().rposition(|byte| *byte != b'/').unwrap_or(0);
    path[..end].iter().rposition(|byte| *byte == b'/').map_or(b".", |slash| &path[..=slash])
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
        Some(Sysno::link) => (plain(1), Effect::Link { from: plain(0) }),
        Some(Sysno::linkat) => (at(2), Effect::Link { from: at(0) }),
        Some(Sysno::rename) => (plain(1), Effect::Rename { from: plain(0) }),
        Some(Sysno::renameat | Sysno::renameat2) => (at(2), Effect::Rename { from: at(0) }),
        Some(Sysno::unlink | Sysno::rmdir) => (plain(0), Effect::Remove),
        Some(Sysno::unlinkat) => (at(0), Effect::Remove),
        Some(Sysno::truncate) => (plain(0), Effect::Modify),
        Some(Sysno::fchmodat) => (at(0), Effect::ChangeStatus),
        _ => (plain(0), Effect::ChangeStatus),
    }
}
