//! Checks the history of a simulated run from time to time, so that the run can stop at an anomaly. Unlike the watch of a real run, it
//! does not depend on real time: a replay stops at the same moment.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use contract::World;
use contract::observations::UnexpectedExit;
use engine::runner::stop_condition::StopCondition;
use histories::AnomalyKind;
use record::fault::FaultRecord;

use super::output::Output;
use crate::Test;
use crate::runner::anomaly_watch::{anomalies_in, history_so_far};

/// The time between two checks is at least this, and a tenth of the run so far.
const PAUSE_MIN: Duration = Duration::from_millis(500);

/// How many times the checkers may ask whether to continue. They ask some thousand times a second.
const STEPS_MAX: u64 = 5_000;

pub(super) struct PeriodicCheck<'a> {
    test: &'a Test,
    journal: &'a Output,
    due: Duration,
}

impl<'a> PeriodicCheck<'a> {
    /// `None` if `test` never stops early.
    pub(super) fn new(test: &'a Test, journal: &'a Output) -> Option<Self> {
        (!test.fail_fast.is_never()).then_some(Self { test, journal, due: PAUSE_MIN })
    }
}

impl StopCondition for PeriodicCheck<'_> {
    fn says_stop(
        &mut self,
        world: &dyn World,
        unexpected_exits: &[UnexpectedExit],
        _: &[FaultRecord],
    ) -> bool {
        let now = world.now();
        if now < self.due {
            return false;
        }
        self.due = now + PAUSE_MIN.max(now / 10);
        // If the journal cannot be read, the judge of the finished run reports that.
        let Ok(history) = history_so_far(self.journal.bytes().to_vec(), now) else { return false };
        let steps = AtomicU64::new(0);
        let mut found =
            anomalies_in(self.test, &history, &|| steps.fetch_add(1, Ordering::Relaxed) < STEPS_MAX);
        found.extend(unexpected_exits.first().map(|_| AnomalyKind::Departed));
        self.test.fail_fast.stops_at(&found)
    }
}
