//! Judges a real run from time to time while it is running, so that it can stop at an anomaly.
//!
//! A thread reads a prefix of the journal and of the event logs, and gives it to the checkers and the log checker that also judge the
//! finished run. Operations that are still open count as unknown. The watch decides only when the run stops, never its verdict.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use contract::World;
use contract::log_checker::Shortage;
use contract::observations::{ExitReason, UnexpectedExit};
use engine::Test;
use engine::config::fail_fast::FailFast;
use engine::runner::stop_condition::StopCondition;
use histories::{AnomalyKind, History};
use processes::host::machine_time;
use processes::unfinished_run::{LogsSoFar, anomalies_in, history_so_far, last_line_start, shortages_so_far};
use record::NodeOutput;
use record::fault::FaultRecord;
use record::store::RunDirectory;
use record::text::duration::nanos;
use rustix::time::{ClockId, clock_gettime};
use serde::Deserialize;

/// The shortest pause between two checks.
const PAUSE_MIN: Duration = Duration::from_millis(200);

/// A pause is this many times as long as the CPU time of the check before it, so the watch takes at most a tenth of a CPU.
const PAUSE_PER_CHECK: u32 = 9;

/// The checkers give up after this time, or after a tenth of the run so far if that is longer.
const CHECK_TIME_MIN: Duration = Duration::from_secs(2);

/// The condition of a real run.
#[derive(Debug)]
pub(crate) struct AnomalyWatch {
    fail_fast: FailFast,
    directory: RunDirectory,
    found: BTreeSet<AnomalyKind>,
    /// When the next check is due, by the machine's clock. `None` during a check.
    due: Option<Duration>,
    requests: Sender<Prefix>,
    replies: Receiver<Checked>,
    is_over: Arc<AtomicBool>,
}

/// The part of a run that a check reads.
///
/// Nodes log an event before they send anything that follows from it, and the journal is measured before the clock is read. So every
/// operation and event in the prefix has its causes in the prefix.
struct Prefix {
    journal_bytes: u64,
    /// The time of the last events, by the machine's clock.
    until: Duration,
    shortages: Vec<Shortage>,
    faults: Vec<FaultRecord>,
}

struct Checked {
    found: BTreeSet<AnomalyKind>,
    next_due: Duration,
}

/// The thread that does the checks.
struct Worker {
    test: Test,
    directory: RunDirectory,
    began_ns: u64,
    is_over: Arc<AtomicBool>,
}

impl AnomalyWatch {
    /// Watches the run in `directory`, whose load began when the machine's clock showed `began_ns`. `None` if `test` never stops early.
    pub(crate) fn start(test: &Test, directory: &RunDirectory, began_ns: u64) -> io::Result<Option<Self>> {
        if test.fail_fast.is_never() {
            return Ok(None);
        }
        let (requests, requested) = mpsc::channel();
        let (checked, replies) = mpsc::channel();
        let is_over = Arc::new(AtomicBool::new(false));
        let worker = Worker {
            test: test.clone(),
            directory: directory.clone(),
            began_ns,
            is_over: Arc::clone(&is_over),
        };
        thread::Builder::new()
            .name("anomaly-watch".to_owned())
            .spawn(move || requested.iter().all(|prefix| checked.send(worker.check(&prefix)).is_ok()))?;
        let fail_fast = test.fail_fast.clone();
        let directory = directory.clone();
        let due = Some(machine_time());
        Ok(Some(Self { fail_fast, directory, found: BTreeSet::new(), due, requests, replies, is_over }))
    }

    fn prefix(&self, world: &dyn World, faults: &[FaultRecord]) -> Prefix {
        let journal_bytes = std::fs::metadata(self.directory.journal()).map_or(0, |file| file.len());
        let until = machine_time();
        Prefix { journal_bytes, until, shortages: shortages_so_far(world, until), faults: faults.to_vec() }
    }
}

impl StopCondition for AnomalyWatch {
    /// Starts a check if one is due, and does not wait for it.
    fn says_stop(
        &mut self,
        world: &dyn World,
        unexpected_exits: &[UnexpectedExit],
        faults: &[FaultRecord],
    ) -> bool {
        if unexpected_exits.iter().any(|exit| exit.status != ExitReason::OutOfMemory) {
            self.found.insert(AnomalyKind::Departed);
        }
        if let Ok(Checked { found, next_due }) = self.replies.try_recv() {
            self.found.extend(found);
            self.due = Some(next_due);
        }
        if self.due.is_some_and(|due| due <= machine_time()) {
            self.due = None;
            // If the thread has ended, the run continues to its end and is judged then.
            drop(self.requests.send(self.prefix(world, faults)));
        }
        self.fail_fast.stops_at(&self.found)
    }
}

impl Drop for AnomalyWatch {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
    }
}

impl Worker {
    fn check(&self, prefix: &Prefix) -> Checked {
        let begin = thread_time();
        // If a file cannot be read, the judge of the finished run reports that.
        let found = self.anomalies(prefix).unwrap_or_default();
        let pause = PAUSE_MIN.max(thread_time().saturating_sub(begin) * PAUSE_PER_CHECK);
        Checked { found, next_due: machine_time() + pause }
    }

    fn anomalies(&self, prefix: &Prefix) -> io::Result<BTreeSet<AnomalyKind>> {
        let mut journal = Vec::new();
        fs_err::File::open(self.directory.journal())?.take(prefix.journal_bytes).read_to_end(&mut journal)?;
        let run_time = prefix.until.saturating_sub(Duration::from_nanos(self.began_ns));
        let history = history_so_far(journal, run_time)?;
        let mut found = self.in_logs(prefix, &history)?;
        if !self.test.fail_fast.stops_at(&found) {
            found.extend(self.in_history(&history, CHECK_TIME_MIN.max(run_time / 10)));
        }
        Ok(found)
    }

    fn in_logs(&self, prefix: &Prefix, history: &History) -> io::Result<BTreeSet<AnomalyKind>> {
        let mut traces = NodeOutput::read(self.directory.path())?;
        traces.logs.values_mut().for_each(|log| drop_events_after(prefix.until, log));
        let logs = LogsSoFar {
            traces: &traces,
            shortages: &prefix.shortages,
            faults: &prefix.faults,
            began_ns: self.began_ns,
        };
        Ok(logs.anomalies(&self.test, history))
    }

    fn in_history(&self, history: &History, within: Duration) -> BTreeSet<AnomalyKind> {
        let deadline = machine_time() + within;
        let is_over = &*self.is_over;
        let should_continue = || machine_time() < deadline && !is_over.load(Ordering::Relaxed);
        anomalies_in(&self.test, history, &should_continue)
    }
}

/// The CPU time of this thread so far.
fn thread_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// Removes lines from the end of an event `log` until the last one is complete, and not later than `until`.
fn drop_events_after(until: Duration, log: &mut Vec<u8>) {
    #[derive(Deserialize)]
    struct Event {
        t: u64,
    }
    while !log.is_empty() {
        let start = last_line_start(&log[..log.len() - 1]);
        if serde_json::from_slice(&log[start..]).is_ok_and(|Event { t }| t <= nanos(until)) {
            break;
        }
        log.truncate(start);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_is_cut_at_a_time() {
        let check = |log: &str, expected: &str| {
            let mut log = log.into();
            drop_events_after(Duration::from_nanos(5), &mut log);
            assert_eq!(String::from_utf8(log).unwrap(), expected);
        };
        check("{\"t\":4}\n{\"t\":5}\n{\"t\":6}\n{\"t", "{\"t\":4}\n{\"t\":5}\n");
        check("{\"t\":6}\n\n", "");
    }
}
