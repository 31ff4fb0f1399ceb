//! The metadata of files. What differs between runs is replaced: real times, and numbers that count the whole machine.

use std::mem::offset_of;

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::directories::{Name, Symlinks};
use crate::clock::{ClockKind, UNIX_TIME_AT_START};
use crate::descriptor::Inode;
use crate::devices::Inodes;
use crate::error::StepError;
use crate::file_times::{FileTimes, Times, Timestamp};
use crate::host::{Outcome, Step};
use crate::root_inodes::{LAYER_DEVICE, SHARED_DEVICE, is_in_root};
use crate::tracee::Call;

/// The offsets in a `stat` or a `statx`.
struct Layout {
    bytes: usize,
    inode: usize,
    accessed: usize,
    modified: usize,
    changed: usize,
    created: Option<usize>,
    /// The group follows it.
    user: usize,
    mode: usize,
    links: usize,
    size: usize,
    blocks: usize,
    block_size: usize,
}

const STAT: Layout = Layout {
    bytes: size_of::<libc::stat>(),
    inode: 8,
    accessed: 72,
    modified: 88,
    changed: 104,
    created: None,
    user: 28,
    mode: 24,
    links: 16,
    size: 48,
    blocks: 64,
    block_size: 56,
};
const STATX: Layout = Layout {
    bytes: 152,
    inode: 32,
    accessed: 64,
    modified: 112,
    changed: 96,
    created: Some(80),
    user: 20,
    mode: 28,
    links: 16,
    size: 40,
    blocks: 48,
    block_size: 4,
};
const STATX_MASK: usize = 0;
const STATX_ATTRIBUTES: [usize; 2] = [8, 56];
const STATX_DEVICE: usize = 136;
const STATX_MOUNT: usize = 144;

/// The size of a block, and of every directory, in an image.
const BLOCK_BYTES: u32 = 4096;

impl Layout {
    /// Replaces what differs between the file systems in which an image can be unpacked.
    fn hide_file_system(&self, bytes: &mut [u8]) {
        let mode = u32::from(u16::from_ne_bytes([bytes[self.mode], bytes[self.mode + 1]]));
        let mut size =
            u64::from_ne_bytes(*bytes[self.size..].first_chunk().expect("it is within the structure"));
        let mut put = |offset: usize, value: &[u8]| bytes[offset..][..value.len()].copy_from_slice(value);
        if mode & libc::S_IFMT == libc::S_IFDIR {
            size = BLOCK_BYTES.into();
            put(self.size, &size.to_ne_bytes());
            put(self.links, &1_u32.to_ne_bytes());
        }
        put(self.blocks, &(size.next_multiple_of(BLOCK_BYTES.into()) / 512).to_ne_bytes());
        put(self.block_size, &BLOCK_BYTES.to_ne_bytes());
        if self.created.is_some() {
            put(STATX_MASK, &(libc::STATX_BASIC_STATS | libc::STATX_BTIME).to_ne_bytes());
            STATX_ATTRIBUTES.into_iter().for_each(|offset| put(offset, &[0; 8]));
        }
    }
}

impl Step<'_> {
    pub(super) fn stat(&mut self, call: Call) -> Handled {
        let (address, layout) = match call.kind() {
            Some(Sysno::statx) => (call.args[4], STATX),
            Some(Sysno::newfstatat) => (call.args[2], STAT),
            _ => (call.args[1], STAT),
        };
        let is_statx = call.kind() == Some(Sysno::statx);
        let result = self.execute(call)?;
        let mut bytes = self.thread.tracee.read(address, layout.bytes)?;
        let word = |offset: usize| {
            u64::from_ne_bytes(*bytes[offset..].first_chunk().expect("it is within the structure"))
        };
        let device = if is_statx {
            libc::makedev(word(STATX_DEVICE) as u32, (word(STATX_DEVICE) >> 32) as u32)
        } else {
            word(0)
        };
        let mut inode = Inode { device, number: word(layout.inode) };
        if self.is_in_root() && self.host.devices.find(device).is_none() {
            inode = self.inode_in_root(call)?;
        }
        // Any program of the machine can change the other times of its files.
        let mut times =
            Times::all(Timestamp { seconds: word(layout.modified) as i64, nanos: word(layout.modified + 8) });
        let mut put = |offset: usize, word: u64| bytes[offset..][..8].copy_from_slice(&word.to_ne_bytes());
        if is_statx {
            put(STATX_MOUNT, 0);
        }
        if let Some((minor, inodes)) = self.host.devices.find(inode.device) {
            if is_statx {
                put(STATX_DEVICE, u64::from(minor) << 32);
            } else {
                put(0, libc::makedev(0, minor));
            }
            match inodes {
                Inodes::Repeat => put(layout.inode, self.host.identity(inode).number),
                Inodes::Renumbered => put(layout.inode, self.host.devices.number_of(inode)),
                Inodes::Hidden => put(layout.inode, 1),
            }
            times = self.times_of(inode);
        }
        let created = layout.created.map(|offset| (offset, times.created));
        let others = [
            (layout.accessed, times.accessed),
            (layout.modified, times.modified),
            (layout.changed, times.changed),
        ];
        for (offset, time) in others.into_iter().chain(created) {
            put(offset, time.seconds as u64);
            put(offset + 8, time.nanos);
        }
        if let Some(credentials) = self.credentials() {
            bytes[layout.user..][..4].copy_from_slice(&credentials.user().to_ne_bytes());
            bytes[layout.user + 4..][..4].copy_from_slice(&credentials.group().to_ne_bytes());
        }
        // The number of links of `/proc` counts the processes of the machine.
        let is_in_proc = matches!(self.host.devices.find(inode.device), Some((_, Inodes::Hidden)));
        if is_in_root(inode.device) || is_in_proc && self.is_in_root() {
            layout.hide_file_system(&mut bytes);
        }
        self.thread.tracee.write(address, &bytes)?;
        Ok(Outcome::Return(result))
    }

    /// `getdents64`. It gives the same inode numbers as `stat`, also after a power loss.
    pub(super) fn list_directory(&mut self, call: Call) -> Handled {
        let directory = self.descriptor(call.int(0))?;
        if is_in_root(directory.inode.device) {
            return self.list_in_root(call, &directory);
        }
        if self.disk_with(directory.inode).is_none() {
            return Ok(Outcome::Pass);
        }
        let length = self.execute(call)?;
        let mut bytes = self.thread.tracee.read(call.args[1], length.max(0) as usize)?;
        let mut rest = &mut bytes[..];
        while let Some(number) = rest.first_chunk_mut() {
            let inode = Inode { number: u64::from_ne_bytes(*number), ..directory.inode };
            *number = self.host.identity(inode).number.to_ne_bytes();
            let entry_bytes = rest[offset_of!(libc::dirent64, d_reclen)..].first_chunk();
            let entry_bytes = u16::from_ne_bytes(*entry_bytes.expect("the kernel writes whole entries"));
            rest = &mut rest[entry_bytes.into()..];
        }
        self.thread.tracee.write(call.args[1], &bytes)?;
        Ok(Outcome::Return(length))
    }

    /// The file that a `stat` has found in the root directory of an image.
    fn inode_in_root(&mut self, call: Call) -> Result<Inode, StepError> {
        let at = Name { directory: call.int(0), path: call.args[1] };
        let (name, flags) = match call.kind() {
            Some(Sysno::statx) => (at, call.int(2)),
            Some(Sysno::newfstatat) => (at, call.int(3)),
            Some(Sysno::fstat) => (Name { path: 0, ..at }, 0),
            Some(Sysno::lstat) => (Name::in_working_directory(call.args[0]), libc::AT_SYMLINK_NOFOLLOW),
            _ => (Name::in_working_directory(call.args[0]), 0),
        };
        let is_empty = name.path == 0 || self.thread.tracee.read(name.path, 1)? == [0];
        let found = if is_empty && name.directory != libc::AT_FDCWD {
            Some(self.descriptor(name.directory)?.inode)
        } else if name.path == 0 {
            None
        } else {
            let symlinks =
                if flags & libc::AT_SYMLINK_NOFOLLOW == 0 { Symlinks::Follow } else { Symlinks::Keep };
            self.look_up(name, symlinks)?.map(|stat| Inode::of(&stat))
        };
        // All files behind the links of `/proc` look the same.
        Ok(found
            .filter(|inode| is_in_root(inode.device))
            .unwrap_or(Inode { device: LAYER_DEVICE, number: u32::MAX.into() }))
    }

    /// The links in `/proc/PID/fd` name pipes and sockets by their inodes.
    pub(super) fn read_link(&mut self, call: Call) -> Handled {
        let path = usize::from(call.kind() == Some(Sysno::readlinkat));
        let buffer = call.args[path + 1];
        let room = call.args[path + 2] as usize;
        if !self.thread.tracee.read_path(call.args[path])?.last().is_some_and(u8::is_ascii_digit) {
            return Ok(Outcome::Pass);
        }
        let length = self.execute(call)?;
        let target =
            String::from_utf8_lossy(&self.thread.tracee.read(buffer, length.max(0) as usize)?).into_owned();
        let parsed = target.strip_suffix(']').and_then(|rest| rest.split_once(":["));
        let Some((kind, Ok(number))) = parsed.map(|(kind, number)| (kind, number.parse())) else {
            return Ok(Outcome::Return(length));
        };
        let Some(device) = self.host.devices.of_kind(kind) else { return Ok(Outcome::Return(length)) };
        let target = format!("{kind}:[{}]", self.host.devices.number_of(Inode { device, number }));
        let target = &target.as_bytes()[..target.len().min(room)];
        // The rest of the real number must not stay in the buffer.
        self.thread.tracee.write(buffer, &vec![0; length as usize])?;
        self.thread.tracee.write(buffer, target)?;
        Ok(Outcome::Return(target.len() as i64))
    }

    /// `utimensat` and its predecessors.
    pub(super) fn set_times(&mut self, call: Call) -> Handled {
        let (name, address) = match call.kind() {
            Some(Sysno::utime | Sysno::utimes) => (Name::in_working_directory(call.args[0]), call.args[1]),
            _ => (Name { directory: call.int(0), path: call.args[1] }, call.args[2]),
        };
        let result = self.execute(call)?;
        let is_utimensat = call.kind() == Some(Sysno::utimensat);
        let symlinks = if is_utimensat && call.int(3) & libc::AT_SYMLINK_NOFOLLOW != 0 {
            Symlinks::Keep
        } else {
            Symlinks::Follow
        };
        let inode = if name.path == 0 {
            Some(self.descriptor(name.directory)?.inode)
        } else {
            self.look_up(name, symlinks)?.map(|stat| Inode::of(&stat))
        };
        let now = self.file_time();
        let [accessed, modified] = self.requested_times(call, address)?;
        if let Some(times) = inode.and_then(|inode| self.times_to_change(inode)) {
            for (time, requested) in [(&mut times.accessed, accessed), (&mut times.modified, modified)] {
                match requested.nanos as i64 {
                    libc::UTIME_OMIT => {}
                    libc::UTIME_NOW => *time = now,
                    _ => *time = requested,
                }
            }
            times.changed = now;
        }
        Ok(Outcome::Return(result))
    }

    pub(super) fn note_creation(&mut self, inode: Inode) {
        let now = self.file_time();
        if let Some(times) = self.times_to_change(inode) {
            *times = Times::all(now);
        }
    }

    pub(super) fn note_modification(&mut self, inode: Inode) {
        let now = self.file_time();
        if let Some(times) = self.times_to_change(inode) {
            times.modified = now;
            times.changed = now;
        }
    }

    pub(super) fn note_status_change(&mut self, inode: Inode) {
        let now = self.file_time();
        if let Some(times) = self.times_to_change(inode) {
            times.changed = now;
        }
    }

    /// As in `utimensat`.
    fn requested_times(&self, call: Call, address: u64) -> Result<[Timestamp; 2], Errno> {
        let time = |seconds: u64, nanos| Timestamp { seconds: seconds as i64, nanos };
        if address == 0 {
            return Ok([time(0, libc::UTIME_NOW as u64); 2]);
        }
        if call.kind() == Some(Sysno::utime) {
            return Ok(self.thread.tracee.read_words(address)?.map(|seconds| time(seconds, 0)));
        }
        let unit = if call.kind() == Some(Sysno::utimensat) { 1 } else { 1_000 };
        let [accessed, accessed_fraction, modified, modified_fraction] =
            self.thread.tracee.read_words(address)?;
        Ok([time(accessed, unit * accessed_fraction), time(modified, unit * modified_fraction)])
    }

    /// The table with the times of a file.
    pub(super) fn file_times(&mut self, inode: Inode) -> &mut FileTimes {
        if inode.device == SHARED_DEVICE {
            &mut self.shared.shared_inodes.times
        } else {
            &mut self.host.file_times
        }
    }

    fn times_of(&mut self, inode: Inode) -> Times {
        let identity = self.host.identity(inode);
        let known = self.file_times(identity).get(identity);
        // Only the disk remembers a file that was removed, and that a power loss has brought back.
        let on_disk = || self.host.disk.as_ref().and_then(|disk| disk.modified(inode));
        known.unwrap_or_else(|| Times::all(on_disk().unwrap_or(UNIX_TIME_AT_START).into()))
    }

    /// `None` for a file of the machine.
    fn times_to_change(&mut self, inode: Inode) -> Option<&mut Times> {
        let identity = self.host.identity(inode);
        self.host.devices.is_storage(inode.device).then(|| self.file_times(identity).get_mut(identity))
    }

    fn file_time(&self) -> Timestamp {
        self.clock(ClockKind::TimeOfDay).into()
    }
}
