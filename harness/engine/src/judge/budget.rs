//! Limits how long a checker may take, and measures how long it took.
//!
//! After a real run, the clock decides. For a simulated run, steps are counted instead, so that the results do not depend on the machine.
#![expect(
    clippy::disallowed_methods,
    reason = "a checker's time is limited and reported, and that takes a clock"
)]

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use record::results::Cause;
use record::text::duration::milliseconds;

use crate::config::test::WorldKind;

/// Time limit of a checker after a real run.
const TIME_MAX: Duration = Duration::from_secs(60);

/// How many times a checker may ask whether to continue after a simulated run. It asks some thousand times a second.
const STEPS_MAX: u64 = 200_000;

/// The limit of one checker.
#[derive(Debug)]
pub(crate) struct Budget<'a> {
    interrupted: &'a AtomicBool,
    /// `None` after a simulated run.
    begin: Option<Instant>,
    steps: AtomicU64,
}

impl<'a> Budget<'a> {
    pub(crate) fn of(world: WorldKind, interrupted: &'a AtomicBool) -> Self {
        Self { interrupted, begin: (world == WorldKind::Real).then(Instant::now), steps: AtomicU64::new(0) }
    }

    /// Whether the checker may continue.
    pub(super) fn lasts(&self) -> bool {
        let lasts = match self.begin {
            Some(begin) => begin.elapsed() < TIME_MAX,
            None => self.steps.fetch_add(1, Ordering::Relaxed) < STEPS_MAX,
        };
        lasts && !self.interrupted.load(Ordering::Relaxed)
    }

    /// Why a checker gave up.
    pub(super) fn cause(&self) -> Cause {
        if self.interrupted.load(Ordering::Relaxed) { Cause::Interrupted } else { Cause::CheckerLimit }
    }

    /// Milliseconds so far; 0 if there is no clock.
    pub(crate) fn ms(&self) -> f64 {
        self.begin.map_or(0.0, |begin| milliseconds(begin.elapsed()))
    }
}
