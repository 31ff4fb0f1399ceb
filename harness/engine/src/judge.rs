//! Derives the verdict of a run from its settings, its history and its run log. [`analyze`] does that for `run` and for `check`.
//!
//! The checkers of the workload judge what clients saw, the oracles what the nodes logged. In addition, a run must show something
//! (operations succeeded under faults, and the faults took effect), and the system must answer as soon as its claims say.

pub mod analyzed_run;
mod availability;
mod budget;
mod busy;
mod checkers;
mod churn;
mod clients;
pub(crate) mod commands;
mod conflicts;
mod convergence;
mod coverage;
mod downtime;
mod exits;
pub(crate) mod hung_clients;
mod late_successes;
pub mod malformed;
mod nemeses;
pub mod operation_json;
mod own_writes;
mod quorums;
pub mod run_log;
mod served;
mod services;
mod starved_clients;
pub mod transactions;
mod unread_writes;
mod validity;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use contract::observations::Observations;
use histories::promise::Consistency;
use histories::transactions::Level;
use histories::verify::VerifyError;
use histories::{Anomaly, AnomalyKind, History, Limits, Verdict};
use record::aggregate::tally::{Tally, Thresholds};
use record::fault::promise::advice_on_crashes;
use record::results::{Cause, Results, Undecided, VerdictKind};
use report::wording::Inconclusive;

pub(crate) use self::budget::Budget;
pub(crate) use self::checkers::quiet;
pub use self::convergence::of_recorded_copies;
use crate::config::test::WorldKind;
use crate::judge::run_log::{RunLog, SystemFacts};
use crate::workload::criteria::Criteria;
use crate::{SystemName, Test};

/// What is known of a run besides its history.
#[derive(Debug, Clone, Copy)]
pub enum Recorded<'a> {
    Run {
        test: &'a Test<SystemName>,
        log: &'a RunLog,
    },
    /// There is no run log. Availability, the effect of the faults and the logs of the nodes are not judged.
    HistoryOnly(&'a Criteria),
}

/// How the checkers of the workload are run.
pub struct Checking<'a> {
    /// Stops them.
    pub interrupted: &'a AtomicBool,
    /// By default each has the budget of its world.
    pub limits: Option<Limits<'a>>,
    /// A checker that the caller has run itself, to show more of its evidence. It is not run again.
    pub finished: Option<Finished<'a>>,
}

/// The verdict of a checker.
#[derive(Debug, Clone, Copy)]
pub struct Finished<'a> {
    pub checker: &'a str,
    pub verdict: &'a Verdict,
}

impl<'a> Checking<'a> {
    /// Every checker runs within the budget of its world, until `interrupted` is set.
    pub const fn after_run(interrupted: &'a AtomicBool) -> Self {
        Self { interrupted, limits: None, finished: None }
    }
}

/// A verdict about one aspect of a run, and the cause to report if it is not valid.
#[derive(Debug)]
struct Check {
    verdict: Verdict,
    cause: Cause,
}

impl Check {
    /// Invalid if there are `anomalies`, valid otherwise.
    fn found(cause: Cause, anomalies: impl IntoIterator<Item = Anomaly>) -> Self {
        let anomalies: Vec<Anomaly> = anomalies.into_iter().collect();
        Self {
            verdict: if anomalies.is_empty() { Verdict::Valid } else { Verdict::Invalid(anomalies) },
            cause,
        }
    }

    fn inconclusive(reason: &Inconclusive<'_>) -> Self {
        Self::unknown(reason.cause(), reason.to_string())
    }

    fn unknown(cause: Cause, reason: impl Into<String>) -> Self {
        Self { verdict: Verdict::Unknown(reason.into()), cause }
    }
}

/// The inputs of the judge.
#[derive(Clone, Copy)]
struct Facts<'a> {
    test: &'a Test<SystemFacts>,
    history: &'a History,
    observations: &'a Observations,
}

impl Facts<'_> {
    /// Whether a valid run must have exercised its workload. A shrunk case only shows whether one failure is gone.
    const fn needs_coverage(self) -> bool {
        !self.test.shrunk && !self.observations.lacks_conflicts
    }
}

/// Judges the run that has `history`. This neither needs its system nor reads a file, except for the programs of a custom workload.
pub fn analyze(recorded: Recorded<'_>, history: &History, checking: &Checking<'_>) -> Results {
    match recorded {
        Recorded::Run { test, log } => {
            let test = test.clone().with(log.system.clone(), test.own.clone());
            analyze_run(&test, history, log, checking)
        }
        Recorded::HistoryOnly(criteria) => analyze_history(criteria, history, checking),
    }
}

fn analyze_history(criteria: &Criteria, history: &History, checking: &Checking<'_>) -> Results {
    let mut results = Results::default();
    let mut checks =
        checkers::check(criteria, Criteria::checkers, history, WorldKind::Real, checking, &mut results);
    checks.push(convergence::check(of_recorded_copies(history)));
    results.count(history);
    conclude(checks, &mut results);
    results
}

fn analyze_run(
    test: &Test<SystemFacts>,
    history: &History,
    log: &RunLog,
    checking: &Checking<'_>,
) -> Results {
    let observations = &log.observations;
    let facts = Facts { test, history, observations };
    let budget = Budget::of(test.world, checking.interrupted);
    let mut results = test.results(observations);
    // First, because an interruption also stops the checkers: the interruption is the reason, not their result.
    let mut checks = Vec::from_iter(validity::interruption(observations));
    checks.extend(validity::early_stop(observations));
    checks.extend(validity::no_load(test));
    checks.extend(coverage::report(Vec::from_iter(services::gap(facts)), facts, &mut results));
    if !test.has_clients() {
        checks.extend(without_clients(facts, log, &mut results));
        conclude(checks, &mut results);
        results.durations_ms.check = log.oracles_ms;
        return results;
    }
    // A run that stopped at a malformed reply has no final reads, and weaker promises are judged by those.
    let criteria = Criteria { needs_coverage: facts.needs_coverage(), ..test.criteria() };
    let needs_final_reads = matches!(criteria.consistency, Consistency::Sequential | Consistency::Eventual);
    if !(observations.has_malformed_reply && needs_final_reads) {
        checks.extend(checkers::check(
            &criteria,
            Criteria::workload_checkers,
            history,
            test.world,
            checking,
            &mut results,
        ));
    }
    checks.extend(checkers::of_oracles(log, &mut results));
    checks.extend(log.unread_evidence.iter().map(|why| Check::unknown(Cause::BrokenProgram, why)));
    checks.push(validity::progress(facts, &mut results));
    checks.extend(validity::no_fault(observations));
    checks.extend(validity::faults_without_effect(observations));
    checks.extend(coverage::check(facts, &mut results));
    results.count(history);
    checks.extend(commands::check(facts, &mut results));
    checks.extend(coverage::of_properties(&log.properties, facts, &mut results));
    checks.extend(exits::check(log, &mut results));
    if observations.has_malformed_reply {
        // The operations that it left unanswered are not downtimes.
        checks.push(Check::found(Cause::Violation, malformed::replies(history)));
    } else {
        checks.extend(service(facts, &mut results));
    }
    if let Some(level) = test.level().filter(|level| !level.implies(Level::ReadAtomic)) {
        results.notes.extend(own_writes::warning(history, level.name()));
    }
    results.notes.extend(late_successes::note(facts));
    checks.extend(observations.generator_failure.iter().map(|why| Check::unknown(Cause::BrokenProgram, why)));
    if test.system.has_manifest {
        clients::suspect(history, &mut checks);
    }
    availability::excuse_killed_nodes(observations, &mut checks);
    conclude(checks, &mut results);
    if test.system.has_manifest && results.verdict == VerdictKind::Invalid {
        results.notes.extend(advice_on_crashes(&observations.faults, &test.system.roster));
    }
    results.durations_ms.check = log.oracles_ms + budget.ms();
    results
}

/// The checks of a run whose workload are test commands, or the programs of its nodes. It has no history.
fn without_clients(facts: Facts<'_>, log: &RunLog, results: &mut Results) -> Vec<Check> {
    let of_faults = coverage::report(nemeses::gaps(facts), facts, results);
    let mut checks = commands::check(facts, results);
    checks.extend(of_faults);
    checks.extend(coverage::of_properties(&log.properties, facts, results));
    checks.extend(checkers::of_oracles(log, results));
    checks.extend(log.unread_evidence.iter().map(|why| Check::unknown(Cause::BrokenProgram, why)));
    checks.extend(validity::no_fault(facts.observations));
    checks.extend(validity::faults_without_effect(facts.observations));
    checks.extend(exits::check(log, results));
    checks.extend(availability::after_healing(facts));
    checks
}

/// Whether the system answered as soon as it claims, and its replicas converged.
fn service(facts: Facts<'_>, results: &mut Results) -> Vec<Check> {
    let Facts { test, history, observations } = facts;
    let mut checks = availability::after_healing(facts);
    checks.extend(availability::convergence(facts));
    checks.extend(convergence::agree(observations));
    downtime::measure(facts, results);
    checks.extend(downtime::check(facts, results));
    checks.extend(hung_clients::check(facts, results));
    match test.system.availability {
        Some(share) => checks.extend(served::share(share, history, observations)),
        None => checks.push(starved_clients::clients(facts)),
    }
    checks
}

/// The reason of a verdict whose certificate was refused by the verifier.
pub fn doubtful(doubt: &VerifyError) -> String {
    Inconclusive::RejectedCertificate(doubt).to_string()
}

/// Each check has compared one part of the run with its plan. The worst one gives the cause. Among equal verdicts, the order of the causes decides, and what clients saw comes before what the oracles
/// found.
fn conclude(mut checks: Vec<Check>, results: &mut Results) {
    checks.sort_by_key(|check| (Reverse(VerdictKind::from(&check.verdict)), check.cause));
    let worst = checks.first().filter(|worst| worst.verdict != Verdict::Valid);
    let mut tally = Tally::default();
    for check in &checks {
        tally
            .add(VerdictKind::from(&check.verdict), (check.verdict != Verdict::Valid).then_some(check.cause));
    }
    results.verdict = tally.conclusion(checks.len() as u64, Thresholds::SERIES).verdict();
    results.cause = worst.map(|worst| worst.cause);
    results.reason = worst.and_then(|worst| reason(&worst.verdict));
    if results.verdict == VerdictKind::Invalid {
        results.otherwise_unknown = checks.iter().find_map(|check| match &check.verdict {
            Verdict::Unknown(reason) => Some(Undecided { cause: check.cause, reason: reason.clone() }),
            Verdict::Valid | Verdict::Invalid(_) => None,
        });
    }
    let anomalies = checks.into_iter().flat_map(|check| match check.verdict {
        Verdict::Invalid(anomalies) => anomalies,
        Verdict::Valid | Verdict::Unknown(_) => Vec::new(),
    });
    results.anomalies = in_order(anomalies);
}

/// The first anomaly of each kind, then the second of each, and so on. An anomaly that two checkers found appears once.
fn in_order(anomalies: impl Iterator<Item = Anomaly>) -> Vec<Anomaly> {
    let mut sentences: BTreeMap<AnomalyKind, BTreeSet<(Option<String>, String)>> = BTreeMap::new();
    let mut placed: Vec<(usize, Anomaly)> = Vec::new();
    for anomaly in anomalies {
        let alike = sentences.entry(anomaly.kind).or_default();
        let is_new = alike.insert((anomaly.key.clone(), anomaly.sentence.clone()));
        if is_new {
            placed.push((alike.len(), anomaly));
        }
    }
    placed.sort_by_key(|(position, _)| *position);
    placed.into_iter().map(|(_, anomaly)| anomaly).collect()
}

fn reason(verdict: &Verdict) -> Option<String> {
    match verdict {
        Verdict::Valid => None,
        Verdict::Unknown(reason) => Some(reason.clone()),
        Verdict::Invalid(anomalies) => anomalies.first().map(|anomaly| anomaly.sentence.clone()),
    }
}

/// An anomaly that no particular operations prove.
#[cfg(test)]
fn anomaly(kind: AnomalyKind, sentence: String) -> Anomaly {
    Anomaly { kind, key: None, ops: Vec::new(), sentence, at_ns: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_anomaly_of_each_kind_comes_before_any_second_one() {
        use AnomalyKind::{LostAppend, StaleRead, TwoPrimaries};
        let found =
            [(LostAppend, "a"), (LostAppend, "b"), (LostAppend, "a"), (StaleRead, "c"), (TwoPrimaries, "d")];
        let anomalies = found.map(|(kind, sentence)| anomaly(kind, sentence.to_owned()));
        let sentences: Vec<String> =
            in_order(anomalies.into_iter()).into_iter().map(|a| a.sentence).collect();
        assert_eq!(sentences, ["a", "c", "d", "b"]);
    }
}
