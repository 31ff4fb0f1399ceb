//! signalfd. A real one is ready only for the process that polls it, so the simulation could not wait for it. A pipe takes its place,
//! which has a byte while one of its signals is pending. The signals stay with the kernel, and a read takes them from there.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use nix::errno::Errno;
use nix::unistd::Pid;
use rustix::event::PollFlags;
use syscalls::Sysno;

use super::Handled;
use crate::descriptor::{Descriptor, Kind};
use crate::host::{Host, Outcome, ProcessId, Step, Wait};
use crate::procfs::{SignalSet, Status};
use crate::readiness::Change;
use crate::sys::SignalInfo;
use crate::tracee::Call;

/// The size of a `signalfd_siginfo`.
const RECORD_BYTES: usize = 128;

impl Host {
    /// After signals may have become pending or been taken. `running` is the thread that makes a step, if it belongs to the process.
    pub(crate) fn refresh_signalfds(&mut self, id: ProcessId, running: Option<Pid>) -> io::Result<()> {
        let Some(process) = self.processes.get(&id).filter(|process| process.has_signalfd()) else {
            return Ok(());
        };
        let threads = self.threads.values().filter(|thread| thread.process == id);
        let mut pending = 0;
        for tid in threads.map(|thread| thread.tracee.tid()).chain(running) {
            pending |= Status::of(tid)?.pending().0;
        }
        for descriptor in process.descriptors.values() {
            let Kind::Signals { signals, writer } = &descriptor.kind else { continue };
            match (pending & signals.get().0 != 0, descriptor.is_ready(PollFlags::IN)?) {
                (true, false) => drop(rustix::io::write(writer, &[0])?),
                (false, true) => drop(rustix::io::read(&descriptor.file, &mut [0])?),
                _ => {}
            }
        }
        self.scheduler.poll_after(Change::Local);
        Ok(())
    }
}

impl Step<'_> {
    pub(super) fn create_signalfd(&mut self, call: Call) -> Handled {
        let [signals] = self.thread.tracee.read_words(call.args[1])?;
        let number = if call.int(0) == -1 {
            let flags = if call.kind() == Some(Sysno::signalfd4) { call.int(3) } else { 0 };
            let (number, mut descriptor, writer) = self.create_pipe(flags)?;
            descriptor.kind = Kind::Signals { signals: Cell::new(SignalSet(signals)), writer };
            self.process().descriptors.insert(number, Rc::new(descriptor));
            number
        } else {
            let descriptor = self.descriptor(call.int(0))?;
            let Kind::Signals { signals: old, .. } = &descriptor.kind else {
                return Err(Errno::EINVAL.into());
            };
            old.set(SignalSet(signals));
            call.int(0)
        };
        self.refresh_own_signalfds()?;
        Ok(Outcome::Return(number.into()))
    }

    pub(super) fn read_signalfd(
        &mut self,
        call: Call,
        descriptor: &Descriptor,
        signals: SignalSet,
    ) -> Handled {
        let buffer = self.buffers(call)?.first().copied().filter(|buffer| RECORD_BYTES <= buffer.length);
        let buffer = buffer.ok_or(Errno::EINVAL)?;
        let mut records = Vec::new();
        while records.len() + RECORD_BYTES <= buffer.length {
            let Some(info) = self.take_signal(signals)? else { break };
            records.extend(record(&info));
        }
        self.refresh_own_signalfds()?;
        if !records.is_empty() {
            self.thread.tracee.write(buffer.address, &records)?;
            Ok(Outcome::Return(records.len() as i64))
        } else if self.may_block(call, descriptor)? {
            self.wait_for_restart(Wait::FOREVER)
        } else {
            Err(Errno::EAGAIN.into())
        }
    }

    pub(crate) fn refresh_own_signalfds(&mut self) -> io::Result<()> {
        self.host.refresh_signalfds(self.thread.process, Some(self.thread.tracee.tid()))
    }
}

/// The CPU times of a child are left out, because they are real.
fn record(info: &SignalInfo) -> [u8; RECORD_BYTES] {
    let int = |offset: usize| {
        i32::from_ne_bytes(*info[offset..].first_chunk().expect("it is within the structure"))
    };
    let mut record = [0; _];
    let mut copy = |from: usize, to: usize, length: usize| {
        record[to..][..length].copy_from_slice(&info[from..][..length])
    };
    // The signal, an error number and a code.
    copy(0, 0, 12);
    let is_timer = int(8) == libc::SI_TIMER;
    if is_timer {
        // Its id and its overruns.
        copy(16, 24, 4);
        copy(20, 32, 4);
    } else {
        // The sender and its user.
        copy(16, 12, 8);
    }
    if int(0) == libc::SIGCHLD && 0 < int(8) {
        // The status.
        copy(24, 40, 4);
    } else if int(8) < 0 {
        // The value, as a number and as a pointer.
        copy(24, 44, 4);
        copy(24, 48, 8);
    }
    record
}
