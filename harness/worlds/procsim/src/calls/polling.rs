//! `epoll_wait`, `poll` and `select`. The simulation asks the kernel about its own copies of the descriptors, without waiting.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use nix::errno::Errno;
use rustix::event::PollFlags;
use syscalls::Sysno;

use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::descriptor::Descriptor;
use crate::error::StepError;
use crate::host::{AfterStop, Outcome, Step, Wait};
use crate::procfs::SignalSet;
use crate::sys;
use crate::time::Time;
use crate::tracee::Call;

/// Further events are returned by the next call.
const EPOLL_EVENTS_MAX: usize = 128;
const EPOLL_EVENT_BYTES: usize = size_of::<libc::epoll_event>();

/// More than a process can have open.
const DESCRIPTORS_MAX: usize = 1 << 16;

/// For each set of `select`: what is asked, and what makes a descriptor ready.
const SELECT_SETS: [(PollFlags, PollFlags); 3] = [
    (PollFlags::IN, PollFlags::IN.union(PollFlags::HUP).union(PollFlags::ERR)),
    (PollFlags::OUT, PollFlags::OUT.union(PollFlags::ERR)),
    (PollFlags::PRI, PollFlags::PRI),
];

const MILLISECOND: Duration = Duration::from_millis(1);

/// A thread is known to round its timeouts down after it has done this so many times in a row.
const ROUNDINGS_MIN: u32 = 8;

/// Within this time after a timeout, a thread has done nothing but look at the clock.
const SECOND_WAIT_DELAY_MAX: Duration = Duration::from_micros(10);

/// Recognises a thread that rounds the timeout of `epoll_wait` down to milliseconds, finds that it is early, and waits for one more, as
/// Go's runtime does. Its first wait then includes the second, which saves a stop and leaves its timers where they were.
#[derive(Debug, Default)]
pub(crate) struct Timeouts {
    /// When its last wait timed out, if that was longer than a millisecond.
    expired: Option<Time>,
    roundings: u32,
}

impl Timeouts {
    /// How long a wait with this `timeout` lasts, which begins `now`.
    fn begin(&mut self, timeout: Option<Duration>, now: Time) -> Option<Duration> {
        if ROUNDINGS_MIN <= self.roundings {
            return timeout
                .map(|timeout| if MILLISECOND < timeout { timeout + MILLISECOND } else { timeout });
        }
        if timeout != Some(Duration::ZERO)
            && let Some(expired) = self.expired.take()
        {
            let is_second_wait = timeout == Some(MILLISECOND) && now.since(expired) <= SECOND_WAIT_DELAY_MAX;
            self.roundings = if is_second_wait { self.roundings + 1 } else { 0 };
        }
        timeout
    }
}

impl Step<'_> {
    pub(super) fn epoll_wait(&mut self, call: Call) -> Handled {
        let epoll = self.descriptor(call.int(0))?;
        let is_woken_early = self.thread.progress.deadline.is_some_and(|deadline| self.host.now < deadline);
        // That is faster than copying the events and changing the registers.
        if is_woken_early && !self.thread.may_have_signal && self.is_ready(&epoll, PollFlags::IN)? {
            return Ok(Outcome::Pass);
        }
        let capacity = usize::try_from(call.int(2)).unwrap_or(0).min(EPOLL_EVENTS_MAX);
        let count = self.give_events(&epoll, call.args[1], capacity)?;
        if 0 < count {
            return Ok(Outcome::Return(count as i64));
        }
        let is_in_milliseconds = call.kind() != Some(Sysno::epoll_pwait2);
        if is_in_milliseconds && self.thread.progress.deadline.is_none() {
            let timeout = self.thread.timeouts.begin(milliseconds(call.int(3)), self.host.now);
            self.thread.progress.deadline = Some(self.after(timeout));
        }
        let deadline =
            self.deadline(|step| Ok(step.after(step.read_time(call.args[3], Unit::Nanoseconds)?)))?;
        if deadline <= self.host.now {
            if is_in_milliseconds && 1 < call.int(3) {
                self.thread.timeouts.expired = Some(self.host.now);
            }
            return SUCCESS;
        }
        self.thread.progress.after_stop = AfterStop::Ends;
        let mask = if call.kind() == Some(Sysno::epoll_wait) { 0 } else { call.args[4] };
        self.wait_with_mask(Wait { deadline, descriptors: vec![(epoll, PollFlags::IN)] }, mask)
    }

    pub(super) fn poll(&mut self, call: Call) -> Handled {
        let count = call.args[1] as u32 as usize;
        if DESCRIPTORS_MAX < count {
            return Err(Errno::EINVAL.into());
        }
        // A `pollfd` has a descriptor of four bytes, and two for each of the events that are asked and returned.
        let mut bytes = self.thread.tracee.read(call.args[0], 8 * count)?;
        let mut descriptors = Vec::new();
        let mut valid = Vec::new();
        let mut ready = 0;
        for entry in bytes.as_chunks_mut::<8>().0 {
            let number = i32::from_ne_bytes([entry[0], entry[1], entry[2], entry[3]]);
            let events = PollFlags::from_bits_truncate(u16::from_ne_bytes([entry[4], entry[5]]));
            entry[6..].fill(0);
            match self.descriptor(number) {
                Ok(descriptor) => {
                    descriptors.push((descriptor, events));
                    valid.push(entry);
                }
                Err(StepError::Errno(_)) if number < 0 => {}
                Err(StepError::Errno(_)) => {
                    entry[6..].copy_from_slice(&PollFlags::NVAL.bits().to_ne_bytes());
                    ready += 1;
                }
                Err(error) => return Err(error),
            }
        }
        for (entry, events) in valid.into_iter().zip(self.ready_events(&descriptors)?) {
            entry[6..].copy_from_slice(&events.bits().to_ne_bytes());
            ready += i64::from(!events.is_empty());
        }
        let is_ppoll = call.kind() == Some(Sysno::ppoll);
        let deadline = self.deadline(|step| {
            Ok(step.after(if is_ppoll {
                step.read_time(call.args[2], Unit::Nanoseconds)?
            } else {
                milliseconds(call.int(2))
            }))
        })?;
        if is_ppoll {
            check_mask(call.args[3], call.args[4])?;
            // Linux ignores a timeout that it cannot write.
            let _ = self.write_time(call.args[2], self.time_until(deadline), Unit::Nanoseconds);
        }
        if ready == 0 && self.host.now < deadline {
            return self
                .wait_with_mask(Wait { deadline, descriptors }, if is_ppoll { call.args[3] } else { 0 });
        }
        // The kernel's `ppoll` would write the real time that is left.
        if 0 < ready && !is_ppoll {
            self.shared.trace.add_result(ready);
            return Ok(Outcome::Pass);
        }
        self.thread.tracee.write(call.args[0], &bytes)?;
        Ok(Outcome::Return(ready))
    }

    pub(super) fn select(&mut self, call: Call) -> Handled {
        let count = usize::try_from(call.int(0)).map_err(|_| Errno::EINVAL)?.min(DESCRIPTORS_MAX);
        let mut descriptors = Vec::new();
        let mut results = Vec::new();
        let mut ready = 0;
        for (address, (asked, counted)) in
            call.args[1..4].iter().zip(SELECT_SETS).filter(|(address, _)| **address != 0)
        {
            let set = self.thread.tracee.read(*address, 8 * count.div_ceil(64))?;
            let numbers: Vec<usize> =
                (0..count).filter(|number| set[number / 8] & 1 << (number % 8) != 0).collect();
            let first = descriptors.len();
            for number in &numbers {
                descriptors.push((self.descriptor(*number as i32)?, asked));
            }
            let mut result = vec![0; set.len()];
            for (number, events) in numbers.into_iter().zip(self.ready_events(&descriptors[first..])?) {
                if events.intersects(counted) {
                    result[number / 8] |= 1 << (number % 8);
                    ready += 1;
                }
            }
            results.push((*address, result));
        }
        let is_pselect = call.kind() == Some(Sysno::pselect6);
        let has_mask = is_pselect && call.args[5] != 0;
        let [mask, mask_bytes] = if has_mask { self.thread.tracee.read_words(call.args[5])? } else { [0, 0] };
        check_mask(mask, mask_bytes)?;
        let unit = if is_pselect { Unit::Nanoseconds } else { Unit::Microseconds };
        let deadline = self.deadline(|step| Ok(step.after(step.read_time(call.args[4], unit)?)))?;
        // Linux ignores a timeout that it cannot write.
        let _ = self.write_time(call.args[4], self.time_until(deadline), unit);
        if ready == 0 && self.host.now < deadline {
            // `poll` always reports a hangup, which `select` counts only for reading. Waiting for it would never block.
            let events = self.ready_events(&descriptors)?;
            let descriptors = descriptors.into_iter().zip(events).filter(|(_, events)| events.is_empty());
            let descriptors = descriptors.map(|(descriptor, _)| descriptor).collect();
            return self.wait_with_mask(Wait { deadline, descriptors }, mask);
        }
        for (address, result) in results {
            self.thread.tracee.write(address, &result)?;
        }
        Ok(Outcome::Return(ready))
    }

    pub(super) fn is_ready(&self, descriptor: &Descriptor, asked: PollFlags) -> io::Result<bool> {
        self.host.scheduler.changes.is_ready(descriptor, asked)
    }

    fn ready_events(&self, descriptors: &[(Rc<Descriptor>, PollFlags)]) -> io::Result<Vec<PollFlags>> {
        let asked = descriptors.iter().map(|(descriptor, asked)| (&**descriptor, *asked));
        self.host.scheduler.changes.ready_events(asked)
    }

    /// Moves up to `capacity` events of `epoll` to `address`, and returns their number.
    fn give_events(&self, epoll: &Descriptor, address: u64, capacity: usize) -> Result<usize, Errno> {
        if !epoll.may_be_epoll || capacity == 0 {
            return Err(Errno::EINVAL);
        }
        let changes = self.host.scheduler.changes;
        if changes.known_events(epoll, PollFlags::IN) == Some(PollFlags::empty()) {
            return Ok(0);
        }
        let mut events = [0; EPOLL_EVENTS_MAX * EPOLL_EVENT_BYTES];
        let count = sys::epoll_take(&epoll.file, &mut events[..capacity * EPOLL_EVENT_BYTES])
            .map_err(|_| Errno::EINVAL)?;
        if count == 0 {
            changes.remember(epoll, PollFlags::IN, PollFlags::empty());
        } else {
            self.thread.tracee.write(address, &events[..count * EPOLL_EVENT_BYTES])?;
        }
        Ok(count)
    }

    /// Waits unless a signal is pending. `mask` is the address of the signal mask for the time of the wait, or 0.
    fn wait_with_mask(&mut self, wait: Wait, mask: u64) -> Handled {
        let blocked = match mask {
            0 => None,
            _ if !self.thread.may_have_signal => None,
            address => Some(SignalSet(self.thread.tracee.read_words::<1>(address)?[0])),
        };
        if !self.is_interrupted(blocked)? {
            return Ok(Outcome::Wait(wait));
        }
        if blocked.is_some() {
            // It returns at once, and the kernel restores the old mask after the handler.
            self.thread.tracee.execute(Call::new(Sysno::rt_sigsuspend, &[mask, size_of::<u64>() as u64]))?;
        }
        Err(Errno::EINTR.into())
    }
}

const fn check_mask(address: u64, bytes: u64) -> Result<(), Errno> {
    if address == 0 || bytes == size_of::<SignalSet>() as u64 { Ok(()) } else { Err(Errno::EINVAL) }
}

/// A negative number is no timeout.
fn milliseconds(count: i32) -> Option<Duration> {
    u64::try_from(count).ok().map(Duration::from_millis)
}
