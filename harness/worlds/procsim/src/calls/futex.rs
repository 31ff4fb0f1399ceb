//! Futexes. The kernel never sees a wait, so the simulation keeps the queue.

use nix::errno::Errno;

use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::clock::{ClockKind, Deadline};
use crate::descriptor::Inode;
use crate::error::StepError;
use crate::host::{Host, Outcome, ProcessId, Step, ThreadId, Wait};
use crate::procfs;
use crate::snapshot::Translation;
use crate::time::Time;
use crate::tracee::Call;

const ANY_BITS: u32 = u32::MAX;

/// Identifies a futex.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Key {
    /// With `FUTEX_PRIVATE_FLAG`.
    Private { process: ProcessId, address: u64 },
    /// In private memory, but without that flag. The kernel takes it for another futex.
    Anonymous { process: ProcessId, address: u64 },
    /// In a shared mapping, which other processes may have at another address.
    Shared { inode: Inode, offset: u64 },
}

#[derive(Debug, Clone, Copy)]
struct Waiter {
    thread: ThreadId,
    key: Key,
    bits: u32,
}

/// The threads of a host that wait for a futex, in the order of their arrival.
#[derive(Debug, Default)]
pub(crate) struct FutexQueue(Vec<Waiter>);

impl FutexQueue {
    pub(crate) fn remove(&mut self, thread: ThreadId) {
        self.0.retain(|waiter| waiter.thread != thread);
    }

    pub(crate) fn translate(&mut self, translation: &Translation) {
        for waiter in &mut self.0 {
            if let Key::Shared { inode, .. } = &mut waiter.key {
                *inode = translation.inode(*inode);
            }
        }
    }

    /// The threads that wait for a private futex of a process, each with its address.
    pub(crate) fn private_to(&self, owner: ProcessId) -> impl DoubleEndedIterator<Item = (ThreadId, u64)> {
        self.0.iter().filter_map(move |waiter| match waiter.key {
            Key::Private { process, address } if process == owner => Some((waiter.thread, address)),
            Key::Private { .. } | Key::Anonymous { .. } | Key::Shared { .. } => None,
        })
    }

    fn contains(&self, thread: ThreadId) -> bool {
        self.0.iter().any(|waiter| waiter.thread == thread)
    }
}

impl Host {
    /// Wakes the first thread that waits for a private futex.
    pub(crate) fn wake_private_futex(&mut self, process: ProcessId, address: u64) {
        self.wake_futex(Key::Private { process, address }, ANY_BITS, 1);
    }

    /// Wakes the thread that joins one which has exited.
    pub(crate) fn wake_exit_futex(&mut self, process: ProcessId, address: u64) {
        self.wake_futex(Key::Anonymous { process, address }, ANY_BITS, 1);
    }

    /// The kernel has released the robust mutexes of a thread that has exited, and has woken nobody. Those who wait for one do so without
    /// `FUTEX_PRIVATE_FLAG`, even in private memory.
    pub(crate) fn wake_robust_futexes(&mut self) {
        let may_be_released = |waiter: &mut Waiter| {
            let Some(thread) = self.threads.get(&waiter.thread) else { return false };
            thread.tracee.pending_call().is_some_and(|call| {
                let is_released =
                    |word| word != call.args[2] as u32 && (word == 0 || word & libc::FUTEX_OWNER_DIED != 0);
                call.int(1) & libc::FUTEX_PRIVATE_FLAG == 0
                    && thread.tracee.read_u32(call.args[0]).is_ok_and(is_released)
            })
        };
        for waiter in self.futexes.0.extract_if(.., may_be_released) {
            self.scheduler.wake(waiter.thread);
        }
    }

    /// Returns how many threads were woken.
    fn wake_futex(&mut self, key: Key, bits: u32, count: usize) -> usize {
        let waiters = self.futexes.0.extract_if(.., |waiter| waiter.key == key && waiter.bits & bits != 0);
        waiters.take(count).map(|waiter| self.scheduler.wake(waiter.thread)).count()
    }
}

impl Step<'_> {
    pub(super) fn futex(&mut self, call: Call) -> Handled {
        // The kernel wakes one thread even if the count is 0.
        let count = call.int(2).max(1) as usize;
        let affected = match call.int(1) & libc::FUTEX_CMD_MASK {
            _ if !call.args[0].is_multiple_of(align_of::<u32>() as u64) => return Err(Errno::EINVAL.into()),
            libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if call.int(5) == 0 => {
                return Err(Errno::EINVAL.into());
            }
            libc::FUTEX_WAIT => return self.futex_wait(call, ANY_BITS),
            libc::FUTEX_WAIT_BITSET => return self.futex_wait(call, call.args[5] as u32),
            libc::FUTEX_WAKE => self.futex_wake(call, 0, ANY_BITS, count)?,
            libc::FUTEX_WAKE_BITSET => self.futex_wake(call, 0, call.args[5] as u32, count)?,
            libc::FUTEX_CMP_REQUEUE if self.thread.tracee.read_u32(call.args[0])? != call.args[5] as u32 => {
                return Err(Errno::EAGAIN.into());
            }
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => self.futex_requeue(call)?,
            libc::FUTEX_WAKE_OP => self.futex_wake_op(call, count)?,
            // As in a kernel without priority inheritance. C libraries test for it with this operation.
            libc::FUTEX_UNLOCK_PI => return Err(Errno::ENOSYS.into()),
            operation => return Err(StepError::unsupported(format!("futex with operation {operation}"))),
        };
        Ok(Outcome::Return(affected as i64))
    }

    fn futex_wait(&mut self, call: Call, bits: u32) -> Handled {
        let thread = self.thread.id;
        if !self.thread.progress.has_waited {
            if self.thread.tracee.read_u32(call.args[0])? != call.args[2] as u32 {
                return Err(Errno::EAGAIN.into());
            }
            let key = self.futex_key(call, 0)?;
            self.host.futexes.0.push(Waiter { thread, key, bits });
            self.thread.idle_rounds = self.thread.idle_rounds.saturating_add(self.thread.has_slept.into());
            self.thread.has_slept = false;
        } else if !self.host.futexes.contains(thread) {
            return SUCCESS;
        }
        let deadline = self.futex_deadline(call)?;
        if deadline <= self.host.now {
            Err(Errno::ETIMEDOUT.into())
        } else if !self.is_interrupted(None)? {
            Ok(Outcome::Wait(Wait::until(deadline)))
        } else if call.args[3] == 0 {
            // The kernel sees the signal at once, and restarts the call if the handler wants that.
            Ok(Outcome::Pass)
        } else {
            Err(Errno::EINTR.into())
        }
    }

    fn futex_deadline(&mut self, call: Call) -> Result<Time, StepError> {
        if call.args[3] == 0 {
            return Ok(Time::NEVER);
        }
        let is_relative = call.int(1) & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT;
        let is_time_of_day = call.int(1) & libc::FUTEX_CLOCK_REALTIME != 0;
        let clock = if is_time_of_day { ClockKind::TimeOfDay } else { ClockKind::Monotonic };
        self.follow_deadline(|step| {
            let time = step.read_time(call.args[3], Unit::Nanoseconds)?.ok_or(Errno::EFAULT)?;
            Ok(if is_relative {
                step.readings().after(clock, time)
            } else {
                Deadline { clock, reading: time }
            })
        })
    }

    /// `argument` has the address of the futex.
    fn futex_wake(
        &mut self,
        call: Call,
        argument: usize,
        bits: u32,
        count: usize,
    ) -> Result<usize, StepError> {
        if self.host.futexes.0.is_empty() {
            return Ok(0);
        }
        let key = self.futex_key(call, argument)?;
        Ok(self.host.wake_futex(key, bits, count))
    }

    fn futex_wake_op(&mut self, call: Call, count: usize) -> Result<usize, StepError> {
        let old = self.thread.tracee.read_u32(call.args[4])?.cast_signed();
        // The kernel changes the second futex.
        self.execute(call)?;
        let wakes_both = comparison_holds(call.int(5), old)?;
        let mut woken = self.futex_wake(call, 0, ANY_BITS, count)?;
        if wakes_both {
            woken += self.futex_wake(call, 4, ANY_BITS, call.int(3).max(1) as usize)?;
        }
        Ok(woken)
    }

    fn futex_requeue(&mut self, call: Call) -> Result<usize, StepError> {
        let from = self.futex_key(call, 0)?;
        let to = self.futex_key(call, 4)?;
        let woken = self.host.wake_futex(from, ANY_BITS, call.int(2).max(0) as usize);
        let waiters = self.host.futexes.0.iter_mut().filter(|waiter| waiter.key == from);
        let moved = waiters.take(call.int(3).max(0) as usize).map(|waiter| waiter.key = to).count();
        Ok(woken + moved)
    }

    fn futex_key(&self, call: Call, argument: usize) -> Result<Key, StepError> {
        let address = call.args[argument];
        let process = self.thread.process;
        if call.int(1) & libc::FUTEX_PRIVATE_FLAG != 0 {
            return Ok(Key::Private { process, address });
        }
        let Some((inode, offset)) = self.shared_file_at(address)? else {
            return Ok(Key::Anonymous { process, address });
        };
        // No other host could wake the thread.
        if self.host.software.root().is_some_and(|root| root.shared_device == Some(inode.device)) {
            return Err(StepError::unsupported("a futex in a shared volume"));
        }
        Ok(Key::Shared { inode, offset })
    }

    /// The file and the offset behind an address in a shared mapping.
    pub(super) fn shared_file_at(&self, address: u64) -> Result<Option<(Inode, u64)>, StepError> {
        let mappings = procfs::mappings(self.thread.tracee.tid())?;
        let shared = mappings
            .iter()
            .find(|mapping| mapping.addresses.contains(&address) && mapping.permissions.ends_with('s'));
        Ok(shared
            .and_then(|mapping| Some((mapping.inode?, mapping.offset + address - mapping.addresses.start))))
    }
}

/// The last argument of `FUTEX_WAKE_OP` has a comparison in bits 24 to 27, and its signed operand in the lowest 12 bits.
const fn comparison_holds(encoded: i32, old: i32) -> Result<bool, Errno> {
    let operand = encoded << 20 >> 20;
    match (encoded >> 24) & 0xf {
        libc::FUTEX_OP_CMP_EQ => Ok(old == operand),
        libc::FUTEX_OP_CMP_NE => Ok(old != operand),
        libc::FUTEX_OP_CMP_LT => Ok(old < operand),
        libc::FUTEX_OP_CMP_LE => Ok(old <= operand),
        libc::FUTEX_OP_CMP_GT => Ok(old > operand),
        libc::FUTEX_OP_CMP_GE => Ok(old >= operand),
        _ => Err(Errno::ENOSYS),
    }
}
