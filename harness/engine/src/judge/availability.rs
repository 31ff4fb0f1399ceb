//! Whether the system answered as soon as its claims say.

use std::ops::Range;
use std::time::Duration;

use contract::Object;
use contract::observations::{
    ExitReason, FinalPhase, FinalReads, FinalWrite, Observations, PrimaryKill, StuckTask, UnexpectedExit,
};
use histories::checker::availability::{self, Outage, Recovery};
use histories::checker::progress::Window;
use histories::history::Time;
use histories::{Anomaly, Function, History, Operation, Verdict};
use record::fault::Task;
use record::results::{Cause, NodeExit, PartialOutage, Results};
use record::text::duration::nanos;
use report::wording::{Excuse, Inconclusive, Phase, Violation};

use super::quorums::{self, QuorumOutage};
use super::starved_clients::Kind;
use super::{Check, Facts, busy};
use crate::config::test::Test;
use crate::interpreter::LAST_KEY;
use crate::judge::run_log::SystemFacts;

/// Something that was expected after everything had been healed, and how long the harness waited for it.
struct Missing {
    anomaly: Anomaly,
    waited: Range<Duration>,
}

impl Missing {
    /// No answer came from `begin` on. The violation happened when the answer was due.
    fn answer(begin: Duration, took: Duration, violation: &Violation<'_>) -> Self {
        let end = begin + took;
        Self { anomaly: violation.anomaly(Some(end)), waited: begin..end }
    }
}

/// The outages of all operations, of reads and of writes. The last write is not among them.
pub(super) struct Outages([(Kind, Vec<Outage>); 3]);

impl Outages {
    pub(super) fn of(history: &History) -> Self {
        Self([Kind::Any, Kind::Read, Kind::Write].map(|kind| {
            let counts = |operation: &Operation<'_>| kind.includes(operation.f) && !is_last_write(operation);
            (kind, availability::outages(history, counts))
        }))
    }
}

/// After the last fault has ended, every key can be read, also after the final kill; and no node exited on its own.
pub(super) fn after_healing(facts: Facts<'_>, results: &mut Results) -> Vec<Check> {
    let mut killed = None;
    for exit @ UnexpectedExit { node, status, at } in &facts.observations.unexpected_exits {
        match status {
            ExitReason::OutOfMemory => killed = killed.or(Some(exit)),
            ExitReason::ByItself(status) => results.exits.push(NodeExit {
                node: *node,
                at_ns: nanos(*at),
                status: status.clone(),
                message: None,
            }),
        }
    }
    let killed = killed
        .map(|&UnexpectedExit { node, at, .. }| Check::inconclusive(&Inconclusive::OutOfMemory { node, at }));
    let exits = Check::found(Cause::Unavailable, results.exits.iter().map(NodeExit::anomaly));
    let unanswered = unless_busy(unanswered(facts), facts, Cause::Unavailable);
    killed
        .into_iter()
        .chain([exits, unanswered])
        .chain(stuck_task(facts))
        .chain(unknown_primary(facts))
        .collect()
}

/// After the last fault has ended, the operator completes its tasks. One that has never worked may just have a wrong command,
/// unless it has worked in the run from which this one was shrunk.
fn stuck_task(facts @ Facts { test, observations, .. }: Facts<'_>) -> Option<Check> {
    let StuckTask { task, begin, waited } = observations.stuck_task.as_ref()?;
    let has_exited = observations.unexpected_exits.iter().any(|exit| exit.node == task.node);
    if has_exited || observations.was_cut_short() || observations.has_malformed_reply {
        return None;
    }
    let violation = Violation::StuckTask { task, waited: *waited };
    let is_change = matches!(task.task, Task::Join | Task::Leave);
    Some(if task.blames_system || (is_change && test.shrunk) {
        unless_busy(vec![Missing::answer(*begin, *waited, &violation)], facts, Cause::Unavailable)
    } else {
        Check::unknown(Cause::BrokenProgram, format!("{violation}; check the manifest with `tribunal try`"))
    })
}

/// If clients are served, some node is primary. A manifest that finds none may expect the log lines of another version.
fn unknown_primary(Facts { observations, .. }: Facts<'_>) -> Option<Check> {
    let final_phase = &observations.final_phase;
    let reason = "clients were served, but `primary` in the manifest matched no node; compare it with the logs of the nodes";
    (matches!(final_phase.primary_killed, PrimaryKill::NoneKnown) && serves_clients(final_phase))
        .then(|| Check::unknown(Cause::BrokenProgram, reason))
}

fn serves_clients(final_phase: &FinalPhase) -> bool {
    final_phase.healed.unread.is_empty() && final_phase.written.is_none_or(|write| write.accepted)
}

/// A node that the OOM killer has ended is missing from then on, so an outage in such a run says nothing about the system.
pub(super) fn excuse_killed_nodes(observations: &Observations, checks: &mut [Check]) {
    let Some(killed) =
        observations.unexpected_exits.iter().find(|exit| exit.status == ExitReason::OutOfMemory)
    else {
        return;
    };
    for check in checks.iter_mut().filter(|check| check.cause == Cause::Unavailable) {
        if let Verdict::Invalid(anomalies) = &check.verdict
            && let Some(anomaly) = anomalies.first()
        {
            *check = Check::inconclusive(&Inconclusive::Excused {
                anomaly,
                excuse: Excuse::OutOfMemory(killed.node),
            });
        }
    }
}

fn unanswered(Facts { test, observations, .. }: Facts<'_>) -> Vec<Missing> {
    let final_phase = &observations.final_phase;
    if final_phase.excuse.is_some() || observations.was_cut_short() {
        return Vec::new();
    }
    let after_kill = match &final_phase.primary_killed {
        PrimaryKill::NotReached | PrimaryKill::Spared => None,
        PrimaryKill::NoneKnown if serves_clients(final_phase) => None,
        PrimaryKill::NoneKnown | PrimaryKill::NoneExpendable => {
            let end = observations.load + observations.recover;
            Some(Missing::answer(
                end.saturating_sub(test.recovery),
                test.recovery.min(end),
                &Violation::NoSuccessor,
            ))
        }
        PrimaryKill::Killed(reads) => unread(reads, Phase::PrimaryKill),
    };
    let written = final_phase.written.and_then(unwritten);
    // After a refused write, the reads get no time to recover of their own.
    let were_awaited = written.is_none() || final_phase.healed.took >= test.recovery;
    let healed = if were_awaited { unread(&final_phase.healed, Phase::Healing) } else { None };
    [written, healed, after_kill].into_iter().flatten().collect()
}

/// The verdict on what is missing after everything was healed: unknown if the machine was too busy meanwhile.
fn unless_busy(missing: Vec<Missing>, Facts { test, observations, .. }: Facts<'_>, cause: Cause) -> Check {
    let excuse = |missing: &Missing| {
        busy::excuse(&observations.starvations, &missing.waited, test.system.answers_within)
    };
    let excuses: Option<Vec<Excuse>> = missing.iter().map(excuse).collect();
    match (missing.first(), excuses.as_deref()) {
        (Some(first), Some([excuse, ..])) => {
            Check::inconclusive(&Inconclusive::Excused { anomaly: &first.anomaly, excuse: *excuse })
        }
        _ => Check::found(cause, missing.into_iter().map(|missing| missing.anomaly)),
    }
}

/// All nodes have applied the same number of log positions, if the workload waits for that.
pub(super) fn convergence(facts: Facts<'_>) -> Option<Check> {
    let observations = facts.observations;
    let applied_indexes = observations.final_phase.applied_indexes.as_ref()?;
    if applied_indexes.converged() || observations.was_cut_short() {
        return None;
    }
    let violation = Violation::Lagging { applied: &applied_indexes.applied, waited: applied_indexes.waited };
    let from = observations.final_phase.healed.begin + observations.final_phase.healed.took;
    let uneven = Missing { anomaly: violation.anomaly(None), waited: from..from + applied_indexes.waited };
    Some(unless_busy(vec![uneven], facts, Cause::Violation))
}

/// While a quorum is connected, the system answers within the time it claims.
pub(super) fn under_faults(
    facts: Facts<'_>,
    Outages(outages): Outages,
    results: &mut Results,
) -> Option<Check> {
    let Facts { test, observations, .. } = facts;
    let quorum = test.system.quorum?;
    let end = Time(nanos(observations.load + observations.recover));
    let connected = quorums::connected(&observations.faults, &test.system.roster, quorum, end);
    let [(_, of_all), ..] = &outages;
    results.longest_silence_in_touch_ns = quorums::longest_outage(of_all, &connected, Outage::length_ns)
        .map(|longest| longest.outage.length_ns());
    if observations.was_cut_short() {
        return None;
    }
    let bound = test.system.answers_within;
    let is_too_long = |length_ns| bound < Duration::from_nanos(length_ns);
    // A system that answers nothing also answers no reads and no writes. Report that as one anomaly.
    let long = outages.map(|(kind, outages)| {
        let long = outages.into_iter().filter(|outage| is_too_long(outage.length_ns()));
        (kind, long.collect::<Vec<_>>())
    });
    let too_long = |length_ns: &dyn Fn(Outage) -> u64| {
        long.iter()
            .filter_map(|(kind, long)| Some((*kind, quorums::longest_outage(long, &connected, length_ns)?)))
            .find(|(_, longest)| is_too_long(length_ns(longest.outage)))
    };
    let left_ns =
        |Outage { from, to }| nanos(busy::time_left(&observations.starvations, &busy::period(from, to)));
    // An outage that CPU contention does not explain takes precedence, even if another one was longer.
    let (kind, QuorumOutage { outage, quorum }) =
        too_long(&left_ns).or_else(|| too_long(&Outage::length_ns))?;
    let waited = busy::period(outage.from, outage.to);
    let violation = Violation::Outage {
        kind: kind.noun(),
        outage,
        quorum: quorum.nodes,
        connected: quorum.window,
        bound,
    };
    let silent = Missing { anomaly: violation.anomaly(Some(waited.start + bound)), waited };
    Some(unless_busy(vec![silent], facts, Cause::Unavailable))
}

/// Measures how long the system took to recover from each fault, and its longest outage.
pub(super) fn measure(
    Facts { test, history, observations }: Facts<'_>,
    outages: &Outages,
    results: &mut Results,
) {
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
    let longest = |outages: &[Outage]| outages.iter().map(|outage| outage.length_ns()).max().unwrap_or(0);
    let Outages([(_, any), (_, reads), (_, writes)]) = outages;
    let all_writes = || availability::outages(history, |operation| Kind::Write.includes(operation.f));
    let writes =
        if observations.final_phase.written.is_some() { longest(&all_writes()) } else { longest(writes) };
    results.longest_unavailable_ns = longest(any);
    results.longest_unavailable_of = None;
    // A system that answers only reads seems to be available.
    for (kind, ns) in [(Kind::Read, longest(reads)), (Kind::Write, writes)] {
        if results.longest_unavailable_ns.saturating_add(NOTABLE_NS) < ns {
            results.longest_unavailable_ns = ns;
            results.longest_unavailable_of = Some(format!("{}s", kind.noun()));
        }
    }
    if test.had_processes() {
        measure_groups(test, history, results);
    }
}

/// Measures outages per client and per key, which the overall outages would hide.
fn measure_groups(test: &Test<SystemFacts>, history: &History, results: &mut Results) {
    // A lock that another client holds is not an outage.
    let others = |operation: &Operation<'_>| operation.f != Function::Acquire && !is_last_write(operation);
    let client = availability::longest_outage_of_a_group(history, |operation| {
        others(operation).then(|| operation.process.0 % test.concurrency.get())
    });
    let key = availability::longest_outage_of_a_group(history, |operation| {
        if others(operation) { operation.key } else { None }
    });
    let client = client.map(|(client, outage)| (format!("client {client}"), outage));
    let key = key.map(|(key, outage)| {
        let is_name = test.own.is_some() && Object::of_mixed_key(&key.0).is_none();
        (format!("{} {key}", if is_name { "operation" } else { "key" }), outage)
    });
    for (name, outage) in client.into_iter().chain(key) {
        let known = results.longest_alone.as_ref().map_or(results.longest_unavailable_ns, |alone| alone.ns);
        if known.saturating_add(NOTABLE_NS) < outage.length_ns() {
            results.longest_alone = Some(PartialOutage { of: name, ns: outage.length_ns() });
        }
    }
}

/// Whether it belongs to the last write, which is judged by itself. Nothing else is tried at that time.
fn is_last_write(operation: &Operation<'_>) -> bool {
    operation.key.is_some_and(|key| key.0.ends_with(LAST_KEY))
}

/// An outage of one kind of operation is reported if it was longer by this than that of all.
const NOTABLE_NS: u64 = 500_000_000;

fn unwritten(FinalWrite { begin, took, accepted }: FinalWrite) -> Option<Missing> {
    (!accepted).then(|| Missing::answer(begin, took, &Violation::FinalWrite { waited: took }))
}

fn unread(FinalReads { begin, took, unread }: &FinalReads, after: Phase) -> Option<Missing> {
    let violation =
        Violation::FinalReads { first: unread.first()?, count: unread.len(), waited: *took, after };
    Some(Missing::answer(*begin, *took, &violation))
}

#[cfg(test)]
mod tests {
    use histories::{AnomalyKind, Outcome};
    use replication_core::NodeId;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{self, starvation, timeout};
    use crate::judge::anomaly;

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
            under_faults(facts, Outages::of(history), &mut Results::default()).expect("it is noticed")
        };
        let Verdict::Invalid(anomalies) = check(0).verdict else { panic!("{:?}", check(0)) };
        assert!(anomalies[0].sentence.starts_with("no write was answered"), "{anomalies:?}");
        assert_eq!([150, 900].map(|ms| check(ms).cause), [Cause::Unavailable, Cause::BusyMachine]);
    }

    #[test]
    fn a_node_that_the_kernel_killed_for_lack_of_memory_excuses_silence_but_no_wrong_answer() {
        let node = NodeId::replica(1);
        let at = Duration::from_secs(3);
        let found = |kind, cause| Check::found(cause, [anomaly(kind, "it".to_owned())]);
        for (status, is_excused) in
            [(ExitReason::OutOfMemory, true), (ExitReason::ByItself("signal: 6".to_owned()), false)]
        {
            let unexpected_exits = vec![UnexpectedExit { node, status, at }];
            let observations = Observations { unexpected_exits, ..Observations::default() };
            let mut checks = [
                found(AnomalyKind::Unavailable, Cause::Unavailable),
                found(AnomalyKind::StaleRead, Cause::Violation),
            ];
            excuse_killed_nodes(&observations, &mut checks);
            assert_eq!(matches!(checks[0].verdict, Verdict::Unknown(_)), is_excused, "{checks:?}");
            assert!(matches!(checks[1].verdict, Verdict::Invalid(_)), "{checks:?}");
        }
    }
}
