//! What the nodes leave behind when a run is over.

use std::ops::RangeInclusive;

use contract::log_checker::{LogChecker, LogReport, Shortage};
use histories::History;
use histories::checker::progress::Window;
use record::fault::FaultRecord;
use record::results::{Property, Results};
use record::{Message, NodeOutput};

use crate::Test;

/// Both worlds give it to the judge.
pub trait NodeArtifacts {
    /// What the oracles find, given the time in which no fault was active. `None` if the system has none.
    fn check_logs(&self, history: &History, quiet: Option<Window>) -> Option<LogReport>;

    /// What [`NodeArtifacts::check_logs`] could not read, although it may show a violation.
    fn unread_evidence(&self) -> Vec<String> {
        Vec::new()
    }

    /// The invariants and assertions that [`NodeArtifacts::check_logs`] has judged.
    fn properties(&self) -> Vec<Property> {
        Vec::new()
    }

    /// Adds what only this world has measured to the `results` of the judge.
    fn add_measurements(&self, _history: &History, _results: &mut Results) {}

    /// Takes what the nodes wrote. `None` if it was not recorded, because nobody will read about this run.
    fn traces(&mut self) -> Option<NodeOutput>;

    /// The messages of these times, in nanoseconds since the load began. Those of processes are decoded after the verdict.
    fn messages(&self, _times: &[RangeInclusive<i64>]) -> Vec<Message> {
        Vec::new()
    }
}

/// The log checker of the system, after it has read the event logs in `traces`. `None` if the system has none.
pub fn log_checker_of(
    test: &Test,
    traces: &NodeOutput,
    shortages: &[Shortage],
    faults: &[FaultRecord],
) -> Option<Box<dyn LogChecker>> {
    let roster = test.roster();
    let mut log_checker = test.system.as_processes()?.log_checker(&roster)?;
    log_checker.allow_aborts(shortages);
    log_checker.note_faults(faults);
    for node in roster.all_nodes() {
        // A node without a log has logged nothing; the oracles report what is missing.
        let log = traces.logs.get(node.as_str()).map(|log| String::from_utf8_lossy(log));
        log.unwrap_or_default().lines().for_each(|line| log_checker.read(node, line));
    }
    Some(log_checker)
}
