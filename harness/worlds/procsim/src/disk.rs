//! The disk of a host. Programs work on the host's tmpfs, which plays the page cache. A [`Volume`] follows them, and knows what is durable.
//!
//! It learns of new names and lengths from inotify, of writes and syncs from their system calls, and of writes through shared mappings by
//! comparing the file. After a power loss, the directories are written anew from what has survived.

mod mirror;
mod open_sync;
mod restore;
mod verify;

use std::io;
use std::ops::Range;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use disks::{Evidence, FileId, PowerCut, Sync, SyncScope, Volume};
use nemesis_policy::disk::{Failure, FileSystem, Loss, PowerLoss};
use nix::errno::Errno;

use crate::clock::Clock;
use crate::descriptor::Inode;
use crate::error::StepError;
use crate::snapshot::Translation;
use crate::time::Time;
use mirror::Mirror;
use open_sync::OpenSyncs;

pub(crate) use open_sync::OpenSync;

#[derive(Debug)]
pub(crate) struct Disk {
    directories: Vec<PathBuf>,
    mirror: Mirror,
    open_syncs: OpenSyncs,
    failures: Vec<Failure>,
    /// What was durable when the disk began to forget.
    old_state: Option<Volume>,
    /// Whether a program may have changed a name or a length.
    has_activity: bool,
    /// Whether a file has been synced since the host last sent a reply.
    pub(crate) has_unreported_sync: bool,
    /// Grows whenever a failure makes a sync wait.
    pub(crate) delayed_syncs: u64,
}

/// Whether a change needs room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Change {
    InPlace,
    Growing,
}

impl Disk {
    /// Covers these directories. What is in them is durable.
    pub(crate) fn new(directories: Vec<PathBuf>) -> io::Result<Self> {
        let mirror = Mirror::of(&directories)?;
        Ok(Self {
            directories,
            mirror,
            open_syncs: OpenSyncs::default(),
            failures: Vec::new(),
            old_state: None,
            has_activity: false,
            has_unreported_sync: false,
            delayed_syncs: 0,
        })
    }

    pub(crate) fn has(&self, inode: Inode) -> bool {
        self.mirror.id_of(inode).is_some()
    }

    /// The file with the highest number that it has had.
    pub(crate) const fn last_inode(&self) -> Option<Inode> {
        self.mirror.last_inode
    }

    /// Takes what inotify has reported, and follows it later. A child process then has it too.
    pub(crate) fn queue_notifications(&mut self) -> io::Result<()> {
        self.mirror.queue_notifications()
    }

    /// Before it is dropped.
    pub(crate) fn stop_watching(&self) {
        self.mirror.stop_watching();
    }

    /// After its descriptors have been made to refer to copies.
    pub(crate) fn translate(&mut self, translation: &Translation) -> io::Result<()> {
        self.mirror.translate(translation)
    }

    /// Stamps files with the time of this clock.
    pub(crate) const fn set_clock(&mut self, clock: Clock) {
        self.mirror.clock = clock;
    }

    /// The inode that a file had before the first power loss that it has survived.
    pub(crate) fn first_inode(&self, inode: Inode) -> Option<Inode> {
        self.mirror.first_inode(inode)
    }

    /// When the file was last written, since 1970.
    pub(crate) fn modified(&self, inode: Inode) -> Option<Duration> {
        let attributes = self.mirror.volume.attributes(self.mirror.id_of(inode)?).ok()?;
        attributes.times.written.duration_since(SystemTime::UNIX_EPOCH).ok()
    }

    /// The last name that the file got.
    pub(crate) fn name_of(&self, inode: Inode) -> String {
        self.mirror.name_of(inode)
    }

    /// The path of a file, as descriptions give it.
    pub(crate) fn path_of(&self, inode: Inode) -> Option<String> {
        self.mirror.volume.path(self.mirror.id_of(inode)?)
    }

    /// A cheap copy of its state, without the unsynced changes of shared mappings.
    pub(crate) fn volume(&self) -> Volume {
        self.mirror.volume.clone()
    }

    pub(crate) fn failures(&self) -> &[Failure] {
        &self.failures
    }

    pub(crate) fn is_full(&self) -> bool {
        self.failures.contains(&Failure::Full)
    }

    pub(crate) fn corrupts_reads(&self) -> bool {
        self.failures.iter().any(|failure| matches!(failure, Failure::FlippedBits { .. }))
    }

    pub(crate) fn sync_delay(&self) -> Duration {
        self.failures.iter().map(|failure| failure.delay()).max().unwrap_or_default()
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.failures.contains(&Failure::StalledSync)
    }

    /// Whether a program may make a change, which it then does in this step.
    pub(crate) fn allow(&mut self, change: Change) -> Result<(), Errno> {
        self.has_activity = true;
        self.check(change)
    }

    /// How many bytes at the start of a range of a file fit on the disk.
    pub(crate) fn room_for(&self, inode: Inode, range: Range<u64>) -> Result<u64, Errno> {
        let length = range.end - range.start;
        match self.mirror.id_of(inode) {
            Some(file) if self.is_full() => self.mirror.volume.allocated_bytes(file, range.start, length),
            _ => Ok(length),
        }
    }

    /// Allocates a range, so that it can be written when the disk is full.
    pub(crate) fn reserve(&mut self, inode: Inode, range: Range<u64>) -> Result<(), Errno> {
        let Some(file) = self.mirror.id_of(inode) else { return Ok(()) };
        self.mirror.volume.reserve(file, range.start, range.end - range.start)
    }

    fn check(&self, change: Change) -> Result<(), Errno> {
        if self.failures.contains(&Failure::ReadOnly) {
            Err(Errno::EROFS)
        } else if change == Change::Growing && self.is_full() {
            Err(Errno::ENOSPC)
        } else {
            Ok(())
        }
    }

    pub(crate) const fn note_activity(&mut self) {
        self.has_activity = true;
    }

    /// Follows the changes of names and lengths that the last step has made.
    pub(crate) fn catch_up(&mut self, now: Time) -> io::Result<()> {
        if std::mem::take(&mut self.has_activity) { self.mirror.read_events(now) } else { Ok(()) }
    }

    pub(crate) fn note_write(&mut self, inode: Inode, range: Range<u64>, now: Time) -> io::Result<()> {
        if let Some(file) = self.mirror.id_of(inode) {
            self.open_syncs.note_write(&self.mirror.volume, file, &range)?;
        }
        self.mirror.copy(inode, range, now)
    }

    /// inotify names a file by the name under which it was opened, and that may be gone.
    pub(crate) fn note_length(&mut self, inode: Inode, now: Time) -> io::Result<()> {
        self.mirror.id_of(inode).map_or(Ok(()), |file| self.mirror.refresh(file, now))
    }

    /// Follows a file that was opened with `O_TMPFILE`, and may get a name later.
    pub(crate) fn add_nameless(&mut self, file: &OwnedFd, now: Time) -> io::Result<()> {
        self.mirror.add_nameless(file, now)
    }

    pub(crate) fn note_hole(&mut self, inode: Inode, range: Range<u64>, now: Time) -> io::Result<()> {
        self.mirror.clear(inode, range, now)
    }

    /// From now on the file can change without a system call.
    pub(crate) fn note_mapping(&mut self, inode: Inode) {
        self.mirror.note_mapping(inode);
    }

    /// Changes what was read from `offset` of a file.
    pub(crate) fn corrupt(&self, inode: Inode, offset: u64, bytes: &mut [u8]) {
        if let Some(file) = self.mirror.id_of(inode) {
            self.corrupt_file(file, offset, bytes);
        }
    }

    fn corrupt_file(&self, file: FileId, offset: u64, bytes: &mut [u8]) {
        for failure in &self.failures {
            failure.corrupt(file.0, offset, bytes);
        }
    }

    /// Notes what a sync of the file has to persist. That includes what has been stored in its shared mappings so far.
    pub(crate) fn begin_sync(&mut self, inode: Inode, now: Time) -> io::Result<Option<OpenSync>> {
        self.mirror.compare_if_mapped(inode, now)?;
        Ok(self.mirror.id_of(inode).and_then(|file| self.open_syncs.begin(&self.mirror.volume, file)))
    }

    /// Ends an `fsync` or `fdatasync`. `open` is what [`Disk::begin_sync`] has returned.
    pub(crate) fn sync(&mut self, inode: Inode, extent: Sync, open: Option<&OpenSync>) -> Result<(), Errno> {
        let Some(file) = self.mirror.id_of(inode) else { return Ok(()) };
        self.has_unreported_sync = true;
        let sync = |volume: &mut Volume| volume.try_sync(&SyncScope::File(file, extent), &self.failures);
        match open {
            Some(open) => self.open_syncs.finish(open, &mut self.mirror.volume, sync),
            None => sync(&mut self.mirror.volume),
        }
    }

    /// Ends an `msync`, or a write with `O_DSYNC`.
    pub(crate) fn sync_range(&mut self, inode: Inode, range: Range<u64>) -> Result<(), Errno> {
        let Some(file) = self.mirror.id_of(inode) else { return Ok(()) };
        self.has_unreported_sync = true;
        self.open_syncs.overtake(Some(file));
        self.mirror.volume.try_sync(&SyncScope::Range(file, range), &self.failures)
    }

    /// A program's `sync` or `syncfs`.
    pub(crate) fn sync_as_program(&mut self, now: Time) -> Result<(), StepError> {
        self.mirror.compare_mapped_files(now)?;
        self.open_syncs.overtake(None);
        Ok(self.mirror.volume.try_sync(&SyncScope::Disk, &self.failures)?)
    }

    pub(crate) const fn set_file_system(&mut self, file_system: FileSystem) {
        self.mirror.volume.file_system = file_system;
    }

    pub(crate) fn sync_all(&mut self, now: Time) -> io::Result<()> {
        self.mirror.compare_mapped_files(now)?;
        self.open_syncs.overtake(None);
        self.mirror.volume.sync_all();
        Ok(())
    }

    /// Describes something that programs have done to the files, and that the volume does not have. A power loss would take it even if it
    /// was synced.
    pub(crate) fn missed_change(&mut self, now: Time) -> io::Result<Option<String>> {
        self.mirror.read_events(now)?;
        self.mirror.compare_mapped_files(now)?;
        self.mirror.missed_change()
    }

    /// No program of the host may run, and [`Disk::missed_change`] must have brought the volume up to date.
    pub(crate) fn lose_power(
        &mut self,
        loss: Loss,
        in_flight: Vec<nemesis_policy::disk::Call>,
    ) -> io::Result<PowerCut> {
        let loss = self.mirror.volume.apply_loss(loss);
        self.mirror.restore(&self.directories)?;
        Ok(PowerCut { evidence: self.shows_volume().into(), loss: PowerLoss { in_flight, ..loss } })
    }

    /// Replaces all failures. If the disk stops forgetting, or a truncation or bit rot ends, no program of the host may run, and the
    /// evidence tells whether that has taken effect.
    pub(crate) fn set_failures(&mut self, failures: Vec<Failure>, now: Time) -> io::Result<Evidence> {
        let before = std::mem::replace(&mut self.failures, failures);
        let mut is_seen = true;
        if !self.failures.contains(&Failure::OldState) {
            if let Some(old_state) = self.old_state.take() {
                self.mirror.volume = old_state;
                self.mirror.restore(&self.directories)?;
                is_seen &= self.shows_volume();
            }
        } else if self.old_state.is_none() {
            let mut durable = self.volume();
            durable.lose_power(None);
            self.old_state = Some(durable);
        }
        for failure in before {
            if let Failure::Truncation { bytes } = failure
                && !self.failures.contains(&failure)
            {
                self.mirror.volume.lose_power(None);
                is_seen &= self.mirror.volume.last_written().is_some();
                self.mirror.volume.truncate(bytes);
                self.mirror.restore(&self.directories)?;
                is_seen &= self.shows_volume();
            }
            if let Failure::BitRot { seed } = failure
                && !self.failures.contains(&failure)
            {
                self.mirror.volume.lose_power(None);
                let flipped = self.mirror.volume.flip_stored_bits(seed);
                self.mirror.restore(&self.directories)?;
                is_seen &= self.shows_flips(&flipped);
            }
        }
        self.catch_up(now)?;
        Ok(is_seen.into())
    }
}
