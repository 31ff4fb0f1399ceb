//! Removes from the results of `stat` what differs between runs: the times of new files, and numbers that count the whole machine.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::OwnedFd;

use nix::unistd::Pid;
use rustix::event::{EventfdFlags, eventfd};
use rustix::fs::{MemfdFlags, fstat, memfd_create};
use rustix::net::{AddressFamily, SocketType, socket};
use syscalls::Sysno;

use super::Handled;
use crate::clock::UNIX_TIME_AT_START;
use crate::descriptor::Inode;
use crate::host::{Outcome, Step};
use crate::procfs;
use crate::tracee::Call;

/// The devices that a host has to itself get minor numbers from here on.
const FIRST_MINOR: u32 = 1 << 16;

/// The offsets in a `stat` or a `statx`.
struct Layout {
    bytes: usize,
    inode: usize,
    modified: usize,
    other_times: &'static [usize],
}

const STAT: Layout =
    Layout { bytes: size_of::<libc::stat>(), inode: 8, modified: 88, other_times: &[72, 104] };
const STATX: Layout = Layout { bytes: 152, inode: 32, modified: 112, other_times: &[64, 80, 96] };
const STATX_DEVICE: usize = 136;
const STATX_MOUNT: usize = 144;
const TIME_BYTES: usize = 16;

/// The devices whose numbers and times differ between runs.
#[derive(Debug, Default)]
pub(crate) struct Devices {
    devices: Vec<(u64, Inodes)>,
    /// The numbers that programs have been given for [`Inodes::Renumbered`].
    numbers: BTreeMap<Inode, u64>,
}

/// Whether the inode numbers of a device repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Inodes {
    Repeat,
    /// They differ between runs, so programs get numbers in the order in which they ask.
    Renumbered,
    /// They can even change during a run, so all are 1.
    Hidden,
}

impl Devices {
    /// Those that a host's first process sees.
    pub(crate) fn of(pid: Pid) -> io::Result<Self> {
        let of_machine = procfs::memory_file_systems("self")?;
        let mut devices = Vec::new();
        let samples: [OwnedFd; 4] = [
            io::pipe()?.0.into(),
            socket(AddressFamily::UNIX, SocketType::STREAM, None)?,
            eventfd(0, EventfdFlags::CLOEXEC)?,
            memfd_create("sample", MemfdFlags::CLOEXEC)?,
        ];
        for sample in samples {
            devices.push((fstat(sample)?.st_dev, Inodes::Renumbered));
        }
        for mount in procfs::memory_file_systems(&pid.to_string())? {
            let (device, kind) = &mount;
            if !of_machine.contains(&mount) {
                devices.push((*device, if kind == "proc" { Inodes::Hidden } else { Inodes::Repeat }));
            }
        }
        Ok(Self { devices, numbers: BTreeMap::new() })
    }

    /// The number that programs see for a device of the host.
    fn find(&self, device: u64) -> Option<(u32, Inodes)> {
        let index = self.devices.iter().position(|(known, _)| *known == device)?;
        Some((FIRST_MINOR + index as u32, self.devices[index].1))
    }

    fn number_of(&mut self, inode: Inode) -> u64 {
        let next = self.numbers.len() as u64 + 1;
        *self.numbers.entry(inode).or_insert(next)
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
        let inode = Inode { device, number: word(layout.inode) };
        let modified =
            self.host.disk.as_ref().and_then(|disk| disk.modified(inode)).unwrap_or(UNIX_TIME_AT_START);
        let mut put = |offset: usize, word: u64| bytes[offset..][..8].copy_from_slice(&word.to_ne_bytes());
        if is_statx {
            put(STATX_MOUNT, 0);
        }
        if let Some((minor, inodes)) = self.host.devices.find(device) {
            if is_statx {
                put(STATX_DEVICE, u64::from(minor) << 32);
            } else {
                put(0, libc::makedev(0, minor));
            }
            match inodes {
                Inodes::Repeat => {}
                Inodes::Renumbered => put(layout.inode, self.host.devices.number_of(inode)),
                Inodes::Hidden => put(layout.inode, 1),
            }
            put(layout.modified, modified.as_secs());
            put(layout.modified + 8, modified.subsec_nanos().into());
        }
        for offset in layout.other_times {
            bytes.copy_within(layout.modified..layout.modified + TIME_BYTES, *offset);
        }
        self.thread.tracee.write(address, &bytes)?;
        Ok(Outcome::Return(result))
    }
}
