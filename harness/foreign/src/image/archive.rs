//! Reads the files of an OCI layout or of a `docker save` archive, which is a directory or a tar file.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use nemesis_policy::in_root::resolve;
use nemesis_policy::safe_open;

use super::cache::{Cache, Entry};
use super::compression::{Compression, Limited, decompressed, excess, expanded_bytes_max};
use super::digest::Digest;
use super::invalid;

/// The size limit of an index, a manifest or a configuration.
pub(super) const DOCUMENT_BYTES_MAX: u64 = 16 << 20;

/// The limit on the entries of a tar file. Each layer has up to four.
const MEMBERS_MAX: usize = 100_000;

/// The limit on their headers, which may have long names.
const HEADERS_BYTES_MAX: u64 = 128 << 20;

/// `docker save` links a layer that occurs twice.
const LINKS_MAX: usize = 8;

/// The name of a tar file in its entry of the cache.
pub(super) const CACHED: &str = "archive.tar";

#[derive(Debug)]
pub(super) enum Archive {
    Directory(PathBuf),
    Tar {
        path: PathBuf,
        members: BTreeMap<PathBuf, Member>,
        /// Keeps the decompressed copy of a compressed file.
        _copy: Option<Entry>,
    },
}

#[derive(Debug)]
pub(super) enum Member {
    File { offset: u64, bytes: u64 },
    Link(PathBuf),
}

impl Archive {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        let path = path.canonicalize()?;
        if path.is_dir() {
            return Ok(Self::Directory(path));
        }
        if Compression::of(&safe_open::read_begin(&path, 4)?).is_none() {
            return Ok(Self::Tar { members: members(&path)?, path, _copy: None });
        }
        let copy = decompress(&path)?;
        let path = copy.path().join(CACHED);
        Ok(Self::Tar { members: members(&path)?, path, _copy: Some(copy) })
    }

    /// The limit of the result is the size of the file.
    pub(super) fn file(&self, name: &str) -> io::Result<Take<File>> {
        let missing = || io::Error::new(io::ErrorKind::NotFound, format!("{name} is missing"));
        match self {
            Self::Directory(directory) => {
                let path = resolve(directory, name.as_ref())?;
                let bytes = fs::metadata(&path).ok().filter(fs::Metadata::is_file).ok_or_else(missing)?.len();
                Ok(File::open(path)?.take(bytes))
            }
            Self::Tar { path, members, .. } => {
                let mut name = normal(name.as_ref());
                for _ in 0..LINKS_MAX {
                    match members.get(&name).ok_or_else(missing)? {
                        Member::Link(target) => name = target.clone(),
                        Member::File { offset, bytes } => {
                            let mut file = File::open(path)?;
                            file.seek(SeekFrom::Start(*offset))?;
                            return Ok(file.take(*bytes));
                        }
                    }
                }
                Err(missing())
            }
        }
    }

    /// The contents of a JSON file.
    pub(super) fn document(&self, name: &str) -> io::Result<Vec<u8>> {
        let mut file = self.file(name)?;
        if DOCUMENT_BYTES_MAX < file.limit() {
            return Err(invalid(format!("{name} is larger than {} MiB", DOCUMENT_BYTES_MAX >> 20)));
        }
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}

impl<R: Seek> Seek for Limited<'_, R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.reader.seek(position)
    }
}

fn members(path: &Path) -> io::Result<BTreeMap<PathBuf, Member>> {
    let left = Cell::new(HEADERS_BYTES_MAX);
    let mut tar = tar::Archive::new(Limited {
        reader: File::open(path)?,
        left: &left,
        excess: "its headers are too long",
    });
    let mut members = BTreeMap::new();
    for entry in tar.entries_with_seek()? {
        let entry = entry.map_err(|_| invalid("it is not a tar file, or is damaged"))?;
        if MEMBERS_MAX <= members.len() {
            return Err(invalid(format!("it has more than {MEMBERS_MAX} files")));
        }
        let name = normal(&entry.path()?);
        let kind = entry.header().entry_type();
        let member = match entry.link_name()? {
            Some(target) if kind.is_hard_link() => Member::Link(normal(&target)),
            Some(target) if kind.is_symlink() => Member::Link(normal(&name.join("..").join(target))),
            _ if kind.is_file() => Member::File { offset: entry.raw_file_position(), bytes: entry.size() },
            _ => continue,
        };
        members.insert(name, member);
    }
    Ok(members)
}

/// Layers are read in another order than that of the file, so it is decompressed once.
fn decompress(path: &Path) -> io::Result<Entry> {
    let file = File::open(path)?;
    let found = file.metadata()?;
    let version = (path, found.ino(), found.len(), found.ctime(), found.ctime_nsec());
    Cache::open()?.entry(Digest::of(format!("{version:?}").as_bytes()), |directory| {
        let left = Cell::new(expanded_bytes_max(found.len()));
        let mut reader = Limited { reader: decompressed(file)?, left: &left, excess: &excess(left.get()) };
        io::copy(&mut reader, &mut File::create(directory.join(CACHED))?)
    })
}

fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => normal.push(name),
            Component::ParentDir => _ = normal.pop(),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    normal
}
