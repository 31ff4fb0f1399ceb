//! Checks the answers to clients, and the events that the nodes logged.

use contract::log_checker::LogReport;
use contract::observations::{FinalReads, Observations};
use histories::checker::progress::Window;
use histories::checker::{Checker, Limits};
use histories::history::Time;
use histories::{History, Verdict};
use record::results::{Cause, CheckerResult, ORACLES, RULES, Results, VerdictKind};
use record::text::duration::nanos;

use super::budget::Budget;
use super::{Check, Checking, Finished, busy, doubtful, malformed};
use crate::config::test::WorldKind;
use crate::judge::run_log::RunLog;
use crate::workload::criteria::{Checked, Criteria, WorkloadHistory};
use crate::workload::custom::Rules;

/// Runs the `checkers` of each workload of `criteria`. Verifies their certificates and adds them to `results`.
pub(super) fn check(
    criteria: &Criteria,
    checkers: fn(&Criteria) -> Vec<Box<dyn Checker>>,
    history: &History,
    world: WorldKind,
    checking: &Checking<'_>,
    results: &mut Results,
) -> Vec<Check> {
    let mut checks = Vec::new();
    if let Some(Finished { verdict, .. }) = checking.finished {
        let cause =
            if matches!(verdict, Verdict::Unknown(_)) { Cause::CheckerLimit } else { Cause::Violation };
        checks.push(Check { verdict: verdict.clone(), cause });
    }
    for workload in criteria.by_workload(history) {
        let object = workload.criteria.workload.definition().object;
        let crossed = malformed::reads_of_wrong_type(&workload.history, object);
        checks.extend((!crossed.is_empty()).then(|| Check::found(Cause::Violation, crossed)));
        let mut checkers = checkers(&workload.criteria);
        checkers
            .retain(|checker| checking.finished.is_none_or(|finished| finished.checker != checker.name()));
        checks.extend(check_workload(&workload, checkers, world, checking, results));
    }
    checks
}

fn check_workload(
    WorkloadHistory { name: part, criteria, history }: &WorkloadHistory<'_>,
    checkers: Vec<Box<dyn Checker>>,
    world: WorldKind,
    checking: &Checking<'_>,
    results: &mut Results,
) -> Vec<Check> {
    let run = |checker: Box<dyn Checker>| {
        let budget = Budget::of(world, checking.interrupted);
        let lasts = || budget.lasts();
        let limits = checking.limits.unwrap_or(Limits { may_go_on: &lasts, ..Limits::default() });
        let Checked { mut report, verified } = criteria.check(&*checker, history, &limits);
        let certificate = verified == Some(Ok(()));
        let (verdict, cause) = match (verified, report.verdict) {
            (Some(Err(doubt)), _) => (Verdict::Unknown(doubtful(&doubt)), Cause::Harness),
            (_, Verdict::Unknown(reason)) if report.name == RULES && (limits.may_go_on)() => {
                (Verdict::Unknown(reason), Cause::Workload)
            }
            (_, Verdict::Unknown(reason)) => {
                match malformed::unconverted_reads(history, criteria.workload.definition().object) {
                    Some(why) => (Verdict::Unknown(why), Cause::BrokenProgram),
                    None => (Verdict::Unknown(reason), budget.cause()),
                }
            }
            (_, decided @ (Verdict::Valid | Verdict::Invalid(_))) => (decided, Cause::Violation),
        };
        if certificate {
            results.certificates.append(&mut report.certificates);
        }
        let (named_anomalies, details) = match (&criteria.own, &verdict) {
            (Some(custom), Verdict::Invalid(_)) if report.name == RULES => {
                // The check has just ended within its time, so repeating it needs no limit.
                let limits = Limits { may_go_on: &|| true, ..limits };
                let rules = Rules(custom.clone());
                (rules.named_anomalies(history, &limits), rules.broken(history, &limits))
            }
            _ => Default::default(),
        };
        results.details.extend(details);
        results.checkers.push(CheckerResult {
            name: CheckerResult::name_of(report.name, part.as_deref()),
            workload: part.clone(),
            verdict: VerdictKind::from(&verdict),
            ms: budget.ms(),
            checked_keys: report.checked_keys,
            certificate,
            named_anomalies,
        });
        Check { verdict, cause }
    };
    checkers.into_iter().map(run).collect()
}

/// What the oracles found in the nodes' event logs.
pub(super) fn of_oracles(log: &RunLog, results: &mut Results) -> Option<Check> {
    let LogReport { events, anomalies, involved_nodes, version, .. } = log.oracles.clone()?;
    results.version = version;
    if events == 0 && anomalies.is_empty() {
        return None;
    }
    if !anomalies.is_empty() {
        results.involved_nodes = Some(involved_nodes);
    }
    let check = Check::found(Cause::Violation, anomalies);
    results.checkers.push(CheckerResult {
        name: ORACLES.to_owned(),
        verdict: VerdictKind::from(&check.verdict),
        ms: log.oracles_ms,
        checked_keys: events,
        ..CheckerResult::default()
    });
    Some(check)
}

/// The time from the end of the last fault to the final kill. `None` if processes waited for a CPU for half of it or longer, because late
/// heartbeats look like a fault to the nodes.
pub(crate) fn quiet(observations: &Observations) -> Option<Window> {
    let FinalReads { begin, took, .. } = observations.final_phase.healed;
    let is_quiet = took / 2 <= busy::time_left(&observations.starvations, &(begin..begin + took))
        && !observations.was_cut_short();
    is_quiet.then(|| Window { from: Time(nanos(begin)), to: Time(nanos(begin + took)) })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::fixtures::starvation;

    #[test]
    fn a_time_without_faults_is_not_quiet_if_nodes_waited_for_a_processor_for_most_of_it() {
        for (waited_ms, is_quiet) in [(2_000, true), (6_000, false)] {
            let mut observations =
                Observations { starvations: vec![starvation(20, waited_ms)], ..Observations::default() };
            let [begin, took] = [20, 10].map(Duration::from_secs);
            observations.final_phase.healed = FinalReads { begin, took, unread: Vec::new() };
            assert_eq!(quiet(&observations).is_some(), is_quiet);
        }
    }
}
