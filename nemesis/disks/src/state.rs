//! What all mounts of a disk share with its owner: the volume, and how the disk fails.
#![expect(clippy::disallowed_methods, reason = "the times of files are those of the machine")]

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use nemesis_policy::disk::{Call, Failure, FileOp};
use nix::errno::Errno;

use crate::attributes::{Attributes, Owner};
use crate::file_event::FileEvents;
use crate::mount::Cache;
use crate::recording::{CallKind, Recorder, Subject};
use crate::volume::{DirEntry, FileId, NewFile, SyncScope, Volume};

/// The setuid and setgid bits.
const IDENTITY_BITS: u16 = 0o6000;

/// The setgid bit, which makes new files inherit the group of their directory.
const GROUP_BIT: u16 = 0o2000;

/// The extended attribute with the capabilities of a program.
const CAPABILITIES: &str = "security.capability";

/// The longest time that an operation blocks until the owner has handled its event.
const HELD_MAX: Duration = Duration::from_millis(200);

/// The state of a disk, and the syncs that wait for it.
#[derive(Debug)]
pub(crate) struct Shared {
    state: Mutex<State>,
    /// Wakes all threads that wait for a change.
    changed: Condvar,
}

/// The state of a disk.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) volume: Volume,
    pub(crate) failures: Vec<Failure>,
    /// Counts the power losses. Requests from before the last one are stale.
    pub(crate) boot: u64,
    /// Counts how often the pending fsyncs were aborted.
    releases: u64,
    /// Number of pending fsyncs.
    waiting: u32,
    /// Counts the syncs that have met a stall.
    pub(crate) stalls: u64,
    /// Counts the syncs of programs that were slowed down or stalled.
    pub(crate) delayed_syncs: u64,
    pub(crate) file_events: FileEvents,
    /// The entries of the directories that programs are reading.
    listings: BTreeMap<u64, Vec<(OsString, FileId)>>,
    last_listing: u64,
    pub(crate) clock: FileClock,
    /// The kernel's page cache, while the disk is mounted.
    pub(crate) cache: Option<Cache>,
    /// The files that were written through a shared mapping.
    pub(crate) mapped_files: BTreeSet<FileId>,
    /// The files that were written with `O_DSYNC`.
    pub(crate) dsync_files: BTreeSet<FileId>,
    /// The calls that wait for the owner or for a slow sync, or were aborted while they did.
    in_flight: BTreeMap<CallId, Call>,
    last_call: CallId,
    pub(crate) recorder: Option<Recorder>,
    /// Whether a program has looked up a name or listed a directory.
    pub(crate) was_used: bool,
}

/// Identifies a call in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallId(u64);

/// The source of the times of files.
pub(crate) struct FileClock(pub(crate) Box<dyn Fn() -> SystemTime + Send>);

impl fmt::Debug for FileClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FileClock")
    }
}

/// Whether a write clears the setuid and setgid bits and the capabilities of a file, as it does for unprivileged users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Privileges {
    Kept,
    Cleared,
}

impl State {
    /// Drops everything that may own a descriptor. The owner of a mount must call this: the thread that serves the mount can be the last
    /// to hold the state, and it has another descriptor table.
    pub(crate) fn close_descriptors(&mut self) {
        self.clock = FileClock(Box::new(SystemTime::now));
        self.recorder = None;
    }
}

impl Shared {
    pub(crate) fn new(volume: Volume) -> Arc<Self> {
        let state = State {
            volume,
            failures: Vec::new(),
            boot: 0,
            releases: 0,
            waiting: 0,
            stalls: 0,
            delayed_syncs: 0,
            file_events: FileEvents::default(),
            listings: BTreeMap::new(),
            last_listing: 0,
            clock: FileClock(Box::new(SystemTime::now)),
            cache: None,
            mapped_files: BTreeSet::new(),
            dsync_files: BTreeSet::new(),
            in_flight: BTreeMap::new(),
            last_call: CallId(0),
            recorder: None,
            was_used: false,
        };
        Arc::new(Self { state: Mutex::new(state), changed: Condvar::new() })
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        // Every method leaves the volume consistent, or does not change it.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends all use of the disk so far, and lets `act` change it.
    pub(crate) fn restart<T>(&self, act: impl FnOnce(&mut Volume) -> T) -> T {
        let mut state = self.lock();
        state.boot += 1;
        state.releases += 1;
        state.listings.clear();
        state.mapped_files.clear();
        state.dsync_files.clear();
        state.in_flight.clear();
        let result = act(&mut state.volume);
        drop(state);
        self.changed.notify_all();
        result
    }

    pub(crate) fn take_calls_in_flight(&self) -> Vec<Call> {
        std::mem::take(&mut self.lock().in_flight).into_values().collect()
    }

    /// Aborts all pending fsyncs.
    pub(crate) fn release(&self) {
        self.lock().releases += 1;
        self.changed.notify_all();
    }

    /// Waits for `delay`. Fails if the syncs were aborted meanwhile.
    pub(crate) fn wait(&self, delay: Duration) -> Result<(), Errno> {
        let mut state = self.lock();
        let releases = state.releases;
        state.waiting += 1;
        self.changed.notify_all();
        let waits = |state: &mut State| state.releases == releases;
        let (mut state, result) =
            self.changed.wait_timeout_while(state, delay, waits).unwrap_or_else(PoisonError::into_inner);
        state.waiting -= 1;
        if result.timed_out() { Ok(()) } else { Err(Errno::EIO) }
    }

    /// Waits while syncs are stalled. Fails if they were aborted meanwhile. The sync of a hidden file is only counted, because the owner
    /// that makes it is also the one to end the stall.
    pub(crate) fn await_stall_end(&self, scope: &SyncScope) -> Result<(), Errno> {
        let mut state = self.lock();
        let releases = state.releases;
        let is_hidden = state.is_hidden(scope);
        state.stalls += u64::from(state.is_stalled());
        let waits = |state: &mut State| state.is_stalled() && !is_hidden && state.releases == releases;
        let state = self.changed.wait_while(state, waits).unwrap_or_else(PoisonError::into_inner);
        if state.releases == releases { Ok(()) } else { Err(Errno::EIO) }
    }

    /// Replaces the failures, and returns the former ones.
    pub(crate) fn replace_failures(&self, failures: Vec<Failure>) -> Vec<Failure> {
        let former = std::mem::replace(&mut self.lock().failures, failures);
        self.changed.notify_all();
        former
    }
}

impl Shared {
    /// Unblocks the operations of all events up to this number.
    pub(crate) fn pass(&self, number: u64) {
        self.lock().file_events.pass(number);
        self.changed.notify_all();
    }

    /// Waits until the owner has handled an event, or for the time limit. Fails if the operation was aborted meanwhile.
    pub(crate) fn await_pass(&self, number: u64) -> Result<(), Errno> {
        let state = self.lock();
        let releases = state.releases;
        let waits = |state: &mut State| !state.file_events.has_passed(number) && state.releases == releases;
        let waited = self.changed.wait_timeout_while(state, HELD_MAX, waits);
        let state = waited.unwrap_or_else(PoisonError::into_inner).0;
        if state.releases == releases { Ok(()) } else { Err(Errno::EIO) }
    }

    /// Whether a sync waits, now or within `limit`.
    pub(crate) fn has_waiting(&self, limit: Duration) -> bool {
        let nobody = |state: &mut State| state.waiting == 0;
        let looked = self.changed.wait_timeout_while(self.lock(), limit, nobody);
        !looked.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }
}

impl State {
    pub(crate) fn now(&self) -> SystemTime {
        (self.clock.0)()
    }

    /// Reports this operation if the owner watches for it, and returns the number of the event.
    pub(crate) fn report_event(&mut self, op: FileOp, file: FileId) -> Option<u64> {
        let name = &self.volume.file(file).ok()?.name;
        self.file_events.add(op, &name.to_string_lossy())
    }

    /// Notes that a call has to wait. Calls on hidden files, which have no path, are not described.
    pub(crate) fn begin_call(
        &mut self,
        op: FileOp,
        path: Option<String>,
        range: Option<Range<u64>>,
    ) -> CallId {
        self.last_call.0 += 1;
        if let Some(path) = path {
            self.in_flight.insert(self.last_call, Call { op, path, range });
        }
        self.last_call
    }

    pub(crate) fn end_call(&mut self, call: CallId) {
        self.in_flight.remove(&call);
    }

    /// Whether an fsync request for this file might stand for less than all of its dirty pages.
    pub(crate) fn may_sync_a_range(&self, file: FileId) -> bool {
        (self.mapped_files.contains(&file) || self.dsync_files.contains(&file))
            && self.volume.contents(file).is_ok_and(|contents| contents.has_dirty_pages(&(0..u64::MAX)))
    }

    /// Whether it is the sync of a file that only the owner of the disk knows.
    pub(crate) fn is_hidden(&self, scope: &SyncScope) -> bool {
        matches!(scope, SyncScope::File(file, _) if self.volume.is_hidden(*file))
    }

    /// How much longer a sync takes now.
    pub(crate) fn sync_delay(&self) -> Duration {
        self.failures.iter().map(|failure| failure.delay()).max().unwrap_or_default()
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.failures.contains(&Failure::StalledSync)
    }

    /// A program's sync.
    pub(crate) fn sync(&mut self, scope: &SyncScope) -> Result<(), Errno> {
        self.record_sync(scope);
        self.volume.try_sync(scope, &self.failures)
    }

    pub(crate) fn find(&mut self, entry: DirEntry<'_>) -> Result<FileId, Errno> {
        self.was_used = true;
        self.volume.find(entry).inspect(|file| self.volume.hold(*file))
    }

    /// Creates a file, and counts the kernel's reference to it.
    pub(crate) fn make(
        &mut self,
        entry: DirEntry<'_>,
        new: NewFile,
        mode: u32,
        owner: Owner,
    ) -> Result<FileId, Errno> {
        self.check_room()?;
        let directory = self.volume.attributes(entry.directory)?;
        let inherited = if new == NewFile::Directory { directory.permissions & GROUP_BIT } else { 0 };
        let attributes =
            Attributes::new(permissions(mode) | inherited, owner.in_directory(directory), self.now());
        self.record(Subject::Entry(entry), CallKind::Create);
        let file = self.volume.make(entry, new, attributes)?;
        self.volume.hold(file);
        self.note_change(&[entry.directory], &[])?;
        Ok(file)
    }

    /// Lets `act` change these directory entries.
    pub(crate) fn change_entries(
        &mut self,
        indexes: &[DirEntry<'_>],
        act: impl FnOnce(&mut Volume) -> Result<(), Errno>,
    ) -> Result<(), Errno> {
        let files: Vec<FileId> = indexes.iter().flat_map(|entry| self.volume.find(*entry)).collect();
        act(self.writable()?)?;
        self.note_change(&indexes.iter().map(|entry| entry.directory).collect::<Vec<_>>(), &files)
    }

    /// Notes that the entries of `directories` have changed, and the names of `files`.
    pub(crate) fn note_change(&mut self, directories: &[FileId], files: &[FileId]) -> Result<(), Errno> {
        let now = self.now();
        for directory in directories {
            let times = self.volume.times(*directory)?;
            (times.written, times.changed) = (now, now);
        }
        for file in files {
            // Its last name may be gone, and the file with it.
            if let Ok(times) = self.volume.times(*file) {
                times.changed = now;
            }
        }
        Ok(())
    }

    /// The volume, if programs may change it.
    pub(crate) fn writable(&mut self) -> Result<&mut Volume, Errno> {
        if self.failures.contains(&Failure::ReadOnly) { Err(Errno::EROFS) } else { Ok(&mut self.volume) }
    }

    pub(crate) fn check_room(&mut self) -> Result<(), Errno> {
        self.writable()?;
        if self.failures.contains(&Failure::Full) { Err(Errno::ENOSPC) } else { Ok(()) }
    }

    /// How many of these bytes fit on the disk.
    pub(crate) fn room_for(&mut self, file: FileId, offset: u64, length: u64) -> Result<u64, Errno> {
        self.writable()?;
        if self.failures.contains(&Failure::Full) {
            self.volume.allocated_bytes(file, offset, length)
        } else {
            Ok(length)
        }
    }

    pub(crate) fn write(
        &mut self,
        file: FileId,
        offset: u64,
        bytes: &[u8],
        privileges: Privileges,
    ) -> Result<(), Errno> {
        let now = self.now();
        self.record(
            Subject::File(file),
            CallKind::Write { file, range: offset..offset + bytes.len() as u64 },
        );
        self.writable()?.write(file, offset, bytes, now)?;
        self.clear_privileges(file, privileges)
    }

    pub(crate) fn set_length(
        &mut self,
        file: FileId,
        length: u64,
        privileges: Privileges,
    ) -> Result<(), Errno> {
        let now = self.now();
        self.writable()?.set_length(file, length, now)?;
        self.clear_privileges(file, privileges)
    }

    /// `fallocate`.
    pub(crate) fn allocate(
        &mut self,
        file: FileId,
        offset: u64,
        length: u64,
        mode: i32,
    ) -> Result<(), Errno> {
        let now = self.now();
        self.record(Subject::File(file), CallKind::Allocate { range: offset..offset + length });
        let action = mode & !libc::FALLOC_FL_KEEP_SIZE;
        if action == libc::FALLOC_FL_PUNCH_HOLE {
            return self.writable()?.clear(file, offset, length, now);
        }
        if action != 0 && action != libc::FALLOC_FL_ZERO_RANGE {
            return Err(Errno::EOPNOTSUPP);
        }
        if self.room_for(file, offset, length)? < length {
            return Err(Errno::ENOSPC);
        }
        if action == libc::FALLOC_FL_ZERO_RANGE {
            self.volume.clear(file, offset, length, now)?;
        }
        self.volume.reserve(file, offset, length)?;
        let end = offset + length;
        if mode & libc::FALLOC_FL_KEEP_SIZE != 0 || end <= self.volume.length(file)? {
            return Ok(());
        }
        self.set_length(file, end, Privileges::Kept)
    }

    /// Clears the setuid and setgid bits and the capabilities of a file.
    pub(crate) fn clear_privileges(&mut self, file: FileId, privileges: Privileges) -> Result<(), Errno> {
        let Attributes { permissions, extended, .. } = self.volume.attributes(file)?;
        let has_privileges =
            permissions & IDENTITY_BITS != 0 || extended.contains_key(OsStr::new(CAPABILITIES));
        if privileges == Privileges::Cleared && has_privileges {
            let attributes = self.volume.attributes_to_change(file)?;
            attributes.permissions &= !IDENTITY_BITS;
            attributes.extended.remove(OsStr::new(CAPABILITIES));
        }
        Ok(())
    }

    pub(crate) fn read(&self, file: FileId, offset: u64, length: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = self.volume.read(file, offset, length)?;
        self.failures.iter().for_each(|failure| failure.corrupt(file.0, offset, &mut bytes));
        Ok(bytes)
    }

    /// Takes a snapshot of a directory's entries, and returns its handle.
    pub(crate) fn list(&mut self, directory: FileId) -> Result<u64, Errno> {
        self.was_used = true;
        let above = self.volume.file(directory)?.parent.unwrap_or(directory);
        let mut entries = vec![(".".into(), directory), ("..".into(), above)];
        entries.extend(self.volume.entries(directory)?);
        self.last_listing += 1;
        self.listings.insert(self.last_listing, entries);
        Ok(self.last_listing)
    }

    pub(crate) fn listing(&self, number: u64) -> &[(OsString, FileId)] {
        self.listings.get(&number).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn end_listing(&mut self, number: u64) {
        self.listings.remove(&number);
    }

    /// The numbers of free and total pages, for `statfs`.
    pub(crate) fn room(&self) -> (u64, u64) {
        let (free, total) = self.volume.room();
        (if self.failures.contains(&Failure::Full) { 0 } else { free }, total)
    }
}

pub(crate) fn permissions(mode: u32) -> u16 {
    u16::try_from(mode & 0o7777).expect("twelve bits fit")
}
