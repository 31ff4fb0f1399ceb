//! Whether the system has recovered after the last fault. `downtime` judges the time before that.

use std::ops::Range;
use std::time::Duration;

use contract::observations::{
    ExitReason, FinalPhase, FinalReads, FinalWrite, Observations, PrimaryKill, StuckTask,
};
use histories::{Anomaly, Verdict};
use nemesis_policy::runbook::Task;
use record::results::Cause;
use report::wording::{Excuse, Inconclusive, Phase, Violation};

use super::{Check, Facts, busy};

/// Something that was expected after everything had been healed, and how long the harness waited for it.
pub(super) struct Missing {
    pub(super) anomaly: Anomaly,
    pub(super) waited: Range<Duration>,
}

impl Missing {
    /// No answer came from `begin` on. The violation happened when the answer was due.
    fn answer(begin: Duration, took: Duration, violation: &Violation<'_>) -> Self {
        let end = begin + took;
        Self { anomaly: violation.anomaly(Some(end)), waited: begin..end }
    }
}

/// After the last fault has ended, every key can be read, also after the final kill.
pub(super) fn after_healing(facts: Facts<'_>) -> Vec<Check> {
    let unanswered = unless_busy(unanswered(facts), facts, Cause::Unavailable);
    [unanswered].into_iter().chain(stuck_task(facts)).chain(unknown_primary(facts)).collect()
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

/// A node that the OOM killer has ended is missing from then on, so a downtime in such a run says nothing about the system.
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
pub(super) fn unless_busy(
    missing: Vec<Missing>,
    Facts { test, observations, .. }: Facts<'_>,
    cause: Cause,
) -> Check {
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
    use contract::observations::UnexpectedExit;
    use histories::AnomalyKind;
    use replication::NodeId;

    use super::*;
    use crate::judge::anomaly;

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
