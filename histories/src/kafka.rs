//! Checks Kafka-style logs: messages are sent to the end of a log, get an offset there, and are polled in the order of their offsets.
//!
//! The anomalies, their names and their exemptions are those of `jepsen.tests.kafka`. Offsets may have gaps, and a poll may lag behind the
//! sends. Time and memory are O(n log n) in the number of messages that were sent or polled.
//!
//! The key of an operation is its name, as in every history of a custom workload. These forms are understood, and operations with other
//! names are ignored:
//!
//! | name | argument | result |
//! |---|---|---|
//! | `send`, `poll`, `txn` | `[["send", "a", 7], ["poll"]]` | `[["send", "a", [0, 7]], ["poll", {"b": [[4, 9]]}]]` |
//! | `assign`, `subscribe` | `["a", "b"]` | |
//! | `assign` | `{"keys": ["a", "b"], "seek-to-beginning": true}` | |
//! | `send` | `{"key": "a", "msg": 7}` or `{"log": "a", "message": 7}` | `0` |
//! | `poll` | `{"offsets": {"b": 4}}` | `{"b": [[4, 9]]}` |
//! | `poll` | `{"log": "b", "from": 4}` | `[[4, 9]]` |
//! | `commit_offsets` | `{"offsets": {"b": 4}}` | |
//! | `list_committed_offsets` | `{"keys": ["b"]}` | `{"b": 4}` |
//!
//! With [`Interface::Watches`], the changes of a key-value store are one log, and their revisions its offsets:
//!
//! | name | argument | result |
//! |---|---|---|
//! | `put` | `{"key": "a", "value": 7}` | `4` |
//! | `delete` | `{"key": "a"}` | `5` |
//! | `watch` | `{"from": 4}` | |
//! | `poll` | | `{"events": [[4, "a", 7], [5, "a", null]]}`, and at most one of `"progress": 6`, `"compacted": 9` and `"cancelled": "why"` |
//!
//! Of the [annotations](History::annotations) in Jepsen's histories, `seek-to-beginning?`, `rebalance-log` and partial answers count.

mod commits;
mod consumers;
mod cycles;
mod findings;
mod logs;
mod losses;
mod parse;
mod phenomenon;
mod producers;
mod step;
mod watches;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;

use self::findings::Findings;
use self::logs::Logs;
use self::step::Steps;
use crate::{Anomaly, History, Limits, Verdict};

pub use self::phenomenon::{Phenomenon, UnknownPhenomenon};

/// What the system promises, and how it was tested.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// Anomalies that are legal in this system, beside those that are [by default](Phenomenon::is_allowed_by_default).
    pub allow: BTreeSet<Phenomenon>,
    /// Anomalies that are illegal in this system, although they are allowed by default.
    pub forbid: BTreeSet<Phenomenon>,
    /// The pause of all clients between the load and the final polls.
    pub settle: Duration,
    pub extent: Extent,
    pub interface: Interface,
}

/// The operations with which clients write and read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Interface {
    /// Sends and polls of logs.
    #[default]
    Logs,
    /// Puts and deletes of keys, and watches of all those keys. No change may be requested twice.
    Watches,
}

/// How much of the logs the clients try to read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Extent {
    /// Everything. A history in which nobody asked for some acknowledged messages is unknown.
    #[default]
    Whole,
    /// Some parts.
    Samples,
}

/// The result of a check.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Judgement {
    /// The illegal anomalies, by kind.
    pub findings: Vec<Finding>,
    /// Why the history is not valid even without a finding: it tested too little, or could not be checked completely.
    pub doubt: Option<String>,
}

/// The cases of one kind of anomaly.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    pub phenomenon: Phenomenon,
    /// The number of cases.
    pub count: u64,
    /// The earliest cases with their proofs: at least one, and at most a thousand.
    pub cases: Vec<Anomaly>,
}

/// Checks the logs in `history`.
///
/// ```
/// use histories::history::Time;
/// use histories::kafka::{Options, Phenomenon, check};
/// use histories::{Function, History, Limits, Outcome};
/// use serde_json::json;
///
/// let mut history = History::builder();
/// for message in [1, 2] {
///     history.invoke_with(Time(2 * message), message, Function::Txn, "send", json!({"key": "a", "msg": message}))?;
///     history.complete_with(Time(2 * message + 1), message, Outcome::Ok(json!(0)))?;
/// }
/// let judgement = check(&history.finish(), &Options::default(), &Limits::default());
/// assert_eq!(judgement.findings[0].phenomenon, Phenomenon::InconsistentOffsets);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn check(history: &History, options: &Options, limits: &Limits<'_>) -> Judgement {
    let steps = match parse::steps(history, options.interface, limits) {
        Ok(steps) => steps,
        Err(exceeded) => return Judgement { findings: Vec::new(), doubt: Some(exceeded.to_string()) },
    };
    let mut findings = Findings::new(&steps, options);
    if let Some(unreadable) = &steps.unreadable {
        // That operation may have sent any message and moved any consumer, so the others prove nothing.
        return findings.into_judgement(Some(unreadable.clone()));
    }
    let logs = Logs::of(&steps, &mut findings);
    let reads = consumers::check(&logs, options, &mut findings);
    let unpolled = losses::check(&logs, &reads, &mut findings);
    producers::check(&logs, &mut findings);
    commits::check(&logs, &mut findings);
    cycles::check(&logs, &mut findings);
    let needs_all = options.extent == Extent::Whole && findings.is_illegal(Phenomenon::Unseen);
    let situation = match options.interface {
        Interface::Logs => gap(&logs, &steps, if needs_all { unpolled } else { 0 }),
        Interface::Watches => {
            watches::check(&logs, &reads.watch_polls, &mut findings);
            watches::gap(&logs, &reads.watch_polls, &findings)
        }
    };
    let doubt = logs.ambiguity().or_else(|| Some(format!("not exercised: {}", situation?)));
    findings.into_judgement(doubt)
}

/// Whether `history` has a successful `[["poll"]]` without its result. Some releases of Maelstrom write their final polls so to
/// `history.edn`, and completely to `history.txt`.
#[must_use]
pub fn lacks_poll_results(history: &History) -> bool {
    let polls = history.operations().iter().filter(|it| it.key.is_some_and(|name| &*name.0 == "poll"));
    let unanswered = json!([["poll"]]);
    polls.rev().any(|poll| poll.answer().is_some_and(|answer| history.values().json(answer) == unanswered))
}

impl Judgement {
    /// Invalid if there is a finding, and otherwise unknown if there is a doubt.
    #[must_use]
    pub fn into_verdict(self) -> Verdict {
        if self.findings.is_empty() {
            return self.doubt.map_or(Verdict::Valid, Verdict::Unknown);
        }
        Verdict::Invalid(self.findings.into_iter().flat_map(|finding| finding.cases).collect())
    }
}

/// What the history lacks to test the logs. Nobody asked for `unpolled` acknowledged messages.
fn gap(logs: &Logs<'_>, steps: &Steps<'_>, unpolled: usize) -> Option<String> {
    let situation = if !logs.has_polled_message() {
        "a message that was sent and then polled".to_owned()
    } else if 0 < unpolled && steps.iter().any(|(_, step)| step.lacks_poll_result()) {
        format!("polls whose results are recorded (acknowledged messages in no recorded result: {unpolled})")
    } else if 0 < unpolled {
        format!("final polls that read every log to its end (acknowledged messages never polled: {unpolled})")
    } else if commits::are_never_listed(steps) {
        "a committed offset that was listed".to_owned()
    } else {
        return None;
    };
    Some(situation)
}
