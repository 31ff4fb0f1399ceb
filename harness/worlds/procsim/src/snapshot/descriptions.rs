//! The open file descriptions of a host: those of its programs, and those that this process has of the same files, pipes and sockets.
//!
//! Each is copied once, and the copy is put under every number that the original had. So the descriptors of this process stay valid.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CString;
use std::fs;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::path::Path;

use nix::unistd::Pid;
use rustix::event::{EventfdFlags, PollFd, PollFlags, epoll, eventfd};
use rustix::fs::inotify::CreateFlags;
use rustix::fs::{
    FileType, MemfdFlags, Mode, OFlags, SealFlags, SeekFrom, Stat, fchmod, fcntl_add_seals, fcntl_get_seals,
    fcntl_getfl, fcntl_setfl, fstat, major, memfd_create, open, readlink, seek,
};
use rustix::process::{PidfdGetfdFlags, pidfd_getfd};
use syscalls::Sysno;

use super::family::{Control, Stub};
use super::mounts::{DELETED, Location, View, reopen};
use super::script::Script;
use super::{Budget, Failure, bound_sockets, inotify, number, pipes, refuse, sockets, tmpfs};
use crate::descriptor::{Inode, poll_now};
use crate::host::{Host, ProcessId, open_pidfd};
use crate::launch::reap;
use crate::procfs;
use crate::sys::snapshot as sys;

/// That of `/dev/null`, `/dev/zero` and `/dev/urandom`, which have no state.
const MEMORY_DEVICES_MAJOR: u32 = 1;

/// The descriptors that this process had when it was forked, and that no host has claimed.
#[derive(Debug)]
pub(crate) struct OwnDescriptors {
    inodes: BTreeMap<RawFd, Inode>,
    /// The pipes and sockets that have been copied.
    copied: BTreeSet<Inode>,
}

#[derive(Debug, Default)]
pub(super) struct Descriptions {
    list: Vec<Description>,
    by_inode: BTreeMap<Inode, Vec<usize>>,
    tables: BTreeMap<ProcessId, Table>,
    /// For each pipe or socket, the one whose writes it reads.
    writers: BTreeMap<usize, usize>,
}

#[derive(Debug)]
pub(super) struct Description {
    pub(super) original: OwnedFd,
    pub(super) stat: Stat,
    pub(super) flags: OFlags,
    /// The target of its link in `/proc`.
    pub(super) path: Vec<u8>,
    /// The text of its `fdinfo`. That of a socket may be left out.
    pub(super) info: String,
    /// The descriptors of this process that refer to it.
    own_numbers: Vec<RawFd>,
    pub(super) copy: Option<OwnedFd>,
}

/// What a process has open, by indices of descriptions.
#[derive(Debug)]
struct Table {
    program: usize,
    directory: usize,
    descriptors: BTreeMap<i32, Slot>,
}

#[derive(Debug)]
struct Slot {
    description: usize,
    closes_on_exec: bool,
    /// The lines of `fdinfo` about the locks that the process holds through it.
    locks: Vec<String>,
}

pub(crate) fn own_descriptors() -> io::Result<OwnDescriptors> {
    let mut inodes = BTreeMap::new();
    for number in numbers_in("/proc/self/fd")? {
        // That of the directory is closed again.
        if let Ok(file) = sys::duplicate(number, 0) {
            inodes.insert(number, Inode::of(&fstat(file)?));
        }
    }
    Ok(OwnDescriptors { inodes, copied: BTreeSet::new() })
}

impl Descriptions {
    /// `pipes` are further descriptors of this process that belong to the host.
    pub(super) fn of(host: &Host, pipes: &[RawFd], own: &mut OwnDescriptors) -> Result<Self, Failure> {
        let mut all = Self::default();
        for (id, process) in &host.processes {
            let pid = process.pid;
            let mut descriptors = BTreeMap::new();
            for descriptor in numbers_in(&format!("/proc/{pid}/fd"))? {
                let info = procfs::read(&format!("/proc/{pid}/fdinfo/{descriptor}"))?;
                let closes_on_exec = number(field(&info, "flags:"), 8)? & libc::O_CLOEXEC as u64 != 0;
                let locks =
                    info.lines().filter(|line| line.starts_with("lock:")).map(str::to_owned).collect();
                let file = pidfd_getfd(&process.pidfd, descriptor, PidfdGetfdFlags::empty())?;
                descriptors.insert(
                    descriptor,
                    Slot { description: all.add(file, Some(info))?, closes_on_exec, locks },
                );
            }
            let link =
                |name, flags| open(format!("/proc/{pid}/{name}"), flags | OFlags::CLOEXEC, Mode::empty());
            let program = all.add(link("exe", OFlags::RDONLY)?, None)?;
            let directory = all.add(link("cwd", OFlags::PATH)?, None)?;
            all.tables.insert(*id, Table { program, directory, descriptors });
        }
        for number in host.own_descriptors().into_iter().chain(pipes.iter().copied()) {
            if own.inodes.remove(&number).is_some() {
                let index = all.add(sys::duplicate(number, 0)?, None)?;
                all.list[index].own_numbers.push(number);
            }
        }
        all.claim(host, own)?;
        all.inotifies()
            .try_for_each(|description| inotify::check(description, host, all.inotifies().count()))?;
        Ok(all)
    }

    /// More than the highest number of a descriptor of a program.
    pub(super) fn numbers_end(&self) -> usize {
        let highest = self.tables.values().filter_map(|table| table.descriptors.keys().next_back()).max();
        highest.map_or(0, |number| *number as usize + 1)
    }

    pub(super) fn on_device(&self, device: u64) -> impl Iterator<Item = (&OwnedFd, &Stat)> {
        let on_device = self.list.iter().filter(move |description| description.stat.st_dev == device);
        on_device.map(|description| (&description.original, &description.stat))
    }

    pub(super) fn socket_bound_to(&self, file: Inode) -> Option<&OwnedFd> {
        let socket = self.list.iter().find(|description| description.bound_file() == Some(file))?;
        Some(&socket.original)
    }

    /// The copy of a description of a mapped file.
    pub(super) fn copy_of(&self, location: &Location<'_>) -> Option<&OwnedFd> {
        let mut candidates = self.by_inode.get(&location.inode)?.iter().map(|index| &self.list[*index]);
        candidates.find(|description| description.path == location.path)?.copy.as_ref()
    }

    pub(super) fn program_and_directory(&self, process: ProcessId) -> (&OwnedFd, &OwnedFd) {
        let table = &self.tables[&process];
        (self.list[table.program].copied(), self.list[table.directory].copied())
    }

    /// Copies all of them. Instances of epoll and inotify are still empty.
    pub(super) fn copy(
        &mut self,
        host: &Host,
        view: &mut View,
        stub: Option<&Stub>,
        tids: &BTreeMap<i32, Pid>,
        budget: &mut Budget,
    ) -> Result<(), Failure> {
        self.writers = sockets::copy(&mut self.list, &host.namespaces, view, stub)?;
        for (inode, indices) in &self.by_inode {
            match self.list[indices[0]].kind() {
                FileType::Socket if self.list[indices[0]].copy.is_some() => {}
                FileType::Fifo => self.writers.extend(pipes::copy(&mut self.list, indices, view)?),
                FileType::RegularFile if self.list[indices[0]].is_memfd() => {
                    copy_memfd(&mut self.list, indices, budget)?;
                }
                _ => {
                    for index in indices {
                        self.list[*index].copy = Some(self.list[*index].copy_alone(view, tids)?);
                    }
                }
            }
            view.note_copy(*inode, Inode::of(&fstat(self.list[indices[0]].copied())?));
        }
        self.list.iter().try_for_each(Description::copy_status)
    }

    /// Adds the calls that give a process without descriptors its own, and their locks.
    pub(super) fn install(
        &self,
        process: ProcessId,
        control: &Control,
        script: &mut Script,
    ) -> Result<(), Failure> {
        let slots = &self.tables[&process].descriptors;
        control
            .pass(&Vec::from_iter(slots.values().map(|slot| self.list[slot.description].copied())), script)?;
        control.close(script);
        // Each moves up, so the highest moves first.
        for (received, (number, slot)) in slots.iter().enumerate().rev() {
            let numbers = [received as u64, *number as u64];
            if numbers[0] != numbers[1] {
                script.call(Sysno::dup2, &numbers);
                script.call(Sysno::close, &numbers[..1]);
            }
            if slot.closes_on_exec {
                script.call(Sysno::fcntl, &[numbers[1], libc::F_SETFD as u64, libc::FD_CLOEXEC as u64]);
            }
        }
        for (number, slot) in slots {
            slot.locks.iter().try_for_each(|line| lock(line, *number as u64, script))?;
        }
        Ok(())
    }

    /// After the file systems are finished. The descriptors of this process then refer to the copies.
    pub(super) fn finish(self, view: &View) -> Result<(), Failure> {
        for description in self.list.iter().filter(|description| description.kind() == FileType::Directory) {
            if !view.is_of_machine(Inode::of(&description.stat))
                && !view.is_in_image(&description.location()?)
            {
                description.translate_position()?;
            }
        }
        super::epoll::copy(&self.list, &self.writers)?;
        self.inotifies().try_for_each(|description| inotify::copy_watches(description, view))?;
        for description in &self.list {
            description
                .own_numbers
                .iter()
                .try_for_each(|number| sys::replace(*number, description.copied()))?;
        }
        Ok(())
    }

    fn inotifies(&self) -> impl Iterator<Item = &Description> {
        self.list.iter().filter(|description| description.is_inotify())
    }

    /// Adds the other descriptors of this process that refer to the host's files, pipes and descriptions.
    fn claim(&mut self, host: &Host, own: &mut OwnDescriptors) -> Result<(), Failure> {
        let storage = host.namespaces.storage_device()?;
        for (number, inode) in std::mem::take(&mut own.inodes) {
            let known = self.by_inode.get(&inode).map(|indices| self.list[indices[0]].kind());
            let is_of_host = inode.device == storage
                || host.is_running() && host.devices.is_storage(inode.device)
                || known == Some(FileType::Fifo);
            let index = match (is_of_host, known) {
                (true, _) => Some(self.add(sys::duplicate(number, 0)?, None)?),
                (false, Some(_)) => self.find(&sys::duplicate(number, 0)?, inode)?,
                (false, None) => None,
            };
            match index {
                Some(index) => self.list[index].own_numbers.push(number),
                None => drop(own.inodes.insert(number, inode)),
            }
        }
        for (inode, indices) in &self.by_inode {
            let is_channel = matches!(self.list[indices[0]].kind(), FileType::Fifo | FileType::Socket);
            let was_copied = is_channel && !own.copied.insert(*inode);
            if was_copied {
                return refuse("a pipe or a socket that two hosts share");
            }
        }
        Ok(())
    }

    fn add(&mut self, original: OwnedFd, info: Option<String>) -> io::Result<usize> {
        let stat = fstat(&original)?;
        if let Some(index) = self.find(&original, Inode::of(&stat))? {
            return Ok(index);
        }
        let number = original.as_raw_fd();
        let flags = fcntl_getfl(&original)?;
        // Most descriptions are sockets, and `/proc` is slow to say the little that matters about them.
        let is_socket =
            FileType::from_raw_mode(stat.st_mode) == FileType::Socket && !flags.contains(OFlags::PATH);
        let info = match info {
            Some(info) => info,
            None if is_socket => String::new(),
            None => procfs::read(&format!("/proc/self/fdinfo/{number}"))?,
        };
        let path = if is_socket {
            format!("socket:[{}]", stat.st_ino).into_bytes()
        } else {
            readlink(format!("/proc/self/fd/{number}"), Vec::new())?.into_bytes()
        };
        self.by_inode.entry(Inode::of(&stat)).or_default().push(self.list.len());
        self.list.push(Description {
            original,
            stat,
            flags,
            path,
            info,
            own_numbers: Vec::new(),
            copy: None,
        });
        Ok(self.list.len() - 1)
    }

    fn find(&self, file: &OwnedFd, inode: Inode) -> io::Result<Option<usize>> {
        for index in self.by_inode.get(&inode).into_iter().flatten() {
            if sys::is_same_file(file, &self.list[*index].original)? {
                return Ok(Some(*index));
            }
        }
        Ok(None)
    }
}

impl Description {
    pub(super) fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.stat.st_mode)
    }

    pub(super) fn is_epoll(&self) -> bool {
        self.path == b"anon_inode:[eventpoll]"
    }

    pub(super) fn is_inotify(&self) -> bool {
        self.path == b"anon_inode:inotify"
    }

    pub(super) fn is_pidfd(&self) -> bool {
        self.path == b"anon_inode:[pidfd]"
    }

    /// The file of a Unix socket that is bound to a path.
    pub(super) fn bound_file(&self) -> Option<Inode> {
        if self.kind() == FileType::Socket { bound_sockets::file_of(&self.original) } else { None }
    }

    pub(super) fn copied(&self) -> &OwnedFd {
        self.copy.as_ref().expect("all descriptions are copied first")
    }

    pub(super) fn location(&self) -> io::Result<Location<'_>> {
        let mount = Some(number(field(&self.info, "mnt_id:"), 10)?);
        Ok(Location { path: &self.path, inode: Inode::of(&self.stat), mount })
    }

    fn is_memfd(&self) -> bool {
        self.path.starts_with(b"/memfd:")
    }

    /// For one that has no state in common with other descriptions.
    fn copy_alone(&self, view: &mut View, tids: &BTreeMap<i32, Pid>) -> Result<OwnedFd, Failure> {
        let location = self.location()?;
        match self.kind() {
            _ if self.is_epoll() => Ok(epoll::create(epoll::CreateFlags::CLOEXEC)?),
            _ if self.is_inotify() => Ok(rustix::fs::inotify::init(CreateFlags::CLOEXEC)?),
            _ if self.is_pidfd() && !self.flags.contains(OFlags::EXCL) => {
                let id = field(&self.info, "NSpid:").rsplit('\t').next().and_then(|id| id.parse().ok());
                Ok(id
                    .and_then(|id| tids.get(&id))
                    .map_or_else(pidfd_of_reaped_process, |pid| open_pidfd(*pid))?)
            }
            _ if self.path == b"anon_inode:[eventfd]" => {
                let mode = match field(&self.info, "eventfd-semaphore:") {
                    "0" => EventfdFlags::empty(),
                    "1" => EventfdFlags::SEMAPHORE,
                    _ => return refuse("an eventfd before Linux 6.5"),
                };
                let copy = eventfd(0, mode | EventfdFlags::CLOEXEC)?;
                rustix::io::write(&copy, &number(field(&self.info, "eventfd-count:"), 16)?.to_ne_bytes())?;
                Ok(copy)
            }
            _ if !self.path.starts_with(b"/") => {
                refuse(format!("a descriptor of {}", self.path.escape_ascii()))
            }
            _ if self.flags.contains(OFlags::TMPFILE) => view.open_tmpfile(&location),
            FileType::CharacterDevice if major(self.stat.st_rdev) != MEMORY_DEVICES_MAJOR => {
                refuse(format!("the device \"{}\"", self.path.escape_ascii()))
            }
            _ if view.is_in_image(&location) => view.open(&location, self.flags),
            // The mount of such a file does not matter, because no path begins there.
            FileType::RegularFile | FileType::CharacterDevice if view.is_of_machine(location.inode) => {
                if self.kind() == FileType::RegularFile && self.flags & OFlags::ACCMODE != OFlags::RDONLY {
                    return refuse(format!(
                        "\"{}\", a file of the machine that is written",
                        self.path.escape_ascii()
                    ));
                }
                view.open(&location, self.flags).or_else(|_| Ok(reopen(&self.original, self.flags)?))
            }
            _ => view.open(&location, self.flags),
        }
    }

    /// Copies the flags and the position.
    fn copy_status(&self) -> Result<(), Failure> {
        if self.flags.contains(OFlags::PATH) {
            return Ok(());
        }
        fcntl_setfl(self.copied(), self.flags)?;
        let position =
            if self.kind() == FileType::Socket { 0 } else { number(field(&self.info, "pos:"), 10)? };
        if position != 0 {
            seek(self.copied(), SeekFrom::Start(position))?;
        }
        let is_channel = matches!(self.kind(), FileType::Fifo | FileType::Socket);
        if is_channel && events_of(&self.original)? != events_of(self.copied())? {
            return refuse(format!("the state of \"{}\"", self.path.escape_ascii()));
        }
        Ok(())
    }

    /// The entries of a directory have other positions in the copy.
    fn translate_position(&self) -> Result<(), Failure> {
        let position = number(field(&self.info, "pos:"), 10)?;
        if position == 0 {
            return Ok(());
        }
        let entries = tmpfs::list(&self.original, Path::new("."))?;
        let mut pairs = entries.into_iter().zip(tmpfs::list(self.copied(), Path::new("."))?);
        let Some((_, copy)) = pairs.find(|(entry, _)| entry.next == position) else {
            return refuse("a directory that has changed while it is read");
        };
        Ok(seek(self.copied(), SeekFrom::Start(copy.next)).map(drop)?)
    }
}

/// All that `poll` reports.
pub(super) fn events_of(file: &OwnedFd) -> io::Result<PollFlags> {
    let mut polled = [PollFd::new(file, PollFlags::all())];
    poll_now(&mut polled)?;
    Ok(polled[0].revents())
}

fn pidfd_of_reaped_process() -> io::Result<OwnedFd> {
    let child = crate::sys::fork(|| libc::EXIT_SUCCESS)?;
    let pidfd = open_pidfd(child);
    reap(child);
    pidfd
}

fn copy_memfd(list: &mut [Description], indices: &[usize], budget: &mut Budget) -> Result<(), Failure> {
    let first = &list[indices[0]];
    let name = &first.path["/memfd:".len()..];
    let name =
        CString::new(name.strip_suffix(DELETED.as_bytes()).unwrap_or(name)).map_err(io::Error::from)?;
    let copy = memfd_create(name, MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING)?;
    let original = reopen(&first.original, OFlags::RDONLY)?;
    tmpfs::copy_contents(&original, &copy, budget)?;
    fchmod(&copy, Mode::from_raw_mode(first.stat.st_mode))?;
    let seals = fcntl_get_seals(&original)?;
    if seals.contains(SealFlags::FUTURE_WRITE) {
        return refuse("a memfd that is sealed against future writes");
    }
    fcntl_add_seals(&copy, seals)?;
    for index in indices {
        list[*index].copy = Some(reopen(&copy, list[*index].flags)?);
    }
    Ok(())
}

/// Adds the call that takes the lock that a line of `fdinfo` describes.
fn lock(line: &str, descriptor: u64, script: &mut Script) -> Result<(), Failure> {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let [_, _, kind, _, access, _, _, start, end] = words[..] else { return refuse(format!("the {line}")) };
    let command = match kind {
        "FLOCK" => {
            let operation = if access == "WRITE" { libc::LOCK_EX } else { libc::LOCK_SH };
            script.call(Sysno::flock, &[descriptor, (operation | libc::LOCK_NB) as u64]);
            return Ok(());
        }
        "POSIX" => libc::F_SETLK,
        "OFDLCK" => libc::F_OFD_SETLK,
        _ => return refuse(format!("a lock of the kind {kind}")),
    };
    let start = number(start, 10)?;
    let length = if end == "EOF" { 0 } else { number(end, 10)? + 1 - start };
    let access = if access == "WRITE" { libc::F_WRLCK } else { libc::F_RDLCK };
    let range = script.put_words(&[access as u64, start, length, 0]);
    script.call(Sysno::fcntl, &[descriptor, command as u64, range]);
    Ok(())
}

/// The value of a line of `fdinfo`.
fn field<'a>(info: &'a str, name: &str) -> &'a str {
    info.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default().trim()
}

/// The names in a directory of `/proc`.
pub(super) fn numbers_in(directory: &str) -> io::Result<Vec<i32>> {
    fs::read_dir(directory)?
        .map(|entry| Ok(number(&entry?.file_name().to_string_lossy(), 10)? as i32))
        .collect()
}
