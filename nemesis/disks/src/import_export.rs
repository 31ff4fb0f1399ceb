//! Copies directories of the machine to a disk, and back when the disk is unmounted.
//!
//! Both directions keep hard links, symbolic links, holes, permissions, times and extended attributes, as `cp -a` does.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File, FileTimes, Metadata, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::{SeekFrom, XattrFlags, lgetxattr, llistxattr, lsetxattr, seek};
use rustix::io::Errno;

use crate::attributes::{Attributes, Owner, Times};
use crate::volume::{Body, DirEntry, FileId, NewFile, ROOT, Volume};

/// Where [`Volume::export_shown`] puts all directories but the first.
const OUTSIDE: &str = ".outside";

/// How many bytes are copied at once.
const PART_BYTES: usize = 1 << 20;

/// Linux limits both the value of an extended attribute and the list of their names to this.
const EXTENDED_BYTES_MAX: usize = 1 << 16;

/// The prefix of the extended attributes that programs define.
const USER_NAMESPACE: &[u8] = b"user.";

/// Copies files of the machine to a volume.
#[derive(Debug)]
struct Loader<'a> {
    volume: &'a mut Volume,
    /// The copies of the files that have several hard links.
    linked: BTreeMap<Inode, FileId>,
}

/// Identifies a file of the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Inode {
    device: u64,
    number: u64,
}

/// Copies the directory at `path` to `entry`.
pub(crate) fn load(volume: &mut Volume, entry: DirEntry<'_>, path: &Path) -> io::Result<FileId> {
    Loader { volume, linked: BTreeMap::new() }.load(entry, path)
}

impl Loader<'_> {
    fn load(&mut self, entry: DirEntry<'_>, path: &Path) -> io::Result<FileId> {
        let metadata = path.symlink_metadata()?;
        let inode = Inode { device: metadata.dev(), number: metadata.ino() };
        if let Some(file) = self.linked.get(&inode) {
            self.volume.link(*file, entry)?;
            return Ok(*file);
        }
        let new = match metadata.mode() & libc::S_IFMT {
            libc::S_IFREG => NewFile::File,
            libc::S_IFDIR => NewFile::Directory,
            libc::S_IFLNK => NewFile::Link(fs::read_link(path)?.into_os_string()),
            kind => {
                NewFile::Special { kind, device: u32::try_from(metadata.rdev()).map_err(io::Error::other)? }
            }
        };
        let attributes = attributes(path, &metadata)?;
        let times = attributes.times;
        let file = self.volume.make(entry, new, attributes)?;
        if metadata.is_dir() {
            self.load_entries(file, path)?;
        } else if 1 < metadata.nlink() {
            self.linked.insert(inode, file);
        }
        if metadata.is_file() {
            self.load_bytes(file, &File::open(path)?, metadata.len())?;
            *self.volume.times(file)? = times;
        }
        Ok(file)
    }

    fn load_entries(&mut self, directory: FileId, path: &Path) -> io::Result<()> {
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            self.load(DirEntry { directory, name: &entry.file_name() }, &entry.path())?;
        }
        Ok(())
    }

    fn load_bytes(&mut self, file: FileId, from: &File, length: u64) -> io::Result<()> {
        let mut part = vec![0; PART_BYTES.min(length as usize)];
        let mut offset = 0;
        while offset < length {
            offset = match seek(from, SeekFrom::Data(offset)) {
                Ok(data) => data,
                // The rest is a hole.
                Err(Errno::NXIO) => break,
                Err(errno) => return Err(errno.into()),
            };
            let hole = seek(from, SeekFrom::Hole(offset))?;
            while offset < hole {
                let count = part.len().min((hole - offset) as usize);
                from.read_exact_at(&mut part[..count], offset)?;
                self.volume.write(file, offset, &part[..count], SystemTime::UNIX_EPOCH)?;
                offset += count as u64;
            }
        }
        Ok(self.volume.set_length(file, length, SystemTime::UNIX_EPOCH)?)
    }
}

fn attributes(path: &Path, metadata: &Metadata) -> io::Result<Attributes> {
    let written = metadata.modified()?;
    Ok(Attributes {
        permissions: u16::try_from(metadata.mode() & 0o7777).expect("twelve bits fit"),
        owner: Owner { user: metadata.uid(), group: metadata.gid() },
        times: Times { read: metadata.accessed()?, written, changed: written },
        extended: extended_attributes(path)?,
    })
}

/// Those of the `user` namespace. The others are the kernel's, and mean nothing on a disk.
fn extended_attributes(path: &Path) -> io::Result<BTreeMap<OsString, Vec<u8>>> {
    let mut names = vec![0; EXTENDED_BYTES_MAX];
    let length = match llistxattr(path, &mut names[..]) {
        Ok(length) => length,
        Err(Errno::NOTSUP) => 0,
        Err(errno) => return Err(errno.into()),
    };
    let mut extended = BTreeMap::new();
    for name in names[..length].split(|byte| *byte == 0).filter(|name| name.starts_with(USER_NAMESPACE)) {
        let name = OsStr::from_bytes(name);
        let mut value = vec![0; EXTENDED_BYTES_MAX];
        let length = lgetxattr(path, name, &mut value[..])?;
        extended.insert(name.to_owned(), value[..length].to_vec());
    }
    Ok(extended)
}

impl Volume {
    /// A disk with a capacity of `bytes_max`, and with a durable copy of the contents of `directory`. As with `cp -a`, the files keep their
    /// owners only if root copies them.
    pub fn import(directory: Option<&Path>, bytes_max: u64) -> io::Result<Self> {
        let owner = Owner::of_this_process();
        let mut volume = Self::new(Attributes::new(0o755, owner, SystemTime::UNIX_EPOCH), bytes_max);
        if let Some(directory) = directory {
            let mut root = attributes(&directory.canonicalize()?, &directory.metadata()?)?;
            // The original may be write-protected, but the copy is there to be worked in.
            root.permissions |= 0o700;
            *volume.attributes_to_change(ROOT)? = Attributes { owner, ..root };
            Loader { volume: &mut volume, linked: BTreeMap::new() }.load_entries(ROOT, directory)?;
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
    pub fn export(&self, directory: FileId, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)?;
        save(self, directory, path)
    }

    /// Copies the first directory that is [shown](Volume::show_as) to `to`, and the others to `to/.outside/1` and so on.
    pub fn export_shown(&self, to: &Path) -> io::Result<()> {
        let mut shown = self.shown_as.keys().copied();
        self.export(shown.next().unwrap_or(ROOT), to)?;
        let outside = to.join(OUTSIDE);
        for (number, directory) in (1..).zip(shown) {
            if number == 1 {
                // Fails if a program has made this name, which might be a symbolic link.
                fs::create_dir(&outside)?;
            }
            self.export(directory, &outside.join(number.to_string()))?;
        }
        Ok(())
    }
}

/// Replaces what is in the directory at `path` by what is in `directory`.
pub(crate) fn save(volume: &Volume, directory: FileId, path: &Path) -> io::Result<()> {
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?
        } else {
            fs::remove_file(entry.path())?
        }
    }
    save_entries(volume, directory, path, &mut BTreeMap::new())
}

/// `saved` has the first path of each regular file, for its hard links.
fn save_entries(
    volume: &Volume,
    directory: FileId,
    path: &Path,
    saved: &mut BTreeMap<FileId, PathBuf>,
) -> io::Result<()> {
    for (name, file) in volume.entries(directory)? {
        save_file(volume, file, path, &name, saved)?;
    }
    adopt(volume.attributes(directory)?, path)
}

fn save_file(
    volume: &Volume,
    file: FileId,
    directory: &Path,
    name: &OsStr,
    saved: &mut BTreeMap<FileId, PathBuf>,
) -> io::Result<()> {
    let path = directory.join(name);
    if let Some(first) = saved.get(&file) {
        return fs::hard_link(first, path);
    }
    match &volume.file(file)?.body {
        Body::Directory(_) => {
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
    let Times { read, written, .. } = attributes.times;
    // Only the owner may set the times, and the directory that is copied to may be another user's.
    let _ = File::open(path)?.set_times(FileTimes::new().set_accessed(read).set_modified(written));
    for (name, value) in
        attributes.extended.iter().filter(|(name, _)| name.as_bytes().starts_with(USER_NAMESPACE))
    {
        // Many file systems have no extended attributes, or only small ones. The copy is useful without them.
        let _ = lsetxattr(path, name, value, XattrFlags::empty());
    }
    let Owner { user, group } = attributes.owner;
    // Only root may change the owner of a file.
    let _ = chown(path, Some(user), Some(group));
    fs::set_permissions(path, Permissions::from_mode(attributes.permissions.into()))
}
