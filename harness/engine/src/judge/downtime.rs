//! Measures how long the system has not answered, and compares that with what it claims while a quorum is connected.
//!
//! Reads, writes and the workloads of a mix are judged separately, because the answers to one would hide the downtime of another.

use std::time::Duration;

use contract::Object;
use histories::checker::availability::{self, Outage, Recovery};
use histories::checker::progress::Window;
use histories::history::Time;
use histories::{Function, History, Operation};
use record::results::{Cause, PartialOutage, Results};
use record::text::duration::nanos;
use report::wording::Violation;

use super::availability::{Missing, unless_busy};
use super::quorums::{self, ConnectedQuorum, QuorumDowntime};
use super::starved_clients::Kind;
use super::{Check, Facts, busy};
use crate::config::test::Test;
use crate::interpreter::LAST_KEY;
use crate::judge::run_log::SystemFacts;
use crate::workload::mix::{Mix, Part};

/// Two failures that are further apart prove nothing about the time between them: the second may only have met
/// a dead connection or a follower. The interpreter leaves no such pause while a system is down.
const PROVEN_PAUSE_NS_MAX: u64 = 5_000_000_000;

/// A request that is answered within a second has not waited for a recovery.
const PROMPT_NS_MAX: u64 = 1_000_000_000;

/// Some of the operations of a run.
#[derive(Debug, Clone, Copy)]
struct Selection<'a> {
    kind: Kind,
    /// A workload of a mix.
    part: Option<&'a Part>,
}

impl<'a> Selection<'a> {
    /// All operations come first, so that a system that answers nothing has one anomaly.
    fn all_of(test: &'a Test<SystemFacts>) -> impl Iterator<Item = Self> {
        let parts = test.mix().map(Mix::parts).unwrap_or_default();
        let parts = [None].into_iter().chain(parts.iter().map(Some));
        parts.flat_map(|part| [Kind::Any, Kind::Read, Kind::Write].map(|kind| Self { kind, part }))
    }

    fn includes(self, operation: &Operation<'_>) -> bool {
        self.kind.includes(operation.f) && self.part.is_none_or(|part| part.has(operation))
    }

    /// Such as ` of the workload lock`.
    fn suffix(self) -> String {
        self.part.map(|part| format!(" of the workload {}", part.workload())).unwrap_or_default()
    }
}

/// While a quorum is connected, the system answers within the time it claims.
pub(super) fn check(facts: Facts<'_>, results: &mut Results) -> Option<Check> {
    let Facts { test, observations, .. } = facts;
    let end = Time(nanos(observations.load + observations.recover));
    let connected = quorums::connected_in(test, observations, end)?;
    let of_all = proven_downtimes(facts, Selection { kind: Kind::Any, part: None });
    results.longest_silence_in_touch_ns = quorums::longest_downtime(&of_all, &connected, Outage::length_ns)
        .map(|longest| longest.downtime.length_ns());
    if observations.was_cut_short() {
        return None;
    }
    let left_ns =
        |Outage { from, to }| nanos(busy::time_left(&observations.starvations, &busy::period(from, to)));
    let bound = test.system.answers_within;
    let long = Vec::from_iter(Selection::all_of(test).map(|selection| {
        let mut downtimes = proven_downtimes(facts, selection);
        downtimes.retain(|downtime| downtime.length_ns() > nanos(bound));
        (selection, downtimes)
    }));
    let proven_ns = |selection, downtime| {
        if was_asked_when_due(facts, selection, downtime) { downtime.length_ns() } else { 0 }
    };
    // A downtime that is proven, and that CPU contention does not explain, takes precedence, even if another one was longer.
    let (selection, QuorumDowntime { downtime, quorum }) =
        first_too_long(&long, &connected, bound, |selection, it| proven_ns(selection, it).min(left_ns(it)))
            .or_else(|| first_too_long(&long, &connected, bound, proven_ns))
            .or_else(|| first_too_long(&long, &connected, bound, |_, it| it.length_ns()))?;
    let exits = observations.unexpected_exits.iter().map(|exit| (exit.node, Time(nanos(exit.at))));
    let exits = exits.filter(|(node, at)| quorum.nodes.contains(node) && *at < quorum.window.to);
    let exit = exits.min_by_key(|(_, at)| *at);
    let violation = Violation::Outage {
        kind: format!("{}{}", selection.kind.noun(), selection.suffix()),
        outage: downtime,
        quorum: quorum.nodes,
        connected: quorum.window,
        exit,
        bound,
    };
    if downtime.length_ns() <= nanos(bound) + time_to_find_leader_ns(facts, downtime) {
        let advice = "but the clients were too few to ask every node in that time; raise --concurrency";
        return Some(Check::unknown(Cause::Unavailable, format!("{violation}; {advice}")));
    }
    if !was_asked_when_due(facts, selection, downtime) {
        let doubt = "but all clients were waiting for earlier requests at that limit, and the next request was answered at once";
        return Some(Check::unknown(Cause::Unavailable, format!("{violation}; {doubt}")));
    }
    let waited = busy::period(downtime.from, downtime.to);
    let silent = Missing { anomaly: violation.anomaly(Some(waited.start + bound)), waited };
    Some(unless_busy(vec![silent], facts, Cause::Unavailable))
}

/// A last write that was never accepted has an anomaly of its own.
fn proven_downtimes(Facts { history, observations, .. }: Facts<'_>, selection: Selection<'_>) -> Vec<Outage> {
    let is_timed = !observations.lacks_recovery_probes;
    let has_last_write = is_timed && observations.final_phase.written.is_some_and(|write| write.accepted);
    availability::outages_with_pauses(
        history,
        |operation| selection.includes(operation) && (has_last_write || !is_last_write(operation)),
        |pause| is_timed && pause.to.0 - pause.from.0 <= PROVEN_PAUSE_NS_MAX,
    )
}

fn first_too_long<'a>(
    downtimes: &[(Selection<'a>, Vec<Outage>)],
    connected: &[ConnectedQuorum],
    bound: Duration,
    length_ns: impl Fn(Selection<'a>, Outage) -> u64,
) -> Option<(Selection<'a>, QuorumDowntime)> {
    downtimes.iter().find_map(|(selection, downtimes)| {
        let length_ns = |downtime| length_ns(*selection, downtime);
        let longest = quorums::longest_downtime(downtimes, connected, length_ns)?;
        (length_ns(longest.downtime) > nanos(bound)).then_some((*selection, longest))
    })
}

/// Whether some operation shows that the system was still down when it had to be back. A timeout shows that only for the time of its
/// call, because a server that is down may drop the request for good. The clients of built-in systems repeat their requests.
fn was_asked_when_due(
    Facts { test, history, .. }: Facts<'_>,
    selection: Selection<'_>,
    downtime: Outage,
) -> bool {
    let due = Time(downtime.from.0 + nanos(test.system.answers_within));
    let mut operations = history.operations().iter().filter(|it| selection.includes(it)).peekable();
    let mut has_ended_at_once = false;
    while let Some(operation) = operations.next_if(|it| it.call <= downtime.to) {
        let has_succeeded = operation.answer().is_some();
        if !has_succeeded && (due..downtime.to).contains(&operation.call) {
            return true;
        }
        has_ended_at_once |= has_succeeded
            && operation.completed == Some(downtime.to)
            && due < operation.call
            && downtime.to.0 - operation.call.0 <= PROMPT_NS_MAX;
    }
    !test.system.has_manifest || !has_ended_at_once
}

/// With fewer clients than nodes, all clients may be waiting at followers while the leader is back.
fn time_to_find_leader_ns(Facts { test, history, observations }: Facts<'_>, downtime: Outage) -> u64 {
    if !test.system.has_manifest || observations.lacks_recovery_probes {
        return 0;
    }
    let rounds = (test.system.roster.replicas.len() as u64).div_ceil(test.concurrency.get());
    let during = history.operations().iter().filter(|it| (downtime.from..downtime.to).contains(&it.call));
    let longest_attempt_ns = during.filter_map(|it| Some(it.completed?.0 - it.call.0)).max();
    rounds.saturating_sub(1) * longest_attempt_ns.unwrap_or(0)
}

/// Measures how long the system took to recover from each fault, and its longest downtime.
pub(super) fn measure(Facts { test, history, observations }: Facts<'_>, results: &mut Results) {
    let faults = observations.faults.iter();
    let windows: Vec<Window> =
        faults.map(|fault| Window { from: Time(fault.begin_ns), to: Time(fault.end_ns) }).collect();
    let recoveries = availability::recoveries(history, &windows).into_iter();
    results.recovery_ns = recoveries
        .map(|recovery| match recovery {
            Recovery::After(ns) => Some(ns),
            Recovery::NotWithin(_) | Recovery::Untried => None,
        })
        .collect();
    let load_end = Time(nanos(observations.load));
    results.longest_unavailable_ns = 0;
    results.longest_unavailable_of = None;
    for selection in Selection::all_of(test) {
        // The last write may take long without any read beside it.
        let counts = |operation: &Operation<'_>| {
            selection.includes(operation) && (selection.kind == Kind::Write || !is_last_write(operation))
        };
        let downtimes = availability::outages_with_pauses(history, counts, |pause| pause.to < load_end);
        let longest_ns = downtimes.into_iter().map(Outage::length_ns).max().unwrap_or(0);
        if selection.kind == Kind::Any && selection.part.is_none() {
            results.longest_unavailable_ns = longest_ns;
        } else if longest_ns > results.longest_unavailable_ns.saturating_add(NOTABLE_NS) {
            results.longest_unavailable_ns = longest_ns;
            results.longest_unavailable_of =
                Some(format!("{}s{}", selection.kind.noun(), selection.suffix()));
        }
    }
    if test.had_processes() {
        measure_groups(test, history, results);
    }
}

/// Measures downtimes per client and per key, which the overall downtimes would hide.
fn measure_groups(test: &Test<SystemFacts>, history: &History, results: &mut Results) {
    // A lock that another client holds is not a downtime.
    let others = |operation: &Operation<'_>| operation.f != Function::Acquire && !is_last_write(operation);
    let client = availability::longest_outage_of_a_group(history, |operation| {
        others(operation).then(|| operation.process.0 % test.concurrency.get())
    });
    let key = availability::longest_outage_of_a_group(history, |operation| {
        if others(operation) { operation.key } else { None }
    });
    let client = client.map(|(client, downtime)| (format!("client {client}"), downtime));
    let key = key.map(|(key, downtime)| {
        let is_name = test.own.is_some() && Object::of_mixed_key(&key.0).is_none();
        (format!("{} {key}", if is_name { "operation" } else { "key" }), downtime)
    });
    for (name, downtime) in client.into_iter().chain(key) {
        let known = results.longest_alone.as_ref().map_or(results.longest_unavailable_ns, |alone| alone.ns);
        if known.saturating_add(NOTABLE_NS) < downtime.length_ns() {
            results.longest_alone = Some(PartialOutage { of: name, ns: downtime.length_ns() });
        }
    }
}

fn is_last_write(operation: &Operation<'_>) -> bool {
    operation.key.is_some_and(|key| key.0.ends_with(LAST_KEY))
}

/// A downtime of one kind of operation is reported if it was longer by this than that of all.
const NOTABLE_NS: u64 = 500_000_000;

#[cfg(test)]
mod tests {
    use contract::observations::Observations;
    use histories::{Outcome, Verdict};
    use serde_json::json;

    use super::*;
    use crate::fixtures::{self, starvation, timeout};

    #[test]
    fn a_timeout_proves_a_downtime_only_at_its_call() {
        let mut test = fixtures::judged("vr");
        test.system.has_manifest = true;
        test.system.answers_within = Duration::from_secs(20);
        let is_invalid = |timeouts: &[[u64; 2]], success: [u64; 2]| {
            let timeouts = timeouts.iter().map(|during| (*during, timeout()));
            let reads = (0..).zip(timeouts.chain([(success, Outcome::Ok(json!([])))]));
            let history =
                &fixtures::history(reads.map(|(process, (during, end))| {
                    (during, process, Function::Read, "k", json!(null), end)
                }));
            let observations = &Observations { load: Duration::from_secs(30), ..Observations::default() };
            let check = super::check(Facts { test: &test, history, observations }, &mut Results::default());
            matches!(check.expect("the downtime is noticed").verdict, Verdict::Invalid(_))
        };
        assert!(!is_invalid(&[[0, 18_000], [18_000, 23_000]], [23_000, 23_010]));
        assert!(is_invalid(&[[0, 21_000], [21_000, 23_000]], [23_000, 23_010]));
        assert!(is_invalid(&[[0, 18_000]], [18_000, 23_000]));
    }

    #[test]
    fn a_system_that_answers_only_reads_is_unavailable_unless_the_machine_is_busy() {
        let history = &fixtures::history((0..20).flat_map(|second| {
            let during = [second * 1_000, second * 1_000 + 500];
            let read = (during, 0, Function::Read, "k", json!(null), Outcome::Ok(json!([])));
            [read, (during, 1 + second, Function::Append, "k", json!(second), timeout())]
        }));
        let check = |waited_ms| {
            let starvations = (0..20).map(|second| starvation(second, waited_ms)).collect();
            let observations =
                &Observations { load: Duration::from_secs(20), starvations, ..Observations::default() };
            let facts = Facts { test: &fixtures::judged("vr"), history, observations };
            super::check(facts, &mut Results::default()).expect("it is noticed")
        };
        let Verdict::Invalid(anomalies) = check(0).verdict else { panic!("{:?}", check(0)) };
        assert!(anomalies[0].sentence.starts_with("no write was answered"), "{anomalies:?}");
        assert_eq!([150, 900].map(|ms| check(ms).cause), [Cause::Unavailable, Cause::BusyMachine]);
    }
}
