//! Keeps a [`Volume`] equal to some directories of a tmpfs.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io;
use std::mem::MaybeUninit;
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use disks::{Attributes, DirEntry, FileId, NewFile, Owner, ROOT, RenameMode, Volume};
use nemesis_policy::disk::PAGE_BYTES;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::fs::{FileType, Mode, OFlags, SeekFrom, fgetxattr, flistxattr, fstat, lstat, open, seek};
use rustix::io::Errno;

use crate::clock::Clock;
use crate::descriptor::Inode;
use crate::namespaces::STORAGE_BYTES;
use crate::snapshot::Translation;
use crate::time::Time;

/// Files are copied and compared in chunks of this size.
const CHUNK_BYTES: u64 = 256 << 10;

/// Linux limits both the value of an extended attribute and the list of their names to this.
const EXTENDED_BYTES_MAX: usize = 64 << 10;

const WATCHED: WatchFlags = WatchFlags::CREATE
    .union(WatchFlags::DELETE)
    .union(WatchFlags::MOVE)
    .union(WatchFlags::MODIFY)
    .union(WatchFlags::ATTRIB);

#[derive(Debug)]
pub(super) struct Mirror {
    /// Its root has one entry for each directory, named by its index.
    pub(super) volume: Volume,
    /// A copy of the host's clock.
    pub(super) clock: Clock,
    /// The file with the highest number that it has had.
    pub(super) last_inode: Option<Inode>,
    inotify: OwnedFd,
    /// What was read from it before a snapshot.
    queued: Vec<Notification>,
    /// The regular files and directories.
    files: BTreeMap<FileId, Mirrored>,
    ids: BTreeMap<Inode, FileId>,
    /// The first inode of each file, also of those that only a power loss can bring back.
    first_inodes: BTreeMap<FileId, Inode>,
    /// Their number when those of files that are gone for good were last removed.
    first_inodes_kept: usize,
    /// By watch descriptor.
    directories: BTreeMap<i32, FileId>,
}

#[derive(Debug)]
struct Mirrored {
    handle: File,
    inode: Inode,
    name: OsString,
    is_mapped: bool,
}

/// What inotify reports about an entry of a directory.
#[derive(Debug)]
struct Notification {
    flags: ReadFlags,
    directory: FileId,
    name: OsString,
}

impl Notification {
    fn dir_entry(&self) -> DirEntry<'_> {
        DirEntry { directory: self.directory, name: &self.name }
    }
}

impl Mirror {
    pub(super) fn of(directories: &[PathBuf]) -> io::Result<Self> {
        let mut mirror = Self {
            volume: Volume::new(attributes(0o755, SystemTime::UNIX_EPOCH), 2 * STORAGE_BYTES),
            clock: Clock::CORRECT,
            last_inode: None,
            inotify: inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?,
            queued: Vec::new(),
            files: BTreeMap::new(),
            ids: BTreeMap::new(),
            first_inodes: BTreeMap::new(),
            first_inodes_kept: 0,
            directories: BTreeMap::new(),
        };
        for (index, path) in directories.iter().enumerate() {
            let name = index.to_string();
            let dir_entry = DirEntry { directory: ROOT, name: name.as_ref() };
            mirror.add(dir_entry, path, Time(0))?;
            let shown_as = if index == 0 { PathBuf::new() } else { PathBuf::from("/") };
            mirror.volume.show_as(mirror.volume.find(dir_entry)?, shown_as);
        }
        mirror.volume.sync_all();
        Ok(mirror)
    }

    pub(super) fn id_of(&self, inode: Inode) -> Option<FileId> {
        self.ids.get(&inode).copied()
    }

    pub(super) fn first_inode(&self, inode: Inode) -> Option<Inode> {
        self.first_inodes.get(&self.id_of(inode)?).copied()
    }

    pub(super) fn stop_watching(&self) {
        crate::inotify::remove_watches(&self.inotify);
    }

    pub(super) fn queue_notifications(&mut self) -> io::Result<()> {
        self.queued = self.take_notifications()?;
        Ok(())
    }

    pub(super) fn translate(&mut self, translation: &Translation) -> io::Result<()> {
        let of_files = self.files.values_mut().map(|file| &mut file.inode);
        for inode in of_files.chain(self.first_inodes.values_mut()).chain(&mut self.last_inode) {
            *inode = translation.inode(*inode);
        }
        self.ids = self.ids.iter().map(|(inode, id)| (translation.inode(*inode), *id)).collect();
        self.inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        for id in std::mem::take(&mut self.directories).into_values() {
            self.directories
                .insert(inotify::add_watch(&self.inotify, path_of(&self.files[&id].handle), WATCHED)?, id);
        }
        Ok(())
    }

    /// The time of a file that is changed at `now`.
    fn file_time(&self, now: Time) -> SystemTime {
        SystemTime::UNIX_EPOCH + self.clock.time_of_day(now)
    }

    pub(super) fn name_of(&self, inode: Inode) -> String {
        self.id_of(inode).map(|id| self.files[&id].name.to_string_lossy().into_owned()).unwrap_or_default()
    }

    pub(super) fn note_mapping(&mut self, inode: Inode) {
        if let Some(file) = self.ids.get(&inode).and_then(|id| self.files.get_mut(id)) {
            file.is_mapped = true;
        }
    }

    /// Copies bytes that were written.
    pub(super) fn copy(&mut self, inode: Inode, range: Range<u64>, now: Time) -> io::Result<()> {
        let Some(id) = self.id_of(inode) else { return Ok(()) };
        for (offset, length) in chunks(range) {
            let mut bytes = vec![0; length];
            self.files[&id].handle.read_exact_at(&mut bytes, offset)?;
            self.volume.write(id, offset, &bytes, self.file_time(now))?;
        }
        Ok(())
    }

    pub(super) fn clear(&mut self, inode: Inode, range: Range<u64>, now: Time) -> io::Result<()> {
        let Some(id) = self.id_of(inode) else { return Ok(()) };
        Ok(self.volume.clear(id, range.start, range.end - range.start, self.file_time(now))?)
    }

    pub(super) fn compare_if_mapped(&mut self, inode: Inode, now: Time) -> io::Result<()> {
        match self.id_of(inode) {
            Some(id) if self.files[&id].is_mapped => self.compare(id, now),
            _ => Ok(()),
        }
    }

    pub(super) fn compare_mapped_files(&mut self, now: Time) -> io::Result<()> {
        let mapped: Vec<FileId> =
            self.files.iter().filter(|(_, file)| file.is_mapped).map(|(id, _)| *id).collect();
        mapped.into_iter().try_for_each(|id| self.compare(id, now))
    }

    /// Follows what inotify has reported. That is the work of at most one system call, so the tmpfs still is as the call has left it.
    pub(super) fn read_events(&mut self, now: Time) -> io::Result<()> {
        let notifications = self.take_notifications()?;
        let with = |flag| notifications.iter().filter(move |notification| notification.flags.contains(flag));
        let mut renames = with(ReadFlags::MOVED_FROM).zip(with(ReadFlags::MOVED_TO));
        if let Some((from, to)) = renames.next() {
            // An exchange is reported as two renames.
            self.rename(
                from.dir_entry(),
                to.dir_entry(),
                if renames.next().is_some() { RenameMode::Exchange } else { RenameMode::Replace },
            )?;
        }
        for notification in with(ReadFlags::DELETE) {
            self.remove(notification.dir_entry())?;
        }
        for notification in with(ReadFlags::CREATE) {
            let path = path_of(&self.files[&notification.directory].handle).join(&notification.name);
            self.add(notification.dir_entry(), &path, now)?;
        }
        for notification in with(ReadFlags::MODIFY).chain(with(ReadFlags::ATTRIB)) {
            if let Ok(id) = self.volume.find(notification.dir_entry()) {
                self.refresh(id, now)?;
                if notification.flags.contains(ReadFlags::ATTRIB) {
                    self.refresh_extended(id)?;
                }
            }
        }
        Ok(())
    }

    /// Forgets all files of the tmpfs, after the volume has forgotten who uses its own.
    pub(super) fn detach(&mut self) -> io::Result<()> {
        for watch in std::mem::take(&mut self.directories).into_keys() {
            // The kernel has removed the watch of a directory that is gone.
            let _ = inotify::remove_watch(&self.inotify, watch);
        }
        self.first_inodes.retain(|id, _| self.volume.attributes(*id).is_ok());
        self.files.clear();
        self.ids.clear();
        self.take_notifications().map(drop)
    }

    /// From now on the regular file or the directory at `path` is `id`.
    pub(super) fn attach(&mut self, id: FileId, path: &Path) -> io::Result<()> {
        let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK;
        let handle = File::from(open(path, flags, Mode::empty())?);
        self.attach_handle(id, handle, path.file_name().unwrap_or_default().to_owned())
    }

    /// Adds an open file that has no name, unless it is known.
    pub(super) fn add_nameless(&mut self, file: &OwnedFd, now: Time) -> io::Result<()> {
        let stat = fstat(file)?;
        if self.id_of(Inode::of(&stat)).is_some() {
            return Ok(());
        }
        let id = self.volume.make_nameless(attributes(stat.st_mode, self.file_time(now)));
        // A handle of its own does not share the program's offset.
        self.attach_handle(id, File::open(path_of(file))?, OsString::new())?;
        self.refresh(id, now)?;
        self.refresh_extended(id)?;
        self.compare(id, now)
    }

    fn attach_handle(&mut self, id: FileId, handle: File, name: OsString) -> io::Result<()> {
        let stat = fstat(&handle)?;
        if FileType::from_raw_mode(stat.st_mode) == FileType::Directory {
            self.directories.insert(inotify::add_watch(&self.inotify, path_of(&handle), WATCHED)?, id);
        }
        let inode = Inode::of(&stat);
        self.last_inode = self.last_inode.max(Some(inode));
        self.volume.hold(id);
        self.ids.insert(inode, id);
        self.first_inodes.entry(id).or_insert(inode);
        if 2 * self.first_inodes_kept < self.first_inodes.len() {
            self.first_inodes.retain(|id, _| self.volume.attributes(*id).is_ok());
            self.first_inodes_kept = self.first_inodes.len();
        }
        self.files.insert(id, Mirrored { handle, inode, name, is_mapped: false });
        Ok(())
    }

    /// Adds what is at `path`, with everything in it.
    fn add(&mut self, dir_entry: DirEntry<'_>, path: &Path, now: Time) -> io::Result<()> {
        let stat = lstat(path)?;
        if let Some(id) = self.id_of(Inode::of(&stat)) {
            return Ok(self.volume.link(id, dir_entry)?);
        }
        let kind = FileType::from_raw_mode(stat.st_mode);
        let new = match kind {
            FileType::RegularFile => NewFile::File,
            FileType::Directory => NewFile::Directory,
            FileType::Symlink => NewFile::Link(fs::read_link(path)?.into()),
            _ => NewFile::Special { kind: kind.as_raw_mode(), device: 0 },
        };
        let id = self.volume.make(dir_entry, new, attributes(stat.st_mode, self.file_time(now)))?;
        match kind {
            FileType::RegularFile => {
                self.attach(id, path)?;
                self.refresh(id, now)?;
                self.refresh_extended(id)?;
                self.compare(id, now)
            }
            FileType::Directory => {
                self.attach(id, path)?;
                for entry in fs::read_dir(path)? {
                    let entry = entry?;
                    self.add(DirEntry { directory: id, name: &entry.file_name() }, &entry.path(), now)?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn rename(&mut self, from: DirEntry<'_>, to: DirEntry<'_>, mode: RenameMode) -> io::Result<()> {
        let replaced = self.volume.find(to);
        self.volume.rename(from, to, mode)?;
        if let Some(file) = self.files.get_mut(&self.volume.find(to)?) {
            to.name.clone_into(&mut file.name);
        }
        replaced.map_or(Ok(()), |id| self.forget_if_unlinked(id))
    }

    fn remove(&mut self, dir_entry: DirEntry<'_>) -> io::Result<()> {
        let id = self.volume.find(dir_entry)?;
        if self.volume.entries(id).is_ok() {
            self.volume.remove_directory(dir_entry)
        } else {
            self.volume.unlink(dir_entry)
        }?;
        self.forget_if_unlinked(id)
    }

    fn forget_if_unlinked(&mut self, id: FileId) -> io::Result<()> {
        if let Some(file) = self.files.get(&id)
            && fstat(&file.handle)?.st_nlink == 0
        {
            self.ids.remove(&file.inode);
            self.files.remove(&id);
            self.directories.retain(|_, directory| *directory != id);
            self.volume.release_many(id, 1);
        }
        Ok(())
    }

    /// Follows the length and the permissions of a file.
    pub(super) fn refresh(&mut self, id: FileId, now: Time) -> io::Result<()> {
        let Some(file) = self.files.get(&id) else { return Ok(()) };
        let stat = fstat(&file.handle)?;
        if self.volume.length(id).is_ok_and(|length| length != stat.st_size as u64) {
            self.volume.set_length(id, stat.st_size as u64, self.file_time(now))?;
        }
        let permissions = permissions(stat.st_mode);
        if self.volume.attributes(id)?.permissions != permissions {
            self.volume.attributes_to_change(id)?.permissions = permissions;
        }
        Ok(())
    }

    /// Follows the extended attributes of a file.
    fn refresh_extended(&mut self, id: FileId) -> io::Result<()> {
        let Some(file) = self.files.get(&id) else { return Ok(()) };
        let extended = extended_attributes(&file.handle)?;
        if self.volume.attributes(id)?.extended != extended {
            self.volume.attributes_to_change(id)?.extended = extended;
        }
        Ok(())
    }

    /// Copies the pages of a file that differ.
    fn compare(&mut self, id: FileId, now: Time) -> io::Result<()> {
        let inode = self.files[&id].inode;
        self.differing_pages(id)?.into_iter().try_for_each(|page| self.copy(inode, page, now))
    }

    /// Describes the first file whose contents or extended attributes differ from those in the volume.
    pub(super) fn missed_change(&self) -> io::Result<Option<String>> {
        for (id, file) in &self.files {
            let Some(path) = self.volume.path(*id) else { continue };
            let is_same = extended_attributes(&file.handle)? == self.volume.attributes(*id)?.extended
                && (self.volume.length(*id).is_err() || self.differing_pages(*id)?.is_empty());
            if !is_same {
                return Ok(Some(format!("a way to change `{path}` that the disk does not see")));
            }
        }
        Ok(None)
    }

    /// The pages of a regular file that differ from those in the volume. Holes are skipped.
    fn differing_pages(&self, id: FileId) -> io::Result<Vec<Range<u64>>> {
        let handle = &self.files[&id].handle;
        let mut differing = Vec::new();
        let mut end = 0;
        loop {
            let start = match seek(handle, SeekFrom::Data(end)) {
                Err(Errno::NXIO) => return Ok(differing),
                start => start?,
            };
            end = seek(handle, SeekFrom::Hole(start))?;
            for (offset, length) in chunks(start..end) {
                let mut actual = vec![0; length];
                handle.read_exact_at(&mut actual, offset)?;
                let known = self.volume.read(id, offset, length)?;
                let pages = actual.chunks(PAGE_BYTES).zip(known.chunks(PAGE_BYTES));
                for (page_offset, (actual, known)) in (offset..).step_by(PAGE_BYTES).zip(pages) {
                    if actual != known {
                        differing.push(page_offset..page_offset + actual.len() as u64);
                    }
                }
            }
        }
    }

    fn take_notifications(&mut self) -> io::Result<Vec<Notification>> {
        let mut buffer = [MaybeUninit::uninit(); 2048];
        let mut reader = inotify::Reader::new(&self.inotify, &mut buffer);
        let mut notifications = std::mem::take(&mut self.queued);
        loop {
            let event = match reader.next() {
                Err(Errno::AGAIN) => return Ok(notifications),
                event => event?,
            };
            if let (Some(directory), Some(name)) = (self.directories.get(&event.wd()), event.file_name()) {
                let name = OsStr::from_bytes(name.to_bytes()).to_owned();
                notifications.push(Notification { flags: event.events(), directory: *directory, name });
            }
        }
    }
}

fn attributes(mode: u32, created: SystemTime) -> Attributes {
    Attributes::new(permissions(mode), Owner::of_this_process(), created)
}

const fn permissions(mode: u32) -> u16 {
    (mode & 0o777) as u16
}

/// Those of the `user` namespace.
fn extended_attributes(file: &File) -> io::Result<BTreeMap<OsString, Vec<u8>>> {
    let mut extended = BTreeMap::new();
    let mut names = [MaybeUninit::uninit(); EXTENDED_BYTES_MAX];
    let (names, _) = flistxattr(file, &mut names)?;
    for name in names.split(|byte| *byte == 0).filter(|name| name.starts_with(b"user.")) {
        let name = OsStr::from_bytes(name);
        let mut value = [MaybeUninit::uninit(); EXTENDED_BYTES_MAX];
        let (value, _) = fgetxattr(file, name, &mut value)?;
        extended.insert(name.to_owned(), value.to_vec());
    }
    Ok(extended)
}

fn path_of(handle: &impl AsRawFd) -> PathBuf {
    format!("/proc/self/fd/{}", handle.as_raw_fd()).into()
}

/// The offset and the length of each chunk of `range`.
fn chunks(range: Range<u64>) -> impl Iterator<Item = (u64, usize)> {
    range
        .clone()
        .step_by(CHUNK_BYTES as usize)
        .map(move |offset| (offset, (range.end - offset).min(CHUNK_BYTES) as usize))
}
