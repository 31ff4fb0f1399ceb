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
use contract::log_checker::{RunFacts, Shortage};
use contract::observations::{ExitReason, UnexpectedExit};
use engine::runner::artifacts::log_checker_of;
use engine::runner::stop_condition::StopCondition;
use histories::journal::STOPPED_EARLY;
use histories::{AnomalyKind, History, Limits, Verdict};
use record::NodeOutput;
use record::fault::FaultRecord;
use record::store::RunDirectory;
use record::text::duration::nanos;
use rustix::time::{ClockId, clock_gettime};
use serde::Deserialize;
use serde_json::{Value, json};
use worlds::host::machine_time;

use crate::Test;
use crate::config::fail_fast::FailFast;

/// The shortest pause between two checks.
const PAUSE_MIN: Duration = Duration::from_millis(200);

/// A pause is this many times as long as the CPU time of the check before it, so the watch takes at most a tenth of a CPU.
const PAUSE_PER_CHECK: u32 = 9;

/// The checkers give up after this time, or after a tenth of the run so far if that is longer.
const CHECK_TIME_MIN: Duration = Duration::from_secs(2);

/// A node may still abort because of a shortage that ended less than this long ago. Its alarms are judged later.
const SHORTAGE_LINGERS: Duration = Duration::from_secs(5);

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
        let mut shortages = world.shortages();
        for Shortage { during, .. } in &mut shortages {
            if until.saturating_sub(SHORTAGE_LINGERS) < during.end {
                during.end = Duration::MAX;
            }
        }
        Prefix { journal_bytes, until, shortages, faults: faults.to_vec() }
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
        let Some(mut log_checker) = log_checker_of(&self.test, &traces, &prefix.shortages, &prefix.faults)
        else {
            return Ok(BTreeSet::new());
        };
        let began_ns = self.began_ns;
        let clients = self.test.cluster_config().clients.lifetime();
        let facts = RunFacts { history, began_ns, clients, quiet: None, traffic: None };
        Ok(log_checker.check_logs(&facts).anomalies.iter().map(|anomaly| anomaly.kind).collect())
    }

    fn in_history(&self, history: &History, within: Duration) -> BTreeSet<AnomalyKind> {
        let deadline = machine_time() + within;
        let is_over = &*self.is_over;
        let should_continue = || machine_time() < deadline && !is_over.load(Ordering::Relaxed);
        anomalies_in(&self.test, history, &should_continue)
    }
}

/// What the checkers of `test` find in `history` as long as they `should_continue`.
pub(super) fn anomalies_in(
    test: &Test,
    history: &History,
    should_continue: &(dyn Fn() -> bool + Sync),
) -> BTreeSet<AnomalyKind> {
    let limits = Limits { may_go_on: should_continue, ..Limits::default() };
    let checkers = test.criteria().workload_checkers();
    let anomalies = checkers.iter().flat_map(|checker| match checker.check(history, &limits).verdict {
        Verdict::Invalid(anomalies) => anomalies,
        Verdict::Valid | Verdict::Unknown(_) => Vec::new(),
    });
    anomalies.map(|anomaly| anomaly.kind).collect()
}

/// The CPU time of this thread so far.
fn thread_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// The history in the complete lines of `journal`, as if the run had stopped `at` this time.
pub(super) fn history_so_far(mut journal: Vec<u8>, at: Duration) -> io::Result<History> {
    journal.truncate(last_line_start(&journal));
    let stop = json!({"t": nanos(at), "type": "info", "process": "nemesis", "f": STOPPED_EARLY, "value": Value::Null});
    journal.extend(format!("{stop}\n").into_bytes());
    Ok(History::parse(&journal[..], "journal.jsonl").map_err(io::Error::other)?.history)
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

/// The offset after the last newline.
fn last_line_start(text: &[u8]) -> usize {
    text.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1)
}

#[cfg(test)]
mod tests {
    use histories::checker::eventual::Eventual;
    use histories::{Checker, Linearizable, ModelName};

    use super::*;

    /// A write of 1 that is read while it is open, then a write of 2 and a stale read.
    const JOURNAL: &str = r#"{"format":1,"seed":7,"test":{}}
{"i":0,"t":1,"type":"invoke","process":0,"f":"write","key":"k","value":1}
{"i":1,"t":2,"type":"invoke","process":1,"f":"read","key":"k","value":null}
{"i":2,"t":3,"type":"ok","process":1,"f":"read","key":"k","value":1}
{"i":3,"t":4,"type":"ok","process":0,"f":"write","key":"k","value":1}
{"i":4,"t":5,"type":"invoke","process":0,"f":"write","key":"k","value":2}
{"i":5,"t":6,"type":"ok","process":0,"f":"write","key":"k","value":2}
{"i":6,"t":7,"type":"invoke","process":1,"f":"read","key":"k","value":null}
{"i":7,"t":8,"type":"ok","process":1,"f":"read","key":"k","value":1}
"#;

    /// The lengths of the prefixes of the journal that `checker` finds invalid.
    fn invalid_prefixes(checker: &dyn Checker) -> Vec<usize> {
        let is_invalid = |length: &usize| {
            let history = history_so_far(JOURNAL[..*length].into(), Duration::from_nanos(9)).unwrap();
            matches!(checker.check(&history, &Limits::default()).verdict, Verdict::Invalid(_))
        };
        (0..=JOURNAL.len()).filter(is_invalid).collect()
    }

    #[test]
    fn no_prefix_is_invalid_before_the_wrong_answer_is_complete() {
        assert_eq!(invalid_prefixes(&Linearizable::new(ModelName::Register)), [JOURNAL.len()]);
    }

    #[test]
    fn the_latest_read_of_a_prefix_is_not_taken_for_a_final_read() {
        assert_eq!(invalid_prefixes(&Eventual), [0; 0]);
    }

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
