//! The file systems that a host has to itself. The numbers of their devices and inodes count the whole machine, so programs see others.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::OwnedFd;

use nix::unistd::Pid;
use rustix::event::{EventfdFlags, eventfd};
use rustix::fs::{MemfdFlags, fstat, memfd_create};
use rustix::net::{AddressFamily, SocketType, socket};

use crate::descriptor::Inode;
use crate::procfs;
use crate::root_inodes::{LAYER_DEVICE, SHARED_DEVICE};
use crate::snapshot::Translation;

/// The devices get minor numbers from here on.
const FIRST_MINOR: u32 = 1 << 16;

/// The devices whose numbers differ between runs.
#[derive(Debug, Default)]
pub(crate) struct Devices {
    devices: Vec<(u64, Inodes)>,
    /// The numbers that programs have been given for [`Inodes::Renumbered`].
    numbers: BTreeMap<Inode, u64>,
}

/// Whether the inode numbers of a device repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Inodes {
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
        // `of_kind` knows this order.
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
        devices.extend([LAYER_DEVICE, SHARED_DEVICE].map(|device| (device, Inodes::Repeat)));
        Ok(Self { devices, numbers: BTreeMap::new() })
    }

    /// The number that programs see for a device of the host.
    pub(crate) fn find(&self, device: u64) -> Option<(u32, Inodes)> {
        let index = self.devices.iter().position(|(known, _)| *known == device)?;
        Some((FIRST_MINOR + index as u32, self.devices[index].1))
    }

    /// The device of what `/proc/PID/fd` calls a `pipe` or a `socket`.
    pub(crate) fn of_kind(&self, kind: &str) -> Option<u64> {
        let index = ["pipe", "socket"].iter().position(|known| *known == kind)?;
        Some(self.devices.get(index)?.0)
    }

    /// Whether programs keep files on it.
    pub(crate) fn is_storage(&self, device: u64) -> bool {
        self.find(device).is_some_and(|(_, inodes)| inodes == Inodes::Repeat)
    }

    pub(crate) fn translate(&mut self, translation: &Translation) {
        for (device, inodes) in &mut self.devices {
            // The file systems of a host that has ended are gone, and a copy may have the number of one.
            let unchanged = if *inodes == Inodes::Renumbered { *device } else { 0 };
            *device = translation.device(*device).unwrap_or(unchanged);
        }
        self.numbers =
            self.numbers.iter().map(|(inode, number)| (translation.inode(*inode), *number)).collect();
    }

    pub(crate) fn number_of(&mut self, inode: Inode) -> u64 {
        let next = self.numbers.len() as u64 + 1;
        *self.numbers.entry(inode).or_insert(next)
    }
}
