//! A system call with a timeout. The kernel uses the machine's clocks, so the timeout has to be translated.
//!
//! The thread repeats the call from the injected code, with a translated copy of the timeout on its stack. It is traced only until the call
//! begins. If the clock is set during the wait, this is done again, so that the wait ends when the node's clock says so.

use std::fs;
use std::io;

use calls::Call;
use libc::user_regs_struct;

use crate::clock::Snapshot;
use crate::setting::{NodeClockId, SECOND};
use crate::x86_64::code;
use crate::x86_64::memory;
use crate::x86_64::timeout::{Format, Meaning, Timeout};
use crate::x86_64::tracee::{Tracee, WORD};

/// The red zone: the area below the stack pointer that functions may use.
const RED_ZONE: u64 = 128;

/// A timeout that is wrong by no more than this is not translated. The kernel's default timer slack is twice as much.
const TOLERANCE_NANOS: i128 = 25_000;

/// The kernel's internal codes for restarting a call after a signal, from `linux/errno.h`.
const RESTART_CODES: std::ops::RangeInclusive<i64> = -516..=ERESTARTSYS;
const ERESTARTSYS: i64 = -512;

/// A system call that waits, or sets a timer, until a clock of the node shows a deadline.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wait {
    call: Call,
    timeout: Timeout,
    clock: NodeClockId,
    /// Nanoseconds.
    deadline: i128,
}

/// Why a thread was stopped for a wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    /// It has just made the call.
    Call,
    /// The clock was set. The call may have returned meanwhile.
    Change,
}

/// What a thread does that has begun a wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Waits,
    /// It is runnable, so the kernel does not say in which call it is.
    Runs,
    Finished,
}

impl Wait {
    /// The wait of a call that is made now; `None` if the kernel can have it as it is.
    pub(crate) fn of(call: Call, clocks: &Snapshot) -> Option<Self> {
        let timeout = Timeout::of(call)?;
        let (clock, start) = match timeout.meaning {
            Meaning::Duration => (NodeClockId::MONOTONIC, clocks.read(NodeClockId::MONOTONIC)),
            Meaning::Deadline(clock) => (clock, 0),
        };
        Some(Self { call, timeout, clock, deadline: i128::from(start) + timeout.nanos })
    }

    /// Whether a step of the clock changes when it ends.
    pub(crate) fn follows_wall_clock(&self) -> bool {
        self.clock.is_wall()
    }

    /// Whether it would end at the wrong time without a translation.
    pub(crate) fn needs_translation(&self, clocks: &Snapshot) -> bool {
        TOLERANCE_NANOS < (self.translated(clocks) - self.timeout.nanos).abs()
    }

    /// What its thread does now.
    pub(crate) fn progress(&self) -> Progress {
        let line = fs::read_to_string(format!("/proc/{}/syscall", self.call.thread)).unwrap_or_default();
        let Some((number, words)) = line.split_once(' ') else {
            return if line.starts_with("running") { Progress::Runs } else { Progress::Finished };
        };
        let hex = |word: &str| u64::from_str_radix(word.trim_start_matches("0x"), 16).ok();
        let words: Vec<u64> = words.split_whitespace().filter_map(hex).collect();
        let (Ok(number), [arguments @ .., _stack, instruction]) = (number.parse(), &words[..]) else {
            return Progress::Finished;
        };
        let is_same = is_translated(*instruction) || self.was_made_with(*instruction, arguments);
        if self.has_number(number) && is_same { Progress::Waits } else { Progress::Finished }
    }

    /// Makes the stopped thread start or restart the call with a translated timeout. Does nothing if it is no longer in this call.
    pub(crate) fn begin(&self, thread: Tracee, occasion: Occasion, clocks: &Snapshot) -> io::Result<()> {
        let stopped = thread.registers()?;
        let registers = if is_translated(stopped.rip) { before(thread, stopped)? } else { stopped };
        let result = stopped.rax.cast_signed();
        let was_interrupted = result == i64::from(-libc::EINTR) || RESTART_CODES.contains(&result);
        // A later call with the same arguments, which the filter holds. It is restarted, and its duration begins anew.
        let is_later = occasion == Occasion::Change
            && result == ERESTARTSYS
            && self.timeout.meaning == Meaning::Duration;
        let arguments =
            [registers.rdi, registers.rsi, registers.rdx, registers.r10, registers.r8, registers.r9];
        // The C library makes different calls from one instruction, so the arguments must be compared too.
        let is_same =
            self.has_number(stopped.orig_rax.cast_signed()) && self.was_made_with(registers.rip, &arguments);
        if was_interrupted && is_same && !is_later {
            self.redirect(thread, registers, clocks)
        } else {
            Ok(())
        }
    }

    /// Lets the thread continue in the injected code, which expects this frame on the stack.
    fn redirect(&self, thread: Tracee, registers: user_regs_struct, clocks: &Snapshot) -> io::Result<()> {
        let saved = [registers.rip, registers.rsp, registers.rdi, registers.rdx, registers.r10, registers.r8];
        let deadline = i64::try_from(self.deadline).unwrap_or(i64::MAX);
        let remaining = [self.remaining_address().cast_signed(), self.call.number.into(), deadline];
        let time = self.timeout.encode(self.translated(clocks));
        let frame = [&saved.map(u64::cast_signed)[..], &remaining, &time].concat();
        let stack = (registers.rsp - RED_ZONE - WORD * frame.len() as u64) & !15;
        if memory::write(thread.0, stack, &frame).is_err() {
            // Only ptrace extends the stack.
            for (address, word) in (stack..).step_by(WORD as usize).zip(&frame) {
                thread.write(address, word.cast_unsigned())?;
            }
        }
        let mut changed = user_regs_struct {
            rip: code::functions().wait as u64,
            rsp: stack,
            rax: self.call.number.into(),
            // Keeps the kernel from restarting the call.
            orig_rax: u64::MAX,
            ..registers
        };
        let argument = match self.timeout.location.format {
            Format::Milliseconds => time[0].cast_unsigned(),
            Format::Timespec | Format::Timeval | Format::Itimerspec => {
                stack + WORD * (saved.len() + remaining.len()) as u64
            }
        };
        match self.timeout.location.argument {
            0 => changed.rdi = argument,
            2 => changed.rdx = argument,
            3 => changed.r10 = argument,
            _ => changed.r8 = argument,
        }
        thread.set_registers(&changed)
    }

    /// The time to give to the kernel, in nanoseconds.
    fn translated(&self, Snapshot { setting, now }: &Snapshot) -> i128 {
        let left = setting.time_until(self.clock, self.deadline, *now);
        match self.timeout.meaning {
            Meaning::Duration => left,
            Meaning::Deadline(clock) => i128::from(now + setting.origin(clock)) + left,
        }
    }

    /// Where the program expects the time that remains when the call returns; 0 if nowhere.
    fn remaining_address(&self) -> u64 {
        match (i64::from(self.call.number), self.timeout.meaning) {
            (libc::SYS_nanosleep, _) => self.call.args[1],
            (libc::SYS_clock_nanosleep, Meaning::Duration) => self.call.args[3],
            (libc::SYS_select | libc::SYS_pselect6 | libc::SYS_ppoll, _) => {
                self.call.args[self.timeout.location.argument]
            }
            _ => 0,
        }
    }

    fn has_number(&self, number: i64) -> bool {
        number == i64::from(self.call.number) || number == libc::SYS_restart_syscall
    }

    fn was_made_with(&self, instruction: u64, arguments: &[u64]) -> bool {
        instruction == self.call.instruction && arguments == self.call.args
    }
}

/// Tells a program how much of its timeout remains by its own clock. The injected code asks for this after a translated call.
pub(crate) fn write_remaining(request: Call, clocks: &Snapshot) {
    let [address, _, number, deadline, result, _] = request.args.map(u64::cast_signed);
    let is_sleep = matches!(number, libc::SYS_nanosleep | libc::SYS_clock_nanosleep);
    if is_sleep && result != i64::from(-libc::EINTR) {
        return;
    }
    let format = if number == libc::SYS_select { Format::Timeval } else { Format::Timespec };
    let left = deadline.saturating_sub(clocks.read(NodeClockId::MONOTONIC)).max(0);
    // The kernel, too, ignores a timeout in read-only memory.
    let _ = memory::write(
        request.thread,
        address.cast_unsigned(),
        &[left / SECOND, left % SECOND / format.unit()],
    );
}

/// Whether a call that returns to this address was made by the injected code, with a translated timeout.
fn is_translated(instruction: u64) -> bool {
    const SYSCALL_BYTES: u64 = 2;
    instruction == code::functions().wait as u64 + SYSCALL_BYTES
}

/// The registers of a thread that waits in the injected code, as they were when the program made the call.
fn before(thread: Tracee, registers: user_regs_struct) -> io::Result<user_regs_struct> {
    let word = |index| thread.read(registers.rsp + WORD * index);
    Ok(user_regs_struct {
        rip: word(0)?,
        rsp: word(1)?,
        rdi: word(2)?,
        rdx: word(3)?,
        r10: word(4)?,
        r8: word(5)?,
        ..registers
    })
}
