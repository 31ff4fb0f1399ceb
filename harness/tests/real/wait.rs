//! Waiting for an event, with a limit.

use std::time::{Duration, Instant};

/// How long a test waits for an event. It is generous, because the machine may be busy.
pub(crate) const LIMIT: Duration = Duration::from_mins(2);

/// Time between two checks.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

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
    std::thread::sleep(span);
}
