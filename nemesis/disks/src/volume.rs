//! The files and directories of a disk, as programs see them and as they would be after a power loss.
//!
//! Directories have their current entries. A change of entries (create, rename, link, unlink and the like) also waits in a list until a sync
//! makes it durable, and a power loss may undo it. Files keep the durable versions of their changed pages.
//!
//! A clone shares all files and pages with the original until one of the two changes them.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use nemesis_policy::disk::{NameChange, PowerLoss};
use nix::errno::Errno;
use rand_chacha::ChaCha8Rng;

use self::journals::Journals;
use crate::attributes::{Attributes, Times};
use crate::contents::{Contents, DurablePages};
pub(crate) use crate::file_id::FileId;
use nemesis_policy::disk::{FileSystem, PAGE_BYTES};

use crate::operation::{Fate, OperationKind};
use crate::shared_map::SharedMap;

mod bit_rot;
mod compare;
mod directory;
mod journals;
mod pending;
mod sync;
mod unsynced;

pub use bit_rot::FlippedByte;
pub use compare::{Difference, DifferenceKind};
use directory::Directory;
use pending::Change;
pub use sync::{Sync, SyncScope};
pub use unsynced::{Choice, Unsynced};

/// The root directory.
pub const ROOT: FileId = FileId(1);

/// The longest name.
const NAME_BYTES_MAX: usize = 255;

/// The files and directories of a disk.
#[derive(Debug, Clone)]
pub struct Volume {
    files: SharedMap<Arc<File>>,
    /// The changes of entries that are not durable yet, oldest first.
    pending: Vec<Arc<Change>>,
    /// Includes all files whose contents or attributes are not durable.
    unsynced_files: BTreeSet<FileId>,
    /// How often each file is held open.
    holds: SharedMap<u64>,
    /// Includes all files that exist only because they are held open.
    orphans: BTreeSet<FileId>,
    /// The paths under which directories appear in descriptions.
    pub(crate) shown_as: BTreeMap<FileId, PathBuf>,
    op_count: u64,
    journals: Journals,
    /// Decides what a power loss can lose.
    pub file_system: FileSystem,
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
    attributes_synced: Option<SyncedAttributes>,
    /// Its number of hard links.
    pub(crate) names: u32,
    /// One of its names, usually the newest; or the last one that it had.
    pub(crate) name: OsString,
    /// The directory of that name.
    pub(crate) parent: Option<FileId>,
    /// Its last rename, if its data was not synced then and has not been since.
    renamed: Option<Renamed>,
    /// The last transaction in which btrfs would have copied it to its tree log.
    logged_in: Option<u64>,
    /// The number of the last operation on its contents or attributes.
    last_change: u64,
    /// Counts current and durable entries, and pending changes. At zero, the file is removed once it is closed.
    references: u64,
}

#[derive(Debug, Clone)]
struct SyncedAttributes {
    attributes: Attributes,
    /// The newest change since.
    op_number: u64,
}

#[derive(Debug, Clone)]
struct Renamed {
    from: String,
    op_number: u64,
    /// The length of the file at that time.
    length: u64,
    /// Whether it took the name of another file.
    has_replaced: bool,
}

/// What a file is.
#[derive(Debug, Clone)]
pub(crate) enum Body {
    File(Contents),
    Directory(Directory),
    Link(OsString),
    /// A pipe, a socket or a device: the kind as in `st_mode`, and the device.
    Special {
        kind: u32,
        device: u32,
    },
}

/// The kind of file to create.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NewFile {
    File,
    Directory,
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
    pub directory: FileId,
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

impl Volume {
    /// An empty disk with a capacity of `bytes_max`.
    pub fn new(root: Attributes, bytes_max: u64) -> Self {
        let root = File { names: 1, references: 1, ..File::new(Body::Directory(Directory::default()), root) };
        let mut files = SharedMap::default();
        files.set(ROOT.0, Some(Arc::new(root)));
        Self {
            files,
            pending: Vec::new(),
            unsynced_files: BTreeSet::new(),
            holds: SharedMap::default(),
            orphans: BTreeSet::new(),
            shown_as: BTreeMap::new(),
            op_count: 0,
            journals: Journals::default(),
            file_system: FileSystem::Posix,
            last_id: ROOT.0,
            pages_max: bytes_max / PAGE_BYTES as u64,
            pages: 0,
        }
    }

    /// How many calls have changed the names, contents or attributes of files.
    pub fn op_count(&self) -> u64 {
        self.op_count
    }

    /// Makes descriptions give `path` for this directory. From then on everything outside such directories is hidden: it is never
    /// described, and a power loss keeps only what was synced of it.
    pub fn show_as(&mut self, directory: FileId, path: PathBuf) {
        self.shown_as.insert(directory, path);
    }

    /// A path of a file, or the last one that it had. `None` if it is hidden or never had one.
    pub fn path(&self, file: FileId) -> Option<String> {
        let path = self.path_buf(file)?;
        Some(if path.as_os_str().is_empty() { ".".to_owned() } else { path.to_string_lossy().into_owned() })
    }

    /// The path of an entry. `None` if it is hidden.
    pub(crate) fn entry_path(&self, entry: DirEntry<'_>) -> Option<String> {
        Some(self.path_buf(entry.directory)?.join(entry.name).to_string_lossy().into_owned())
    }

    /// The names that lead from the root directory to a file.
    pub(crate) fn path_from_root(&self, file: FileId) -> PathBuf {
        let names: Vec<&OsString> =
            self.ancestors(file).filter_map(|id| Some(&self.file(id).ok()?.name)).collect();
        names.into_iter().rev().collect()
    }

    fn path_buf(&self, file: FileId) -> Option<PathBuf> {
        let mut names = Vec::new();
        for id in self.ancestors(file) {
            let base = match self.shown_as.get(&id) {
                Some(base) => base.clone(),
                None if id == ROOT && self.shown_as.is_empty() => PathBuf::new(),
                None => {
                    names.push(&self.file(id).ok()?.name);
                    continue;
                }
            };
            return Some(names.into_iter().rev().fold(base, |path, name| path.join(name)));
        }
        None
    }

    /// The file that an entry names.
    pub fn find(&self, entry: DirEntry<'_>) -> Result<FileId, Errno> {
        if NAME_BYTES_MAX < entry.name.len() {
            return Err(Errno::ENAMETOOLONG);
        }
        self.directory(entry.directory)?.get(entry.name).ok_or(Errno::ENOENT)
    }

    /// The names in a directory, with their files.
    pub fn entries(&self, directory: FileId) -> Result<Vec<(OsString, FileId)>, Errno> {
        let entries = self.directory(directory)?.entries();
        Ok(entries.into_iter().map(|(name, file)| (name.clone(), file)).collect())
    }

    /// Creates a file, a directory, a symbolic link or a special file.
    ///
    /// # Errors
    /// `EEXIST`, and those of [`Volume::find`].
    pub fn make(
        &mut self,
        entry: DirEntry<'_>,
        new: NewFile,
        attributes: Attributes,
    ) -> Result<FileId, Errno> {
        self.check_free(entry)?;
        let id = self.add(new, attributes);
        self.change(NameChange::Create, vec![id], vec![self.slot(entry, Some(id))]);
        Ok(id)
    }

    /// Creates a file without a name, as `O_TMPFILE` does. The caller holds a reference.
    pub fn make_nameless(&mut self, attributes: Attributes) -> FileId {
        let id = self.add(NewFile::File, attributes);
        self.hold(id);
        self.orphans.insert(id);
        id
    }

    /// Adds a hard link to a file.
    ///
    /// # Errors
    /// `EPERM` for a directory, `EEXIST`, and those of [`Volume::find`].
    pub fn link(&mut self, file: FileId, entry: DirEntry<'_>) -> Result<(), Errno> {
        if matches!(self.file(file)?.body, Body::Directory(_)) {
            return Err(Errno::EPERM);
        }
        self.check_free(entry)?;
        // A file that never had a name is new.
        let kind = if self.file(file)?.parent.is_none() { NameChange::Create } else { NameChange::Link };
        self.change(kind, vec![file], vec![self.slot(entry, Some(file))]);
        Ok(())
    }

    /// Removes a name of a file that is not a directory.
    ///
    /// # Errors
    /// `EISDIR`, and those of [`Volume::find`].
    pub fn unlink(&mut self, entry: DirEntry<'_>) -> Result<(), Errno> {
        let file = self.find(entry)?;
        if matches!(self.file(file)?.body, Body::Directory(_)) {
            return Err(Errno::EISDIR);
        }
        self.remove(entry, file);
        Ok(())
    }

    /// Removes an empty directory.
    ///
    /// # Errors
    /// `ENOTEMPTY`, and those of [`Volume::find`].
    pub fn remove_directory(&mut self, entry: DirEntry<'_>) -> Result<(), Errno> {
        let directory = self.find(entry)?;
        if !self.directory(directory)?.is_empty() {
            return Err(Errno::ENOTEMPTY);
        }
        self.remove(entry, directory);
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
        if self.is_above(file, to.directory) {
            return Err(Errno::EINVAL);
        }
        match (taken, other) {
            (RenameMode::Refuse, Some(_)) => return Err(Errno::EEXIST),
            (RenameMode::Exchange, None) => return Err(Errno::ENOENT),
            // Both names link to the same file: POSIX requires that nothing happens.
            (_, Some(other)) if other == file => return Ok(()),
            (RenameMode::Exchange, Some(other)) if self.is_above(other, from.directory) => {
                return Err(Errno::EINVAL);
            }
            (RenameMode::Replace, Some(other)) => self.check_replaceable(file, other)?,
            (RenameMode::Exchange, Some(_)) | (RenameMode::Replace | RenameMode::Refuse, None) => {}
        }
        let exchanged = if taken == RenameMode::Exchange { other } else { None };
        let slots = vec![self.slot(from, exchanged), self.slot(to, Some(file))];
        let from = self.entry_path(from).unwrap_or_default();
        let kind = match exchanged {
            Some(_) => NameChange::Exchange { with: from.clone() },
            None => NameChange::Rename { from: from.clone() },
        };
        self.change(kind, [file].into_iter().chain(exchanged).collect(), slots);
        if let Ok(contents) = self.contents(file)
            && contents.is_unsynced()
        {
            let has_replaced = taken == RenameMode::Replace && other.is_some();
            let renamed = Renamed { from, op_number: self.op_count, length: contents.length(), has_replaced };
            self.file_mut(file)?.renamed = Some(renamed);
        }
        Ok(())
    }

    /// The attributes of a file, to be changed.
    pub fn attributes_to_change(&mut self, file: FileId) -> Result<&mut Attributes, Errno> {
        let op_number = self.begin_change(file)?;
        let file = self.file_mut(file)?;
        let synced = file.attributes_synced.take();
        let attributes = synced.map_or_else(|| file.attributes.clone(), |synced| synced.attributes);
        file.attributes_synced = Some(SyncedAttributes { attributes, op_number });
        Ok(&mut file.attributes)
    }

    pub fn attributes(&self, file: FileId) -> Result<&Attributes, Errno> {
        self.file(file).map(|file| &file.attributes)
    }

    /// The times of a file, to be changed. They survive a power loss, because no program relies on them.
    pub fn times(&mut self, file: FileId) -> Result<&mut Times, Errno> {
        self.file_mut(file).map(|file| &mut file.attributes.times)
    }

    /// The type of a file, as in the bits `S_IFMT` of a mode.
    pub fn file_type(&self, file: FileId) -> Result<u32, Errno> {
        Ok(match self.file(file)?.body {
            Body::File(_) => libc::S_IFREG,
            Body::Directory(_) => libc::S_IFDIR,
            Body::Link(_) => libc::S_IFLNK,
            Body::Special { kind, .. } => kind,
        })
    }

    /// The target of a symbolic link.
    pub fn target(&self, file: FileId) -> Result<&OsStr, Errno> {
        match &self.file(file)?.body {
            Body::Link(target) => Ok(target),
            Body::File(_) | Body::Directory(_) | Body::Special { .. } => Err(Errno::EINVAL),
        }
    }

    /// The length of a file in bytes.
    pub fn length(&self, file: FileId) -> Result<u64, Errno> {
        self.contents(file).map(Contents::length)
    }

    pub fn read(&self, file: FileId, offset: u64, length: usize) -> Result<Vec<u8>, Errno> {
        self.contents(file).map(|contents| contents.read(offset, length))
    }

    /// Writes to a file.
    ///
    /// # Errors
    /// `ENOSPC`, and those of [`Volume::read`].
    pub fn write(&mut self, file: FileId, offset: u64, bytes: &[u8], now: SystemTime) -> Result<(), Errno> {
        let length = bytes.len() as u64;
        let needed = (length - self.allocated_bytes(file, offset, length)?) / PAGE_BYTES as u64;
        if self.pages_max.saturating_sub(self.pages) < needed {
            return Err(Errno::ENOSPC);
        }
        self.edit(file, now, |contents, op_number| contents.write(offset, bytes, op_number))
    }

    /// Truncates a file, or extends it with zeros.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn set_length(&mut self, file: FileId, length: u64, now: SystemTime) -> Result<(), Errno> {
        self.edit(file, now, |contents, op_number| contents.set_length(length, op_number))
    }

    /// Overwrites a part of a file with zeros. Its length stays.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn clear(&mut self, file: FileId, offset: u64, length: u64, now: SystemTime) -> Result<(), Errno> {
        let range = offset..offset.saturating_add(length);
        self.edit(file, now, |contents, op_number| contents.clear(range, op_number))
    }

    /// Allocates a range of a file, as `fallocate` does. Its length stays.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn reserve(&mut self, file: FileId, offset: u64, length: u64) -> Result<(), Errno> {
        self.contents_mut(file)?.reserve(offset..offset.saturating_add(length));
        Ok(())
    }

    /// How many of these bytes can be written before a page must be allocated. A full disk accepts that many.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn allocated_bytes(&self, file: FileId, offset: u64, length: u64) -> Result<u64, Errno> {
        Ok(self.contents(file)?.allocated_bytes(offset..offset.saturating_add(length)))
    }

    /// Removes a range from the middle of a file, as `FALLOC_FL_COLLAPSE_RANGE` does. The file is durable afterwards.
    ///
    /// # Errors
    /// `EINVAL` unless the range consists of whole pages and ends before the file does, and those of [`Volume::read`].
    pub fn collapse(&mut self, file: FileId, offset: u64, length: u64, now: SystemTime) -> Result<(), Errno> {
        let before = self.contents(file)?.clone();
        let end = offset.saturating_add(length);
        if length == 0 || !(offset | length).is_multiple_of(PAGE_BYTES as u64) || before.length() <= end {
            return Err(Errno::EINVAL);
        }
        self.edit(file, now, |contents, op_number| {
            contents.set_length(offset, op_number);
            for (start, page) in before.pages().filter(|(start, _)| end <= *start) {
                contents.write(start - length, page, op_number);
            }
            contents.set_length(before.length() - length, op_number);
        })?;
        self.sync(file, Sync::Data)
    }

    /// Loses everything that its model can. With a `tear`, a random part of it survives: see [`Unsynced::draw`]. All files are closed
    /// afterwards.
    pub fn lose_power(&mut self, tear: Option<&mut ChaCha8Rng>) -> PowerLoss {
        let unsynced = self.unsynced();
        let choice =
            unsynced.within_model(tear.map_or_else(|| unsynced.all_lost(), |rng| unsynced.draw(rng)));
        *self = unsynced.state(&choice);
        let worst = unsynced.within_model(unsynced.all_lost());
        let at_risk = worst.fates().iter().filter(|fate| **fate == Fate::Lost).count();
        PowerLoss { unsynced_operations: at_risk as u64, ..unsynced.describe(&choice) }
    }

    /// Durably removes this many bytes from the end of the most recently written non-empty file below the root directory.
    pub fn truncate(&mut self, bytes: u64) {
        if let Some(file) = self.last_written() {
            let written = self.file(file).expect("it was found").attributes.times.written;
            let length = self.length(file).expect("it is a regular file");
            let cut = self.set_length(file, length.saturating_sub(bytes), written);
            cut.and_then(|()| self.sync(file, Sync::Data)).expect("it is a regular file");
        }
    }

    /// The file that [`Volume::truncate`] would shorten.
    pub fn last_written(&self) -> Option<FileId> {
        let below = self.files.iter().filter(|(_, file)| file.parent != Some(ROOT));
        let filled = below.filter(|(id, _)| self.length(FileId(*id)).is_ok_and(|length| 0 < length));
        filled.max_by_key(|(id, file)| (file.attributes.times.written, *id)).map(|(id, _)| FileId(id))
    }

    /// Takes a reference that keeps a file from being removed.
    pub fn hold(&mut self, file: FileId) {
        let holds = self.holds.get(file.0).copied().unwrap_or(0);
        self.holds.set(file.0, Some(holds + 1));
    }

    /// Drops `count` references to a file.
    pub fn release_many(&mut self, file: FileId, count: u64) {
        let Some(holds) = self.holds.get_mut(file.0) else { return };
        *holds = holds.saturating_sub(count);
        if *holds == 0 {
            self.holds.set(file.0, None);
            self.orphans.remove(&file);
            self.remove_if_unused(file);
        }
    }

    /// How many bytes the pages of all files take.
    pub fn used_bytes(&self) -> u64 {
        self.pages * PAGE_BYTES as u64
    }

    /// Free and total number of pages.
    pub fn room(&self) -> (u64, u64) {
        (self.pages_max.saturating_sub(self.pages), self.pages_max)
    }

    /// Roughly the number of entries that a clone does not share with the original, once that has changed.
    pub(crate) fn weight(&self) -> u64 {
        let unsynced =
            self.unsynced_files.iter().map(|file| self.contents(*file).map_or(1, Contents::weight));
        (self.pending.len() + self.orphans.len()) as u64 + unsynced.sum::<u64>()
    }

    pub(crate) fn file(&self, file: FileId) -> Result<&File, Errno> {
        self.files.get(file.0).map(Arc::as_ref).ok_or(Errno::ENOENT)
    }

    fn file_mut(&mut self, file: FileId) -> Result<&mut File, Errno> {
        self.files.get_mut(file.0).map(Arc::make_mut).ok_or(Errno::ENOENT)
    }

    /// The pages of a file that are not holes, with their offsets.
    ///
    /// # Errors
    /// Those of [`Volume::read`].
    pub fn pages(&self, file: FileId) -> Result<impl Iterator<Item = (u64, &[u8; PAGE_BYTES])>, Errno> {
        self.contents(file).map(Contents::pages)
    }

    /// Number of subdirectories.
    pub(crate) fn subdirectory_count(&self, directory: FileId) -> Result<u32, Errno> {
        Ok(self.directory(directory)?.subdirectories)
    }

    /// All regular files.
    pub(crate) fn all_files(&self) -> Vec<FileId> {
        let regular = self.files.iter().filter(|(_, file)| matches!(file.body, Body::File(_)));
        regular.map(|(id, _)| FileId(id)).collect()
    }

    /// Whether the root directory has an entry with this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.find(DirEntry { directory: ROOT, name: OsStr::new(name) }).is_ok()
    }

    fn directory(&self, directory: FileId) -> Result<&Directory, Errno> {
        match &self.file(directory)?.body {
            Body::Directory(directory) => Ok(directory),
            Body::File(_) | Body::Link(_) | Body::Special { .. } => Err(Errno::ENOTDIR),
        }
    }

    pub(crate) fn contents(&self, file: FileId) -> Result<&Contents, Errno> {
        match &self.file(file)?.body {
            Body::File(contents) => Ok(contents),
            Body::Directory(_) => Err(Errno::EISDIR),
            Body::Link(_) | Body::Special { .. } => Err(Errno::EINVAL),
        }
    }

    fn contents_mut(&mut self, file: FileId) -> Result<&mut Contents, Errno> {
        match &mut self.file_mut(file)?.body {
            Body::File(contents) => Ok(contents),
            Body::Directory(_) => Err(Errno::EISDIR),
            Body::Link(_) | Body::Special { .. } => Err(Errno::EINVAL),
        }
    }

    /// Notes that the contents or attributes of a file are about to change. Returns the number of the operation.
    fn begin_change(&mut self, file: FileId) -> Result<u64, Errno> {
        self.file_mut(file)?.last_change = self.op_count + 1;
        self.unsynced_files.insert(file);
        self.op_count += 1;
        Ok(self.op_count)
    }

    /// Changes the bytes of a file. `edit` gets the number of the operation.
    fn edit(
        &mut self,
        id: FileId,
        now: SystemTime,
        edit: impl FnOnce(&mut Contents, u64),
    ) -> Result<(), Errno> {
        let op_number = self.begin_change(id)?;
        self.count_pages(id, |contents| edit(contents, op_number))?;
        let times = self.times(id)?;
        times.written = now;
        times.changed = now;
        Ok(())
    }

    /// Runs `edit`, and keeps the count of used pages right.
    fn count_pages(&mut self, id: FileId, edit: impl FnOnce(&mut Contents)) -> Result<(), Errno> {
        let contents = self.contents_mut(id)?;
        let before = contents.page_count();
        edit(contents);
        let after = contents.page_count();
        self.pages = (self.pages + after).saturating_sub(before);
        Ok(())
    }

    /// Undoes the unsynced changes of a file's contents and attributes, except for those that have `arrived`. The caller may have
    /// computed its `durable` pages already.
    fn revert_file(
        &mut self,
        id: FileId,
        durable: Option<&DurablePages>,
        arrived: &[(&OperationKind, Fate)],
    ) {
        let Ok(file) = self.file_mut(id) else { return };
        file.renamed = None;
        let keeps_attributes = arrived.iter().any(|(kind, _)| **kind == OperationKind::Attributes);
        if let Some(synced) = file.attributes_synced.take()
            && !keeps_attributes
        {
            file.attributes = Attributes { times: file.attributes.times, ..synced.attributes };
        }
        if let Body::File(contents) = &file.body {
            let durable = durable.cloned().unwrap_or_else(|| contents.durable_pages());
            self.count_pages(id, |contents| contents.lose_power(durable, arrived))
                .expect("it is a regular file");
        }
    }

    fn check_free(&self, entry: DirEntry<'_>) -> Result<(), Errno> {
        match self.find(entry) {
            Ok(_) => Err(Errno::EEXIST),
            // Nothing can be created in a deleted directory.
            Err(Errno::ENOENT) if self.file(entry.directory)?.names == 0 => Err(Errno::ENOENT),
            Err(Errno::ENOENT) => Ok(()),
            Err(errno) => Err(errno),
        }
    }

    fn check_replaceable(&self, file: FileId, other: FileId) -> Result<(), Errno> {
        match (&self.file(file)?.body, &self.file(other)?.body) {
            (Body::Directory(_), Body::Directory(other)) if other.is_empty() => Ok(()),
            (Body::Directory(_), Body::Directory(_)) => Err(Errno::ENOTEMPTY),
            (Body::Directory(_), _) => Err(Errno::ENOTDIR),
            (_, Body::Directory(_)) => Err(Errno::EISDIR),
            _ => Ok(()),
        }
    }

    /// Whether `directory` is `file` or one of its descendants.
    fn is_above(&self, file: FileId, directory: FileId) -> bool {
        self.ancestors(directory).any(|ancestor| ancestor == file)
    }

    /// A file, its directory, and so on.
    fn ancestors(&self, file: FileId) -> impl Iterator<Item = FileId> {
        std::iter::successors(Some(file), |file| self.file(*file).ok()?.parent)
    }

    /// A new file without references.
    fn add(&mut self, new: NewFile, attributes: Attributes) -> FileId {
        self.last_id += 1;
        let body = match new {
            NewFile::File => Body::File(Contents::default()),
            NewFile::Directory => Body::Directory(Directory::default()),
            NewFile::Link(target) => Body::Link(target),
            NewFile::Special { kind, device } => Body::Special { kind, device },
        };
        self.files.set(self.last_id, Some(Arc::new(File::new(body, attributes))));
        FileId(self.last_id)
    }

    fn remove(&mut self, entry: DirEntry<'_>, file: FileId) {
        if !self.undo_creation(entry, file) {
            self.change(NameChange::Unlink, vec![file], vec![self.slot(entry, None)]);
        }
    }

    fn directory_mut(&mut self, directory: FileId) -> Result<&mut Directory, Errno> {
        match &mut self.file_mut(directory)?.body {
            Body::Directory(directory) => Ok(directory),
            Body::File(_) | Body::Link(_) | Body::Special { .. } => Err(Errno::ENOTDIR),
        }
    }

    fn add_reference(&mut self, id: FileId) {
        if let Ok(file) = self.file_mut(id) {
            file.references += 1;
        }
    }

    fn drop_reference(&mut self, id: FileId) {
        let Ok(file) = self.file_mut(id) else { return };
        file.references -= 1;
        self.remove_if_unused(id);
    }

    /// Removes a file without references, unless it is open. A directory is empty by then, because its removal depends on that of its
    /// entries.
    fn remove_if_unused(&mut self, id: FileId) {
        if !self.file(id).is_ok_and(|file| file.references == 0) {
            return;
        }
        if self.holds.get(id.0).is_some() {
            self.orphans.insert(id);
            return;
        }
        self.pages = self.pages.saturating_sub(self.contents(id).map_or(0, Contents::page_count));
        self.files.set(id.0, None);
        self.unsynced_files.remove(&id);
    }

    fn close_all(&mut self) {
        self.holds = SharedMap::default();
        for file in std::mem::take(&mut self.orphans) {
            self.remove_if_unused(file);
        }
    }
}

impl File {
    fn new(body: Body, attributes: Attributes) -> Self {
        Self {
            body,
            attributes,
            attributes_synced: None,
            names: 0,
            name: OsString::new(),
            parent: None,
            renamed: None,
            logged_in: None,
            last_change: 0,
            references: 0,
        }
    }
}
