//! Measures the parts of the runs that this thread makes. Time counts only for the innermost [`Span`].

use std::cell::RefCell;
use std::time::Duration;

use record::aggregate::time_use::{Activity, TimeUse};

use crate::host::machine_time;

thread_local! {
    static STOPWATCH: RefCell<Stopwatch> = RefCell::default();
}

/// When a span is dropped, the activity around it continues.
#[derive(Debug)]
pub struct Span {
    outer: Option<Activity>,
}

#[derive(Default)]
struct Stopwatch {
    measured: TimeUse,
    current: Option<Activity>,
    since: Duration,
}

pub fn enter(activity: Activity) -> Span {
    let outer = STOPWATCH.with_borrow(|stopwatch| stopwatch.current);
    switch_to(activity);
    Span { outer }
}

/// Changes the activity of the innermost span. All parts of a repetition count as that repetition.
pub fn switch_to(activity: Activity) {
    STOPWATCH.with_borrow_mut(|stopwatch| {
        if stopwatch.current != Some(Activity::Repetitions) {
            stopwatch.replace(Some(activity));
        }
    });
}

/// A span that does not count, because this process waits for a child that measures the same time.
pub fn pause() -> Span {
    Span { outer: STOPWATCH.with_borrow_mut(|stopwatch| stopwatch.replace(None)) }
}

/// Adds what a child process has `measured`.
pub fn add(measured: &TimeUse) {
    STOPWATCH.with_borrow_mut(|stopwatch| stopwatch.measured.merge(measured));
}

/// What was measured since the last call.
pub fn take() -> TimeUse {
    STOPWATCH.with_borrow_mut(|stopwatch| {
        stopwatch.replace(stopwatch.current);
        std::mem::take(&mut stopwatch.measured)
    })
}

impl Stopwatch {
    fn replace(&mut self, next: Option<Activity>) -> Option<Activity> {
        let now = machine_time();
        if let Some(current) = self.current {
            self.measured.add(current, now.saturating_sub(self.since));
        }
        self.since = now;
        std::mem::replace(&mut self.current, next)
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        STOPWATCH.with_borrow_mut(|stopwatch| stopwatch.replace(self.outer));
    }
}
