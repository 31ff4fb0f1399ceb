//! Finds the anomalies of a run that is still in progress, real or simulated. That decides only when it stops, never its verdict.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::World;
use contract::log_checker::{ExitVerdict, RunFacts, Shortage};
use engine::Test;
use engine::runner::artifacts::log_checker_of;
use histories::journal::STOPPED_EARLY;
use histories::{AnomalyKind, History, Limits, Verdict};
use record::NodeOutput;
use record::fault::FaultRecord;
use record::text::duration::nanos;
use serde_json::{Value, json};

/// A node may still abort because of a shortage that ended less than this long ago. Its alarms are judged later.
const SHORTAGE_LINGERS: Duration = Duration::from_secs(5);

/// The event logs of the nodes, and what may excuse their alarms.
pub struct LogsSoFar<'a> {
    pub traces: &'a NodeOutput,
    pub shortages: &'a [Shortage],
    pub faults: &'a [FaultRecord],
    pub began_ns: u64,
}

impl LogsSoFar<'_> {
    /// What the log checker of `test` finds in them.
    pub fn anomalies(&self, test: &Test, history: &History) -> BTreeSet<AnomalyKind> {
        let Some(mut log_checker) = log_checker_of(test, self.traces, self.shortages, self.faults) else {
            return BTreeSet::new();
        };
        let clients = test.cluster_config().clients.lifetime();
        let facts = RunFacts { history, began_ns: self.began_ns, clients, quiet: None, traffic: None };
        let report = log_checker.check_logs(&facts);
        let has_crash = report.exits.iter().any(|exit| exit.verdict == ExitVerdict::Bug);
        report
            .anomalies
            .iter()
            .map(|anomaly| anomaly.kind)
            .chain(has_crash.then_some(AnomalyKind::Departed))
            .collect()
    }
}

/// The shortages of `world`, of which the recent ones have no end yet. `now` is by the clock of the event logs.
pub fn shortages_so_far(world: &dyn World, now: Duration) -> Vec<Shortage> {
    let mut shortages = world.shortages();
    for Shortage { during, .. } in &mut shortages {
        if now.saturating_sub(SHORTAGE_LINGERS) < during.end {
            during.end = Duration::MAX;
        }
    }
    shortages
}

/// What the checkers of `test` find in `history` as long as they `should_continue`.
pub fn anomalies_in(
    test: &Test,
    history: &History,
    should_continue: &(dyn Fn() -> bool + Sync),
) -> BTreeSet<AnomalyKind> {
    let limits = Limits { may_go_on: should_continue, ..Limits::default() };
    let mut kinds = BTreeSet::new();
    for workload in test.criteria().by_workload(history) {
        for checker in workload.criteria.workload_checkers() {
            if let Verdict::Invalid(anomalies) = checker.check(&workload.history, &limits).verdict {
                kinds.extend(anomalies.iter().map(|anomaly| anomaly.kind));
            }
        }
    }
    kinds
}

/// The history in the complete lines of `journal`, as if the run had stopped `at` this time.
pub fn history_so_far(mut journal: Vec<u8>, at: Duration) -> io::Result<History> {
    journal.truncate(last_line_start(&journal));
    let stop = json!({"t": nanos(at), "type": "info", "process": "nemesis", "f": STOPPED_EARLY, "value": Value::Null});
    journal.extend(format!("{stop}\n").into_bytes());
    Ok(History::parse(&journal[..], "journal.jsonl").map_err(io::Error::other)?.history)
}

/// The offset after the last newline.
pub fn last_line_start(text: &[u8]) -> usize {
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
}
