//! Checks a simulated run from time to time, so that it can stop at an anomaly. Unlike the watch of a real run, this does not depend on
//! real time: a replay stops at the same moment.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use contract::World;
use contract::observations::UnexpectedExit;
use engine::Test;
use engine::config::fail_fast::FailFast;
use engine::runner::stop_condition::StopCondition;
use histories::AnomalyKind;
use processes::runner::EarlyStop;
use processes::unfinished_run::{LogsSoFar, anomalies_in, history_so_far, shortages_so_far};
use record::NodeOutput;
use record::aggregate::signature::Signature;
use record::fault::FaultRecord;
use record::text::duration::nanos;

use super::output::Output;
use crate::world::TracedWorld;

/// The time between two checks is at least this, and a fifth of the run so far.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// How many times the checkers may ask whether to continue. They ask some thousand times a second.
const STEPS_MAX: u64 = 5_000;

pub(crate) struct PeriodicCheck<'a> {
    test: &'a Test,
    early_stop: &'a EarlyStop,
    journal: &'a Output,
    event_logs: BTreeMap<String, PathBuf>,
    began: Duration,
    due: Duration,
    /// If `early_stop` has stopped the run: the setting with which a replay stops at the same check.
    pub(crate) stopped_like: Option<FailFast>,
}

impl<'a> PeriodicCheck<'a> {
    /// `None` if the run never stops early.
    pub(crate) fn new(
        test: &'a Test,
        early_stop: &'a EarlyStop,
        journal: &'a Output,
        world: &TracedWorld,
    ) -> Option<Self> {
        if test.fail_fast.is_never() && !early_stop.may_stop_a_run() {
            return None;
        }
        let event_logs = world.event_logs();
        Some(Self {
            test,
            early_stop,
            journal,
            event_logs,
            began: world.began(),
            due: PAUSE_MIN,
            stopped_like: None,
        })
    }

    fn violations(&self, world: &dyn World, faults: &[FaultRecord]) -> io::Result<BTreeSet<AnomalyKind>> {
        let history = history_so_far(self.journal.bytes().to_vec(), world.now())?;
        let steps = AtomicU64::new(0);
        let mut found =
            anomalies_in(self.test, &history, &|| steps.fetch_add(1, Ordering::Relaxed) < STEPS_MAX);
        let mut traces = NodeOutput::default();
        for (node, path) in &self.event_logs {
            traces.logs.insert(node.clone(), fs_err::read(path)?);
        }
        let shortages = shortages_so_far(world, self.began + world.now());
        let logs = LogsSoFar { traces: &traces, shortages: &shortages, faults, began_ns: nanos(self.began) };
        found.extend(logs.anomalies(self.test, &history));
        Ok(found)
    }
}

impl StopCondition for PeriodicCheck<'_> {
    fn says_stop(
        &mut self,
        world: &dyn World,
        unexpected_exits: &[UnexpectedExit],
        faults: &[FaultRecord],
    ) -> bool {
        let now = world.now();
        if now < self.due {
            return false;
        }
        self.due = now + PAUSE_MIN.max(now / 5);
        // If a file cannot be read, the judge of the finished run reports that.
        let mut found = self.violations(world, faults).unwrap_or_default();
        if let (FailFast::Never, EarlyStop::AtViolationBeyond(reported)) =
            (&self.test.fail_fast, self.early_stop)
        {
            found.retain(|kind| !reported.contains(&Signature::of_kind(self.test.system.name(), *kind)));
            self.stopped_like = (!found.is_empty()).then_some(FailFast::AnyOf(found));
            return self.stopped_like.is_some();
        }
        found.extend(unexpected_exits.first().map(|_| AnomalyKind::Departed));
        self.test.fail_fast.stops_at(&found)
    }
}
