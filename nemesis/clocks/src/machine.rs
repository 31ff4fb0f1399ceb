//! The clocks of the machine, which no node changes.

use nix::time::{ClockId, clock_gettime};

use crate::setting::{CLOCK_IDS, MONOTONIC_CLOCKS, SECOND, WALL_CLOCKS};

/// A clock id with which a program that has a separate clock reads the machine's monotonic clock. Linux refuses it.
pub const MACHINE_CLOCK: i32 = 0x7472_6962;

/// How often two clocks are compared. The thread may be preempted between them.
const COMPARISONS: usize = 5;

/// The machine's monotonic clock in nanoseconds, also in a program that has a separate clock.
pub fn machine_nanos() -> i64 {
    read(MACHINE_CLOCK).unwrap_or_else(monotonic_nanos)
}

/// The same, but faster, in a program without a separate clock.
pub(crate) fn monotonic_nanos() -> i64 {
    read(libc::CLOCK_MONOTONIC).expect("every Linux has this clock")
}

/// For each clock id, what that clock showed when the monotonic clock showed 0.
pub(crate) fn origins() -> [i64; CLOCK_IDS] {
    let mut origins = [0; CLOCK_IDS];
    for id in WALL_CLOCKS.into_iter().chain(MONOTONIC_CLOCKS) {
        origins[id as usize] = match id {
            libc::CLOCK_MONOTONIC | libc::CLOCK_MONOTONIC_COARSE => 0,
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_REALTIME_ALARM => {
                origin(libc::CLOCK_REALTIME)
            }
            libc::CLOCK_BOOTTIME_ALARM => origin(libc::CLOCK_BOOTTIME),
            _ => origin(id),
        };
    }
    origins
}

/// A delay between the two readings only makes the difference smaller.
fn origin(id: i32) -> i64 {
    let difference = |_| Some(read(id)? - monotonic_nanos());
    (0..COMPARISONS).filter_map(difference).max().unwrap_or(0)
}

fn read(id: i32) -> Option<i64> {
    let time = clock_gettime(ClockId::from_raw(id)).ok()?;
    Some(time.tv_sec() * SECOND + time.tv_nsec())
}
