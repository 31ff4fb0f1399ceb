//! Verifies that the faults of a disk have an effect.

use std::fs;
use std::path::Path;
use std::time::SystemTime;

use disks::{
    Attributes, DirEntry, Evidence, FileId, FlippedByte, NewFile, Owner, ROOT, Sync, SyncScope, Volume,
};
use nemesis_policy::disk::{Failure, PAGE_BYTES};
use nix::errno::Errno;

use super::{Change, Disk};

/// How much is read to find a flipped bit.
const READ_BYTES: usize = 256 * PAGE_BYTES;

impl Disk {
    /// Whether a program would meet this failure now. A failure to write or sync masks the others, and counts as evidence for them. A
    /// rollback, a truncation and bit rot are verified when they happen.
    pub(crate) fn test(&self, failure: Failure) -> Evidence {
        let is_masked = self.failures.contains(&failure)
            && [Failure::ReadOnly, Failure::FailedSync].into_iter().any(|other| self.shows(other));
        (is_masked || self.shows(failure)).into()
    }

    fn shows(&self, failure: Failure) -> bool {
        match failure {
            Failure::SlowSync { .. } => failure.delay() <= self.sync_delay(),
            Failure::StalledSync => self.is_stalled(),
            Failure::FailedSync => self.survives_sync() == Err(Errno::EIO),
            Failure::LyingSync => self.survives_sync() == Ok(false),
            Failure::Full => self.check(Change::Growing) == Err(Errno::ENOSPC),
            Failure::ReadOnly => self.check(Change::InPlace) == Err(Errno::EROFS),
            Failure::FlippedBits { .. } => {
                let mut bytes = vec![0; READ_BYTES];
                self.corrupt_file(ROOT, 0, &mut bytes);
                bytes.iter().any(|byte| *byte != 0)
            }
            Failure::OldState => self.old_state.is_some(),
            Failure::Truncation { .. } | Failure::BitRot { .. } => self.failures.contains(&failure),
        }
    }

    /// Whether a new file that is synced survives a power loss, on a copy of the disk.
    fn survives_sync(&self) -> Result<bool, Errno> {
        let mut volume = self.volume();
        let entry = DirEntry { directory: ROOT, name: "test".as_ref() };
        let attributes = Attributes::new(0o644, Owner::of_this_process(), SystemTime::UNIX_EPOCH);
        let file = volume.make(entry, NewFile::File, attributes)?;
        volume.write(file, 0, b"test", SystemTime::UNIX_EPOCH)?;
        volume.try_sync(&SyncScope::File(file, Sync::Everything), &self.failures)?;
        volume.lose_power(None);
        Ok(volume.find(entry).is_ok())
    }

    /// Whether programs read these bytes.
    pub(super) fn shows_flips(&self, flipped: &[FlippedByte]) -> bool {
        let locate = |path: &Path| {
            let mut directories = self.directories.iter().enumerate();
            let found = directories.find_map(|(index, directory)| {
                Some(directory.join(path.strip_prefix(index.to_string()).ok()?))
            });
            found.unwrap_or_default()
        };
        Evidence::of_flips(flipped, locate) == Evidence::Seen
    }

    /// Whether programs see the names and lengths that the volume has.
    pub(super) fn shows_volume(&self) -> bool {
        let volume = &self.mirror.volume;
        self.directories.iter().enumerate().all(|(index, path)| {
            let directory = volume.find(DirEntry { directory: ROOT, name: index.to_string().as_ref() });
            directory.is_ok_and(|directory| is_same(volume, directory, path))
        })
    }
}

fn is_same(volume: &Volume, file: FileId, path: &Path) -> bool {
    let Ok(found) = path.symlink_metadata() else { return false };
    if let Ok(entries) = volume.entries(file) {
        return fs::read_dir(path).is_ok_and(|found| found.count() == entries.len())
            && entries.iter().all(|(name, file)| is_same(volume, *file, &path.join(name)));
    }
    volume.length(file).map_or(!found.is_file() && !found.is_dir(), |length| length == found.len())
}
