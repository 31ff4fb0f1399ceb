//! A mounted disk, and what can be done to it.

#![expect(clippy::disallowed_methods, reason = "the test of a slow sync must not wait for it")]

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime};

use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::attributes::{Attributes, Owner};
use crate::contents::PAGE_BYTES;
use crate::failure::Failure;
use crate::file_event::{FileEvent, Filter};
use crate::fuse::FuseAdapter;
use crate::import_export::{load, save};
use crate::mount::{Cache, bind, detach, serve};
use crate::state::Shared;
use crate::volume::{DirEntry, FileId, ROOT, Volume};

/// A file that no program sees, with which the disk is tested.
const TEST_FILE: &str = "test";

/// One that no sync writes.
const UNSYNCED_FILE: &str = "unsynced";

/// One that only an honest sync writes.
const PROMISED_FILE: &str = "promised";

/// How long it may take until a sync reaches the disk.
const TEST_TIMEOUT: Duration = Duration::from_secs(1);

/// What the power loss of a disk leaves of the bytes that were not synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Loss {
    /// Nothing.
    Whole,
    /// Some sectors of each file, as if they were being written. The seed decides which.
    Torn { seed: u64 },
}

/// Whether a test has shown what the disk should do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    Seen,
    Missing,
}

/// A disk that covers folders of the machine. Dropping it uncovers them, with what the disk had.
///
/// The process that has it must not map files of the disk into its memory: while one thread waits for a page, the threads that serve the
/// disk could wait for that thread.
#[derive(Debug)]
pub struct Disk {
    shared: Arc<Shared>,
    folders: Vec<Covered>,
    /// The topmost folder, which is itself covered.
    root: Option<File>,
    cache: Option<Cache>,
}

#[derive(Debug)]
struct Covered {
    path: PathBuf,
    folder: FileId,
}

impl Disk {
    /// Covers `folders` with one disk that has room for `bytes_max` and has all their files. Needs a mount namespace of one's own.
    ///
    /// # Errors
    /// When the files cannot be read, or the machine refuses to mount.
    pub fn mount(folders: &[PathBuf], bytes_max: u64) -> io::Result<Self> {
        // This never tells a program anything: it cannot see the topmost folder.
        let attributes = Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
        let mut volume = Volume::new(attributes, bytes_max);
        let cover = |(number, path): (usize, &PathBuf)| {
            let folder = load(&mut volume, DirEntry { folder: ROOT, name: &inner_name(number) }, path)?;
            Ok(Covered { path: path.clone(), folder })
        };
        let folders = folders.iter().enumerate().map(cover).collect::<io::Result<_>>()?;
        volume.sync_all();
        let mut disk = Self { shared: Shared::new(volume), folders, root: None, cache: None };
        disk.attach()?;
        Ok(disk)
    }

    /// The power fails: what was not synced is gone. No program may use the disk any more. Afterwards the disk is there again.
    ///
    /// # Errors
    /// When the machine refuses to mount it again.
    pub fn lose_power(&mut self, loss: Loss) -> io::Result<Evidence> {
        let written = fs::write(self.test_file(UNSYNCED_FILE), "");
        self.detach();
        let mut tear = match loss {
            Loss::Whole => None,
            Loss::Torn { seed } => Some(ChaCha8Rng::seed_from_u64(seed)),
        };
        self.shared.restart(|volume| volume.lose_power(tear.as_mut()));
        self.attach()?;
        // On a full or read-only disk there is nothing to lose.
        let is_gone = written.is_err() || !self.test_file(UNSYNCED_FILE).exists();
        Ok(if is_gone { Evidence::Seen } else { Evidence::Missing })
    }

    /// Replaces everything that the disk does wrong.
    pub fn set_failures(&self, failures: Vec<Failure>) {
        let flips = |failures: &[Failure]| -> Vec<Failure> {
            failures.iter().copied().filter(|it| matches!(it, Failure::FlippedBits { .. })).collect()
        };
        let mut state = self.shared.lock();
        let reads_differ = flips(&state.failures) != flips(&failures);
        state.failures = failures;
        if reads_differ && let Some(cache) = &self.cache {
            let files = state.volume.all_files();
            // The kernel may write its copies to the disk before it drops them.
            drop(state);
            cache.invalidate(files);
        }
    }

    /// Notices what programs are about to do to files, as far as `filter` selects it. They are held until [`Disk::pass`], or for 200 ms.
    pub fn watch(&self, filter: Option<Box<dyn Filter>>) {
        self.shared.lock().notices.watch(filter);
    }

    /// The notices since the last call.
    #[must_use]
    pub fn notices(&self) -> Vec<FileEvent> {
        self.shared.lock().notices.take()
    }

    /// Lets programs go on with what was noticed up to this number.
    pub fn pass(&self, number: u64) {
        self.shared.pass(number);
    }

    /// Tests with a file that no program sees whether the disk fails like this. While it refuses to write or sync, that hides its other
    /// failures, and stands for them.
    pub fn test(&self, failure: Failure) -> Evidence {
        let all = self.shared.lock().failures.clone();
        let hides = |other: &Failure| {
            matches!(other, Failure::ReadOnly | Failure::Full | Failure::FailedSync) && self.shows(*other)
        };
        let is_hidden = all.contains(&failure) && all.iter().any(hides);
        if is_hidden || self.shows(failure) { Evidence::Seen } else { Evidence::Missing }
    }

    fn shows(&self, failure: Failure) -> bool {
        let path = self.test_file(TEST_FILE);
        let number = |done: io::Result<()>| done.err().and_then(|error| error.raw_os_error());
        let write = || number(fs::write(&path, "test"));
        let sync = |path: &Path| number(fs::write(path, "test").and_then(|()| File::open(path)?.sync_all()));
        match failure {
            Failure::SlowSync { .. } => {
                // Answered later; only the beginning matters.
                thread::spawn(move || fs::write(&path, "test").and_then(|()| File::open(path)?.sync_all()));
                self.shared.has_waiting(TEST_TIMEOUT)
            }
            Failure::FailedSync => sync(&path) == Some(libc::EIO),
            Failure::LyingSync => {
                sync(&self.test_file(PROMISED_FILE)).is_none() && !self.remember().has(PROMISED_FILE)
            }
            Failure::Full => write() == Some(libc::ENOSPC),
            Failure::ReadOnly => write() == Some(libc::EROFS),
            Failure::FlippedBits { .. } => flips_bits(&path),
            // These show only at their end.
            Failure::OldState | Failure::Truncation { .. } => true,
        }
    }

    /// Everything on the disk counts as synced.
    pub fn sync(&self) {
        self.shared.lock().volume.sync_all();
    }

    /// Ends all waiting syncs without success. Otherwise a program that waits for one could not be killed.
    pub fn release(&self) {
        self.shared.release();
    }

    /// The state of the disk as it would be after a power loss now.
    #[must_use]
    pub fn remember(&self) -> Volume {
        let mut volume = self.shared.lock().volume.clone();
        volume.lose_power(None);
        volume
    }

    /// Replaces everything on the disk by an earlier state. No program may use the disk any more.
    ///
    /// # Errors
    /// When the machine refuses to mount it again.
    pub fn restore(&mut self, earlier: Volume) -> io::Result<()> {
        self.detach();
        self.shared.restart(|volume| *volume = earlier);
        self.attach()
    }

    /// The file that was written last loses so many bytes at its end. No program may use the disk any more.
    ///
    /// # Errors
    /// When the machine refuses to mount it again.
    pub fn truncate(&mut self, bytes: u64) -> io::Result<()> {
        let mut volume = self.remember();
        volume.truncate(bytes);
        self.restore(volume)
    }

    /// A path to a file for tests of the disk.
    fn test_file(&self, name: &str) -> PathBuf {
        let root = self.root.as_ref().map_or(-1, AsRawFd::as_raw_fd);
        Path::new("/proc/self/fd").join(root.to_string()).join(name)
    }

    /// Mounts the disk over the first folder, and shows its parts where they belong. The first comes last, because it covers the others.
    fn attach(&mut self) -> io::Result<()> {
        let Some(first) = self.folders.first().map(|covered| covered.path.clone()) else { return Ok(()) };
        self.cache = Some(serve(FuseAdapter::new(&self.shared), &first)?);
        self.root = Some(File::open(&first)?);
        for (number, covered) in self.folders.iter().enumerate().rev() {
            bind(&first.join(inner_name(number)), &covered.path)?;
        }
        Ok(())
    }

    fn detach(&mut self) {
        (self.root, self.cache) = (None, None);
        self.folders.iter().for_each(|covered| detach(&covered.path));
        self.folders.first().into_iter().for_each(|first| detach(&first.path));
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.release();
        self.detach();
        for Covered { path, folder } in &self.folders {
            // What cannot be written is missing in the folder of the run, which is for people only.
            let _ = save(&self.shared.lock().volume, *folder, path);
        }
    }
}

fn inner_name(number: usize) -> OsString {
    number.to_string().into()
}

/// Whether zeros are read as something else.
fn flips_bits(path: &Path) -> bool {
    let zeros = vec![0; 256 * PAGE_BYTES];
    let write = || {
        let file = File::options().create(true).truncate(true).read(true).write(true).open(path)?;
        file.write_all_at(&zeros, 0)?;
        // Otherwise the kernel would answer from its copy.
        posix_fadvise(&file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED)?;
        fs::read(path)
    };
    write().is_ok_and(|read| read != zeros)
}

/// Mounts a disk and writes to it. Needs a mount namespace of one's own.
///
/// # Errors
/// When the machine refuses.
pub fn can_mount() -> io::Result<()> {
    let folder = std::env::temp_dir();
    // Only what is covered is used, and nothing is copied.
    let attributes = Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
    let shared = Shared::new(Volume::new(attributes, 1 << 20));
    serve(FuseAdapter::new(&shared), &folder)?;
    let written = fs::write(folder.join(TEST_FILE), "works");
    detach(&folder);
    written
}
