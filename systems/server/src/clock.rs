//! The real clocks.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use replication::time::Time;
use rustix::time::{ClockId, clock_gettime};

/// Where each node has clocks of its own, this id reads the monotonic clock of the machine that they share. Linux itself refuses it.
pub const MACHINE_CLOCK: libc::clockid_t = 0x7472_6962;

/// The machine's monotonic clock. All processes of one machine share it, so their events can be ordered.
pub fn machine_time() -> Time {
    // SAFETY: all zeros are a valid `timespec`.
    let mut time: libc::timespec = unsafe { std::mem::zeroed() };
    // SAFETY: the pointer is valid for the call.
    if unsafe { libc::clock_gettime(MACHINE_CLOCK, &raw mut time) } != 0 {
        return now();
    }
    let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
    Time::from_nanos(seconds * 1_000_000_000 + u64::try_from(time.tv_nsec).unwrap_or(0))
}

/// The monotonic clock of this node.
pub(super) fn now() -> Time {
    let now = clock_gettime(ClockId::Monotonic);
    let seconds = u64::try_from(now.tv_sec).unwrap_or(0);
    let ns = u64::try_from(now.tv_nsec).unwrap_or(0);
    Time::from_nanos(seconds.saturating_mul(1_000_000_000).saturating_add(ns))
}

/// The wall clock, in nanoseconds since the epoch; zero if it shows an earlier time.
pub(super) fn wall_ns() -> u64 {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
    u64::try_from(since_epoch.as_nanos()).unwrap_or(u64::MAX)
}

/// Waits until `deadline`; forever if there is none.
pub(super) async fn until(deadline: Option<Time>) {
    let Some(deadline) = deadline else {
        return std::future::pending().await;
    };
    let left = deadline.since(now());
    if !left.is_zero() {
        tokio::time::sleep(left).await;
    }
}
