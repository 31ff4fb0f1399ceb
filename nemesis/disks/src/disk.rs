//! A mounted disk, and the faults that can be injected into it.

#![expect(clippy::disallowed_methods, reason = "the test of a slow sync must not wait for it")]

use std::ffi::OsString;
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use std::{io, thread};

use nemesis_policy::disk::{Failure, FileSystem, Loss, PAGE_BYTES, PowerLoss};
use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use crate::attributes::{Attributes, Owner};
use crate::file_event::{FileEvent, Filter};
use crate::fuse::FuseAdapter;
use crate::import_export::{load, save};
use crate::mount::{bind, detach, serve};
use crate::state::{FileClock, Shared};
use crate::volume::{DirEntry, FileId, FlippedByte, NewFile, ROOT, Volume};

/// A hidden file that is used to verify faults.
const TEST_FILE: &str = "test";

/// A hidden file that is never synced.
const UNSYNCED_FILE: &str = "unsynced";

/// A hidden file that survives only if fsync works.
const PROMISED_FILE: &str = "promised";

/// A hidden file that a rollback removes.
const LATER_FILE: &str = "later";

/// How long it may take until a sync reaches the disk.
const TEST_TIMEOUT: Duration = Duration::from_secs(1);

impl Volume {
    /// Loses power in the way that `loss` says.
    pub fn apply_loss(&mut self, loss: Loss) -> PowerLoss {
        match loss {
            Loss::Whole => self.lose_power(None),
            Loss::Torn { seed } => self.lose_power(Some(&mut ChaCha8Rng::seed_from_u64(seed))),
        }
    }
}

/// Whether a test has shown what the disk should do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    Seen,
    Missing,
}

impl Evidence {
    /// Whether some bytes were `flipped`, and the files that `locate` finds have them.
    pub fn of_flips(flipped: &[FlippedByte], locate: impl Fn(&Path) -> PathBuf) -> Self {
        let is_read = |FlippedByte { path, offset, value }: &FlippedByte| {
            let mut byte = [0];
            let read = File::open(locate(path)).and_then(|file| file.read_exact_at(&mut byte, *offset));
            read.is_ok() && byte == [*value]
        };
        (!flipped.is_empty() && flipped.iter().all(is_read)).into()
    }
}

impl From<bool> for Evidence {
    fn from(is_seen: bool) -> Self {
        if is_seen { Self::Seen } else { Self::Missing }
    }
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
    directories: Vec<Covered>,
    /// The root directory, which is hidden by a mount.
    root: Option<File>,
}

#[derive(Debug)]
struct Covered {
    path: PathBuf,
    directory: FileId,
}

impl Disk {
    /// Mounts one disk of `bytes_max` over `directories`, and copies their files to it. Needs a private mount namespace.
    pub fn mount(directories: &[PathBuf], bytes_max: u64) -> io::Result<Self> {
        // Programs cannot observe this, because they cannot see the root directory.
        let attributes = Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
        let mut volume = Volume::new(attributes, bytes_max);
        let cover = |(number, path): (usize, &PathBuf)| {
            let directory = load(&mut volume, DirEntry { directory: ROOT, name: &inner_name(number) }, path)?;
            volume.show_as(directory, if number == 0 { PathBuf::new() } else { path.clone() });
            Ok(Covered { path: path.clone(), directory })
        };
        let directories = directories.iter().enumerate().map(cover).collect::<io::Result<_>>()?;
        volume.sync_all();
        let mut disk = Self { shared: Shared::new(volume), directories, root: None };
        disk.attach()?;
        Ok(disk)
    }

    /// Simulates a power loss: unsynced data is lost, and the disk is mounted again. No program may still be using the disk.
    pub fn lose_power(&mut self, loss: Loss) -> io::Result<Evidence> {
        Ok(self.cut_power(loss)?.evidence)
    }

    /// As [`Disk::lose_power`], and describes the loss. Paths are relative to the first directory, or absolute in the others.
    pub fn cut_power(&mut self, loss: Loss) -> io::Result<PowerCut> {
        self.create_hidden(UNSYNCED_FILE)?;
        self.detach();
        let in_flight = self.shared.take_calls_in_flight();
        let loss = self.shared.restart(|volume| volume.apply_loss(loss));
        self.attach()?;
        let is_gone = !self.test_file(UNSYNCED_FILE).exists();
        Ok(PowerCut { evidence: is_gone.into(), loss: PowerLoss { in_flight, ..loss } })
    }

    /// The directories that it covers.
    pub fn directories(&self) -> impl Iterator<Item = &Path> {
        self.directories.iter().map(|covered| covered.path.as_path())
    }

    /// Takes the times of files from `now` instead of the machine's clock.
    pub fn set_clock(&self, now: Box<dyn Fn() -> SystemTime + Send>) {
        self.shared.lock().clock = FileClock(now);
    }

    pub fn set_file_system(&self, file_system: FileSystem) {
        self.shared.lock().volume.file_system = file_system;
    }

    /// Replaces the set of active failures.
    pub fn set_failures(&self, failures: Vec<Failure>) {
        let flips = |failures: &[Failure]| -> Vec<Failure> {
            failures.iter().copied().filter(|it| matches!(it, Failure::FlippedBits { .. })).collect()
        };
        let flips_now = flips(&failures);
        let former = self.shared.replace_failures(failures);
        let state = self.shared.lock();
        if flips(&former) != flips_now
            && let Some(cache) = state.cache.clone()
        {
            let files = state.volume.all_files();
            // The kernel may flush its page cache to the disk before it drops it.
            drop(state);
            cache.invalidate(files);
        }
    }

    /// Reports the file operations that `filter` selects before they happen. Each blocks until [`Disk::pass`], or for 200 ms.
    pub fn watch(&self, filter: Option<Box<dyn Filter>>) {
        self.shared.lock().file_events.watch(filter);
    }

    /// The file events since the last call.
    pub fn file_events(&self) -> Vec<FileEvent> {
        self.shared.lock().file_events.take()
    }

    /// Unblocks the operations of all events up to this number.
    pub fn pass(&self, number: u64) {
        self.shared.pass(number);
    }

    /// Uses a hidden file to verify that the disk fails in this way. A failure to write or sync masks the other failures, and counts as
    /// evidence for them. A rollback, a truncation and bit rot happen at the end of the failure, so this only verifies that they are
    /// pending: [`Disk::roll_back`], [`Disk::truncate_last`] and [`Disk::flip_stored_bits`] verify their effect.
    pub fn test(&self, failure: Failure) -> Evidence {
        let all = self.shared.lock().failures.clone();
        let hides = |other: &Failure| {
            matches!(other, Failure::ReadOnly | Failure::Full | Failure::FailedSync) && self.shows(*other)
        };
        let is_hidden = all.contains(&failure) && all.iter().any(hides);
        (is_hidden || self.shows(failure)).into()
    }

    /// How many syncs of programs it has slowed down or stalled. Those of [`Disk::test`] are left out.
    pub fn delayed_syncs(&self) -> u64 {
        self.shared.lock().delayed_syncs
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
            Failure::StalledSync => {
                let before = self.shared.lock().stalls;
                sync(&path);
                before < self.shared.lock().stalls
            }
            Failure::FailedSync => sync(&path) == Some(libc::EIO),
            Failure::LyingSync => {
                sync(&self.test_file(PROMISED_FILE)).is_none() && !self.durable_state().has(PROMISED_FILE)
            }
            Failure::Full => write() == Some(libc::ENOSPC),
            Failure::ReadOnly => write() == Some(libc::EROFS),
            Failure::FlippedBits { .. } => flips_bits(&path),
            Failure::OldState | Failure::Truncation { .. } | Failure::BitRot { .. } => {
                self.shared.lock().failures.contains(&failure)
            }
        }
    }

    /// Everything on the disk counts as synced.
    pub fn sync(&self) {
        self.shared.lock().volume.sync_all();
    }

    /// Fails all pending fsyncs. Otherwise a program that waits for one could not be killed. Send SIGKILL first, so that it does not see
    /// the error. The next power loss describes these calls as in flight.
    pub fn release(&self) {
        self.shared.release();
    }

    /// The current state of the disk. The copy is cheap.
    pub fn volume(&self) -> Volume {
        self.shared.lock().volume.clone()
    }

    /// Descriptions of losses call the second directory `/`, because programs see its subdirectories there.
    pub fn show_second_directory_as_root(&self) {
        if let Some(second) = self.directories.get(1) {
            self.shared.lock().volume.show_as(second.directory, "/".into());
        }
    }

    /// Copies the first directory to `to`, and the others to `to/.outside/1` and so on.
    pub fn export(&self, to: &Path) -> io::Result<()> {
        self.volume().export_shown(to)
    }

    /// The state of the disk as it would be after a power loss now.
    pub fn durable_state(&self) -> Volume {
        let mut volume = self.volume();
        volume.lose_power(None);
        volume
    }

    /// Replaces everything on the disk by an earlier state. No program may use the disk any more.
    pub fn restore(&mut self, earlier: Volume) -> io::Result<()> {
        self.detach();
        self.shared.restart(|volume| *volume = earlier);
        self.attach()
    }

    /// Removes this many bytes from the end of the most recently written file. No program may still be using the disk.
    pub fn truncate(&mut self, bytes: u64) -> io::Result<()> {
        self.truncate_last(bytes).map(drop)
    }

    /// As [`Disk::restore`], and verifies that a hidden file that was synced later is gone.
    pub fn roll_back(&mut self, earlier: Volume) -> io::Result<Evidence> {
        let later = self.create_hidden(LATER_FILE)?;
        self.shared.lock().volume.sync(later, crate::Sync::Everything)?;
        self.restore(earlier)?;
        Ok((!self.test_file(LATER_FILE).exists()).into())
    }

    /// As [`Disk::truncate`], and verifies that the file has become shorter. There is no evidence if no file has any bytes.
    pub fn truncate_last(&mut self, bytes: u64) -> io::Result<Evidence> {
        let mut volume = self.durable_state();
        let Some(file) = volume.last_written() else {
            return self.restore(volume).map(|()| Evidence::Missing);
        };
        let path = volume.path_from_root(file);
        let length = volume.length(file)?;
        volume.truncate(bytes);
        self.restore(volume)?;
        Ok(fs::metadata(self.test_file("").join(path)).is_ok_and(|file| file.len() < length).into())
    }

    /// Flips a few stored bits, and verifies that programs read them so. There is no evidence if no file has any data. No program may
    /// still be using the disk.
    pub fn flip_stored_bits(&mut self, seed: u64) -> io::Result<Evidence> {
        let mut volume = self.durable_state();
        let flipped = volume.flip_stored_bits(seed);
        self.restore(volume)?;
        Ok(Evidence::of_flips(&flipped, |path| self.test_file("").join(path)))
    }

    /// Creates a hidden file, whatever the failures of the disk are.
    fn create_hidden(&self, name: &str) -> io::Result<FileId> {
        let attributes = Attributes::new(0o644, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
        let entry = DirEntry { directory: ROOT, name: name.as_ref() };
        let volume = &mut self.shared.lock().volume;
        Ok(volume.find(entry).or_else(|_| volume.make(entry, NewFile::File, attributes))?)
    }

    fn test_file(&self, name: &str) -> PathBuf {
        let root = self.root.as_ref().map_or(-1, AsRawFd::as_raw_fd);
        Path::new("/proc/self/fd").join(root.to_string()).join(name)
    }

    /// Mounts the disk over the first directory, and bind-mounts its parts in their places. The first comes last, because it hides the
    /// others.
    fn attach(&mut self) -> io::Result<()> {
        let Some(first) = self.directories.first().map(|covered| covered.path.clone()) else { return Ok(()) };
        let cache = serve(FuseAdapter::new(&self.shared), &first)?;
        self.shared.lock().cache = Some(cache);
        self.root = Some(File::open(&first)?);
        for (number, covered) in self.directories.iter().enumerate().rev() {
            bind(&first.join(inner_name(number)), &covered.path)?;
        }
        Ok(())
    }

    fn detach(&mut self) {
        self.root = None;
        self.shared.lock().cache = None;
        self.directories.iter().for_each(|covered| detach(&covered.path));
        self.directories.first().into_iter().for_each(|first| detach(&first.path));
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.release();
        self.detach();
        self.shared.lock().close_descriptors();
        for Covered { path, directory } in &self.directories {
            // A file that cannot be written is only missing from the run's directory, which no check reads.
            let _ = save(&self.shared.lock().volume, *directory, path);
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
pub fn can_mount() -> io::Result<()> {
    let directory = std::env::temp_dir();
    // Only the mounted directories are used, and nothing is copied.
    let attributes = Attributes::new(0o755, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
    let shared = Shared::new(Volume::new(attributes, 1 << 20));
    serve(FuseAdapter::new(&shared), &directory)?;
    let written = fs::write(directory.join(TEST_FILE), "works");
    detach(&directory);
    written
}
