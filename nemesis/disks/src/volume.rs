//! The files and directories of a disk, as programs see them and as they would be after a power loss.
//!
//! Every directory has two sets of entries: the current ones and the durable ones. A change of entries (create, rename, link, unlink and
//! the like) waits in a list. It becomes durable atomically, so a renamed file is neither lost nor duplicated:
//!
//! * when one of its directories is synced;
//! * when a file is synced that it concerns. Ext4 and xfs write their journal then, so a new file keeps its name, and so do the new directories
//!   above it. Databases rely on that;
//! * when a later change needs it that reaches the disk.
//!
//! Ext4 and XFS would write more: all earlier changes, and everything after a few seconds. POSIX does not guarantee that, so this disk does
//! not do it.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::time::SystemTime;

use nix::errno::Errno;
use rand_chacha::ChaCha8Rng;

use crate::attributes::{Attributes, Times};
use crate::contents::{Contents, PAGE_BYTES};

mod pending;

use pending::{Cause, Change, slot};

/// The inode number of a file or directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileId(pub u64);

/// The root directory.
pub const ROOT: FileId = FileId(1);

/// The longest name.
const NAME_BYTES_MAX: usize = 255;

/// The files and directories of a disk.
#[derive(Debug, Clone)]
pub struct Volume {
    files: BTreeMap<FileId, File>,
    /// The changes of entries that are not durable yet, oldest first.
    pending: Vec<Change>,
    last_id: u64,
    pages_max: u64,
    pages: u64,
}

/// A file or a directory.
#[derive(Debug, Clone)]
pub(crate) struct File {
    pub(crate) body: Body,
    pub(crate) attributes: Attributes,
    /// The durable attributes, if they differ.
    attributes_synced: Option<Attributes>,
    /// Its number of hard links.
    pub(crate) names: u32,
    /// The last name that it got.
    pub(crate) name: OsString,
    /// Its reference count: entries, pending changes and open handles. The file is removed when this reaches zero.
    holds: u64,
}

/// What a file is.
#[derive(Debug, Clone)]
pub(crate) enum Body {
    File(Contents),
    Folder(Directory),
    Link(OsString),
    /// A pipe, a socket or a device: the kind as in `st_mode`, and the device.
    Special {
        kind: u32,
        device: u32,
    },
}

/// The entries of a directory.
#[derive(Debug, Clone, Default)]
pub(crate) struct Directory {
    pub(crate) entries: BTreeMap<OsString, FileId>,
    synced: BTreeMap<OsString, FileId>,
    pub(crate) parent: Option<FileId>,
}

/// The kind of file to create.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NewFile {
    File,
    Folder,
    /// A symbolic link with this target.
    Link(OsString),
    /// A pipe, a socket or a device: the kind as in `st_mode`, and the device.
    Special {
        kind: u32,
        device: u32,
    },
}

/// An entry of a directory, which may not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DirEntry<'a> {
    pub folder: FileId,
    pub name: &'a OsStr,
}

/// What a rename does if the new name is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RenameMode {
    /// It replaces the other file.
    Replace,
    /// It fails.
    Refuse,
    /// The two files exchange their names.
    Exchange,
}

/// What a sync has to write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sync {
    /// As `fdatasync`: what is needed to read the file again.
    Data,
    /// As `fsync`.
    Everything,
}

impl Volume {
    /// An empty disk with a capacity of `bytes_max`.
    #[must_use]
    pub fn new(root: Attributes, bytes_max: u64) -> Self {
        let root = File {
            body: Body::Folder(Directory::default()),
            attributes: root,
            attributes_synced: None,
            names: 1,
            name: OsString::new(),
            holds: 1,
        };
        let pages_max = bytes_max / PAGE_BYTES as u64;
        Self {
            files: BTreeMap::from([(ROOT, root)]),
            pending: Vec::new(),
            last_id: ROOT.0,
            pages_max,
            pages: 0,
        }
    }

    /// The file that an entry names.
    ///
    /// # Errors
    /// `ENOENT`, `ENOTDIR`, `ENAMETOOLONG`.
    pub fn find(&self, place: DirEntry<'_>) -> Result<FileId, Errno> {
        if NAME_BYTES_MAX < place.name.len() {
            return Err(Errno::ENAMETOOLONG);
        }
        self.folder(place.folder)?.entries.get(place.name).copied().ok_or(Errno::ENOENT)
    }

    /// The names in a directory, with their files.
    ///
    /// # Errors
    /// `ENOTDIR`.
    pub fn entries(&self, folder: FileId) -> Result<Vec<(OsString, FileId)>, Errno> {
        let entries = &self.folder(folder)?.entries;
        Ok(entries.iter().map(|(name, file)| (name.clone(), *file)).collect())
    }

    /// Creates a file, a directory, a symbolic link or a special file.
    ///
    /// # Errors
    /// `EEXIST`, and those of [`Volume::find`].
    pub fn make(
        &mut self,
        place: DirEntry<'_>,
        new: NewFile,
        attributes: Attributes,
    ) -> Result<FileId, Errno> {
        self.check_free(place)?;
        let id = self.add(new, attributes, place.folder);
        let slots = vec![slot(place, Some(id))];
        self.change(Change { cause: Cause::New, files: vec![id], slots });
        self.release(id);
        Ok(id)
    }

    /// Creates a file without a name, as `O_TMPFILE` does. The caller holds a reference.
    pub fn make_nameless(&mut self, attributes: Attributes) -> FileId {
        self.add(NewFile::File, attributes, ROOT)
    }

    /// Adds a hard link to a file.
    ///
    /// # Errors
    /// `EPERM` for a directory, `EEXIST`, and those of [`Volume::find`].
    pub fn link(&mut self, file: FileId, place: DirEntry<'_>) -> Result<(), Errno> {
        if matches!(self.file(file)?.body, Body::Folder(_)) {
            return Err(Errno::EPERM);
        }
        self.check_free(place)?;
        // A file that never had a name is new.
        let cause = if self.file(file)?.names == 0 { Cause::New } else { Cause::Other };
        self.change(Change { cause, files: vec![file], slots: vec![slot(place, Some(file))] });
        Ok(())
    }

    /// Removes a name of a file that is not a directory.
    ///
    /// # Errors
    /// `EISDIR`, and those of [`Volume::find`].
    pub fn unlink(&mut self, place: DirEntry<'_>) -> Result<(), Errno> {
        let file = self.find(place)?;
        if matches!(self.file(file)?.body, Body::Folder(_)) {
            return Err(Errno::EISDIR);
        }
        self.remove(place, file);
        Ok(())
    }

    /// Removes an empty directory.
    ///
    /// # Errors
    /// `ENOTEMPTY`, and those of [`Volume::find`].
    pub fn remove_folder(&mut self, place: DirEntry<'_>) -> Result<(), Errno> {
        let folder = self.find(place)?;
        if !self.folder(folder)?.entries.is_empty() {
            return Err(Errno::ENOTEMPTY);
        }
        self.remove(place, folder);
        Ok(())
    }

    /// Gives a file another name, in the same or another directory.
    ///
    /// # Errors
    /// `EEXIST`, `ENOTEMPTY`, `EISDIR`, `EINVAL` for a directory that would become its own descendant, and those of [`Volume::find`].
    pub fn rename(&mut self, from: DirEntry<'_>, to: DirEntry<'_>, taken: RenameMode) -> Result<(), Errno> {
        let file = self.find(from)?;
        let other = match self.find(to) {
            Ok(other) => Some(other),
            Err(Errno::ENOENT) => None,
            Err(errno) => return Err(errno),
        };
        if self.is_above(file, to.folder) {
            return Err(Errno::EINVAL);
        }
        match (taken, other) {
            (RenameMode::Refuse, Some(_)) => return Err(Errno::EEXIST),
            (RenameMode::Exchange, None) => return Err(Errno::ENOENT),
            // Both names link to the same file: POSIX requires that nothing happens.
            (_, Some(other)) if other == file => return Ok(()),
            (RenameMode::Exchange, Some(other)) if self.is_above(other, from.folder) => {
                return Err(Errno::EINVAL);
            }
            (RenameMode::Replace, Some(other)) => self.check_replaceable(file, other)?,
            (RenameMode::Exchange, Some(_)) | (RenameMode::Replace | RenameMode::Refuse, None) => {}
        }
        let exchanged = if taken == RenameMode::Exchange { other } else { None };
        let slots = vec![slot(from, exchanged), slot(to, Some(file))];
        self.change(Change {
            cause: Cause::Other,
            files: [file].into_iter().chain(exchanged).collect(),
            slots,
        });
        Ok(())
    }

    /// The attributes of a file, to be changed.
    ///
    /// # Errors
    /// `ENOENT`.
    pub fn attributes_to_change(&mut self, file: FileId) -> Result<&mut Attributes, Errno> {
        let file = self.files.get_mut(&file).ok_or(Errno::ENOENT)?;
        if file.attributes_synced.is_none() {
            file.attributes_synced = Some(file.attributes.clone());
        }
        Ok(&mut file.attributes)
    }

    /// The attributes of a file.
    ///
    /// # Errors
    /// `ENOENT`.
    pub fn attributes(&self, file: FileId) -> Result<&Attributes, Errno> {
        self.file(file).map(|file| &file.attributes)
    }

    /// The times of a file, to be changed. They survive a power loss, because no program relies on them.
    ///
    /// # Errors
    /// `ENOENT`.
    pub fn times(&mut self, file: FileId) -> Result<&mut Times, Errno> {
        self.files.get_mut(&file).map(|file| &mut file.attributes.times).ok_or(Errno::ENOENT)
    }

    /// The target of a symbolic link.
    ///
    /// # Errors
    /// `EINVAL` if it is not a symbolic link.
    pub fn target(&self, file: FileId) -> Result<&OsStr, Errno> {
        match &self.file(file)?.body {
            Body::Link(target) => Ok(target),
            Body::File(_) | Body::Folder(_) | Body::Special { .. } => Err(Errno::EINVAL),
        }
    }

    /// The length of a file in bytes.
    ///
    /// # Errors
    /// `EISDIR` or `EINVAL` if it is not a regular file.
    pub fn length(&self, file: FileId) -> Result<u64, Errno> {
        self.contents(file).map(Contents::length)
    }

    /// Reads from a file.
    ///
    /// # Errors
    /// `EISDIR` or `EINVAL` if it is not a regular file.
    pub fn read(&self, file: FileId, offset: u64, length: usize) -> Result<Vec<u8>, Errno> {
        self.contents(file).map(|contents| contents.read(offset, length))
    }

    /// Writes to a file.
    ///
    /// # Errors
    /// `ENOSPC`, and those of [`Volume::read`].
    pub fn write(&mut self, file: FileId, offset: u64, bytes: &[u8], now: SystemTime) -> Result<(), Errno> {
        let needed = (bytes.len() / PAGE_BYTES) as u64;
        if self.pages_max < self.pages + needed {
            return Err(Errno::ENOSPC);
        }
        self.edit(file, now, |contents| contents.write(offset, bytes))
    }

    /// Truncates a file, or extends it with zeros.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn set_length(&mut self, file: FileId, length: u64, now: SystemTime) -> Result<(), Errno> {
        self.edit(file, now, |contents| contents.set_length(length))
    }

    /// Overwrites a part of a file with zeros. Its length stays.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn clear(&mut self, file: FileId, offset: u64, length: u64, now: SystemTime) -> Result<(), Errno> {
        self.edit(file, now, |contents| {
            contents.clear(offset, length.min(contents.length().saturating_sub(offset)))
        })
    }

    /// Makes a file, or the entries of a directory, durable.
    ///
    /// # Errors
    /// `ENOENT`.
    pub fn sync(&mut self, id: FileId, sync: Sync) -> Result<(), Errno> {
        let file = self.files.get_mut(&id).ok_or(Errno::ENOENT)?;
        file.attributes_synced = None;
        let is_folder = match &mut file.body {
            Body::File(contents) => {
                contents.sync();
                false
            }
            Body::Folder(_) => true,
            Body::Link(_) | Body::Special { .. } => false,
        };
        let is_new = |change: &Change| change.cause == Cause::New && change.files.contains(&id);
        if sync == Sync::Everything || is_folder || self.pending.iter().any(is_new) {
            let concerns = |change: &Change| {
                change.files.contains(&id) || (is_folder && change.slots.iter().any(|slot| slot.folder == id))
            };
            self.settle(concerns);
        }
        Ok(())
    }

    /// Makes a range of a file durable, as after a write with `O_DSYNC`.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn sync_part(&mut self, file: FileId, offset: u64, length: u64) -> Result<(), Errno> {
        self.contents_mut(file)?.sync_part(offset, length);
        let is_new = |change: &Change| change.cause == Cause::New && change.files.contains(&file);
        if self.pending.iter().any(is_new) {
            self.settle(|change| change.files.contains(&file));
        }
        Ok(())
    }

    /// Fails an fsync. The pages of the file are marked clean although they were not written.
    pub fn fail_sync(&mut self, file: FileId) {
        if let Ok(contents) = self.contents_mut(file) {
            contents.fail_sync();
        }
    }

    /// Makes everything durable, as `sync` does.
    pub fn sync_all(&mut self) {
        self.settle(|_| true);
        for file in self.files.values_mut() {
            file.attributes_synced = None;
            if let Body::File(contents) = &mut file.body {
                contents.sync();
            }
        }
    }

    /// Loses everything that is not durable. With a `tear`, some random sectors survive. All files are closed afterwards.
    pub fn lose_power(&mut self, mut tear: Option<&mut ChaCha8Rng>) {
        self.pending.clear();
        for file in self.files.values_mut() {
            if let Some(synced) = file.attributes_synced.take() {
                file.attributes = synced;
            }
            match &mut file.body {
                Body::File(contents) => contents.lose(tear.as_deref_mut()),
                Body::Folder(folder) => folder.entries.clone_from(&folder.synced),
                Body::Link(_) | Body::Special { .. } => {}
            }
        }
        self.count_again();
    }

    /// Durably removes this many bytes from the end of the most recently written non-empty file below the root directory.
    pub fn truncate(&mut self, bytes: u64) {
        let topmost = self.entries(ROOT).unwrap_or_default();
        let below = self.files.iter().filter(|(id, _)| topmost.iter().all(|(_, entry)| entry != *id));
        let files =
            below.filter_map(|(id, file)| Some((file.attributes.times.written, *id, self.length(*id).ok()?)));
        if let Some((written, file, length)) = files.filter(|(.., length)| 0 < *length).max() {
            let cut = self.set_length(file, length.saturating_sub(bytes), written);
            cut.and_then(|()| self.sync(file, Sync::Data)).expect("it is a file");
        }
    }

    /// Takes a reference that keeps a file from being removed.
    pub fn hold(&mut self, file: FileId) {
        if let Some(file) = self.files.get_mut(&file) {
            file.holds += 1;
        }
    }

    /// Drops `count` references to a file.
    pub fn release_many(&mut self, file: FileId, count: u64) {
        (0..count).for_each(|_| self.release(file));
    }

    /// Free and total number of pages.
    #[must_use]
    pub fn room(&self) -> (u64, u64) {
        (self.pages_max.saturating_sub(self.pages), self.pages_max)
    }

    pub(crate) fn file(&self, file: FileId) -> Result<&File, Errno> {
        self.files.get(&file).ok_or(Errno::ENOENT)
    }

    /// The pages of a file that are not holes, with their offsets.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn pages(&self, file: FileId) -> Result<impl Iterator<Item = (u64, &[u8; PAGE_BYTES])>, Errno> {
        self.contents(file).map(Contents::pages)
    }

    /// Number of subdirectories.
    pub(crate) fn subfolder_count(&self, folder: FileId) -> Result<u32, Errno> {
        let entries = self.folder(folder)?.entries.values();
        let count = entries.filter(|file| self.folder(**file).is_ok()).count();
        Ok(u32::try_from(count).unwrap_or(u32::MAX))
    }

    /// All regular files.
    pub(crate) fn all_files(&self) -> Vec<FileId> {
        let has_bytes = |(_, file): &(&FileId, &File)| matches!(file.body, Body::File(_));
        self.files.iter().filter(has_bytes).map(|(id, _)| *id).collect()
    }

    /// Whether the root directory has an entry with this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.find(DirEntry { folder: ROOT, name: OsStr::new(name) }).is_ok()
    }

    fn folder(&self, folder: FileId) -> Result<&Directory, Errno> {
        match &self.file(folder)?.body {
            Body::Folder(folder) => Ok(folder),
            Body::File(_) | Body::Link(_) | Body::Special { .. } => Err(Errno::ENOTDIR),
        }
    }

    fn contents(&self, file: FileId) -> Result<&Contents, Errno> {
        match &self.file(file)?.body {
            Body::File(contents) => Ok(contents),
            Body::Folder(_) => Err(Errno::EISDIR),
            Body::Link(_) | Body::Special { .. } => Err(Errno::EINVAL),
        }
    }

    fn contents_mut(&mut self, file: FileId) -> Result<&mut Contents, Errno> {
        match &mut self.files.get_mut(&file).ok_or(Errno::ENOENT)?.body {
            Body::File(contents) => Ok(contents),
            Body::Folder(_) => Err(Errno::EISDIR),
            Body::Link(_) | Body::Special { .. } => Err(Errno::EINVAL),
        }
    }

    /// Changes the bytes of a file, and counts its pages.
    fn edit(&mut self, id: FileId, now: SystemTime, edit: impl FnOnce(&mut Contents)) -> Result<(), Errno> {
        let contents = self.contents_mut(id)?;
        let before = contents.page_count();
        edit(contents);
        let after = contents.page_count();
        self.pages = (self.pages + after).saturating_sub(before);
        let file = self.files.get_mut(&id).ok_or(Errno::ENOENT)?;
        (file.attributes.times.written, file.attributes.times.changed) = (now, now);
        Ok(())
    }

    fn check_free(&self, place: DirEntry<'_>) -> Result<(), Errno> {
        match self.find(place) {
            Ok(_) => Err(Errno::EEXIST),
            // Nothing can be created in a deleted directory.
            Err(Errno::ENOENT) if self.file(place.folder)?.names == 0 => Err(Errno::ENOENT),
            Err(Errno::ENOENT) => Ok(()),
            Err(errno) => Err(errno),
        }
    }

    fn check_replaceable(&self, file: FileId, other: FileId) -> Result<(), Errno> {
        match (&self.file(file)?.body, &self.file(other)?.body) {
            (Body::Folder(_), Body::Folder(other)) if other.entries.is_empty() => Ok(()),
            (Body::Folder(_), Body::Folder(_)) => Err(Errno::ENOTEMPTY),
            (Body::Folder(_), _) => Err(Errno::ENOTDIR),
            (_, Body::Folder(_)) => Err(Errno::EISDIR),
            _ => Ok(()),
        }
    }

    /// Whether `folder` is `file` or one of its descendants.
    fn is_above(&self, file: FileId, folder: FileId) -> bool {
        let parent = |folder: &FileId| self.folder(*folder).ok()?.parent;
        std::iter::successors(Some(folder), parent).any(|folder| folder == file)
    }

    /// A new file, which the caller holds.
    fn add(&mut self, new: NewFile, attributes: Attributes, parent: FileId) -> FileId {
        self.last_id += 1;
        let id = FileId(self.last_id);
        let body = match new {
            NewFile::File => Body::File(Contents::default()),
            NewFile::Folder => Body::Folder(Directory { parent: Some(parent), ..Directory::default() }),
            NewFile::Link(target) => Body::Link(target),
            NewFile::Special { kind, device } => Body::Special { kind, device },
        };
        self.files.insert(
            id,
            File { body, attributes, attributes_synced: None, names: 0, name: OsString::new(), holds: 1 },
        );
        id
    }

    fn remove(&mut self, place: DirEntry<'_>, file: FileId) {
        if !self.undo_making(place, file) {
            self.change(Change { cause: Cause::Other, files: vec![file], slots: vec![slot(place, None)] });
        }
    }

    fn folder_mut(&mut self, folder: FileId) -> Result<&mut Directory, Errno> {
        match &mut self.files.get_mut(&folder).ok_or(Errno::ENOENT)?.body {
            Body::Folder(folder) => Ok(folder),
            Body::File(_) | Body::Link(_) | Body::Special { .. } => Err(Errno::ENOTDIR),
        }
    }

    /// Drops a reference, and removes the file with the last one.
    fn release(&mut self, id: FileId) {
        let Some(file) = self.files.get_mut(&id) else { return };
        file.holds = file.holds.saturating_sub(1);
        if 0 < file.holds {
            return;
        }
        match self.files.remove(&id).map(|file| file.body) {
            Some(Body::File(contents)) => self.pages = self.pages.saturating_sub(contents.page_count()),
            Some(Body::Folder(folder)) => {
                folder
                    .entries
                    .into_values()
                    .chain(folder.synced.into_values())
                    .for_each(|file| self.release(file));
            }
            Some(Body::Link(_) | Body::Special { .. }) | None => {}
        }
    }

    /// Removes unreachable files, and recounts links, references and pages. No change is pending, and no file is open.
    fn count_again(&mut self) {
        let mut names: BTreeMap<FileId, u32> = BTreeMap::new();
        let mut open = vec![ROOT];
        while let Some(id) = open.pop() {
            let Ok(folder) = self.folder(id) else { continue };
            let entries: Vec<FileId> = folder.entries.values().copied().collect();
            for file in entries {
                *names.entry(file).or_default() += 1;
                if let Ok(folder) = self.folder_mut(file) {
                    folder.parent = Some(id);
                    open.push(file);
                }
            }
        }
        self.files.retain(|id, _| *id == ROOT || names.contains_key(id));
        self.pages = 0;
        for (id, file) in &mut self.files {
            file.names = names.get(id).copied().unwrap_or(1);
            // One for the current entry, and one for the durable one.
            file.holds = 2 * u64::from(file.names);
            if let Body::File(contents) = &file.body {
                self.pages += contents.page_count();
            }
        }
    }
}

impl File {
    /// The parent of a directory.
    pub(crate) fn parent(&self) -> Option<FileId> {
        match &self.body {
            Body::Folder(folder) => folder.parent,
            Body::File(_) | Body::Link(_) | Body::Special { .. } => None,
        }
    }
}
