//! The part of a step that deals with buffered calls: it rewrites their sites, and accounts for them afterwards.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use syscalls::Sysno;

use super::{Host, Step};
use crate::buffered::extended::{self, Allowed};
use crate::buffered::trampoline::{self, MAPPING_BYTES, Site};
use crate::buffered::{FUTEX_WAKE_PRIVATE, HAS_HAD_CHILDREN, Operation, Record, Waiter, publish_waiters};
use crate::calls::machine::system_information;
use crate::descriptor::Inode;
use crate::error::StepError;
use crate::procfs;
use crate::trace::Entry;
use crate::tracee::Call;

/// A site is rewritten at its eighth stop. That costs as much as several stops, and many sites are not reached again.
const STOPS_BEFORE_REWRITING: u32 = 8;

impl Host {
    /// The next call on each descriptor stops.
    pub(crate) const fn end_buffering(&mut self) {
        self.revocations += 1;
    }

    /// These `operations` stop again on all descriptors of a file.
    pub(crate) fn revoke(&mut self, inode: Inode, operations: &[Operation]) {
        for process in self.processes.values_mut() {
            for (number, _) in process.descriptors.iter().filter(|(_, descriptor)| descriptor.inode == inode)
            {
                operations.iter().for_each(|operation| process.buffered.revoke(*number, *operation));
            }
        }
    }
}

impl Step<'_> {
    /// From now on, this operation on this descriptor need not stop.
    pub(crate) fn buffer_from_now(&mut self, number: i32, operation: Operation) {
        let version = self.host.descriptors_version();
        self.process().buffered.add(number, operation, version);
    }

    /// Before a call that may make this descriptor and its duplicates block.
    pub(crate) fn note_new_flags(&mut self, number: i32) -> Result<(), StepError> {
        self.host.flags_version.advance();
        let inode = self.descriptor(number)?.inode;
        self.host.revoke(inode, &[Operation::Read, Operation::Write]);
        Ok(())
    }

    /// Returns whether it has tried. The thread is then before its call again.
    pub(super) fn rewrite_site_if_frequent(&mut self, call: Call) -> Result<bool, StepError> {
        if !self.can_be_buffered(call) {
            return Ok(false);
        }
        let after_call = self.thread.tracee.return_address();
        let stops = self.process().stops_by_site.entry(after_call).or_default();
        *stops = stops.saturating_add(1);
        if *stops != STOPS_BEFORE_REWRITING {
            return Ok(false);
        }
        let code = &self.host.processes[&self.thread.process].code;
        let Some(site) = Site::find(&self.thread.tracee, code, call, after_call) else { return Ok(false) };
        let Some(entry) = site.place(&procfs::mappings(self.thread.tracee.tid())?) else { return Ok(false) };
        let address = trampoline::mapping_of(entry);
        let protection = (libc::PROT_READ | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE) as u64;
        let map = Call::new(Sysno::mmap, &[address, MAPPING_BYTES, protection, flags, u64::MAX]);
        if self.thread.tracee.execute(map)? == address as i64 {
            site.rewrite(&self.thread.tracee, entry)?;
        }
        self.thread.tracee.restart_call()?;
        Ok(true)
    }

    /// Before the thread is resumed. Its monotonic clock shows `uptime`.
    pub(super) fn allow_buffered_calls(&mut self, count: usize, uptime: Duration) {
        let allowed = Allowed {
            changes_protection: !self.process().has_read_only_mapping,
            machine_devices: self.host.machine_devices,
            system_information: system_information(uptime),
            new_connection: self.new_connection.take(),
        };
        allowed.publish(self.host.vdso.page());
        let version = self.host.descriptors_version();
        let id = self.thread.process;
        let process = self.host.processes.get_mut(&id).expect("a thread belongs to a process");
        self.host.vdso.page()[HAS_HAD_CHILDREN].store(process.has_had_children.into(), Relaxed);
        self.host.buffer.publish(self.host.vdso.page(), (id, &mut process.buffered), version, count);
        let waiters = self.host.futexes.private_to(id).map(|(thread, address)| {
            if self.host.scheduler.is_compiler(thread) {
                Waiter::Urgent(address)
            } else {
                Waiter::Ordinary(address)
            }
        });
        publish_waiters(self.host.vdso.page(), waiters);
    }

    /// After it has stopped.
    pub(super) fn account_buffered_calls(&mut self) -> Result<(), StepError> {
        let tid = self.thread.tracee.tid();
        for record in self.host.buffer.records(self.host.vdso.page())? {
            let entry = Entry {
                time: self.host.now,
                host: &self.host.name,
                thread: self.thread.id.0,
                call: record.call,
                instruction_pointer: record.instruction_pointer,
                stack_pointer: 0,
                result: Some(record.result),
            };
            self.shared
                .trace
                .add_call(&entry, tid, |describer| describer.buffered(&self.thread.tracee, record))?;
            self.host.spend_call();
            self.host.scheduler.note_buffered_call();
            self.thread.polling.note_call(record.call, Some(record.result));
            let change = self.change_by(record.call);
            self.host.scheduler.poll_after(change);
            self.follow_record(record)?;
        }
        Ok(())
    }

    /// Does what the handler of the call would have done beside the kernel.
    fn follow_record(&mut self, record: Record) -> Result<(), StepError> {
        let number = record.call.int(0);
        match record.call.kind() {
            Some(Sysno::epoll_pwait | Sysno::epoll_wait | Sysno::poll | Sysno::sched_yield) => return Ok(()),
            Some(Sysno::futex) => {
                self.host.wake_private_futex(self.thread.process, record.call.args[0]);
                return Ok(());
            }
            Some(Sysno::write | Sysno::writev | Sysno::sendto) => self.note_buffered_write(number),
            Some(Sysno::close) => self.forget_descriptors(number..=number),
            Some(Sysno::openat) => {
                let argument = extended::argument_of(record, self.host.vdso.page());
                self.note_buffered_open(&argument, record.result)?;
            }
            Some(Sysno::setsockopt) if record.result == 0 => {
                let argument = extended::argument_of(record, self.host.vdso.page());
                self.set_buffered_option(record.call, &argument)?;
            }
            Some(
                Sysno::newfstatat
                | Sysno::statx
                | Sysno::mprotect
                | Sysno::sysinfo
                | Sysno::getsockopt
                | Sysno::getsockname
                | Sysno::getpeername,
            ) => {}
            _ => self.host.network.note_read(),
        }
        self.thread.idle_rounds = 0;
        Ok(())
    }

    fn can_be_buffered(&mut self, call: Call) -> bool {
        use Sysno::{
            close, epoll_pwait, epoll_wait, poll, pread64, read, readv, recvfrom, sendto, write, writev,
        };
        match call.kind() {
            Some(
                epoll_pwait | epoll_wait | poll | pread64 | read | readv | recvfrom | sendto | write | writev,
            ) => true,
            Some(Sysno::futex) => call.int(1) == FUTEX_WAKE_PRIVATE,
            Some(Sysno::sched_yield) => true,
            Some(close) => self.process().buffered.has(call.int(0), Operation::Close),
            Some(Sysno::newfstatat | Sysno::statx | Sysno::sysinfo | Sysno::mprotect) => true,
            Some(Sysno::openat) => call.int(2) & !extended::OPEN_FLAGS == 0,
            Some(Sysno::getsockopt | Sysno::setsockopt) => {
                self.process().buffered.has(call.int(0), Operation::Options)
            }
            Some(Sysno::getsockname | Sysno::getpeername) => true,
            _ => self.is_poll_without_children(call),
        }
    }
}
