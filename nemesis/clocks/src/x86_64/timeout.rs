//! The system calls that take a timeout or a deadline: where each has it, in which format, and by which clock.

use std::fs;

use calls::Call;
use libc::c_long;

use crate::setting::{NodeClockId, SECOND};
use crate::x86_64::memory;

/// futex_wait(2), since Linux 6.7.
const SYS_FUTEX_WAIT: c_long = 455;

/// Every such call, except futex(2), where it depends on the operation.
pub(crate) const TIMED_CALLS: [(c_long, Location); 17] = [
    (libc::SYS_epoll_wait, Location::new(3, Format::Milliseconds)),
    (libc::SYS_epoll_pwait, Location::new(3, Format::Milliseconds)),
    (libc::SYS_epoll_pwait2, Location::new(3, Format::Timespec)),
    (libc::SYS_poll, Location::new(2, Format::Milliseconds)),
    (libc::SYS_ppoll, Location::new(2, Format::Timespec)),
    (libc::SYS_select, Location::new(4, Format::Timeval)),
    (libc::SYS_pselect6, Location::new(4, Format::Timespec)),
    (libc::SYS_nanosleep, Location::new(0, Format::Timespec)),
    (libc::SYS_clock_nanosleep, Location::new(2, Format::Timespec)),
    (libc::SYS_futex_waitv, Location::new(3, Format::Timespec)),
    (SYS_FUTEX_WAIT, Location::new(4, Format::Timespec)),
    (libc::SYS_rt_sigtimedwait, Location::new(2, Format::Timespec)),
    (libc::SYS_semtimedop, Location::new(3, Format::Timespec)),
    (libc::SYS_mq_timedsend, Location::new(4, Format::Timespec)),
    (libc::SYS_mq_timedreceive, Location::new(4, Format::Timespec)),
    (libc::SYS_timerfd_settime, Location::new(2, Format::Itimerspec)),
    (libc::SYS_timer_settime, Location::new(2, Format::Itimerspec)),
];

/// The operations of futex(2) that take a timeout, without their flags.
pub(crate) const TIMED_FUTEX_OPERATIONS: [i32; 5] = [
    libc::FUTEX_WAIT,
    libc::FUTEX_WAIT_BITSET,
    libc::FUTEX_WAIT_REQUEUE_PI,
    libc::FUTEX_LOCK_PI,
    libc::FUTEX_LOCK_PI2,
];

/// Where these operations have it.
pub(crate) const FUTEX_LOCATION: Location = Location::new(3, Format::Timespec);

/// Where a call has its timeout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) argument: usize,
    pub(crate) format: Format,
}

/// How a timeout is passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    /// As an `int`. All others are passed as pointers.
    Milliseconds,
    Timespec,
    Timeval,
    /// The interval of a periodic timer, and then its first expiration.
    Itimerspec,
}

/// What the time that a call was given means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    Duration,
    Deadline(NodeClockId),
}

/// The timeout of one call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timeout {
    pub(crate) location: Location,
    pub(crate) meaning: Meaning,
    pub(crate) nanos: i128,
    /// The interval of an `itimerspec`.
    interval: [i64; 2],
}

impl Location {
    const fn new(argument: usize, format: Format) -> Self {
        Self { argument, format }
    }
}

impl Format {
    /// The unit of the fraction of a second, in nanoseconds.
    pub(crate) const fn unit(self) -> i64 {
        match self {
            Self::Milliseconds => 1_000_000,
            Self::Timeval => 1_000,
            Self::Timespec | Self::Itimerspec => 1,
        }
    }
}

impl Timeout {
    /// The timeout of this call. `None` if it has none, or one that needs no translation: zero, invalid, or on a clock of CPU time.
    pub(crate) fn of(call: Call) -> Option<Self> {
        let known = TIMED_CALLS.iter().find(|(number, _)| *number == c_long::from(call.number));
        let location = known.map_or(FUTEX_LOCATION, |(_, location)| *location);
        let argument = call.args[location.argument];
        let read = |count| memory::read(call.thread, argument, count).ok();
        let unit = location.format.unit();
        let (interval, nanos) = match location.format {
            Format::Milliseconds => ([0; 2], i128::from(argument as i32) * i128::from(unit)),
            Format::Timespec | Format::Timeval => ([0; 2], nanos(&read(2)?, unit)?),
            Format::Itimerspec => {
                let words = read(4)?;
                ([words[0], words[1]], nanos(&words[2..], unit)?)
            }
        };
        if nanos <= 0 {
            return None;
        }
        Some(Self { location, meaning: meaning(call)?, nanos, interval })
    }

    /// The words that pass another time in its place, rounded up.
    pub(crate) fn encode(&self, nanos: i128) -> Vec<i64> {
        let unit = i128::from(self.location.format.unit());
        // One nanosecond is over at once, too, but does not disarm a timer.
        let units = (nanos.max(1) + unit - 1) / unit;
        let per_second = i128::from(SECOND) / unit;
        let time = [i64::try_from(units / per_second).unwrap_or(i64::MAX), (units % per_second) as i64];
        match self.location.format {
            Format::Milliseconds => vec![i32::try_from(units).unwrap_or(i32::MAX).into()],
            Format::Timespec | Format::Timeval => time.to_vec(),
            Format::Itimerspec => [self.interval, time].concat(),
        }
    }
}

/// Whether the call sets a timer and returns at once.
pub(crate) fn sets_timer(call: Call) -> bool {
    matches!(c_long::from(call.number), libc::SYS_timerfd_settime | libc::SYS_timer_settime)
}

/// Seconds and their fraction as nanoseconds; `None` if they are invalid. select(2) accepts more than a second of microseconds.
fn nanos(time: &[i64], unit: i64) -> Option<i128> {
    let is_valid = 0 <= time[0] && 0 <= time[1] && time[1] < SECOND;
    is_valid.then(|| i128::from(time[0]) * i128::from(SECOND) + i128::from(time[1]) * i128::from(unit))
}

fn meaning(call: Call) -> Option<Meaning> {
    let int = |argument: usize| call.args[argument] as i32;
    // `TFD_TIMER_ABSTIME` has the same value.
    let by_flags = |clock: i32| {
        let clock = NodeClockId::of(clock)?;
        Some(if int(1) & libc::TIMER_ABSTIME == 0 { Meaning::Duration } else { Meaning::Deadline(clock) })
    };
    match c_long::from(call.number) {
        libc::SYS_futex => Some(futex_meaning(int(1))),
        libc::SYS_futex_waitv => NodeClockId::of(int(4)).map(Meaning::Deadline),
        SYS_FUTEX_WAIT => NodeClockId::of(int(5)).map(Meaning::Deadline),
        libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => Some(Meaning::Deadline(NodeClockId::REALTIME)),
        libc::SYS_clock_nanosleep => by_flags(int(0)),
        libc::SYS_timerfd_settime => by_flags(clock_of_timerfd(call.thread, int(0))?),
        libc::SYS_timer_settime => by_flags(clock_of_timer(call.thread, int(0))?),
        _ => Some(Meaning::Duration),
    }
}

fn futex_meaning(operation: i32) -> Meaning {
    match operation & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAIT => Meaning::Duration,
        libc::FUTEX_LOCK_PI => Meaning::Deadline(NodeClockId::REALTIME),
        _ if operation & libc::FUTEX_CLOCK_REALTIME != 0 => Meaning::Deadline(NodeClockId::REALTIME),
        _ => Meaning::Deadline(NodeClockId::MONOTONIC),
    }
}

fn clock_of_timerfd(thread: i32, file: i32) -> Option<i32> {
    let info = fs::read_to_string(format!("/proc/{thread}/fdinfo/{file}")).ok()?;
    info.lines().find_map(|line| number_after("clockid:", line))
}

fn clock_of_timer(thread: i32, timer: i32) -> Option<i32> {
    let timers = fs::read_to_string(format!("/proc/{thread}/timers")).ok()?;
    let mut lines = timers.lines().skip_while(|line| number_after("ID:", line) != Some(timer));
    lines.find_map(|line| number_after("ClockID:", line))
}

fn number_after(name: &str, line: &str) -> Option<i32> {
    line.strip_prefix(name)?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_rounded_up_to_its_format_and_never_disarms_a_timer() {
        let check = |format, nanos, expected: &[i64]| {
            let location = Location::new(0, format);
            let timeout = Timeout { location, meaning: Meaning::Duration, nanos: 1, interval: [7, 8] };
            assert_eq!(timeout.encode(nanos), expected);
        };
        check(Format::Milliseconds, 2_000_001, &[3]);
        check(Format::Milliseconds, 1 << 90, &[i32::MAX.into()]);
        check(Format::Timeval, 1_999_999_001, &[2, 0]);
        check(Format::Timespec, 1_000_000_005, &[1, 5]);
        check(Format::Itimerspec, -4, &[7, 8, 0, 1]);
    }

    #[test]
    fn an_invalid_time_is_left_to_the_kernel() {
        assert_eq!([[1, SECOND], [-1, 0], [1, -1]].map(|time| nanos(&time, 1)), [None; 3]);
    }
}
