//! Opens the copy of a file by the path and through the mount by which the original was opened.

use std::ffi::OsStr;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::unistd::Pid;
use rustix::fs::{AtFlags, Mode, OFlags, ResolveFlags, StatxFlags, fstat, open, openat2, readlink, statx};

use super::descriptions::Descriptions;
use super::family::Stub;
use super::tmpfs::Tmpfs;
use super::{Budget, Failure, Translation, number, refuse};
use crate::descriptor::Inode;
use crate::host::{Host, ProcessId};
use crate::namespaces::{Namespaces, STORAGE};
use crate::procfs;
use crate::root_inodes::LAYER_DEVICE;
use crate::software::RootConfig;

/// `/proc` adds this to a path that no longer leads to its file.
pub(super) const DELETED: &str = " (deleted)";

/// Where an original is.
#[derive(Debug)]
pub(super) struct Location<'a> {
    pub(super) path: &'a [u8],
    pub(super) inode: Inode,
    /// Not known for a mapping.
    pub(super) mount: Option<u64>,
}

/// The file systems of the copy of a host.
#[derive(Debug)]
pub(super) struct View {
    /// The storage comes first.
    copies: Vec<Tmpfs>,
    /// The mount by which this process reaches the original storage.
    storage_mount: u64,
    /// Those that the original programs see.
    mounts: Vec<Mount>,
    /// The root directory of the programs.
    root: Option<OwnedFd>,
    /// Mounts that programs reach only by a descriptor.
    detached: Vec<OwnedFd>,
    image: Option<RootConfig>,
    translation: Translation,
}

/// A line of `mountinfo`.
#[derive(Debug)]
struct Mount {
    id: u64,
    device: u64,
    /// The directory of the file system, where it is mounted, and the options.
    place: [String; 3],
}

impl View {
    /// Copies the storage.
    pub(super) fn new(
        host: &Host,
        namespaces: &Namespaces,
        descriptions: &Descriptions,
        budget: &mut Budget,
    ) -> Result<Self, Failure> {
        let roots = [host.namespaces.open_storage()?, namespaces.open_storage()?];
        let storage_mount = statx(&roots[0], "", AtFlags::EMPTY_PATH, StatxFlags::MNT_ID)?.stx_mnt_id;
        let storage = Tmpfs::copy(roots, host, namespaces, descriptions, budget)?;
        let mut translation = Translation::default();
        translation.devices.insert(storage.devices[0], storage.devices[1]);
        translation.devices.insert(LAYER_DEVICE, LAYER_DEVICE);
        if host.software.root().is_some() {
            // It must be complete before the overlay is mounted on it.
            let layer = Tmpfs::copy(
                [host.namespaces.open_layer()?, namespaces.open_layer()?],
                host,
                namespaces,
                descriptions,
                budget,
            )?;
            layer.finish()?;
            translation.devices.insert(layer.devices[0], layer.devices[1]);
        }
        let mut copies = vec![storage];
        if let Some((original, copy)) = host.namespaces.open_memory()?.zip(namespaces.open_memory()?) {
            let memory = Tmpfs::copy([original, copy], host, namespaces, descriptions, budget)?;
            translation.devices.insert(memory.devices[0], memory.devices[1]);
            copies.push(memory);
        }
        Ok(Self {
            copies,
            storage_mount,
            mounts: Vec::new(),
            root: None,
            detached: Vec::new(),
            image: host.software.root(),
            translation,
        })
    }

    /// Copies the other file systems that the host has to itself. They were mounted for the stub as for the first program.
    pub(super) fn add_mounts(
        &mut self,
        host: &Host,
        namespaces: &Namespaces,
        stub: &mut Stub,
        descriptions: &Descriptions,
        budget: &mut Budget,
    ) -> Result<(), Failure> {
        let original = host.init()?;
        let root = |pid| open(format!("/proc/{pid}/root"), OFlags::PATH | OFlags::CLOEXEC, Mode::empty());
        let roots = [root(host.processes[&ProcessId::FIRST].pid)?, root(stub.pid)?];
        self.mounts = mounts_of(original)?;
        let copied = mounts_of(stub.pid)?;
        if !self.mounts.iter().map(|mount| &mount.place).eq(copied.iter().map(|mount| &mount.place)) {
            return refuse("mounts that have changed since the host was started");
        }
        for (mount, copy) in
            self.mounts.iter().zip(copied).filter(|(mount, copy)| mount.device != copy.device)
        {
            let is_new = self.translation.devices.insert(mount.device, copy.device).is_none();
            if is_new && host.devices.is_storage(mount.device) {
                let [directory, path, _] = &mount.place;
                let open = |root| open_below(root, path.as_bytes(), OFlags::DIRECTORY);
                let roots = [open(&roots[0])?, open(&roots[1])?];
                if directory != "/" || fstat(&roots[0])?.st_dev != mount.device {
                    return refuse(format!("the tmpfs at {path:?}, which is not visible as a whole"));
                }
                self.copies.push(Tmpfs::copy(roots, host, namespaces, descriptions, budget)?);
            }
        }
        let [_, root] = roots;
        self.root = Some(root);
        self.detached = std::mem::take(&mut stub.inherited);
        Ok(())
    }

    /// Whether it is a file of the host's own that has been copied.
    pub(super) fn has(&self, inode: Inode) -> bool {
        self.copies.iter().any(|copy| copy.devices[0] == inode.device && copy.has(inode.number))
    }

    /// Whether the copy of the host has the same file.
    pub(super) fn is_of_machine(&self, inode: Inode) -> bool {
        self.translation.device(inode.device).is_none()
    }

    /// Whether it is in the overlay of an image. Only its path identifies such a file.
    pub(super) fn is_in_image(&self, location: &Location<'_>) -> bool {
        let inside = self.image.and_then(|root| root.inside(location.path));
        inside.is_some_and(|path| !Path::new(OsStr::from_bytes(path)).starts_with("/proc"))
            && self.copies.iter().all(|copy| copy.devices[0] != location.inode.device)
    }

    pub(super) fn note_copy(&mut self, original: Inode, copy: Inode) {
        self.translation.inodes.insert(original, copy);
    }

    pub(super) fn open(&mut self, location: &Location<'_>, flags: OFlags) -> Result<OwnedFd, Failure> {
        if let (Some(root), true) = (&self.root, self.is_in_image(location)) {
            if location.path.ends_with(DELETED.as_bytes()) {
                return refuse(format!("the open file \"{}\"", location.path.escape_ascii()));
            }
            return Ok(open_below(root, location.path, flags)?);
        }
        let &Location { mut path, inode, mount } = location;
        let storage;
        let roots = match mount {
            Some(mount) if mount == self.storage_mount => {
                path = path.strip_prefix(STORAGE.as_bytes()).unwrap_or(path);
                storage = [self.copies[0].root.try_clone()?];
                &storage[..]
            }
            Some(mount) if self.mounts.iter().all(|known| known.id != mount) => &self.detached[..],
            _ => self.root.as_slice(),
        };
        let mut tmpfs = self.copies.iter_mut().find(|copy| copy.devices[0] == inode.device);
        let wanted = self.translation.inode(inode);
        for root in roots {
            let mut opened = open_below(root, path, flags);
            if let (Err(_), Some(lost), Some(tmpfs)) =
                (&opened, path.strip_suffix(DELETED.as_bytes()), &mut tmpfs)
            {
                let split = Path::new(OsStr::from_bytes(lost));
                let (Some(parent), Some(name)) = (split.parent(), split.file_name()) else { continue };
                let Ok(parent) = open_below(root, parent.as_os_str().as_bytes(), OFlags::PATH) else {
                    continue;
                };
                let directory = fstat(parent)?.st_ino;
                opened =
                    tmpfs.with_name(inode.number, (directory, name), || open_below(root, lost, flags))?;
            }
            let Ok(file) = opened else { continue };
            let found = Inode::of(&fstat(&file)?);
            // On some file systems, `/proc` gives a mapping another device than `stat` gives its file.
            let is_mapped_from_machine = mount.is_none() && wanted == inode;
            // The numbers in `/proc` are not kept.
            let is_in_proc = tmpfs.is_none() && wanted != inode;
            if !is_in_proc && (found == wanted || is_mapped_from_machine && found.number == inode.number) {
                return Ok(file);
            }
        }
        refuse(format!("the open file \"{}\"", location.path.escape_ascii()))
    }

    /// The copy of a file that was opened with `O_TMPFILE`. It is in the root directory of its file system, and so must the original be,
    /// unless that is in `/tmp`, where programs do not name such files later.
    pub(super) fn open_tmpfile(&self, location: &Location<'_>) -> Result<OwnedFd, Failure> {
        let tmpfs = self.copies.iter().find(|copy| copy.devices[0] == location.inode.device);
        match tmpfs.and_then(|tmpfs| tmpfs.never_named(location.inode.number)) {
            Some(copy)
                if location.path.starts_with(b"/tmp/#")
                    || readlink(format!("/proc/self/fd/{}", copy.as_raw_fd()), Vec::new())?.as_bytes()
                        == location.path =>
            {
                Ok(copy.try_clone()?)
            }
            Some(_) | None => {
                refuse("a file that was opened with O_TMPFILE outside /tmp, or has got a name since")
            }
        }
    }

    /// The new socket that is bound to the copy of `file`.
    pub(super) fn take_socket(&mut self, file: Inode) -> Option<OwnedFd> {
        self.copies.iter_mut().find(|copy| copy.devices[0] == file.device)?.take_socket(file.number)
    }

    /// After all files have been opened.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        self.copies.iter().try_for_each(Tmpfs::finish)
    }

    /// Those of the original and of the copy, for this process. `None` unless the file is the host's own, and has a name.
    pub(super) fn paths_of(&self, inode: Inode) -> Option<[PathBuf; 2]> {
        self.copies.iter().find(|copy| copy.devices[0] == inode.device)?.paths_of(inode.number)
    }

    pub(super) fn into_translation(self) -> Translation {
        self.translation
    }
}

/// A new open file description for the same file and mount. It does not block.
pub(super) fn reopen(file: &OwnedFd, flags: OFlags) -> io::Result<OwnedFd> {
    Ok(open(
        format!("/proc/self/fd/{}", file.as_raw_fd()),
        for_opening(flags - OFlags::NOFOLLOW),
        Mode::empty(),
    )?)
}

fn open_below(root: &OwnedFd, path: &[u8], flags: OFlags) -> io::Result<OwnedFd> {
    Ok(openat2(root, [b"./", path].concat(), for_opening(flags), Mode::empty(), ResolveFlags::NO_SYMLINKS)?)
}

fn for_opening(flags: OFlags) -> OFlags {
    flags | OFlags::CLOEXEC | if flags.contains(OFlags::PATH) { OFlags::empty() } else { OFlags::NONBLOCK }
}

fn mounts_of(pid: Pid) -> io::Result<Vec<Mount>> {
    let mount = |line: &str| {
        let mut fields = line.split(' ');
        let mut next = || fields.next().unwrap_or_default();
        let id = number(next(), 10)?;
        next();
        let (major, minor) = next().split_once(':').unwrap_or_default();
        let device = libc::makedev(number(major, 10)? as u32, number(minor, 10)? as u32);
        Ok(Mount { id, device, place: [next(), next(), next()].map(str::to_owned) })
    };
    procfs::read(&format!("/proc/{pid}/mountinfo"))?.lines().map(mount).collect()
}
