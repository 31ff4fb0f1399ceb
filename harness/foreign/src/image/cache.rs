//! The directory in which unpacked images and exported archives are kept, for all runs of a user.
//!
//! An entry is a directory that is named after a digest. It is filled under another name and then renamed, so it is complete if it exists.
//! Whoever uses an entry holds a shared lock on it. When the cache exceeds its limit, the least recently used of the others are removed.

use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::{env, io};

use rustix::process::geteuid;

use super::digest::Digest;
use super::layer::remove;

/// The environment variable that names the cache, in place of `XDG_CACHE_HOME`.
pub const DIRECTORY_VARIABLE: &str = "TRIBUNAL_IMAGE_CACHE";

/// The one with its size limit.
const LIMIT_VARIABLE: &str = "TRIBUNAL_IMAGE_CACHE_MIB";
const DEFAULT_LIMIT_MIB: u64 = 10 << 10;

/// The file in an entry with its size in bytes.
const SIZE: &str = "size";

// The extensions of the files beside an entry. The time of the first is that of its last use.
const IN_USE: &str = "lock";
const FILLING: &str = "filling";
const PARTIAL: &str = "partial";

#[derive(Debug)]
pub(super) struct Cache {
    pub(super) directory: PathBuf,
    pub(super) bytes_max: u64,
}

/// An entry that is in use.
#[derive(Debug)]
pub(super) struct Entry {
    path: PathBuf,
    _lock: File,
}

/// Where the environment says that the cache is.
pub fn cache_directory() -> Option<PathBuf> {
    let variable = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let of_user = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")));
    variable(DIRECTORY_VARIABLE).or_else(|| Some(of_user?.join("tribunal/images")))
}

impl Cache {
    /// A user who cannot write to the usual directory gets one in the temporary directory.
    pub(super) fn open() -> io::Result<Self> {
        let temporary = || claim(env::temp_dir().join(format!("tribunal-images-{}", geteuid().as_raw())));
        let directory =
            cache_directory().and_then(|directory| claim(directory).ok()).map_or_else(temporary, Ok)?;
        let mib = match env::var(LIMIT_VARIABLE) {
            Ok(text) => {
                text.parse().map_err(|_| io::Error::other(format!("{LIMIT_VARIABLE} is not a number")))?
            }
            Err(_) => DEFAULT_LIMIT_MIB,
        };
        Ok(Self { directory, bytes_max: mib.saturating_mul(1 << 20) })
    }

    /// The entry `key`. If it is missing, `fill` writes it to an empty directory and returns its size.
    pub(super) fn entry(
        &self,
        key: Digest,
        fill: impl FnOnce(&Path) -> io::Result<u64>,
    ) -> io::Result<Entry> {
        let path = self.directory.join(key.hex());
        let lock = File::create(path.with_extension(IN_USE))?;
        lock.lock_shared()?;
        if !path.exists() {
            let filling = File::create(path.with_extension(FILLING))?;
            filling.lock()?;
            if !path.exists() {
                create(&path, fill)?;
                self.evict()?;
            }
        }
        Ok(Entry { path, _lock: lock })
    }

    fn evict(&self) -> io::Result<()> {
        let mut entries = Vec::new();
        for found in fs::read_dir(&self.directory)? {
            let lock = found?.path();
            let path = lock.with_extension("");
            let is_entry = path.file_name().and_then(|name| Digest::from_hex(name.to_str()?)).is_some();
            if is_entry && lock.extension().is_some_and(|extension| extension == IN_USE) {
                let bytes =
                    fs::read_to_string(path.join(SIZE)).ok().and_then(|size| size.parse::<u64>().ok());
                entries.push((lock.metadata()?.modified()?, path, bytes));
            }
        }
        entries.sort();
        let mut total: u64 = entries.iter().filter_map(|(_, _, bytes)| *bytes).sum();
        for (_, path, bytes) in entries {
            // An entry without a size is what a killed process has left.
            if bytes.is_none() || self.bytes_max < total {
                let was_unused = remove_unless_in_use(&path)?;
                total -= if was_unused { bytes.unwrap_or(0) } else { 0 };
            }
        }
        Ok(())
    }
}

impl Entry {
    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

/// Programs are started from the cache, so it must belong to this user alone.
fn claim(directory: PathBuf) -> io::Result<PathBuf> {
    DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
    let owners = [directory.symlink_metadata()?.uid(), directory.metadata()?.uid()];
    if owners != [geteuid().as_raw(); 2] {
        return Err(io::Error::other(format!("the cache {} belongs to another user", directory.display())));
    }
    Ok(directory)
}

fn create(path: &Path, fill: impl FnOnce(&Path) -> io::Result<u64>) -> io::Result<()> {
    let partial = path.with_extension(PARTIAL);
    remove(&partial)?;
    DirBuilder::new().mode(0o700).create(&partial)?;
    match fill(&partial) {
        Ok(bytes) => {
            fs::write(partial.join(SIZE), bytes.to_string()).and_then(|()| fs::rename(&partial, path))
        }
        Err(error) => remove(&partial).and(Err(error)),
    }
}

fn remove_unless_in_use(path: &Path) -> io::Result<bool> {
    let lock = File::options().write(true).open(path.with_extension(IN_USE))?;
    if lock.try_lock().is_err() {
        return Ok(false);
    }
    let partial = path.with_extension(PARTIAL);
    remove(&partial)?;
    if path.exists() {
        fs::rename(path, &partial)?;
        remove(&partial)?;
    }
    Ok(true)
}
