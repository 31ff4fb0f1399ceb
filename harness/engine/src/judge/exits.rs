//! Lists the exits of a run, and reports those that are bugs.
//!
//! The world sees when a node ends. The log checker of an external system knows more about that exit, also knows those after which the
//! node went on, and has decided which had a reason.

use std::collections::BTreeMap;

use contract::log_checker::{ExitVerdict, LoggedExit};
use contract::observations::{ExitReason, UnexpectedExit};
use record::counted;
use record::results::{Cause, ExcusedExit, NodeExit, Results};
use record::text::duration::nanos;
use report::wording::Inconclusive;

use super::Check;
use super::run_log::RunLog;

/// A busy machine may notice the end of a node this much later than the node has logged the exit of its server.
const DELAY_NS_MAX: u64 = 10_000_000_000;

pub(super) fn check(log: &RunLog, results: &mut Results) -> Vec<Check> {
    let mut logged = log.oracles.as_ref().map(|oracles| oracles.exits.clone()).unwrap_or_default();
    let mut checks = Vec::new();
    for &UnexpectedExit { node, ref status, at } in &log.observations.unexpected_exits {
        match status {
            ExitReason::OutOfMemory => {
                checks.push(Check::inconclusive(&Inconclusive::OutOfMemory { node, at }))
            }
            ExitReason::ByItself(status) => {
                let seen = NodeExit::new(node, nanos(at), status.clone());
                results.exits.push(with_logged_facts(seen, &mut logged));
            }
        }
    }
    for LoggedExit { exit, verdict } in logged {
        match verdict {
            ExitVerdict::Bug => results.exits.push(exit),
            ExitVerdict::Excused(reason) => results.excused_exits.push(ExcusedExit { exit, reason }),
            ExitVerdict::EndsNode => {}
        }
    }
    results.exits.sort_by_key(|exit| exit.at_ns);
    results.notes.extend(warnings(&results.excused_exits));
    checks.push(Check::found(Cause::Unavailable, results.exits.iter().map(NodeExit::anomaly)));
    checks
}

/// Takes the exit that the world has `seen` out of the `logged` ones.
fn with_logged_facts(seen: NodeExit, logged: &mut Vec<LoggedExit>) -> NodeExit {
    let delay = |index: &usize| logged[*index].exit.at_ns.abs_diff(seen.at_ns);
    let is_alike = |index: &usize| {
        let exit = &logged[*index].exit;
        exit.node == seen.node && exit.status == seen.status && delay(index) <= DELAY_NS_MAX
    };
    match (0..logged.len()).filter(is_alike).min_by_key(delay) {
        Some(index) => NodeExit { at_ns: seen.at_ns, ..logged.remove(index).exit },
        None => seen,
    }
}

/// One for the exits of a node that have the same status and reason.
fn warnings(excused: &[ExcusedExit]) -> Vec<String> {
    let mut alike: BTreeMap<_, Vec<&NodeExit>> = BTreeMap::new();
    for ExcusedExit { exit, reason } in excused {
        alike.entry((exit.node, exit.status_with_signal(), reason)).or_default().push(exit);
    }
    let warning = |((node, status, reason), exits): ((_, _, _), Vec<&NodeExit>)| {
        let times = if exits.len() == 1 {
            String::new()
        } else {
            format!(" {}", counted(exits.len() as u64, "time"))
        };
        let message = exits[0].message.as_ref().map_or_else(String::new, |text| format!(" after \"{text}\""));
        format!("{node} exited{times} ({status}){message}, which does not count: {reason}")
    };
    alike.into_iter().map(warning).collect()
}
