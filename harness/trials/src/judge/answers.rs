//! Checks the answers to clients, and the events that the nodes logged.

use std::sync::atomic::AtomicBool;

use contract::examination::Examination;
use contract::testimony::{LastReads, Testimony};
use histories::Verdict;
use histories::checker::progress::Window;
use histories::checker::{Checker, Limits};
use histories::history::Time;
use record::duration::nanos;
use record::results::{Cause, CheckerResult, Decision, ORACLES, RULES, Results};

use super::budget::Budget;
use super::{Check, Facts, busy, doubtful};
use crate::criteria::{Checked, Criteria};
use crate::remains::Remains;

/// Runs the checkers of the workload. Verifies their certificates and adds them to `results`.
pub(super) fn check(
    Facts { test, history, .. }: Facts<'_>,
    interrupted: &AtomicBool,
    results: &mut Results,
) -> Vec<Check> {
    let criteria = Criteria::of(test);
    let mut run = |checker: Box<dyn Checker>| {
        let budget = Budget::of(test.world, interrupted);
        let may_go_on = || budget.lasts();
        let limits = Limits { may_go_on: &may_go_on, ..Limits::default() };
        let Checked { mut report, verified } = criteria.check(&*checker, history, &limits);
        let certificate = verified == Some(Ok(()));
        let (verdict, cause) = match (verified, report.verdict) {
            (Some(Err(doubt)), _) => (Verdict::Unknown(doubtful(&doubt)), Cause::Harness),
            (_, Verdict::Unknown(reason)) if report.name == RULES && budget.lasts() => {
                (Verdict::Unknown(reason), Cause::Workload)
            }
            (_, Verdict::Unknown(reason)) => (Verdict::Unknown(reason), budget.cause()),
            (_, decided @ (Verdict::Valid | Verdict::Invalid(_))) => (decided, Cause::Violation),
        };
        if certificate {
            results.certificates.append(&mut report.certificates);
        }
        results.checkers.push(CheckerResult {
            name: report.name.to_owned(),
            verdict: Decision::from(&verdict),
            ms: budget.ms(),
            checked_keys: report.checked_keys,
            certificate,
        });
        Check { verdict, cause }
    };
    criteria.workload_checkers().into_iter().map(&mut run).collect()
}

/// Runs the oracles over the nodes' event logs.
pub(super) fn run_oracles(
    facts: Facts<'_>,
    budget: &Budget<'_>,
    remains: &impl Remains,
    results: &mut Results,
) -> Option<Check> {
    let before_ms = budget.ms();
    let Examination { events, anomalies, version } =
        remains.examine(facts.history, quiet(facts.testimony))?;
    results.version = version;
    if events == 0 && anomalies.is_empty() {
        return None;
    }
    let check = Check::found(Cause::Violation, anomalies);
    results.checkers.push(CheckerResult {
        name: ORACLES.to_owned(),
        verdict: Decision::from(&check.verdict),
        ms: budget.ms() - before_ms,
        checked_keys: events,
        certificate: false,
    });
    Some(check)
}

/// The time from the end of the last fault to the final kill. `None` if processes waited for a processor for half of it or longer, because
/// late heartbeats look like a fault to the nodes.
fn quiet(testimony: &Testimony) -> Option<Window> {
    let LastReads { begin, took, .. } = testimony.aftermath.healed;
    let is_quiet = took / 2 <= busy::time_left(&testimony.starvations, [begin, begin + took])
        && !testimony.was_cut_short();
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
            let mut testimony =
                Testimony { starvations: vec![starvation(20, waited_ms)], ..Testimony::default() };
            let [begin, took] = [20, 10].map(Duration::from_secs);
            testimony.aftermath.healed = LastReads { begin, took, unread: Vec::new() };
            assert_eq!(quiet(&testimony).is_some(), is_quiet);
        }
    }
}
