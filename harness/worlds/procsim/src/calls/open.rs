//! `open`. The kernel resolves the path, and the simulation then looks at the file that it has found. So no spelling of a path leads to
//! the machine's `/proc`, or to one of its FIFOs.

use std::fs::File;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use rustix::event::PollFlags;
use rustix::fs::{FileType, OFlags, fcntl_getfl, fcntl_setfl, fstat, fstatfs};
use syscalls::Sysno;

use super::Handled;
use super::directories::{Name, Symlinks};
use super::locks::RETRY_INTERVAL;
use super::synthetic::Contents;
use crate::buffered::Operation;
use crate::descriptor::{Inode, Kind};
use crate::devices::Inodes;
use crate::disk::{Change, Disk};
use crate::error::StepError;
use crate::host::{Outcome, Step, Wait};
use crate::root_inodes::LAYER_DEVICE;
use crate::software::Software;
use crate::tracee::Call;

/// Their files show the state of the machine.
const KERNEL_FILE_SYSTEMS: [libc::c_long; 4] =
    [libc::PROC_SUPER_MAGIC, libc::SYSFS_MAGIC, libc::CGROUP_SUPER_MAGIC, libc::CGROUP2_SUPER_MAGIC];

impl Step<'_> {
    pub(super) fn open(&mut self, call: Call) -> Handled {
        let call = as_openat(call);
        let name = Name { directory: call.int(0), path: call.args[1] };
        let path = self.absolute_path(name)?;
        self.note_path(&path)?;
        if let Some(outcome) = self.open_if_synthetic(call, &path) {
            return outcome;
        }
        if self.would_wait_for_fifo(call, name)? {
            return self.open_fifo(call);
        }
        let number = self.open_on_disk(call, &path)? as i32;
        if number < 0 {
            return Ok(Outcome::Return(number.into()));
        }
        let descriptor = self.descriptor(number)?;
        self.host.note_inode(descriptor.inode);
        let device = self.host.devices.find(descriptor.inode.device).map(|(_, inodes)| inodes);
        let is_of_kernel = match device {
            Some(inodes) => inodes == Inodes::Hidden,
            // File systems without a disk have the major number 0.
            None => {
                libc::major(descriptor.inode.device) == 0
                    && fstatfs(&descriptor.file)
                        .is_ok_and(|found| KERNEL_FILE_SYSTEMS.contains(&found.f_type))
            }
        };
        if is_of_kernel {
            let path = self.path_of_descriptor(number)?;
            return match self.contents_of(&String::from_utf8_lossy(&path))? {
                Contents::Real => Ok(Outcome::Return(number.into())),
                Contents::Missing => self.close_again(number).and(Err(Errno::ENOENT.into())),
                Contents::Synthetic(bytes) => {
                    self.close_again(number).and_then(|()| self.open_synthetic(call, &bytes))
                }
            };
        }
        if device.is_none() && matches!(descriptor.kind, Kind::Pipe) {
            return self.close_again(number).and(Err(Errno::EACCES.into()));
        }
        if matches!(descriptor.kind, Kind::File) {
            self.buffer_file(number, descriptor.inode);
        }
        let flags = call.int(2);
        let identity = self.host.identity(descriptor.inode);
        let is_unknown = self.file_times(identity).get(identity).is_none();
        if flags & libc::O_CREAT != 0 && is_unknown && fstat(&descriptor.file)?.st_size == 0 {
            self.note_creation(descriptor.inode);
            self.note_change_of_parent(name)?;
        } else if flags & libc::O_TRUNC != 0 {
            self.note_modification(descriptor.inode);
        }
        Ok(Outcome::Return(number.into()))
    }

    /// A trampoline has opened the file whose path is at the beginning of `argument`, or has found that there is none.
    pub(crate) fn note_buffered_open(&mut self, argument: &[u8], result: i64) -> Result<(), StepError> {
        if let Ok(number @ 0..) = i32::try_from(result) {
            self.buffer_from_now(number, Operation::Read);
            self.buffer_from_now(number, Operation::Close);
        }
        self.note_path(argument.split(|byte| *byte == 0).next().unwrap_or_default())
    }

    pub(super) fn note_path(&mut self, path: &[u8]) -> Result<(), StepError> {
        if !self.is_in_root() {
            self.shared.inputs.add(path);
        }
        Ok(self.shared.trace.annotate(|| path.escape_ascii().to_string())?)
    }

    /// Lets calls on a file that was just opened go without a stop, if the simulation has nothing to add to them.
    fn buffer_file(&mut self, number: i32, inode: Inode) {
        let is_of_machine = self.host.devices.find(inode.device).is_none();
        let is_corrupted = self.host.disk.as_ref().is_some_and(Disk::corrupts_reads);
        if is_of_machine || inode.device == LAYER_DEVICE || !is_corrupted {
            self.buffer_from_now(number, Operation::Read);
        }
        self.buffer_from_now(number, Operation::Close);
        // The other hosts must run alike on machines whose files are on other devices.
        if is_of_machine && self.host.software == Software::Machine {
            self.host.machine_devices.add(inode.device);
        }
    }

    /// Some synthetic files do not exist on every machine.
    fn open_if_synthetic(&mut self, call: Call, path: &[u8]) -> Option<Handled> {
        if !path.starts_with(b"/proc/") && !path.starts_with(b"/sys/") {
            return None;
        }
        match self.contents_of(&String::from_utf8_lossy(path)) {
            Ok(Contents::Real) => None,
            Ok(Contents::Missing) => Some(Err(Errno::ENOENT.into())),
            Ok(Contents::Synthetic(bytes)) => Some(self.open_synthetic(call, &bytes)),
            Err(error) => Some(Err(error.into())),
        }
    }

    /// Gives the thread a file in memory with these contents.
    fn open_synthetic(&mut self, call: Call, bytes: &[u8]) -> Handled {
        let flags = if call.int(2) & libc::O_CLOEXEC == 0 { 0 } else { libc::MFD_CLOEXEC };
        let number = self.execute(Call::new(Sysno::memfd_create, &[call.args[1], flags.into()]))?;
        File::from(self.copy_descriptor(number as i32)?).write_all_at(bytes, 0)?;
        self.buffer_from_now(number as i32, Operation::Read);
        self.buffer_from_now(number as i32, Operation::Close);
        Ok(Outcome::Return(number))
    }

    /// Makes the call, unless a failure of the disk forbids it.
    fn open_on_disk(&mut self, call: Call, path: &[u8]) -> Result<i64, StepError> {
        let flags = call.int(2);
        let is_change =
            flags & (libc::O_CREAT | libc::O_TRUNC) != 0 || flags & libc::O_ACCMODE != libc::O_RDONLY;
        if is_change && let Some(disk) = self.disk_of(path)? {
            disk.allow(Change::InPlace)?;
            if flags & libc::O_CREAT != 0 && flags & libc::O_EXCL == 0 && disk.is_full() {
                return match self.execute(call.with(2, (flags & !libc::O_CREAT) as u64)) {
                    Err(StepError::Errno(Errno::ENOENT)) => Err(Errno::ENOSPC.into()),
                    result => result,
                };
            }
            disk.allow(if flags & libc::O_CREAT == 0 { Change::InPlace } else { Change::Growing })?;
        }
        self.execute(call)
    }

    fn would_wait_for_fifo(&mut self, call: Call, name: Name) -> Result<bool, StepError> {
        let flags = call.int(2);
        let never_waits = flags & (libc::O_NONBLOCK | libc::O_PATH | libc::O_EXCL | libc::O_DIRECTORY) != 0
            || flags & libc::O_ACCMODE == libc::O_RDWR;
        if !self.host.has_fifos || never_waits {
            return Ok(false);
        }
        let found = self.look_up(name, Symlinks::Follow)?;
        let is_fifo = |stat: rustix::fs::Stat| {
            FileType::from_raw_mode(stat.st_mode) == FileType::Fifo
                && self.host.devices.is_storage(stat.st_dev)
        };
        Ok(self.thread.progress.fifo.is_some() || found.is_some_and(is_fifo))
    }

    /// Opens it without blocking, and waits until the other end is open too.
    fn open_fifo(&mut self, call: Call) -> Handled {
        let later = Wait::until(self.host.now + RETRY_INTERVAL);
        let number = match self.thread.progress.fifo {
            Some(number) => number,
            None => match self.execute(call.with(2, call.args[2] | libc::O_NONBLOCK as u64)) {
                // It has no reader.
                Err(StepError::Errno(Errno::ENXIO)) => return self.wait_for_restart(later),
                number => number? as i32,
            },
        };
        let descriptor = self.descriptor(number)?;
        // Without a writer, a read finds the end of the file.
        let has_had_writer = call.int(2) & libc::O_ACCMODE == libc::O_WRONLY
            || descriptor.is_ready(PollFlags::IN)?
            || rustix::io::read(&descriptor.file, &mut [0]) == Err(rustix::io::Errno::AGAIN);
        if has_had_writer {
            fcntl_setfl(&descriptor.file, fcntl_getfl(&descriptor.file)? - OFlags::NONBLOCK)?;
            return Ok(Outcome::Return(number.into()));
        }
        if self.is_interrupted(None)? {
            self.close_again(number)?;
            return self.wait_for_restart(later);
        }
        self.thread.progress.fifo = Some(number);
        Ok(Outcome::Wait(later))
    }

    fn close_again(&mut self, number: i32) -> Result<(), StepError> {
        self.process().descriptors.remove(&number);
        self.execute(Call::new(Sysno::close, &[number as u64])).map(drop)
    }
}

fn as_openat(call: Call) -> Call {
    let (flags, mode) = match call.kind() {
        Some(Sysno::openat) => return call,
        Some(Sysno::open) => (call.args[1], call.args[2]),
        _ => ((libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC) as u64, call.args[1]),
    };
    Call::new(Sysno::openat, &[libc::AT_FDCWD as u64, call.args[0], flags, mode])
}
