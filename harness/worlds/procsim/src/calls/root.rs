//! The calls of programs in the root directory of an image. They learn nothing about the file system in which it was unpacked, nor about
//! the user who has started the simulation.

use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStringExt;

use calls::credentials::{Credentials, Memory};
use nix::errno::Errno;
use rustix::fs::{FileType, Mode, OFlags, RawDir, SeekFrom, Stat, fstat, openat, seek, tell};

use super::{Handled, SUCCESS};
use crate::descriptor::{Descriptor, Inode};
use crate::file_times::{Times, Timestamp};
use crate::host::{Outcome, Step};
use crate::root_inodes::LAYER_DEVICE;
use crate::tracee::{Call, Tracee};

/// The position of an entry in its directory is a hash of its name, so that it stays when others are removed. Every file system lets a
/// descriptor seek this far.
const POSITIONS_END: u64 = 1 << 36;

/// The size of a `linux_dirent64` before the name.
const ENTRY_HEADER_BYTES: usize = 19;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    position: u64,
    name: Vec<u8>,
    real_number: u64,
    kind: u8,
}

impl Step<'_> {
    pub(super) fn chroot(&mut self, call: Call) -> Handled {
        let Some(root) = self.host.software.root() else { return Err(Errno::EPERM.into()) };
        if self.is_in_root() || self.thread.tracee.read_path(call.args[0])? != root.path.as_bytes() {
            return Err(Errno::EPERM.into());
        }
        let result = self.execute(call)?;
        self.process().credentials = Some(Credentials::default());
        Ok(Outcome::Return(result))
    }

    /// The calls that read or change the ids of a process.
    pub(super) fn use_credentials(&mut self, call: Call) -> Handled {
        let process =
            self.host.processes.get_mut(&self.thread.process).expect("a thread belongs to a process");
        let Some(credentials) = &mut process.credentials else { return Ok(Outcome::Pass) };
        let number = call.kind().expect("the table of calls knows it").id();
        let result = credentials.call(number.into(), call.args, &self.thread.tracee);
        Ok(Outcome::Return(result.map_err(Errno::from_raw)?))
    }

    pub(super) fn change_owner(&self) -> Handled {
        if self.is_in_root() { SUCCESS } else { Ok(Outcome::Pass) }
    }

    /// `getdents64`.
    pub(super) fn list_in_root(&mut self, call: Call, directory: &Descriptor) -> Handled {
        let refused = |errno: rustix::io::Errno| Errno::from_raw(errno.raw_os_error());
        let start = tell(&directory.file).map_err(refused)?;
        if POSITIONS_END <= start {
            return SUCCESS;
        }
        let entries = entries_from(&directory.file, start).map_err(refused)?;
        let path = real_path(&directory.file)?;
        let mut bytes = Vec::new();
        let mut end = POSITIONS_END;
        for (index, entry) in entries.iter().enumerate() {
            let length = (ENTRY_HEADER_BYTES + entry.name.len() + 1).next_multiple_of(8);
            if (call.args[2] as u32 as usize) < bytes.len() + length {
                end = entry.position;
                break;
            }
            let inode = match &entry.name[..] {
                b"." | b".." => directory.inode,
                name if directory.inode.device == LAYER_DEVICE => {
                    self.host.layer_inodes.at(&[&path[..], b"/", name].concat())
                }
                _ => self.shared.shared_inodes.of(entry.real_number),
            };
            let next = entries.get(index + 1).map_or(POSITIONS_END, |next| next.position);
            let header =
                [&inode.number.to_ne_bytes()[..], &next.to_ne_bytes(), &(length as u16).to_ne_bytes()];
            let entry_end = bytes.len() + length;
            bytes.extend([&header.concat()[..], &[entry.kind], &entry.name].concat());
            bytes.resize(entry_end, 0);
        }
        if bytes.is_empty() && !entries.is_empty() {
            return Err(Errno::EINVAL.into());
        }
        self.thread.tracee.write(call.args[1], &bytes)?;
        seek(&directory.file, SeekFrom::Start(end))?;
        Ok(Outcome::Return(bytes.len() as i64))
    }

    pub(super) fn is_in_root(&self) -> bool {
        self.credentials().is_some()
    }

    pub(super) fn credentials(&self) -> Option<&Credentials> {
        self.host.processes[&self.thread.process].credentials.as_ref()
    }

    /// The status of an open file, with the device and the inode by which the simulation knows it.
    pub(super) fn identify(&mut self, file: &OwnedFd) -> io::Result<Stat> {
        let mut stat = fstat(file)?;
        let Some(root) = self.host.software.root() else { return Ok(stat) };
        if self.host.devices.find(stat.st_dev).is_some() {
            return Ok(stat);
        }
        let path = real_path(file)?;
        let kind = FileType::from_raw_mode(stat.st_mode);
        let inode = if kind == FileType::CharacterDevice {
            self.host.layer_inodes.at(&path)
        } else if root.inside(&path).is_none() {
            Inode::of(&stat)
        } else if root.shared_device != Some(stat.st_dev) {
            let inode = self.host.layer_inodes.at(&path);
            // Programs such as Python compare the times in an image with their caches. No other time is a whole second.
            let is_of_image = kind != FileType::Directory && stat.st_mtime_nsec == 0;
            if is_of_image && self.host.file_times.get(inode).is_none() {
                *self.host.file_times.get_mut(inode) =
                    Times::all(Timestamp { seconds: stat.st_mtime, nanos: 0 });
            }
            inode
        } else if stat.st_nlink == 0 {
            self.shared.shared_inodes.unused()
        } else {
            self.shared.shared_inodes.of(stat.st_ino)
        };
        stat.st_dev = inode.device;
        stat.st_ino = inode.number;
        Ok(stat)
    }
}

impl Memory for Tracee {
    fn read(&self, address: u64, length: usize) -> Result<Vec<u8>, i32> {
        self.read(address, length).map_err(|errno| errno as i32)
    }

    fn write(&self, address: u64, bytes: &[u8]) -> Result<(), i32> {
        self.write(address, bytes).map_err(|errno| errno as i32)
    }
}

/// The path of an open file for the first program of its host.
pub(super) fn real_path(file: &OwnedFd) -> io::Result<Vec<u8>> {
    Ok(std::fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))?.into_os_string().into_vec())
}

fn entries_from(directory: &OwnedFd, start: u64) -> rustix::io::Result<Vec<Entry>> {
    let again = openat(directory, ".", OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())?;
    let mut buffer = [MaybeUninit::uninit(); 32 << 10];
    let mut reader = RawDir::new(again, &mut buffer);
    let mut entries = Vec::new();
    while let Some(entry) = reader.next().transpose()? {
        let name = entry.file_name().to_bytes();
        let kind = match entry.file_type() {
            FileType::Unknown => libc::DT_UNKNOWN,
            known => (known.as_raw_mode() >> 12) as u8,
        };
        entries.push(Entry {
            position: position_of(name),
            name: name.to_owned(),
            real_number: entry.ino(),
            kind,
        });
    }
    entries.retain(|entry| start <= entry.position);
    entries.sort();
    Ok(entries)
}

fn position_of(name: &[u8]) -> u64 {
    const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
    const FNV_PRIME: u64 = 0x100_0000_01b3;
    match name {
        b"." => 0,
        b".." => 1,
        _ => {
            let hash =
                name.iter().fold(FNV_OFFSET, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(FNV_PRIME));
            2 + hash % (POSITIONS_END - 2)
        }
    }
}
