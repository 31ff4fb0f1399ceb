//! The calls that close and duplicate descriptors, or change their flags.

use std::ops::RangeInclusive;
use std::rc::Rc;

use syscalls::Sysno;

use super::Handled;
use crate::descriptor::Kind;
use crate::host::{Outcome, Step};
use crate::time::Time;
use crate::tracee::Call;

impl Step<'_> {
    pub(super) fn close(&mut self, call: Call) -> Handled {
        if call.kind() == Some(Sysno::close) {
            self.forget_descriptors(call.int(0)..=call.int(0));
        } else if call.args[2] as u32 & libc::CLOSE_RANGE_CLOEXEC == 0 {
            self.forget_descriptors(call.int(0)..=i32::try_from(call.args[1] as u32).unwrap_or(i32::MAX));
        }
        Ok(Outcome::Pass)
    }

    /// `dup` and its relatives. Only the simulation knows what some descriptors stand for, so it must know their duplicates too.
    pub(super) fn duplicate(&mut self, call: Call) -> Handled {
        let original = self.descriptor(call.int(0))?;
        if matches!(call.kind(), Some(Sysno::dup2 | Sysno::dup3)) && call.int(0) != call.int(1) {
            self.forget_descriptors(call.int(1)..=call.int(1));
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
                self.host.flags_version.advance();
                if call.int(2) & libc::O_ASYNC == 0 {
                    return Ok(Outcome::Pass);
                }
                // With O_ASYNC the kernel would send signals that the simulation does not know of.
                Ok(Outcome::Return(self.execute(call.with(2, call.args[2] & !(libc::O_ASYNC as u64)))?))
            }
            _ => Ok(Outcome::Pass),
        }
    }

    /// The kernel is about to close them, or has done so in a buffered call.
    pub(crate) fn forget_descriptors(&mut self, numbers: RangeInclusive<i32>) {
        let process = self.process();
        // A descriptor that no call has used yet may be a duplicate of a socket.
        let is_plain_file = numbers.start() == numbers.end()
            && process
                .descriptors
                .get(numbers.start())
                .is_some_and(|descriptor| matches!(descriptor.kind, Kind::File));
        if !numbers.is_empty() {
            process.descriptors.extract_if(numbers.clone(), |_, _| true).for_each(drop);
        }
        process.buffered.remove(numbers);
        if !is_plain_file {
            self.host.network.note_activity();
        }
    }
}
