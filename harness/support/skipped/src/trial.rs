//! Skipping in the test binaries that have their own `main`. Unlike libtest, they can report a test as ignored after it has begun.

use std::cell::Cell;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use libtest_mimic::{Completion, Trial};

use crate::{REPORT, count};

thread_local! {
    static IS_STOPPING: Cell<bool> = const { Cell::new(false) };
}

/// The payload with which [`stop`] unwinds.
struct Missing {
    need: String,
    reason: String,
}

/// A test that may call [`stop`] and [`require`].
pub fn trial(name: impl Into<String>, test: impl FnOnce() + Send + 'static) -> Trial {
    let name = name.into();
    Trial::ignorable_test(name.clone(), move || {
        let Err(payload) = catch_unwind(AssertUnwindSafe(test)) else { return Ok(Completion::Completed) };
        let Missing { need, reason } = *payload.downcast().unwrap_or_else(|panic| resume_unwind(panic));
        IS_STOPPING.set(false);
        count(&name, &need, &reason);
        Ok(Completion::ignored_with(format!("{REPORT} {need}")))
    })
}

/// Ends the current [`trial`] as skipped, because the machine lacks `need`.
pub fn stop(need: &str, reason: impl Display) -> ! {
    IS_STOPPING.set(true);
    resume_unwind(Box::new(Missing { need: need.to_owned(), reason: reason.to_string() }))
}

/// Like [`stop`], if the `check` for `need` has failed.
pub fn require<T>(need: &str, check: Result<T, impl Display>) -> T {
    check.unwrap_or_else(|reason| stop(need, reason))
}

/// Whether this thread unwinds because its test has failed, and not because the test is skipped.
pub fn is_failing() -> bool {
    std::thread::panicking() && !IS_STOPPING.get()
}
