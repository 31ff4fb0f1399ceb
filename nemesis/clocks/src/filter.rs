//! The seccomp filter: which system calls block until the tracer responds.
//!
//! The filter is inherited by every process that a program starts, and cannot be removed. All other calls pass without any delay.

use calls::filter::{ARCH, ARGUMENTS, INSTRUCTION, NUMBER, and, argument, call, hold, load, only_if, pass};
use libc::sock_filter;

use crate::code::{ASK, CODE, CODE_BYTES, TIMES_OF_DAY};

/// The architectures of system calls, from `linux/audit.h`.
const ARCH_64: u32 = 0xC000_003E;
const ARCH_32: u32 = 0x4000_0003;

/// `execve` and `execveat` of 32-bit programs.
const EXECS_32: [u32; 2] = [11, 358];
const EXECS_64: [u32; 2] = [libc::SYS_execve as u32, libc::SYS_execveat as u32];

/// The flags of timers with an absolute deadline.
const TIMERS_UNTIL: [u32; 2] =
    [libc::TFD_TIMER_ABSTIME as u32, (libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) as u32];

/// Selects the system calls that block until the tracer responds.
pub(crate) fn filter() -> Vec<sock_filter> {
    let execs_32 = only_if(&EXECS_32, hold());
    let of_32 = [vec![load(NUMBER)], execs_32, pass()].concat();
    [vec![load(ARCH)], only_if(&[ARCH_64], of_64()), only_if(&[ARCH_32], of_32), pass()].concat()
}

/// The calls that execute a program, read the wall clock, or wait for a wall-clock deadline.
fn of_64() -> Vec<sock_filter> {
    let of_day = |clock, then| argument(clock, &TIMES_OF_DAY.map(i32::cast_unsigned), then);
    let until = argument(1, &[libc::TIMER_ABSTIME.cast_unsigned()], hold_unless_ours());
    [
        vec![load(NUMBER)],
        only_if(&EXECS_64, hold()),
        only_if(&[ASK], hold()),
        only_if(&call(libc::SYS_futex), until_time_of_day()),
        only_if(&call(libc::SYS_clock_gettime), of_day(0, hold_unless_ours())),
        only_if(&call(libc::SYS_gettimeofday), hold_unless_ours()),
        only_if(&call(libc::SYS_time), hold_unless_ours()),
        only_if(&call(libc::SYS_clock_nanosleep), of_day(0, until)),
        only_if(&call(libc::SYS_futex_waitv), of_day(4, hold_unless_ours())),
        only_if(&call(libc::SYS_mq_timedsend), hold_unless_ours()),
        only_if(&call(libc::SYS_mq_timedreceive), hold_unless_ours()),
        only_if(&call(libc::SYS_timerfd_settime), argument(1, &TIMERS_UNTIL, hold_unless_ours())),
        pass(),
    ]
    .concat()
}

/// The futex(2) operations whose timeout, if any, is a wall-clock deadline.
fn until_time_of_day() -> Vec<sock_filter> {
    let operations = [
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_CLOCK_REALTIME,
        libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_CLOCK_REALTIME,
        libc::FUTEX_LOCK_PI2 | libc::FUTEX_CLOCK_REALTIME,
        libc::FUTEX_LOCK_PI,
    ]
    .map(i32::cast_unsigned);
    let limit = ARGUMENTS + 8 * 3;
    let has_no_limit = only_if(&[0], [vec![load(limit + 4)], only_if(&[0], pass())].concat());
    let limited = [vec![load(limit)], has_no_limit, hold_unless_ours()].concat();
    let operation = [load(ARGUMENTS + 8), and(!libc::FUTEX_PRIVATE_FLAG.cast_unsigned())];
    [operation.to_vec(), only_if(&operations, limited), pass()].concat()
}

/// Blocks the call unless the injected code makes it.
fn hold_unless_ours() -> Vec<sock_filter> {
    let page = !u32::try_from(CODE_BYTES - 1).expect("a page is small");
    let code = u32::try_from(CODE).expect("the code is at a low address");
    let low = [vec![load(INSTRUCTION), and(page)], only_if(&[code], pass())].concat();
    [vec![load(INSTRUCTION + 4)], only_if(&[0], low), hold()].concat()
}
