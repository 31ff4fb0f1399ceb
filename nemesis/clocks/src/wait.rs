//! A wait with a wall-clock deadline. The kernel uses the real clock, so the deadline has to be translated.
//!
//! The thread repeats the call from the injected code, with an adjusted copy of the deadline on its stack. It is traced only until the call
//! begins. If the clock jumps during the wait, this is done again, so that the wait ends earlier or later, as on a machine whose clock was
//! set.

use std::fs;
use std::io;

use calls::Call;
use libc::user_regs_struct;

use crate::code::{self, CODE, CODE_BYTES, TIMES_OF_DAY};
use crate::tracee::{Tracee, WORD};

const SECOND: i64 = 1_000_000_000;

/// The red zone: the area below the stack pointer that functions may use.
const RED_ZONE: u64 = 128;

/// Where a call has its deadline, a `struct timespec`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct TimeArgument {
    /// The argument that points to it.
    argument: usize,
    /// Its offset from that pointer, in words.
    words_before: u64,
}

/// A system call that waits for a wall-clock deadline.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wait {
    call: Call,
    time: TimeArgument,
}

impl Wait {
    /// The wait of this call; `None` if it uses another clock, or has no deadline.
    pub(crate) fn of(call: Call) -> Option<Self> {
        let (argument, words_before) = match i64::from(call.number) {
            libc::SYS_clock_nanosleep => (2, 0),
            libc::SYS_futex | libc::SYS_futex_waitv => (3, 0),
            libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => (4, 0),
            // The interval of a periodic timer precedes the deadline.
            libc::SYS_timerfd_settime if shows_time_of_day(call) => (2, 2),
            _ => return None,
        };
        let time = TimeArgument { argument, words_before };
        (call.args[argument] != 0).then_some(Self { call, time })
    }

    /// Whether the thread still waits in this call.
    pub(crate) fn is_pending(&self) -> bool {
        let call = fs::read_to_string(format!("/proc/{}/syscall", self.call.thread)).unwrap_or_default();
        let words: Vec<&str> = call.split_whitespace().collect();
        let address = |word: &&str| u64::from_str_radix(word.trim_start_matches("0x"), 16).ok();
        let number = words.first().and_then(|word| word.parse().ok());
        let instruction = words.last().and_then(address);
        let is_it = [i64::from(self.call.number), libc::SYS_restart_syscall].map(Some).contains(&number);
        is_it && (instruction == Some(self.call.instruction) || instruction.is_some_and(is_ours))
    }

    /// Makes the stopped thread start or restart the call, with the deadline translated by the clock's offset in nanoseconds. Does nothing
    /// if the call has just returned.
    ///
    /// # Errors
    /// When the thread was killed.
    pub(crate) fn begin(&self, thread: Tracee, ahead: i64) -> io::Result<()> {
        let mut registers = thread.registers()?;
        if !was_interrupted(&registers) {
            return Ok(());
        }
        if is_ours(registers.rip) {
            registers = before(thread, registers)?;
        }
        let given = self.call.args[self.time.argument];
        let words = (0..self.time.words_before + 2).map(|place| thread.read(given + WORD * place));
        let Ok(mut time) = words.collect::<io::Result<Vec<u64>>>() else {
            let failed = i64::from(-libc::EFAULT).cast_unsigned();
            return thread.set_registers(&user_regs_struct { rax: failed, orig_rax: u64::MAX, ..registers });
        };
        shift(&mut time[self.time.words_before as usize..], ahead);
        let frame = [registers.rip, registers.rsp, registers.rdx, registers.r10, registers.r8];
        let frame = frame.into_iter().chain(time);
        let stack = (registers.rsp - RED_ZONE - 16 * WORD) & !15;
        for (place, word) in (stack..).step_by(WORD as usize).zip(frame) {
            thread.write(place, word)?;
        }
        let mut changed = user_regs_struct {
            rip: code::functions().wait as u64,
            rsp: stack,
            rax: self.call.number.into(),
            // Keeps the kernel from restarting the call.
            orig_rax: u64::MAX,
            ..registers
        };
        let copy = stack + 5 * WORD;
        match self.time.argument {
            2 => changed.rdx = copy,
            3 => changed.r10 = copy,
            _ => changed.r8 = copy,
        }
        thread.set_registers(&changed)
    }
}

/// Whether the call was interrupted before it returned.
fn was_interrupted(registers: &user_regs_struct) -> bool {
    /// The kernel's internal codes for restarting a call after a signal: `ERESTARTSYS` and the like, from `linux/errno.h`.
    const REPEATED: std::ops::RangeInclusive<i64> = -516..=-512;
    let result = registers.rax.cast_signed();
    result == i64::from(-libc::EINTR) || REPEATED.contains(&result)
}

/// Whether this address is in the injected code.
fn is_ours(instruction: u64) -> bool {
    (CODE as u64..(CODE + CODE_BYTES) as u64).contains(&instruction)
}

/// The registers of a thread that waits in the injected code, as they were when the program made the call.
fn before(thread: Tracee, registers: user_regs_struct) -> io::Result<user_regs_struct> {
    let word = |place| thread.read(registers.rsp + WORD * place);
    Ok(user_regs_struct {
        rip: word(0)?,
        rsp: word(1)?,
        rdx: word(2)?,
        r10: word(3)?,
        r8: word(4)?,
        ..registers
    })
}

/// Translates a deadline to the kernel's clock. An invalid time is left unchanged, and so is 0, which disarms a timer.
fn shift(time: &mut [u64], ahead: i64) {
    let seconds = time[0].cast_signed();
    let nanos = time[1].cast_signed();
    if (seconds, nanos) == (0, 0) || !(0..SECOND).contains(&nanos) || seconds < 0 {
        return;
    }
    // The first nanosecond of 1970 is also long past, but does not disarm the timer.
    let real = (i128::from(seconds) * i128::from(SECOND) + i128::from(nanos) - i128::from(ahead)).max(1);
    time[0] = u64::try_from(real / i128::from(SECOND)).unwrap_or(i64::MAX.cast_unsigned());
    time[1] = (real % i128::from(SECOND)) as u64;
}

/// Whether the timer of this call uses the wall clock.
fn shows_time_of_day(call: Call) -> bool {
    let thread = call.thread;
    let file = call.args[0];
    let info = fs::read_to_string(format!("/proc/{thread}/fdinfo/{file}")).unwrap_or_default();
    let clock = info.lines().find_map(|line| line.strip_prefix("clockid:")?.trim().parse().ok());
    clock.is_some_and(|clock| TIMES_OF_DAY.contains(&clock) || clock == libc::CLOCK_REALTIME_ALARM)
}

#[cfg(test)]
mod tests {
    use super::{SECOND, shift};

    fn check(time: [u64; 2], ahead: i64, expected: [u64; 2]) {
        let mut shifted = time;
        shift(&mut shifted, ahead);
        assert_eq!(shifted, expected);
    }

    #[test]
    fn a_clock_that_is_ahead_waits_until_an_earlier_time() {
        check([100, 5], SECOND + 10, [98, 999_999_995]);
        check([100, 5], -SECOND, [101, 5]);
        check([100, 5], 200 * SECOND, [0, 1]);
    }

    #[test]
    fn invalid_times_and_stopped_timers_stay() {
        check([0, 0], SECOND, [0, 0]);
        check([1, 1_000_000_000], SECOND, [1, 1_000_000_000]);
        check([u64::MAX, 0], SECOND, [u64::MAX, 0]);
    }
}
