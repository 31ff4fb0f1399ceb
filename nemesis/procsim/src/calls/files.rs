//! Calls on files and directories. The kernel makes them on the host's tmpfs. If the host has a disk, that follows them, and may make them
//! slow or fail.

use std::fs::File;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use disks::{FileOp, SECTOR_BYTES, Sync};
use nix::errno::Errno;
use rustix::fs::{OFlags, fstat, tell};
use syscalls::Sysno;

use super::synthetic::Contents;
use super::{Handled, SUCCESS};
use crate::descriptor::{Descriptor, Inode};
use crate::disk::{Change, Disk};
use crate::error::StepError;
use crate::hardware_rng::Code;
use crate::host::{Event, Outcome, Step, Wait};
use crate::tracee::Call;

/// How long a sync takes on a healthy disk.
const SYNC_TIME: Duration = Duration::from_millis(1);

/// How long a call waits after [`Event::AboutTo`].
const ANNOUNCEMENT_TIME: Duration = Duration::from_micros(500);

/// Paths that are not on a host's disk.
const NOT_ON_DISK: [&[u8]; 4] = [b"/dev/", b"/proc/", b"/tmp/", b"/var/tmp/"];

/// What a program syncs.
#[derive(Debug)]
enum SyncTarget {
    File(Inode, Sync),
    /// A range of a file, through a shared mapping.
    Mapped(Inode, Range<u64>),
    Disk,
}

impl Step<'_> {
    pub(super) fn open(&mut self, call: Call) -> Handled {
        let call = match call.kind() {
            Some(Sysno::openat) => call,
            Some(Sysno::open) => {
                Call::new(Sysno::openat, &[libc::AT_FDCWD as u64, call.args[0], call.args[1], call.args[2]])
            }
            _ => {
                let flags = libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC;
                Call::new(Sysno::openat, &[libc::AT_FDCWD as u64, call.args[0], flags as u64, call.args[1]])
            }
        };
        let flags = call.int(2);
        let path = self.absolute_path(call.int(0), call.args[1])?;
        self.note_path(&path)?;
        if path.starts_with(b"/proc/") || path.starts_with(b"/sys/") {
            match self.contents_of(&String::from_utf8_lossy(&path))? {
                Contents::Real => {}
                Contents::Missing => return Err(Errno::ENOENT.into()),
                Contents::Synthetic(bytes) => return self.open_synthetic(call, &bytes),
            }
        }
        let is_change =
            flags & (libc::O_CREAT | libc::O_TRUNC) != 0 || flags & libc::O_ACCMODE != libc::O_RDONLY;
        if is_change && let Some(disk) = self.disk_of(&path) {
            disk.allow(Change::InPlace)?;
            if flags & libc::O_CREAT != 0 && flags & libc::O_EXCL == 0 && disk.is_full() {
                return match self.execute(call.with(2, (flags & !libc::O_CREAT) as u64)) {
                    Err(StepError::Errno(Errno::ENOENT)) => Err(Errno::ENOSPC.into()),
                    result => result.map(Outcome::Return),
                };
            }
            disk.allow(if flags & libc::O_CREAT == 0 { Change::InPlace } else { Change::Growing })?;
        }
        Ok(Outcome::Pass)
    }

    pub(super) fn note_path(&mut self, path: &[u8]) -> Result<(), StepError> {
        self.shared.inputs.add(path);
        Ok(self.shared.trace.annotate(|| path.escape_ascii().to_string())?)
    }

    pub(super) fn change_directory(&mut self, call: Call) -> Handled {
        use Sysno::{
            fchmodat, link, linkat, mkdir, mkdirat, mknod, mknodat, rename, renameat, renameat2, symlink,
            symlinkat, unlinkat,
        };
        if self.host.disk.is_none() {
            return Ok(Outcome::Pass);
        }
        let (directory, path) = match call.kind() {
            Some(link | rename | symlink) => (libc::AT_FDCWD, call.args[1]),
            Some(linkat | renameat | renameat2) => (call.int(2), call.args[3]),
            Some(symlinkat) => (call.int(1), call.args[2]),
            Some(fchmodat | mkdirat | mknodat | unlinkat) => (call.int(0), call.args[1]),
            _ => (libc::AT_FDCWD, call.args[0]),
        };
        let path = self.absolute_path(directory, path)?;
        let Some(disk) = self.disk_of(&path) else { return Ok(Outcome::Pass) };
        let is_growing = matches!(call.kind(), Some(mkdir | mkdirat | mknod | mknodat | symlink | symlinkat));
        disk.allow(if is_growing { Change::Growing } else { Change::InPlace })?;
        if matches!(call.kind(), Some(rename | renameat | renameat2)) {
            let name = String::from_utf8_lossy(path.rsplit(|byte| *byte == b'/').next().unwrap_or_default());
            if let Some(wait) = self.announce(FileOp::Rename, &name) {
                self.thread.progress.on_disk =
                    Some(disks::Call { op: FileOp::Rename, path: name.into_owned(), range: None });
                return Ok(wait);
            }
            self.thread.progress.on_disk = None;
        }
        Ok(Outcome::Pass)
    }

    pub(super) fn change_file(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(0))?;
        if let Some(disk) = self.disk_with(descriptor.inode) {
            disk.allow(Change::InPlace)?;
        }
        if call.kind() == Some(Sysno::ftruncate) && self.disk_with(descriptor.inode).is_some() {
            return self.set_length(call, descriptor.inode);
        }
        if call.kind() != Some(Sysno::fallocate) {
            return Ok(Outcome::Pass);
        }
        let end = call.args[2].saturating_add(call.args[3]);
        let allocates = call.int(1) & libc::FALLOC_FL_PUNCH_HOLE == 0;
        if allocates && let Some(disk) = self.disk_with(descriptor.inode) {
            if disk.room_for(descriptor.inode, call.args[2]..end)? < end - call.args[2] {
                return Err(Errno::ENOSPC.into());
            }
            disk.reserve(descriptor.inode, call.args[2]..end)?;
        }
        match call.int(1) {
            // A tmpfs would take memory for the whole range, which is often a log of 64 MiB that stays nearly empty.
            0 if (fstat(&descriptor.file)?.st_size as u64) < end => {
                self.set_length(Call::new(Sysno::ftruncate, &[call.args[0], end]), descriptor.inode)
            }
            0 | libc::FALLOC_FL_KEEP_SIZE => SUCCESS,
            _ => {
                let result = self.execute(call)?;
                let now = self.host.now;
                if let Some(disk) = self.disk_with(descriptor.inode) {
                    disk.note_hole(descriptor.inode, call.args[2]..end, now)?;
                }
                Ok(Outcome::Return(result))
            }
        }
    }

    fn set_length(&mut self, ftruncate: Call, inode: Inode) -> Handled {
        let result = self.execute(ftruncate)?;
        let now = self.host.now;
        if let Some(disk) = self.disk_with(inode) {
            disk.note_length(inode, now)?;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn read_file(&mut self, call: Call, descriptor: &Descriptor) -> Handled {
        if !self.host.disk.as_ref().is_some_and(|disk| disk.corrupts_reads() && disk.has(descriptor.inode)) {
            return Ok(Outcome::Pass);
        }
        let result = self.execute(call)?;
        let mut left = result.max(0) as usize;
        let mut offset = end_of_transfer(call, descriptor, left as u64)? - left as u64;
        for buffer in self.buffers(call)? {
            let mut bytes = self.thread.tracee.read(buffer.address, buffer.length.min(left))?;
            self.host.disk.as_ref().expect("it was checked above").corrupt(
                descriptor.inode,
                offset,
                &mut bytes,
            );
            self.thread.tracee.write(buffer.address, &bytes)?;
            left -= bytes.len();
            offset += bytes.len() as u64;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn write_file(&mut self, call: Call, descriptor: &Descriptor) -> Handled {
        let inode = descriptor.inode;
        let Some(disk) = self.disk_with(inode) else { return Ok(Outcome::Pass) };
        disk.allow(Change::InPlace)?;
        let is_full = disk.is_full();
        let name = disk.name_of(inode);
        if let Some(wait) = self.announce(FileOp::Write, &name) {
            let range = self.range_of_write(call, descriptor)?;
            self.note_in_flight(FileOp::Write, inode, Some(range));
            return Ok(wait);
        }
        let flags = descriptor.flags(self.host.flags_version)?;
        let call_flags = if call.kind() == Some(Sysno::pwritev2) { call.int(5) } else { 0 };
        let call = if is_full || flags.contains(OFlags::DIRECT) {
            self.limit_write(call, descriptor)?
        } else {
            call
        };
        let is_synchronous =
            flags.bits() as i32 & libc::O_DSYNC != 0 || call_flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
        if is_synchronous && let Some(wait) = self.wait_for_sync()? {
            let range = self.range_of_write(call, descriptor)?;
            self.note_in_flight(FileOp::Write, inode, Some(range));
            return Ok(wait);
        }
        self.thread.progress.on_disk = None;
        let result = self.execute(call)?;
        let length = result.max(0) as u64;
        let end = if flags.contains(OFlags::APPEND) {
            fstat(&descriptor.file)?.st_size as u64
        } else {
            end_of_transfer(call, descriptor, length)?
        };
        let now = self.host.now;
        let disk = self.disk_with(inode).expect("it was found above");
        disk.note_write(inode, end - length..end, now)?;
        if is_synchronous {
            disk.sync_range(inode, end - length..end)?;
        }
        Ok(Outcome::Return(result))
    }

    /// The bytes of the file that a write is about to change.
    fn range_of_write(&self, call: Call, descriptor: &Descriptor) -> Result<Range<u64>, StepError> {
        let start = if descriptor.flags(self.host.flags_version)?.contains(OFlags::APPEND) {
            fstat(&descriptor.file)?.st_size as u64
        } else {
            end_of_transfer(call, descriptor, 0)?
        };
        let end =
            self.buffers(call)?.iter().map(|buffer| buffer.length as u64).fold(start, u64::saturating_add);
        Ok(start..end)
    }

    /// Refuses a direct write that is not aligned, and shortens one that does not fit on the disk.
    fn limit_write(&mut self, call: Call, descriptor: &Descriptor) -> Result<Call, StepError> {
        let range = self.range_of_write(call, descriptor)?;
        let is_direct = descriptor.flags(self.host.flags_version)?.contains(OFlags::DIRECT);
        if is_direct && !(range.start | range.end).is_multiple_of(SECTOR_BYTES as u64) {
            return Err(Errno::EINVAL.into());
        }
        let Some(disk) = self.disk_with(descriptor.inode) else { return Ok(call) };
        let room = disk.room_for(descriptor.inode, range.clone())?;
        if room == range.end - range.start {
            return Ok(call);
        }
        if room == 0 {
            return Err(Errno::ENOSPC.into());
        }
        let first = self.buffers(call)?.into_iter().find(|buffer| 0 < buffer.length).ok_or(Errno::EFAULT)?;
        let length = room.min(first.length as u64);
        Ok(match explicit_offset(call) {
            Some(offset) => Call::new(Sysno::pwrite64, &[call.args[0], first.address, length, offset]),
            None => Call::new(Sysno::write, &[call.args[0], first.address, length]),
        })
    }

    pub(super) fn sync(&mut self, call: Call) -> Handled {
        let target = match call.kind() {
            Some(Sysno::fsync) => SyncTarget::File(self.descriptor(call.int(0))?.inode, Sync::Everything),
            Some(Sysno::fdatasync) => SyncTarget::File(self.descriptor(call.int(0))?.inode, Sync::Data),
            Some(Sysno::msync) if call.int(2) & libc::MS_SYNC == 0 => return Ok(Outcome::Pass),
            Some(Sysno::msync) => match self.shared_file_at(call.args[0])? {
                Some((inode, offset)) => {
                    SyncTarget::Mapped(inode, offset..offset.saturating_add(call.args[1]))
                }
                None => return Ok(Outcome::Pass),
            },
            _ => SyncTarget::Disk,
        };
        if let SyncTarget::File(inode, _) | SyncTarget::Mapped(inode, _) = target
            && let Some(name) = self.disk_with(inode).map(|disk| disk.name_of(inode))
        {
            self.note_in_flight(FileOp::Sync, inode, None);
            if let Some(wait) = self.announce(FileOp::Sync, &name) {
                return Ok(wait);
            }
        }
        if self.thread.progress.deadline.is_none() {
            self.begin_sync(call, &target)?;
        }
        if let Some(wait) = self.wait_for_sync()? {
            return Ok(wait);
        }
        self.thread.progress.on_disk = None;
        let now = self.host.now;
        let Some(disk) = &mut self.host.disk else { return SUCCESS };
        match target {
            SyncTarget::File(inode, extent) => {
                disk.sync(inode, extent, self.thread.progress.open_sync.as_ref())?
            }
            SyncTarget::Mapped(inode, range) => disk.sync_range(inode, range)?,
            SyncTarget::Disk => match disk.sync_as_program(now) {
                // `sync` reports no errors.
                Err(StepError::Errno(_)) if call.kind() == Some(Sysno::sync) => {}
                result => result?,
            },
        }
        SUCCESS
    }

    fn begin_sync(&mut self, call: Call, target: &SyncTarget) -> Result<(), StepError> {
        let now = self.host.now;
        match *target {
            SyncTarget::File(inode, _) => {
                let descriptor = self.descriptor(call.int(0))?;
                let is_nameless = descriptor.flags(self.host.flags_version)?.contains(OFlags::TMPFILE);
                let Some(disk) = &mut self.host.disk else { return Ok(()) };
                if is_nameless {
                    disk.add_nameless(&descriptor.file, now)?;
                }
                self.thread.progress.open_sync = disk.begin_sync(inode, now)?;
            }
            SyncTarget::Mapped(inode, _) => {
                let Some(disk) = &mut self.host.disk else { return Ok(()) };
                // `mprotect` is not trapped, and may have made the mapping writable.
                disk.note_mapping(inode);
                disk.begin_sync(inode, now)?;
            }
            SyncTarget::Disk => {}
        }
        Ok(())
    }

    fn note_in_flight(&mut self, op: FileOp, inode: Inode, range: Option<Range<u64>>) {
        let path = self.disk_with(inode).and_then(|disk| disk.path_of(inode));
        self.thread.progress.on_disk = path.map(|path| disks::Call { op, path, range });
    }

    /// The filter traps only mappings of files that are shared or executable.
    pub(super) fn map_file(&mut self, call: Call) -> Handled {
        let inode = self.descriptor(call.int(4))?.inode;
        let is_shared = call.int(3) & libc::MAP_SHARED != 0;
        if is_shared {
            if call.int(2) != libc::PROT_READ
                && let Some(disk) = self.disk_with(inode)
            {
                disk.note_mapping(inode);
            }
            return Ok(Outcome::Pass);
        }
        let address = self.execute(call)?;
        let code = Code { inode, offset: call.args[5], length: call.args[1] };
        self.shared.hardware_rng.patch(&self.thread.tracee, address as u64, code)?;
        Ok(Outcome::Return(address))
    }

    /// Gives the thread a file in memory with these contents.
    fn open_synthetic(&mut self, call: Call, bytes: &[u8]) -> Handled {
        let flags = if call.int(2) & libc::O_CLOEXEC == 0 { 0 } else { libc::MFD_CLOEXEC };
        let number = self.execute(Call::new(Sysno::memfd_create, &[call.args[1], flags.into()]))?;
        File::from(self.copy_descriptor(number as i32)?).write_all_at(bytes, 0)?;
        Ok(Outcome::Return(number))
    }

    /// The path at `address`, relative to `directory`. It stays relative if that is the working directory.
    fn absolute_path(&mut self, directory: i32, address: u64) -> Result<Vec<u8>, StepError> {
        let path = self.thread.tracee.read_path(address)?;
        if path.starts_with(b"/") || directory == libc::AT_FDCWD {
            return Ok(path);
        }
        let directory = self.descriptor(directory)?;
        let directory = std::fs::read_link(format!("/proc/self/fd/{}", directory.file.as_raw_fd()))?;
        Ok([directory.as_os_str().as_bytes(), b"/", &path].concat())
    }

    /// Raises [`Event::AboutTo`] if it is wanted, once for each call. The call then waits.
    fn announce(&mut self, operation: FileOp, name: &str) -> Option<Outcome> {
        let is_wanted =
            self.shared.file_filter.as_ref().is_some_and(|filter| filter.selects(operation, name));
        let progress = &mut self.thread.progress;
        if !is_wanted || progress.is_announced || progress.deadline.is_some() {
            return None;
        }
        progress.is_announced = true;
        self.shared.events.push(Event::AboutTo { host: self.host.id, operation, name: name.to_owned() });
        Some(Outcome::Wait(Wait::until(self.host.now + ANNOUNCEMENT_TIME)))
    }

    /// A sync takes time, so the power can fail in the middle of it. Signals do not interrupt it.
    fn wait_for_sync(&mut self) -> Result<Option<Outcome>, StepError> {
        let delay = self.host.disk.as_ref().map_or(Duration::ZERO, Disk::sync_delay);
        let deadline = self.deadline(|step| Ok(step.host.now + SYNC_TIME + delay))?;
        Ok((self.host.now < deadline).then(|| Outcome::Wait(Wait::until(deadline))))
    }

    /// The disk, if the file is on it.
    fn disk_with(&mut self, inode: Inode) -> Option<&mut Disk> {
        self.host.disk.as_mut().filter(|disk| disk.has(inode))
    }

    /// The disk, if the path may be on it.
    fn disk_of(&mut self, path: &[u8]) -> Option<&mut Disk> {
        let disk = self.host.disk.as_mut()?;
        disk.note_activity();
        (!NOT_ON_DISK.iter().any(|prefix| path.starts_with(prefix))).then_some(disk)
    }
}

/// The offset in the file after a read or a write of `length` bytes.
fn end_of_transfer(call: Call, descriptor: &Descriptor, length: u64) -> Result<u64, StepError> {
    match explicit_offset(call) {
        Some(offset) => Ok(offset + length),
        None => Ok(tell(&descriptor.file)?),
    }
}

/// The offset of a read or a write that does not use the position of its descriptor.
fn explicit_offset(call: Call) -> Option<u64> {
    use Sysno::{pread64, preadv, preadv2, pwrite64, pwritev, pwritev2};
    let has_offset = matches!(call.kind(), Some(pread64 | preadv | preadv2 | pwrite64 | pwritev | pwritev2));
    (has_offset && call.args[3] != u64::MAX).then_some(call.args[3])
}
