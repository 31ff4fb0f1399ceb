//! Applies the layers of an image to one directory.
//!
//! Layers are not trusted. Every path is resolved inside that directory, and no file is written through an existing name. Owners,
//! extended attributes, setuid bits, devices and FIFOs are left out. The owner can read and write everything, as root could.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufWriter, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use nemesis_policy::in_root::resolve;
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, utimensat};
use tar::EntryType;

use super::archive::Archive;
use super::catalog::Layer;
use super::compression::{IMAGE_BYTES_MAX, Limited, decompressed, excess, expanded_bytes_max};
use super::digest::{Digest, Hashing};
use super::invalid;

/// The limit on the entries in all layers of an image.
const ENTRIES_MAX: u64 = 2_000_000;

/// The limit on the directories that have no entry of their own. Tools write one for nearly every directory.
const IMPLICIT_DIRECTORIES_MAX: u64 = 50_000;

/// The limit on the headers of one entry, which are kept in memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;

/// What an entry is taken to occupy in the cache, beside its contents.
const ENTRY_BYTES: u64 = 4096;

const BUFFER_BYTES: usize = 128 << 10;

const WHITEOUT: &[u8] = b".wh.";
const OPAQUE: &[u8] = b".wh..wh..opq";

/// The permissions and the sticky bit.
const KEPT_MODE: u32 = 0o1777;

struct Unpacker<'a> {
    root: &'a Path,
    entries: u64,
    implicit_directories: u64,
    /// Of the files in all layers so far.
    bytes: u64,
    /// What the current layer has written, with all parents. Its whiteouts spare these. A path can be a hundred times as long as its digest.
    written: BTreeSet<Digest>,
}

/// Creates `root` from `layers`. Returns about how many bytes it takes.
pub(super) fn unpack_all(archive: &Archive, layers: &[Layer], root: &Path) -> io::Result<u64> {
    create_directory(root, 0o755)?;
    let mut unpacker =
        Unpacker { root, entries: 0, implicit_directories: 0, bytes: 0, written: BTreeSet::new() };
    for (layer, number) in layers.iter().zip(1..) {
        let unpacked = unpacker.unpack(archive, layer);
        unpacked.map_err(|error| {
            io::Error::new(error.kind(), format!("layer {number} of {}: {error}", layers.len()))
        })?;
    }
    Ok(unpacker.bytes + ENTRY_BYTES * (unpacker.entries + unpacker.implicit_directories))
}

impl Unpacker<'_> {
    fn unpack(&mut self, archive: &Archive, layer: &Layer) -> io::Result<()> {
        if let Some(digest) = layer.stored.filter(|digest| *digest != layer.diff_id) {
            digest.verify(Hashing::new(archive.file(&layer.file)?).finish()?)?;
        }
        let file = archive.file(&layer.file)?;
        let bytes_max = expanded_bytes_max(file.limit()).min(IMAGE_BYTES_MAX - self.bytes);
        let left = Cell::new(bytes_max);
        let excess = excess(bytes_max);
        let mut reader = Hashing::new(Limited { reader: decompressed(file)?, left: &left, excess: &excess });
        self.apply_all(&mut reader, bytes_max)?;
        layer.diff_id.verify(reader.finish()?)
    }

    fn apply_all(&mut self, reader: impl Read, bytes_max: u64) -> io::Result<()> {
        self.written.clear();
        let before = self.bytes;
        let left = Cell::new(HEADER_BYTES_MAX);
        let mut tar =
            tar::Archive::new(Limited { reader, left: &left, excess: "the header of a file is too long" });
        for entry in tar.entries()? {
            let mut entry = entry?;
            self.entries += 1;
            if ENTRIES_MAX < self.entries {
                return Err(invalid(format!("the image has more than {ENTRIES_MAX} files")));
            }
            // A sparse file is larger than its part of the layer.
            self.bytes = self.bytes.saturating_add(entry.size());
            if bytes_max < self.bytes - before {
                return Err(invalid(excess(bytes_max)));
            }
            left.set(entry.size());
            let name = entry.path()?.into_owned();
            self.apply(&name, &mut entry)
                .map_err(|error| io::Error::new(error.kind(), format!("{name:?}: {error}")))?;
            io::copy(&mut entry, &mut io::sink())?;
            left.set(HEADER_BYTES_MAX);
        }
        Ok(())
    }

    fn apply(&mut self, name: &Path, entry: &mut tar::Entry<'_, impl Read>) -> io::Result<()> {
        let kind = entry.header().entry_type();
        let Some(path) = self.place_of(name)? else { return Ok(()) };
        let parent = path.parent().expect("it lies below the root");
        let last_name = path.file_name().unwrap_or_default().as_bytes();
        if kind.is_pax_global_extensions() {
            return Ok(());
        }
        self.create_parents(parent)?;
        if last_name == OPAQUE {
            return self.remove_lower_entries(parent);
        }
        if let Some(hidden) = last_name.strip_prefix(WHITEOUT) {
            if matches!(hidden, b"" | b"." | b"..") {
                return Err(invalid("a whiteout must name a file of its directory"));
            }
            return self.remove_lower(&parent.join(OsStr::from_bytes(hidden)));
        }
        let mode = entry.header().mode()? & KEPT_MODE;
        self.written.insert(digest_of(&path));
        if kind.is_dir() && is_directory(&path) {
            return fs::set_permissions(&path, Permissions::from_mode(mode | 0o700));
        }
        remove(&path)?;
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        match kind {
            EntryType::Directory => return create_directory(&path, mode),
            EntryType::Link => return fs::hard_link(self.place_of(&target)?.unwrap_or_default(), &path),
            EntryType::Symlink => symlink(target, &path)?,
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                write_file(entry, &path, mode)?
            }
            EntryType::Char | EntryType::Block | EntryType::Fifo => return Ok(()),
            _ => return Err(invalid(format!("the tar format has no entry of the type {}", kind.as_byte()))),
        }
        let time =
            Timespec { tv_sec: entry.header().mtime().unwrap_or(0).min(i32::MAX as u64) as i64, tv_nsec: 0 };
        Ok(utimensat(
            CWD,
            &path,
            &Timestamps { last_access: time, last_modification: time },
            AtFlags::SYMLINK_NOFOLLOW,
        )?)
    }

    /// Where the file with this name of a layer is. Links are followed, except at its end. `None` for the root itself.
    fn place_of(&self, name: &Path) -> io::Result<Option<PathBuf>> {
        if name.components().any(|part| part == Component::ParentDir) {
            return Err(invalid(format!("the path {name:?} could leave the image")));
        }
        let (Some(parent), Some(last)) = (name.parent(), name.file_name()) else { return Ok(None) };
        Ok(Some(resolve(self.root, parent)?.join(last)))
    }

    fn create_parents(&mut self, directory: &Path) -> io::Result<()> {
        let missing = directory
            .ancestors()
            .take_while(|path| *path != self.root && !self.written.contains(&digest_of(path)));
        for path in Vec::from_iter(missing).into_iter().rev() {
            if !is_directory(path) {
                self.implicit_directories += 1;
                if IMPLICIT_DIRECTORIES_MAX < self.implicit_directories {
                    let limit = IMPLICIT_DIRECTORIES_MAX;
                    return Err(invalid(format!(
                        "the image has more than {limit} directories without an entry"
                    )));
                }
                // It replaces a file of a lower layer.
                remove(path)?;
                create_directory(path, 0o755)?;
            }
            self.written.insert(digest_of(path));
        }
        Ok(())
    }

    /// Removes what lower layers have at `path`.
    fn remove_lower(&self, path: &Path) -> io::Result<()> {
        if !self.written.contains(&digest_of(path)) {
            remove(path)
        } else if is_directory(path) {
            self.remove_lower_entries(path)
        } else {
            Ok(())
        }
    }

    fn remove_lower_entries(&self, directory: &Path) -> io::Result<()> {
        let paths =
            fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
        paths.iter().try_for_each(|path| self.remove_lower(path))
    }
}

fn digest_of(path: &Path) -> Digest {
    // Equal paths can differ in their slashes.
    Digest::of(PathBuf::from_iter(path).as_os_str().as_bytes())
}

fn write_file(contents: &mut impl Read, path: &Path, mode: u32) -> io::Result<()> {
    let mut file = BufWriter::with_capacity(BUFFER_BYTES, File::create_new(path)?);
    io::copy(contents, &mut file)?;
    file.into_inner()?.set_permissions(Permissions::from_mode(mode | 0o600))
}

fn create_directory(path: &Path, mode: u32) -> io::Result<()> {
    fs::create_dir(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode | 0o700))
}

fn is_directory(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// Follows no link, and does nothing if the file is missing.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    match if is_directory(path) { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
