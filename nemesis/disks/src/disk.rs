//! A mounted disk, and the faults that can be injected into it.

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
use crate::failure::Failure;
use crate::file_event::{FileEvent, Filter};
use crate::fuse::FuseAdapter;
use crate::import_export::{load, save};
use crate::mount::{Cache, bind, detach, serve};
use crate::page::PAGE_BYTES;
use crate::power_loss::PowerLoss;
use crate::state::Shared;
use crate::volume::{DirEntry, FileId, ROOT, Volume};

/// A hidden file that is used to verify faults.
const TEST_FILE: &str = "test";

/// A hidden file that is never synced.
const UNSYNCED_FILE: &str = "unsynced";

/// A hidden file that survives only if fsync works.
const PROMISED_FILE: &str = "promised";

/// Where [`Disk::export`] puts all directories but the first.
const OUTSIDE: &str = ".outside";

/// How long it may take until a sync reaches the disk.
const TEST_TIMEOUT: Duration = Duration::from_secs(1);

/// What survives of the unsynced data when a disk loses power.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Loss {
    /// Nothing.
    Whole,
    /// Some of the unsynced pages, sectors and changes of names. The seed decides which: see [`Unsynced::draw`](crate::Unsynced::draw).
    Torn { seed: u64 },
}

impl Loss {
    /// Makes a volume lose power in this way.
    pub fn apply(self, volume: &mut Volume) -> PowerLoss {
        match self {
            Self::Whole => volume.lose_power(None),
            Self::Torn { seed } => volume.lose_power(Some(&mut ChaCha8Rng::seed_from_u64(seed))),
        }
    }
}

/// Whether a test has shown what the disk should do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    Seen,
    Missing,
}

/// The outcome of [`Disk::cut_power`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PowerCut {
    /// Whether a hidden file that was never synced is gone.
    pub evidence: Evidence,
    pub loss: PowerLoss,
}

/// A disk that is mounted over directories of the machine. Dropping it unmounts it and copies its files back.
///
/// The owning process must not `mmap` files of the disk: a thread in a page fault could deadlock with the threads that serve the disk.
#[derive(Debug)]
pub struct Disk {
    shared: Arc<Shared>,
    folders: Vec<Covered>,
    /// The root directory, which is hidden by a mount.
    root: Option<File>,
    cache: Option<Cache>,
}

#[derive(Debug)]
struct Covered {
    path: PathBuf,
    folder: FileId,
}

impl Disk {
    /// Mounts one disk of `bytes_max` over `folders`, and copies their files to it. Needs a private mount namespace.
    ///
    /// # Errors
    /// When the files cannot be read, or the machine refuses to mount.
    pub fn mount(folders: &[PathBuf], bytes_max: u64) -> io::Result<Self> {
        // Programs cannot observe this, because they cannot see the root directory.
        let attributes = Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
        let mut volume = Volume::new(attributes, bytes_max);
        let cover = |(number, path): (usize, &PathBuf)| {
            let folder = load(&mut volume, DirEntry { folder: ROOT, name: &inner_name(number) }, path)?;
            volume.show_as(folder, if number == 0 { PathBuf::new() } else { path.clone() });
            Ok(Covered { path: path.clone(), folder })
        };
        let folders = folders.iter().enumerate().map(cover).collect::<io::Result<_>>()?;
        volume.sync_all();
        let mut disk = Self { shared: Shared::new(volume), folders, root: None, cache: None };
        disk.attach()?;
        Ok(disk)
    }

    /// Simulates a power loss: unsynced data is lost, and the disk is mounted again. No program may still be using the disk.
    ///
    /// # Errors
    /// When the machine refuses to mount it again.
    pub fn lose_power(&mut self, loss: Loss) -> io::Result<Evidence> {
        Ok(self.cut_power(loss)?.evidence)
    }

    /// As [`Disk::lose_power`], and describes the loss. Paths are relative to the first directory, or absolute in the others.
    ///
    /// # Errors
    /// When the machine refuses to mount it again.
    pub fn cut_power(&mut self, loss: Loss) -> io::Result<PowerCut> {
        let written = fs::write(self.test_file(UNSYNCED_FILE), "");
        self.detach();
        let loss = self.shared.restart(|volume| loss.apply(volume));
        self.attach()?;
        // On a full or read-only disk there is nothing to lose.
        let is_gone = written.is_err() || !self.test_file(UNSYNCED_FILE).exists();
        Ok(PowerCut { evidence: if is_gone { Evidence::Seen } else { Evidence::Missing }, loss })
    }

    /// Replaces the set of active failures.
    pub fn set_failures(&self, failures: Vec<Failure>) {
        let flips = |failures: &[Failure]| -> Vec<Failure> {
            failures.iter().copied().filter(|it| matches!(it, Failure::FlippedBits { .. })).collect()
        };
        let mut state = self.shared.lock();
        let reads_differ = flips(&state.failures) != flips(&failures);
        state.failures = failures;
        if reads_differ && let Some(cache) = &self.cache {
            let files = state.volume.all_files();
            // The kernel may flush its page cache to the disk before it drops it.
            drop(state);
            cache.invalidate(files);
        }
    }

    /// Reports the file operations that `filter` selects before they happen. Each blocks until [`Disk::pass`], or for 200 ms.
    pub fn watch(&self, filter: Option<Box<dyn Filter>>) {
        self.shared.lock().notices.watch(filter);
    }

    /// The file events since the last call.
    #[must_use]
    pub fn notices(&self) -> Vec<FileEvent> {
        self.shared.lock().notices.take()
    }

    /// Unblocks the operations of all events up to this number.
    pub fn pass(&self, number: u64) {
        self.shared.pass(number);
    }

    /// Uses a hidden file to verify that the disk fails in this way. A failure to write or sync masks the other failures, and counts as
    /// evidence for them.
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

    /// Fails all pending fsyncs. Otherwise a program that waits for one could not be killed.
    pub fn release(&self) {
        self.shared.release();
    }

    /// The current state of the disk. The copy is cheap.
    #[must_use]
    pub fn volume(&self) -> Volume {
        self.shared.lock().volume.clone()
    }

    /// Copies the first directory to `to`, and the others to `to/.outside/1` and so on.
    ///
    /// # Errors
    /// When the files cannot be written.
    pub fn export(&self, to: &Path) -> io::Result<()> {
        let volume = self.volume();
        for (number, covered) in self.folders.iter().enumerate() {
            let outside = to.join(OUTSIDE);
            if number == 1 {
                // Fails if a program has made this name, which might be a symbolic link.
                fs::create_dir(&outside)?;
            }
            volume.export(
                covered.folder,
                &if number == 0 { to.to_owned() } else { outside.join(inner_name(number)) },
            )?;
        }
        Ok(())
    }

    /// The state of the disk as it would be after a power loss now.
    #[must_use]
    pub fn remember(&self) -> Volume {
        let mut volume = self.volume();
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

    /// Removes this many bytes from the end of the most recently written file. No program may still be using the disk.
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

    /// Mounts the disk over the first directory, and bind-mounts its parts in their places. The first comes last, because it hides the
    /// others.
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
            // A file that cannot be written is only missing from the run's directory, which no check reads.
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
        // Otherwise the kernel would serve the read from its page cache.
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
    // Only the mounted directories are used, and nothing is copied.
    let attributes = Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
    let shared = Shared::new(Volume::new(attributes, 1 << 20));
    serve(FuseAdapter::new(&shared), &folder)?;
    let written = fs::write(folder.join(TEST_FILE), "works");
    detach(&folder);
    written
}
