//! The part of a step that deals with buffered calls: it rewrites their sites, and accounts for them afterwards.

use std::sync::atomic::Ordering::Relaxed;

use syscalls::Sysno;

use super::Step;
use crate::buffered::trampoline::{self, MAPPING_BYTES, Site};
use crate::buffered::{Direction, FUTEX_WAKE_PRIVATE, HAS_HAD_CHILDREN, Waiter, publish_waiters};
use crate::error::StepError;
use crate::procfs;
use crate::trace::Entry;
use crate::tracee::Call;

/// A site is rewritten at this stop. That costs as much as about ten, and most programs end before.
const STOPS_BEFORE_REWRITING: u32 = 24;

impl Step<'_> {
    /// From now on, reads or writes of this descriptor need not stop.
    pub(crate) fn buffer_from_now(&mut self, number: i32, direction: Direction) {
        let version = self.host.descriptors_version();
        self.process().buffered.add(number, direction, version);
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

    /// Before the thread is resumed.
    pub(super) fn allow_buffered_calls(&mut self, count: usize) {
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
            let change = self.change_by(record.call);
            self.host.scheduler.poll_after(change);
            match record.call.kind() {
                Some(Sysno::epoll_pwait | Sysno::epoll_wait | Sysno::poll | Sysno::sched_yield) => continue,
                Some(Sysno::futex) => {
                    self.host.wake_private_futex(self.thread.process, record.call.args[0]);
                    continue;
                }
                Some(Sysno::write | Sysno::writev | Sysno::sendto) => self.host.network.note_write(),
                Some(Sysno::close) => self.forget_descriptors(record.call.int(0)..=record.call.int(0)),
                _ => self.host.network.note_read(),
            }
            self.thread.idle_rounds = 0;
        }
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
            Some(close) => self.process().buffered.has(call.int(0), Direction::Close),
            _ => self.is_poll_without_children(call),
        }
    }
}
