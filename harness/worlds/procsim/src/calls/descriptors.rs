//! The calls that close and duplicate descriptors, or change their flags.

use std::ops::RangeInclusive;
use std::rc::Rc;

use rustix::event::PollFlags;
use syscalls::Sysno;

use super::Handled;
use crate::buffered::Operation;
use crate::descriptor::Kind;
use crate::error::StepError;
use crate::host::{Host, Outcome, Step, Thread, ThreadId};
use crate::time::Time;
use crate::tracee::Call;

/// Duplicates that a program does not know of get high numbers, so that its next descriptors get the usual ones.
const DUPLICATE_MIN: i32 = 512;

/// The only flag of `F_NOTIFY` that is not an event.
const DN_MULTISHOT: u32 = 1 << 31;

const SIGNAL_DRIVEN_IO: &str = "signal-driven I/O with O_ASYNC";

impl Host {
    /// Fails if Linux would have sent SIGIO.
    pub(crate) fn check_async_sockets(&self) -> Result<(), StepError> {
        for process in self.processes.values() {
            for socket in process.async_sockets.iter().filter_map(|number| process.descriptors.get(number)) {
                if socket.is_ready(PollFlags::IN)? {
                    return Err(StepError::unsupported(SIGNAL_DRIVEN_IO));
                }
            }
        }
        Ok(())
    }
}

impl Step<'_> {
    pub(super) fn close(&mut self, call: Call) -> Handled {
        if call.kind() == Some(Sysno::close) {
            self.prepare_to_close(call.int(0)..=call.int(0))?;
        } else if call.args[2] as u32 & libc::CLOSE_RANGE_CLOEXEC == 0 {
            self.prepare_to_close(call.int(0)..=i32::try_from(call.args[1] as u32).unwrap_or(i32::MAX))?;
        }
        Ok(Outcome::Pass)
    }

    /// `dup` and its relatives. Only the simulation knows what some descriptors stand for, so it must know their duplicates too.
    pub(super) fn duplicate(&mut self, call: Call) -> Handled {
        let original = self.descriptor(call.int(0))?;
        if matches!(call.kind(), Some(Sysno::dup2 | Sysno::dup3)) && call.int(0) != call.int(1) {
            self.prepare_to_close(call.int(1)..=call.int(1))?;
        }
        if !original.is_simulated() {
            return Ok(Outcome::Pass);
        }
        let number = self.execute(call)?;
        self.process().descriptors.insert(number as i32, Rc::clone(&original));
        Ok(Outcome::Return(number))
    }

    pub(super) fn fcntl(&mut self, call: Call) -> Handled {
        match call.int(1) {
            libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => self.duplicate(call),
            libc::F_SETLKW => self.wait_for_record_lock(call),
            libc::F_OFD_SETLKW => self.retry(call.with(1, libc::F_OFD_SETLK as u64), Time::NEVER),
            libc::F_SETFL => {
                self.note_new_flags(call.int(0))?;
                if call.int(2) & libc::O_ASYNC == 0 {
                    return Ok(Outcome::Pass);
                }
                self.ask_for_sigio(call.int(0))?;
                Ok(Outcome::Return(self.execute(call.with(2, call.args[2] & !(libc::O_ASYNC as u64)))?))
            }
            libc::F_SETLEASE => Err(StepError::unsupported("fcntl with F_SETLEASE")),
            libc::F_NOTIFY if call.args[2] as u32 & !DN_MULTISHOT != 0 => {
                Err(StepError::unsupported("fcntl with F_NOTIFY"))
            }
            _ => Ok(Outcome::Pass),
        }
    }

    /// The kernel must not know of it, because the simulation would miss its signals. nginx asks for them on a Unix socket that never
    /// gets input, so that is refused only when a signal is due.
    pub(super) fn ask_for_sigio(&mut self, number: i32) -> Result<(), StepError> {
        match self.descriptor(number)?.kind {
            Kind::File => {}
            Kind::Socket => drop(self.process().async_sockets.insert(number)),
            _ => return Err(StepError::unsupported(SIGNAL_DRIVEN_IO)),
        }
        Ok(())
    }

    /// Handles the pending call. If its descriptor was closed while it waited, it goes on with the same file (close(2)).
    pub(crate) fn handle_with_original_file(&mut self, call: Call) -> Handled {
        let Some(number) = self.thread.progress.duplicate else { return self.handle(call) };
        let call = call.with(0, number as u64);
        let handled = match self.handle(call) {
            Ok(Outcome::Pass) => self.execute(call).map(Outcome::Return),
            handled => handled,
        };
        if matches!(handled, Ok(Outcome::Return(_)) | Err(StepError::Errno(_))) {
            self.forget_descriptors(number..=number);
            self.execute(Call::new(Sysno::close, &[number as u64]))?;
        }
        handled
    }

    /// The thread is about to wait. If another thread closes its descriptor, that must stop, so that the call gets a duplicate.
    pub(crate) fn keep_awaited_descriptor(&mut self) {
        if let Some(number) = awaited_descriptor(self.thread) {
            self.process().buffered.revoke(number, Operation::Close);
        }
    }

    /// Gives a duplicate to each call of another thread that waits for one of these descriptors.
    fn prepare_to_close(&mut self, numbers: RangeInclusive<i32>) -> Result<(), StepError> {
        let siblings = self.host.threads.values().filter(|thread| thread.process == self.thread.process);
        let waits: Vec<(ThreadId, i32)> = siblings
            .filter_map(|thread| Some((thread.id, awaited_descriptor(thread)?)))
            .filter(|(_, number)| numbers.contains(number))
            .collect();
        let lowest = numbers.end().saturating_add(1).max(DUPLICATE_MIN);
        for (thread, number) in waits {
            let original = self.descriptor(number)?;
            let args = [number, libc::F_DUPFD_CLOEXEC, lowest].map(|argument| argument as u64);
            let duplicate = self.thread.tracee.execute(Call::new(Sysno::fcntl, &args))? as i32;
            if duplicate < 0 {
                return Err(StepError::unsupported("closing a descriptor for which another thread waits"));
            }
            self.process().descriptors.insert(duplicate, original);
            self.host.threads.get_mut(&thread).expect("it was just found").progress.duplicate =
                Some(duplicate);
        }
        self.forget_descriptors(numbers);
        Ok(())
    }

    /// The kernel is about to close them, or has done so in a buffered call.
    pub(crate) fn forget_descriptors(&mut self, numbers: RangeInclusive<i32>) {
        // A descriptor that no call has used yet may be a duplicate of a socket.
        let is_plain_file = numbers.start() == numbers.end() && self.is_plain_file(*numbers.start());
        let process = self.process();
        if !numbers.is_empty() {
            process.descriptors.extract_if(numbers.clone(), |_, _| true).for_each(drop);
        }
        process.async_sockets.retain(|number| !numbers.contains(number));
        process.buffered.remove(numbers);
        if !is_plain_file {
            self.host.network.note_activity();
        }
    }

    /// Whether a descriptor is known to be a file or a directory. The simulation has no copy of one that was opened without a stop.
    pub(super) fn is_plain_file(&self, number: i32) -> bool {
        let process = &self.host.processes[&self.thread.process];
        match process.descriptors.get(&number) {
            Some(descriptor) => matches!(descriptor.kind, Kind::File),
            None => process.buffered.has(number, Operation::Close),
        }
    }
}

/// The descriptor of the call in which a thread waits.
fn awaited_descriptor(thread: &Thread) -> Option<i32> {
    use Sysno::{
        accept, accept4, connect, epoll_pwait, epoll_pwait2, epoll_wait, fdatasync, flock, fsync, pwrite64,
        pwritev, pwritev2, read, readv, recvfrom, recvmmsg, recvmsg, sendfile, sendmsg, sendto, write,
        writev,
    };
    let call = thread.tracee.pending_call().filter(|_| thread.progress.has_waited)?;
    match call.kind()? {
        accept | accept4 | connect | epoll_pwait | epoll_pwait2 | epoll_wait | fdatasync | flock | fsync
        | pwrite64 | pwritev | pwritev2 | read | readv | recvfrom | recvmmsg | recvmsg | sendfile
        | sendmsg | sendto | write | writev => Some(thread.progress.duplicate.unwrap_or(call.int(0))),
        _ => None,
    }
}
