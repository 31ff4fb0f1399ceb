//! Copies directories of the machine to a disk, and back when the disk is unmounted.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::attributes::{Attributes, Owner};
use crate::volume::{Body, DirEntry, FileId, NewFile, ROOT, Volume};

/// Where [`Volume::export_shown`] puts all directories but the first.
const OUTSIDE: &str = ".outside";

/// How many bytes are copied at once.
const PART_BYTES: usize = 1 << 20;

/// Copies the directory at `path` to `place`.
pub(crate) fn load(volume: &mut Volume, place: DirEntry<'_>, path: &Path) -> io::Result<FileId> {
    let metadata = path.symlink_metadata()?;
    let attributes = attributes(&metadata);
    if metadata.is_symlink() {
        return Ok(volume.make(place, NewFile::Link(fs::read_link(path)?.into_os_string()), attributes)?);
    }
    if metadata.is_dir() {
        let folder = volume.make(place, NewFile::Folder, attributes)?;
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            load(volume, DirEntry { folder, name: &entry.file_name() }, &entry.path())?;
        }
        return Ok(folder);
    }
    let file = volume.make(place, NewFile::File, attributes)?;
    if metadata.is_file() {
        load_bytes(volume, file, &File::open(path)?, metadata.len())?;
    }
    Ok(file)
}

fn load_bytes(volume: &mut Volume, file: FileId, from: &File, length: u64) -> io::Result<()> {
    let mut part = vec![0; PART_BYTES];
    let mut offset = 0;
    loop {
        let count = from.read_at(&mut part, offset)?;
        if count == 0 {
            return Ok(volume.set_length(file, length, SystemTime::UNIX_EPOCH)?);
        }
        volume.write(file, offset, &part[..count], SystemTime::UNIX_EPOCH)?;
        offset += count as u64;
    }
}

fn attributes(metadata: &Metadata) -> Attributes {
    let permissions = u16::try_from(metadata.mode() & 0o7777).expect("twelve bits fit");
    let owner = Owner { user: metadata.uid(), group: metadata.gid() };
    Attributes::new(permissions, owner, metadata.modified().unwrap_or(SystemTime::UNIX_EPOCH))
}

impl Volume {
    /// A disk with a capacity of `bytes_max`, and with a durable copy of the contents of `directory`. As with `cp -a`, the files keep their
    /// owners only if root copies them.
    ///
    /// # Errors
    /// When the files cannot be read, or do not fit.
    pub fn import(directory: Option<&Path>, bytes_max: u64) -> io::Result<Self> {
        let owner = Owner::of_this_process();
        let mut volume = Self::new(Attributes::new(0o755, owner, SystemTime::UNIX_EPOCH), bytes_max);
        for entry in directory.map(fs::read_dir).transpose()?.into_iter().flatten() {
            let entry = entry?;
            load(&mut volume, DirEntry { folder: ROOT, name: &entry.file_name() }, &entry.path())?;
        }
        let mut open = if owner.user == 0 { Vec::new() } else { vec![ROOT] };
        while let Some(file) = open.pop() {
            volume.attributes_to_change(file)?.owner = owner;
            open.extend(volume.entries(file).unwrap_or_default().into_iter().map(|(_, file)| file));
        }
        volume.sync_all();
        Ok(volume)
    }

    /// Copies a directory to `path`, which is created if necessary. Anything that is there is replaced.
    ///
    /// # Errors
    /// When the files cannot be written.
    pub fn export(&self, folder: FileId, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)?;
        save(self, folder, path)
    }

    /// Copies the first directory that is [shown](Volume::show_as) to `to`, and the others to `to/.outside/1` and so on.
    ///
    /// # Errors
    /// When the files cannot be written.
    pub fn export_shown(&self, to: &Path) -> io::Result<()> {
        let mut shown = self.shown_as.keys().copied();
        self.export(shown.next().unwrap_or(ROOT), to)?;
        let outside = to.join(OUTSIDE);
        for (number, folder) in (1..).zip(shown) {
            if number == 1 {
                // Fails if a program has made this name, which might be a symbolic link.
                fs::create_dir(&outside)?;
            }
            self.export(folder, &outside.join(number.to_string()))?;
        }
        Ok(())
    }
}

/// Replaces what is in the directory at `path` by what is in `folder`.
pub(crate) fn save(volume: &Volume, folder: FileId, path: &Path) -> io::Result<()> {
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?
        } else {
            fs::remove_file(entry.path())?
        }
    }
    save_entries(volume, folder, path, &mut BTreeMap::new())
}

/// `saved` has the first path of each regular file, for its hard links.
fn save_entries(
    volume: &Volume,
    folder: FileId,
    path: &Path,
    saved: &mut BTreeMap<FileId, PathBuf>,
) -> io::Result<()> {
    for (name, file) in volume.entries(folder)? {
        save_file(volume, file, path, &name, saved)?;
    }
    adopt(volume.attributes(folder)?, path)
}

fn save_file(
    volume: &Volume,
    file: FileId,
    folder: &Path,
    name: &OsStr,
    saved: &mut BTreeMap<FileId, PathBuf>,
) -> io::Result<()> {
    let path = folder.join(name);
    if let Some(first) = saved.get(&file) {
        return fs::hard_link(first, path);
    }
    match &volume.file(file)?.body {
        Body::Folder(_) => {
            fs::create_dir(&path)?;
            return save_entries(volume, file, &path, saved);
        }
        Body::Link(target) => return symlink(target, &path),
        // A FIFO or a socket means nothing without the program that made it.
        Body::Special { .. } => return Ok(()),
        Body::File(_) => save_bytes(volume, file, &File::create(&path)?)?,
    }
    saved.insert(file, path.clone());
    adopt(volume.attributes(file)?, &path)
}

fn save_bytes(volume: &Volume, file: FileId, to: &File) -> io::Result<()> {
    let length = volume.length(file)?;
    to.set_len(length)?;
    volume.pages(file)?.try_for_each(|(offset, page)| {
        let left = usize::try_from(length - offset).map_or(page.len(), |left| left.min(page.len()));
        to.write_all_at(&page[..left], offset)
    })
}

fn adopt(attributes: &Attributes, path: &Path) -> io::Result<()> {
    let Owner { user, group } = attributes.owner;
    // Only root may change the owner of a file.
    let _ = chown(path, Some(user), Some(group));
    fs::set_permissions(path, Permissions::from_mode(attributes.permissions.into()))
}
