//! Makes a host in a child process refer to the copies of its programs and files.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::rc::Rc;

use nix::unistd::Pid;

use super::{Host, ProcessId, open_pidfd};
use crate::descriptor::{Descriptor, Inode, Kind};
use crate::procfs::Status;
use crate::snapshot::Copy;

impl Host {
    /// Its process 1, on the machine. The host must run.
    pub(crate) fn init(&self) -> io::Result<Pid> {
        Ok(Pid::from_raw(Status::of(self.processes[&ProcessId::FIRST].pid)?.id("PPid")))
    }

    /// A tmpfs does not tell which number its next file gets, so the simulation notes those that it sees.
    pub(crate) fn note_inode(&mut self, inode: Inode) {
        if self.devices.is_storage(inode.device) {
            let last = self.last_inodes.entry(inode.device).or_default();
            *last = inode.number.max(*last);
        }
    }

    /// No file that is gone has had a higher number on this tmpfs.
    pub(crate) fn last_inode(&self, device: u64) -> u64 {
        let of_disk =
            self.disk.as_ref().and_then(|disk| disk.last_inode()).filter(|inode| inode.device == device);
        self.last_inodes.get(&device).copied().max(of_disk.map(|inode| inode.number)).unwrap_or(0)
    }

    /// The descriptors that this process has of its pipes and sockets, and of the files that its programs use.
    pub(crate) fn own_descriptors(&self) -> Vec<RawFd> {
        let mut numbers = self.network.descriptors();
        let of_processes = self.processes.values().flat_map(|process| process.descriptors.values());
        for descriptor in of_processes.chain(self.scheduler.polled_descriptors()) {
            numbers.push(descriptor.file.as_raw_fd());
            if let Kind::Timer { writer, .. } | Kind::Signals { writer, .. } = &descriptor.kind {
                numbers.push(writer.as_raw_fd());
            }
        }
        numbers
    }

    /// The descriptors of this process must refer to the copies already.
    pub(crate) fn adopt(
        &mut self,
        Copy { namespaces, vdso, boot, threads, translation }: Copy,
    ) -> io::Result<()> {
        // The old one has no child here to wait for.
        self.boot = boot;
        self.image = None;
        self.namespaces.replace_with(namespaces);
        self.vdso.replace_with(vdso);
        for (id, thread) in &mut self.threads {
            thread.tracee.replace_with(threads[&id.0]);
        }
        let mut translated: BTreeMap<*const Descriptor, [Rc<Descriptor>; 2]> = BTreeMap::new();
        let mut translate = |descriptor: &mut Rc<Descriptor>| {
            // The original is kept, so that no other descriptor gets its address.
            let [_, copy] = match translated.entry(Rc::as_ptr(descriptor)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    let copy = descriptor.with_inode(translation.inode(descriptor.inode))?;
                    new.insert([Rc::clone(descriptor), Rc::new(copy)])
                }
            };
            *descriptor = Rc::clone(copy);
            io::Result::Ok(())
        };
        for (id, process) in &mut self.processes {
            process.pid = threads[&id.0];
            process.name_file = None;
            process.pidfd = open_pidfd(process.pid)?;
            process.descriptors.values_mut().try_for_each(&mut translate)?;
        }
        self.scheduler.polled_descriptors_mut().try_for_each(translate)?;
        for counter in self.timers.counters_mut() {
            if let Some([_, copy]) = translated.get(&counter.as_ptr()) {
                *counter = Rc::downgrade(copy);
            }
        }
        self.watched = self.watched.iter().map(|inode| translation.inode(*inode)).collect();
        let last_inodes = self.last_inodes.iter();
        self.last_inodes =
            last_inodes.filter_map(|(device, last)| Some((translation.device(*device)?, *last))).collect();
        self.devices.translate(&translation);
        self.file_times.translate(&translation);
        self.futexes.translate(&translation);
        self.network.translate(&translation);
        self.disk.as_mut().map_or(Ok(()), |disk| disk.translate(&translation))
    }
}
