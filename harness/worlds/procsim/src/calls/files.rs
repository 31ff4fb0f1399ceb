//! Calls on open files. The kernel makes them on the host's tmpfs. If the host has a disk, that follows them, and may make them
//! slow or fail.

use std::ops::Range;
use std::time::Duration;

use disks::Sync;
use nemesis_policy::disk::{FileOp, SECTOR_BYTES};
use nix::errno::Errno;
use rustix::fs::{OFlags, fstat, tell};
use syscalls::Sysno;

use super::streams::total_length;
use super::{Handled, SUCCESS};
use crate::buffered::Operation;
use crate::descriptor::{Descriptor, Inode, Kind};
use crate::disk::{Change, Disk};
use crate::error::StepError;
use crate::hardware_rng::Code;
use crate::host::{Event, Outcome, Step, Wait};
use crate::outputs::{Effect, Output, digest};
use crate::procfs;
use crate::root_inodes::is_in_root;
use crate::tracee::Call;
use crate::vdso::PAGE_BYTES;

/// How long a sync takes on a healthy disk.
const SYNC_TIME: Duration = Duration::from_millis(1);

/// How often a stalled sync checks whether the stall has ended.
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long a call waits after [`Event::AboutTo`].
const ANNOUNCEMENT_TIME: Duration = Duration::from_micros(500);

/// What a program syncs.
#[derive(Debug)]
enum SyncTarget {
    File(Inode, Sync),
    /// A range of a file, through a shared mapping.
    Mapped(Inode, Range<u64>),
    Disk,
}

impl Step<'_> {
    pub(super) fn change_file(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(0))?;
        if let Some(disk) = self.disk_with(descriptor.inode) {
            disk.allow(Change::InPlace)?;
        }
        if !matches!(call.kind(), Some(Sysno::ftruncate | Sysno::fallocate)) {
            self.note_status_change(descriptor.inode);
            return Ok(Outcome::Pass);
        }
        if call.kind() == Some(Sysno::ftruncate) {
            return self.set_length(call, descriptor.inode);
        }
        let is_writable = descriptor.flags(self.host.flags_version)? & OFlags::ACCMODE != OFlags::RDONLY;
        let has_valid_range = 0 <= call.args[2] as i64 && 0 < call.args[3] as i64;
        if !is_writable || !has_valid_range || !matches!(descriptor.kind, Kind::File) {
            // The kernel refuses it.
            return Ok(Outcome::Pass);
        }
        self.note_modification(descriptor.inode);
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
        self.note_modification(inode);
        let now = self.host.now;
        if let Some(disk) = self.disk_with(inode) {
            disk.note_length(inode, now)?;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn read_file(&mut self, call: Call, descriptor: &Descriptor) -> Handled {
        if !self.host.disk.as_ref().is_some_and(|disk| disk.corrupts_reads() && disk.has(descriptor.inode)) {
            self.buffer_from_now(call.int(0), Operation::Read);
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
        let is_writable = descriptor.flags(self.host.flags_version)? & OFlags::ACCMODE != OFlags::RDONLY;
        if !is_writable || total_length(&self.buffers(call)?) == 0 {
            return Ok(Outcome::Pass);
        }
        self.note_modification(inode);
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
        if self.shared.outputs.is_some() {
            let digest = digest((end, self.bytes_written(call, length as usize)?));
            self.log_output(Effect::Write { file: name, digest });
        }
        Ok(Outcome::Return(result))
    }

    /// The first `length` bytes in the buffers of a write.
    fn bytes_written(&self, call: Call, length: usize) -> Result<Vec<u8>, StepError> {
        let mut bytes = Vec::with_capacity(length);
        for buffer in self.buffers(call)? {
            bytes.extend(self.thread.tracee.read(buffer.address, buffer.length.min(length - bytes.len()))?);
        }
        Ok(bytes)
    }

    fn log_output(&mut self, effect: Effect) {
        if let Some(outputs) = &mut self.shared.outputs {
            outputs.push(Output::new(self.host.now, self.host.id, effect));
        }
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
        if matches!(call.kind(), Some(Sysno::fsync | Sysno::fdatasync))
            && !matches!(self.descriptor(call.int(0))?.kind, Kind::File)
        {
            return Err(Errno::EINVAL.into());
        }
        let target = match call.kind() {
            Some(Sysno::fsync) => SyncTarget::File(self.descriptor(call.int(0))?.inode, Sync::Everything),
            Some(Sysno::fdatasync) => SyncTarget::File(self.descriptor(call.int(0))?.inode, Sync::Data),
            Some(Sysno::msync)
                if call.int(2) & libc::MS_SYNC == 0 || !call.args[0].is_multiple_of(PAGE_BYTES as u64) =>
            {
                return Ok(Outcome::Pass);
            }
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
            if self.thread.progress.deadline.is_none() {
                self.log_output(Effect::Sync { file: name });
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
                self.note_modification(inode);
                let Some(disk) = &mut self.host.disk else { return Ok(()) };
                disk.begin_sync(inode, now)?;
            }
            SyncTarget::Disk => {}
        }
        Ok(())
    }

    fn note_in_flight(&mut self, op: FileOp, inode: Inode, range: Option<Range<u64>>) {
        let path = self.disk_with(inode).and_then(|disk| disk.path_of(inode));
        self.thread.progress.on_disk = path.map(|path| nemesis_policy::disk::Call { op, path, range });
    }

    /// The filter traps only mappings of files that are shared or executable.
    pub(super) fn map_file(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(4))?;
        let inode = descriptor.inode;
        let is_shared = call.int(3) & libc::MAP_SHARED != 0;
        if is_shared {
            match self.disk_with(inode) {
                Some(disk) if call.int(2) & libc::PROT_WRITE != 0 => disk.note_mapping(inode),
                Some(_) => self.process().has_read_only_mapping = true,
                None => {}
            }
            return Ok(Outcome::Pass);
        }
        let address = self.execute(call)?;
        if 0 < address {
            self.process().code.note_mapping(&(address as u64..address as u64 + call.args[1]));
        }
        // All hosts share the result of a search, so it needs the real inode.
        let inode = if is_in_root(inode.device) { Inode::of(&fstat(&descriptor.file)?) } else { inode };
        let code = Code { inode, offset: call.args[5], length: call.args[1] };
        self.shared.hardware_rng.patch(&self.thread.tracee, address as u64, code)?;
        Ok(Outcome::Return(address))
    }

    /// The filter traps `mprotect` only if it allows writes.
    pub(super) fn make_writable(&mut self, call: Call) -> Handled {
        if self.process().has_read_only_mapping {
            let end = call.args[0].saturating_add(call.args[1]);
            for mapping in procfs::mappings(self.thread.tracee.tid())? {
                let overlaps = mapping.addresses.start < end && call.args[0] < mapping.addresses.end;
                if let (Some(inode), Some(disk)) = (mapping.inode, &mut self.host.disk)
                    && overlaps
                    && mapping.permissions.ends_with('s')
                {
                    disk.note_mapping(inode);
                }
            }
        }
        Ok(Outcome::Pass)
    }

    /// Raises [`Event::AboutTo`] if it is wanted, once for each call. The call then waits.
    pub(super) fn announce(&mut self, operation: FileOp, name: &str) -> Option<Outcome> {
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
        let is_stalled = self.host.disk.as_ref().is_some_and(Disk::is_stalled);
        if let Some(disk) = &mut self.host.disk {
            disk.delayed_syncs += u64::from(is_stalled || !delay.is_zero());
        }
        if is_stalled {
            return Ok(Some(Outcome::Wait(Wait::until(self.host.now + STALL_POLL_INTERVAL))));
        }
        Ok((self.host.now < deadline).then(|| Outcome::Wait(Wait::until(deadline))))
    }

    /// The disk, if the file is on it.
    pub(super) fn disk_with(&mut self, inode: Inode) -> Option<&mut Disk> {
        self.host.disk.as_mut().filter(|disk| disk.has(inode))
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
pub(crate) fn explicit_offset(call: Call) -> Option<u64> {
    use Sysno::{pread64, preadv, preadv2, pwrite64, pwritev, pwritev2};
    let has_offset = matches!(call.kind(), Some(pread64 | preadv | preadv2 | pwrite64 | pwritev | pwritev2));
    (has_offset && call.args[3] != u64::MAX).then_some(call.args[3])
}
