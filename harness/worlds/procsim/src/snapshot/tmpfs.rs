//! The files of a tmpfs, with their inode numbers and the order of their directories.
//!
//! A tmpfs numbers its inodes as they are created. So the copies are created in that order, under temporary names in the root directory,
//! and then get their own. Times are not copied, because programs see those of the simulation.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use rustix::fs::{
    AtFlags, FileType, Mode, OFlags, RawDir, SeekFrom, Stat, XattrFlags, chmodat, fchmod, fcntl_getfl, fstat,
    ftruncate, lgetxattr, linkat, llistxattr, lsetxattr, mkdirat, mknodat, openat, readlinkat, renameat,
    seek, sendfile, statat, symlinkat, unlinkat,
};
use rustix::io::Errno;

use super::descriptions::Descriptions;
use super::mounts::reopen;
use super::{Budget, Failure, bound_sockets, refuse};
use crate::descriptor::Inode;
use crate::host::Host;
use crate::namespaces::Namespaces;

/// Each number of a file that is gone takes a few microseconds to skip.
const INODE_NUMBER_MAX: u64 = 1 << 20;

/// Linux limits both the value of an extended attribute and the list of their names to this.
const EXTENDED_BYTES_MAX: usize = 64 << 10;

/// The name of an entry while it is out of the way.
const ASIDE: &str = ".procsim-aside";

/// A copy that is not finished: its files still have their temporary names too, and not their permissions.
#[derive(Debug)]
pub(super) struct Tmpfs {
    /// Those of the original and of the copy.
    pub(super) devices: [u64; 2],
    original: OwnedFd,
    pub(super) root: OwnedFd,
    files: BTreeMap<u64, File>,
    /// Whether a directory lists its newest entry first, as since Linux 6.13 and before 6.6.
    is_newest_first: bool,
    /// The files that were opened with `O_TMPFILE` and have never had a name. Their copies are opened in the same way.
    never_named: BTreeMap<u64, OwnedFd>,
    /// The new sockets that are bound to its files.
    sockets: BTreeMap<u64, OwnedFd>,
}

#[derive(Debug)]
struct File {
    /// One of its paths. `None` if it has none.
    path: Option<PathBuf>,
    /// `None` if something is mounted on it.
    stat: Option<Stat>,
    /// Those of a directory, in their order.
    entries: Vec<Entry>,
    /// Whether the copy had it from the start.
    was_prepared: bool,
    is_out_of_order: bool,
}

#[derive(Debug, Clone)]
pub(super) struct Entry {
    name: OsString,
    number: u64,
    /// The position of the directory after it.
    pub(super) next: u64,
}

impl Tmpfs {
    /// The copy may have files already, which the original must have in the same places.
    pub(super) fn copy(
        [original, root]: [OwnedFd; 2],
        host: &Host,
        namespaces: &Namespaces,
        descriptions: &Descriptions,
        budget: &mut Budget,
    ) -> Result<Self, Failure> {
        let stat = fstat(&original)?;
        let devices = [stat.st_dev, fstat(&root)?.st_dev];
        let mut files = BTreeMap::new();
        walk(&original, PathBuf::from("."), stat, &mut files)?;
        let mut prepared = BTreeMap::new();
        walk(&root, PathBuf::from("."), fstat(&root)?, &mut prepared)?;
        for (number, file) in &prepared {
            match files.get_mut(number) {
                Some(known) if known.path == file.path => known.was_prepared = true,
                _ => return refuse(format!("a host that has removed {:?}", file.path)),
            }
        }
        let mut nameless = BTreeMap::new();
        for (file, stat) in descriptions.on_device(stat.st_dev).filter(|(_, stat)| stat.st_nlink == 0) {
            if FileType::from_raw_mode(stat.st_mode) != FileType::RegularFile {
                return refuse("an open directory or FIFO that was removed");
            }
            files.insert(stat.st_ino, File::new(None, Some(*stat)));
            if is_tmpfile(file)? || !nameless.contains_key(&stat.st_ino) {
                nameless.insert(stat.st_ino, file);
            }
        }
        let mut tmpfs = Self {
            devices,
            original,
            root,
            files,
            is_newest_first: true,
            never_named: BTreeMap::new(),
            sockets: BTreeMap::new(),
        };
        let first = prepared.keys().next_back().map_or(0, |last| last + 1);
        tmpfs.create_all(
            first..=host.last_inode(stat.st_dev),
            &nameless,
            namespaces,
            descriptions,
            budget,
        )?;
        let names: Vec<Entry> =
            list(&tmpfs.root, Path::new("."))?.into_iter().filter(Entry::is_child).collect();
        tmpfs.is_newest_first = names.is_sorted_by_key(|entry| std::cmp::Reverse(entry.number));
        tmpfs.name_entries(stat.st_ino)?;
        Ok(tmpfs)
    }

    pub(super) fn has(&self, number: u64) -> bool {
        self.files.contains_key(&number)
    }

    /// The copy of the file `number`, if it was opened with `O_TMPFILE`.
    pub(super) fn never_named(&self, number: u64) -> Option<&OwnedFd> {
        self.never_named.get(&number)
    }

    /// The new socket that is bound to the copy of the file `number`.
    pub(super) fn take_socket(&mut self, number: u64) -> Option<OwnedFd> {
        self.sockets.remove(&number)
    }

    pub(super) fn paths_of(&self, number: u64) -> Option<[PathBuf; 2]> {
        let file = self.files.get(&number).filter(|file| file.stat.is_some())?;
        let path = file.path.as_ref()?;
        Some([below(&self.original, path), below(&self.root, path)])
    }

    /// Runs `open` while the file `number` has a name that it has lost, in the directory with the number `directory`.
    pub(super) fn with_name<T>(
        &mut self,
        number: u64,
        (directory, name): (u64, &OsStr),
        open: impl FnOnce() -> T,
    ) -> Result<T, Failure> {
        let Some(File { path: Some(parent), entries, is_out_of_order, .. }) = self.files.get_mut(&directory)
        else {
            return refuse("an open file whose directory was removed");
        };
        let path = parent.join(name);
        let is_taken = entries.iter().any(|entry| entry.name == name);
        if is_taken {
            *is_out_of_order = true;
            renameat(&self.root, &path, &self.root, ASIDE)?;
        }
        linkat(&self.root, temporary_name(number), &self.root, &path, AtFlags::empty())?;
        let opened = open();
        unlinkat(&self.root, &path, AtFlags::empty())?;
        if is_taken {
            renameat(&self.root, ASIDE, &self.root, &path)?;
        }
        Ok(opened)
    }

    /// After all files have been opened.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        for (number, file) in self.files.iter().filter(|(number, _)| !self.never_named.contains_key(number)) {
            if !file.was_prepared && file.kind() != Some(FileType::Directory) {
                self.copy_permissions(file, temporary_name(*number).as_ref())?;
                unlinkat(&self.root, temporary_name(*number), AtFlags::empty())?;
            }
            if let (true, Some(directory)) = (file.is_out_of_order, &file.path) {
                for entry in self.new_entries(file) {
                    renameat(&self.root, directory.join(&entry.name), &self.root, ASIDE)?;
                    renameat(&self.root, ASIDE, &self.root, directory.join(&entry.name))?;
                }
            }
        }
        for file in self.files.values().filter(|file| file.kind() == Some(FileType::Directory)) {
            let path = file.path.as_ref().expect("a directory has a name");
            let copied = list(&self.root, path)?;
            let names = copied.iter().filter(|entry| entry.is_child()).map(|entry| &entry.name);
            if !names.eq(file.entries.iter().map(|entry| &entry.name)) {
                return refuse(format!("the order of the directory {path:?}"));
            }
            self.copy_permissions(file, path)?;
        }
        Ok(())
    }

    /// `used` are numbers that files have had, of which the first is the next one of the copy.
    fn create_all(
        &mut self,
        used: std::ops::RangeInclusive<u64>,
        nameless: &BTreeMap<u64, &OwnedFd>,
        namespaces: &Namespaces,
        descriptions: &Descriptions,
        budget: &mut Budget,
    ) -> Result<(), Failure> {
        let last = self.files.keys().next_back().map_or(0, |last| *last).max(*used.end());
        if INODE_NUMBER_MAX < last {
            return refuse(format!("a file system that has had more than {INODE_NUMBER_MAX} files"));
        }
        for number in *used.start()..=last {
            let name = temporary_name(number);
            let Some(file) = self.files.get(&number) else {
                openat(&self.root, ".", OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty())?;
                continue;
            };
            let Some(stat) = &file.stat else { return refuse("a mount point") };
            if let Some(original) = nameless.get(&number)
                && is_tmpfile(original)?
            {
                let copy = self.copy_tmpfile(original, stat, budget)?;
                self.never_named.insert(number, copy);
                continue;
            }
            let path = file.path.as_deref().unwrap_or(Path::new(""));
            match FileType::from_raw_mode(stat.st_mode) {
                FileType::Directory => mkdirat(&self.root, &name, Mode::RWXU)?,
                FileType::Symlink => {
                    symlinkat(readlinkat(&self.original, path, Vec::new())?, &self.root, &name)?
                }
                FileType::RegularFile => {
                    let flags = OFlags::CREATE | OFlags::EXCL | OFlags::WRONLY | OFlags::CLOEXEC;
                    let copy = openat(&self.root, &name, flags, Mode::RWXU)?;
                    let original = match nameless.get(&number) {
                        Some(open) => reopen(open, OFlags::RDONLY)?,
                        None => {
                            openat(&self.original, path, OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?
                        }
                    };
                    copy_contents(&original, &copy, budget)?;
                }
                FileType::Socket if let Some(original) = descriptions.socket_bound_to(Inode::of(stat)) => {
                    self.sockets
                        .insert(number, bound_sockets::copy(original, namespaces, &self.root, &name)?);
                }
                kind => mknodat(&self.root, &name, kind, Mode::RWXU, stat.st_rdev)?,
            }
            let copied = statat(&self.root, &name, AtFlags::SYMLINK_NOFOLLOW)?;
            if copied.st_ino != number || copied.st_blocks != stat.st_blocks {
                return refuse(format!("the inode number or the allocated blocks of {path:?}"));
            }
        }
        Ok(())
    }

    fn copy_tmpfile(&self, original: &OwnedFd, stat: &Stat, budget: &mut Budget) -> Result<OwnedFd, Failure> {
        let copy = openat(&self.root, ".", fcntl_getfl(original)? | OFlags::CLOEXEC, Mode::RWXU)?;
        copy_contents(&reopen(original, OFlags::RDONLY)?, &reopen(&copy, OFlags::WRONLY)?, budget)?;
        fchmod(&copy, Mode::from_raw_mode(stat.st_mode))?;
        let copied = fstat(&copy)?;
        if copied.st_ino != stat.st_ino || copied.st_blocks != stat.st_blocks {
            return refuse("the inode number or the allocated blocks of a temporary file");
        }
        Ok(copy)
    }

    fn name_entries(&self, directory: u64) -> Result<(), Failure> {
        let directory = &self.files[&directory];
        let Some(parent) = &directory.path else { return Ok(()) };
        for Entry { name, number, .. } in self.new_entries(directory) {
            let temporary = temporary_name(*number);
            if self.files[number].kind() == Some(FileType::Directory) {
                renameat(&self.root, temporary, &self.root, parent.join(name))?;
            } else {
                linkat(&self.root, temporary, &self.root, parent.join(name), AtFlags::empty())?;
            }
        }
        directory.entries.iter().try_for_each(|entry| self.name_entries(entry.number))
    }

    /// Those that were not prepared, the oldest first.
    fn new_entries<'a>(&self, directory: &'a File) -> Vec<&'a Entry> {
        let mut entries =
            Vec::from_iter(directory.entries.iter().filter(|entry| !self.files[&entry.number].was_prepared));
        if self.is_newest_first {
            entries.reverse();
        }
        entries
    }

    /// Also the extended attributes, which may be access control lists. `copy` is a path of the copy.
    fn copy_permissions(&self, file: &File, copy: &Path) -> Result<(), Failure> {
        let Some(stat) = file.stat.filter(|_| file.kind() != Some(FileType::Symlink)) else { return Ok(()) };
        if let Some(path) = &file.path {
            let original = below(&self.original, path);
            let mut names = [MaybeUninit::uninit(); EXTENDED_BYTES_MAX];
            let (names, _) = llistxattr(&original, &mut names)?;
            for name in names
                .split(|byte| *byte == 0)
                .filter(|name| name.starts_with(b"user.") || name.starts_with(b"system."))
            {
                let mut value = [MaybeUninit::uninit(); EXTENDED_BYTES_MAX];
                let (value, _) = lgetxattr(&original, name, &mut value)?;
                lsetxattr(below(&self.root, copy), name, value, XattrFlags::empty())?;
            }
        }
        Ok(chmodat(&self.root, copy, Mode::from_raw_mode(stat.st_mode), AtFlags::empty())?)
    }
}

impl File {
    const fn new(path: Option<PathBuf>, stat: Option<Stat>) -> Self {
        Self { path, stat, entries: Vec::new(), was_prepared: false, is_out_of_order: false }
    }

    fn kind(&self) -> Option<FileType> {
        self.stat.map(|stat| FileType::from_raw_mode(stat.st_mode))
    }
}

impl Entry {
    fn is_child(&self) -> bool {
        self.name != "." && self.name != ".."
    }
}

fn is_tmpfile(file: &OwnedFd) -> Result<bool, Errno> {
    Ok(fcntl_getfl(file)?.contains(OFlags::TMPFILE))
}

/// Copies a file of a tmpfs with its holes. The offsets of both change.
pub(super) fn copy_contents(original: &OwnedFd, copy: &OwnedFd, budget: &mut Budget) -> Result<(), Failure> {
    let mut end = 0;
    loop {
        let mut start = match seek(original, SeekFrom::Data(end)) {
            Err(Errno::NXIO) => return Ok(ftruncate(copy, fstat(original)?.st_size as u64)?),
            start => start?,
        };
        end = seek(original, SeekFrom::Hole(start))?;
        budget.spend(end - start)?;
        seek(copy, SeekFrom::Start(start))?;
        while start < end {
            let length = (end - start) as usize;
            if sendfile(copy, original, Some(&mut start), length)? == 0 {
                return refuse("a file that shrinks");
            }
        }
    }
}

/// The entries of a directory, with `.` and `..`.
pub(super) fn list(root: &OwnedFd, path: &Path) -> Result<Vec<Entry>, Errno> {
    let directory =
        openat(root, path, OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
    let mut buffer = [MaybeUninit::uninit(); 32 << 10];
    let mut reader = RawDir::new(directory, &mut buffer);
    let mut entries = Vec::new();
    while let Some(entry) = reader.next().transpose()? {
        let name = OsStr::from_bytes(entry.file_name().to_bytes()).to_owned();
        entries.push(Entry { name, number: entry.ino(), next: entry.next_entry_cookie() });
    }
    Ok(entries)
}

/// Adds the file at `path`, and all that is below it. Links are not followed, and mounts are not entered.
fn walk(root: &OwnedFd, path: PathBuf, stat: Stat, files: &mut BTreeMap<u64, File>) -> Result<(), Failure> {
    let mut entries = Vec::new();
    if FileType::from_raw_mode(stat.st_mode) == FileType::Directory {
        entries.extend(list(root, &path)?.into_iter().filter(Entry::is_child));
    }
    for Entry { name, number, .. } in &entries {
        let path = path.join(name);
        let found = statat(root, &path, AtFlags::SYMLINK_NOFOLLOW)?;
        if Inode::of(&found) == (Inode { device: stat.st_dev, number: *number }) {
            walk(root, path, found, files)?;
        } else {
            files.insert(*number, File::new(Some(path), None));
        }
    }
    files.insert(stat.st_ino, File { entries, ..File::new(Some(path), Some(stat)) });
    Ok(())
}

fn below(root: &OwnedFd, path: &Path) -> PathBuf {
    Path::new(&format!("/proc/self/fd/{}", root.as_raw_fd())).join(path)
}

fn temporary_name(number: u64) -> String {
    format!(".procsim-{number}")
}
