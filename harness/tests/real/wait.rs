//! Waiting for an event, with a limit.

use std::time::{Duration, Instant};

/// Time between two checks.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Waits for `look` to return a value; `None` after the limit.
pub(crate) fn await_some<T>(limit: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
    let end = Instant::now() + limit;
    loop {
        match look() {
            Some(seen) => return Some(seen),
            None if end <= Instant::now() => return None,
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Waits for `look` to return true; false after the limit.
pub(crate) fn await_that(limit: Duration, mut look: impl FnMut() -> bool) -> bool {
    await_some(limit, || look().then_some(())).is_some()
}

/// Lets `span` pass, for scenarios that depend on a certain time.
pub(crate) fn sleep(span: Duration) {
    await_that(span, || false);
}
