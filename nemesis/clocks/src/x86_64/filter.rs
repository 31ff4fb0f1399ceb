//! The seccomp filter: which system calls block until the tracer responds.
//!
//! The filter is inherited by every process that a program starts, and cannot be removed. All other calls pass without any delay.

use calls::filter::{ARCH, ARGUMENTS, INSTRUCTION, NUMBER, and, argument, call, hold, load, only_if, pass};
use libc::sock_filter;

use crate::setting::{MONOTONIC_CLOCKS, WALL_CLOCKS};
use crate::x86_64::code::{ASK, CODE, CODE_BYTES, REMAINING};
use crate::x86_64::timeout::{FUTEX_LOCATION, Format, Location, TIMED_CALLS, TIMED_FUTEX_OPERATIONS};

/// The architectures of system calls, from `linux/audit.h`.
const ARCH_64: u32 = 0xC000_003E;
const ARCH_32: u32 = 0x4000_0003;

/// `execve` and `execveat` of 32-bit programs.
const EXECS_32: [u32; 2] = [11, 358];
const EXECS_64: [u32; 2] = [libc::SYS_execve as u32, libc::SYS_execveat as u32];

/// Selects the system calls that block until the tracer responds.
pub(crate) fn filter() -> Vec<sock_filter> {
    let execs_32 = only_if(&EXECS_32, hold());
    let of_32 = [vec![load(NUMBER)], execs_32, pass()].concat();
    [vec![load(ARCH)], only_if(&[ARCH_64], of_64()), only_if(&[ARCH_32], of_32), pass()].concat()
}

/// The calls that execute a program, read a clock, or have a timeout.
fn of_64() -> Vec<sock_filter> {
    let clocks: Vec<u32> = WALL_CLOCKS.into_iter().chain(MONOTONIC_CLOCKS).map(i32::cast_unsigned).collect();
    let realtime = [libc::CLOCK_REALTIME.cast_unsigned()];
    let timed =
        TIMED_CALLS.iter().flat_map(|(number, location)| only_if(&call(*number), hold_if_timed(*location)));
    [
        vec![load(NUMBER)],
        only_if(&call(libc::SYS_futex), timed_futex()),
        timed.collect(),
        only_if(&EXECS_64, hold()),
        only_if(&[ASK, REMAINING], hold()),
        only_if(&call(libc::SYS_clock_gettime), argument(0, &clocks, hold_unless_ours())),
        only_if(&call(libc::SYS_gettimeofday), hold_unless_ours()),
        only_if(&call(libc::SYS_time), hold_unless_ours()),
        only_if(&call(libc::SYS_adjtimex), hold()),
        only_if(&call(libc::SYS_clock_adjtime), argument(0, &realtime, hold())),
        pass(),
    ]
    .concat()
}

/// The futex(2) operations with a timeout.
fn timed_futex() -> Vec<sock_filter> {
    let operation = [load(ARGUMENTS + 8), and(libc::FUTEX_CMD_MASK.cast_unsigned())];
    let operations = TIMED_FUTEX_OPERATIONS.map(i32::cast_unsigned);
    [operation.to_vec(), only_if(&operations, hold_if_timed(FUTEX_LOCATION)), pass()].concat()
}

/// Blocks a call of the program, unless its arguments show that it waits forever or not at all.
fn hold_if_timed(Location { argument, format }: Location) -> Vec<sock_filter> {
    let low = ARGUMENTS + 8 * argument as u32;
    let pass_if_untimed = match format {
        Format::Milliseconds => only_if(&[0, (-1_i32).cast_unsigned()], pass()),
        Format::Timespec | Format::Timeval | Format::Itimerspec => {
            only_if(&[0], [vec![load(low + 4)], only_if(&[0], pass())].concat())
        }
    };
    [vec![load(low)], pass_if_untimed, hold_unless_ours()].concat()
}

/// Blocks the call unless the injected code makes it.
fn hold_unless_ours() -> Vec<sock_filter> {
    let page = !u32::try_from(CODE_BYTES - 1).expect("a page is small");
    let code = u32::try_from(CODE).expect("the code is at a low address");
    let low = [vec![load(INSTRUCTION), and(page)], only_if(&[code], pass())].concat();
    [vec![load(INSTRUCTION + 4)], only_if(&[0], low), hold()].concat()
}
