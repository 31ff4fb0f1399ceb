//! Judges the test commands of a run: a command that fails is an anomaly, and a run in which none did anything shows nothing.

use std::collections::{BTreeMap, BTreeSet};

use contract::test_commands::{CommandEnd, CommandFailure, CommandKind, CommandLog, CommandRun, TestCommand};
use histories::{Anomaly, AnomalyKind, plain};
use record::aggregate::identity::with_place;
use record::fault::FaultRecord;
use record::results::{
    AnomalyDetail, Cause, Gap, OkCount, OpCounts, OutcomeCounts, Property, PropertyKind, PropertyStatus,
    Results, Unobserved,
};
use record::text::duration::nanos;
use record::{Moment, counted};

use super::validity::stops_system;
use super::{Check, Facts, coverage};

/// The most faults that the sentence about a failed command names.
const FAULTS_MAX: usize = 3;

/// The place of a failure in a command that names no test and no function.
const NO_PLACE: &str = "exit";

/// Adds a property for each command to `results`, and what the run did not exercise.
pub(super) fn check(facts: Facts<'_>, results: &mut Results) -> Vec<Check> {
    let Facts { test, observations, .. } = facts;
    let Some(log) = &observations.commands else { return Vec::new() };
    if log.commands.is_empty() && test.has_clients() {
        return Vec::new();
    }
    let faults = &observations.faults;
    let mut anomalies = Vec::new();
    for command in &log.commands {
        let runs = Vec::from_iter(log.runs.iter().filter(|run| run.command == *command));
        let failure = runs.iter().find(|run| is_blamed(run, faults)).and_then(|run| anomaly(run, faults));
        let property = property(command, &runs, faults);
        results.not_exercised.extend(property.gap());
        results.properties.push(property);
        results.notes.extend(runs.iter().find_map(|run| excused_failure(run, faults)));
        results.details.extend(details(&runs, faults));
        anomalies.extend(failure);
    }
    anomalies.sort_by_key(|anomaly| anomaly.at_ns);
    let mut checks = vec![Check::found(Cause::Violation, anomalies)];
    checks.extend(log.runs.iter().find_map(|run| not_started(run, faults)));
    let gaps = [no_success(facts, log), no_assertion(log), unfinished(log), unready(log)];
    checks.extend(coverage::report(gaps.into_iter().flatten().collect(), facts, results));
    if !test.has_clients() {
        count(facts, log, results);
    }
    checks
}

/// Whether `run` has failed, and no fault of its own node explains that.
pub(crate) fn is_blamed(run: &CommandRun, faults: &[FaultRecord]) -> bool {
    matches!(run.outcome, CommandEnd::Failed(_)) && excuse(run, faults).is_none()
}

/// The fault that killed `run`, took its node out of the group, or denied its node a disk, memory or file descriptors.
fn excuse<'a>(run: &CommandRun, faults: &'a [FaultRecord]) -> Option<&'a FaultRecord> {
    during(run, faults).find(|fault| fault.nodes.contains(&run.node) && fault.effects().may_end_programs())
}

/// The faults that were active at some time of `run`. One that is still active has no end yet.
fn during<'a>(run: &CommandRun, faults: &'a [FaultRecord]) -> impl Iterator<Item = &'a FaultRecord> {
    let overlaps =
        |fault: &&FaultRecord| fault.begin() < run.end && (fault.end_ns == 0 || run.begin < fault.end());
    faults.iter().filter(|fault| fault.skipped.is_none()).filter(overlaps)
}

fn anomaly(run: &CommandRun, faults: &[FaultRecord]) -> Option<Anomaly> {
    let CommandRun { command, node, begin, end, outcome: CommandEnd::Failed(failure) } = run else {
        return None;
    };
    let CommandFailure { status, output, log, .. } = failure;
    let mut labels = Vec::from_iter(during(run, faults).map(FaultRecord::label));
    labels.dedup();
    labels.drain(..labels.len().saturating_sub(FAULTS_MAX));
    let under = if labels.is_empty() { "no fault".to_owned() } else { labels.join(", ") };
    let mut sentence =
        format!("`{command}` {status} on {node} at {end}; it ran from {begin} on, with {under}; ");
    sentence += &match &output[..] {
        [] => "it printed nothing".to_owned(),
        lines => format!("its last output: \"{}\"", lines.join("\", \"")),
    };
    if !output.is_empty() {
        sentence.extend(log.iter().map(|log| format!("; see {node}/{log}")));
    }
    Some(Anomaly {
        kind: AnomalyKind::FailedAssertion,
        key: Some(command.to_string()),
        ops: Vec::new(),
        sentence: plain(&sentence),
        at_ns: u64::try_from(end.0).ok(),
    })
}

/// The first failure at each place among the `runs` of one command.
fn details(runs: &[&CommandRun], faults: &[FaultRecord]) -> Vec<AnomalyDetail> {
    let mut details: Vec<AnomalyDetail> = Vec::new();
    let mut seen = BTreeSet::new();
    for run in runs.iter().filter(|run| is_blamed(run, faults)) {
        let CommandEnd::Failed(CommandFailure { places, .. }) = &run.outcome else { continue };
        let places = places.iter().map(String::as_str).chain(places.is_empty().then_some(NO_PLACE));
        for place in places {
            let is_new = seen.insert(place);
            if is_new && let Some(anomaly) = anomaly(run, faults) {
                let detail = with_place(run.command.to_string(), Some(place));
                details.push(AnomalyDetail::of(&anomaly, plain(&detail)));
            }
        }
    }
    details
}

fn excused_failure(run: &CommandRun, faults: &[FaultRecord]) -> Option<String> {
    let CommandEnd::Failed(CommandFailure { status, .. }) = &run.outcome else { return None };
    let fault = excuse(run, faults).filter(|fault| !fault.is_kill())?;
    let CommandRun { command, node, end, .. } = run;
    Some(plain(&format!("`{command}` {status} on {node} at {end}, which does not count: {}", fault.label())))
}

fn not_started(run: &CommandRun, faults: &[FaultRecord]) -> Option<Check> {
    let CommandRun { command, node, outcome: CommandEnd::NotStarted(reason), .. } = run else { return None };
    let reason = plain(&format!("the test command `{command}` cannot be started on {node}: {reason}"));
    excuse(run, faults).is_none().then(|| Check::unknown(Cause::BrokenProgram, reason))
}

fn property(command: &TestCommand, runs: &[&CommandRun], faults: &[FaultRecord]) -> Property {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for run in runs {
        let outcome = match run.outcome {
            CommandEnd::Succeeded => "succeeded",
            CommandEnd::Failed(_) if is_blamed(run, faults) => "failed",
            CommandEnd::Failed(_) | CommandEnd::Lost => "ended by a fault",
            CommandEnd::Inconclusive => "inconclusive",
            CommandEnd::NotStarted(_) => "not started",
            CommandEnd::Killed => "killed at the end",
        };
        *counts.entry(outcome).or_default() += 1;
    }
    let status = if runs.iter().any(|run| is_blamed(run, faults)) {
        PropertyStatus::Violated
    } else if runs.iter().any(|run| run.outcome == CommandEnd::Succeeded) {
        PropertyStatus::Held
    } else {
        PropertyStatus::NotExercised
    };
    let counts = Vec::from_iter(counts.iter().rev().map(|(outcome, count)| format!("{count} {outcome}")));
    let detail = if counts.is_empty() { "not run".to_owned() } else { counts.join(", ") };
    Property {
        kind: PropertyKind::Command,
        name: plain(&command.to_string()),
        status,
        detail,
        unobserved: Unobserved::No,
    }
}

/// The gap of a run in which nothing of the load succeeded, under a fault if there was one.
fn no_success(facts: Facts<'_>, log: &CommandLog) -> Option<Gap> {
    let first_fault = injected(facts).map(FaultRecord::begin).min();
    if log.commands.is_empty() {
        let last_running = log.asserting_nodes.values().max()?;
        return (*last_running < first_fault?).then(|| {
            Gap::essential("a program with assertions that runs under a fault".to_owned())
                .because("all had ended before the first fault")
        });
    }
    if !log.commands.iter().any(|command| command.kind.is_load()) {
        // Clients are the load.
        return None;
    }
    let load = || log.runs.iter().filter(|run| run.command.kind.is_load());
    let counts = |run: &CommandRun| first_fault.is_none() || is_under_fault(facts, run);
    // A check of a system that no driver has used shows little.
    let has_drivers = log.commands.iter().any(|command| command.kind.is_driver());
    let mut successes = load().filter(|run| run.outcome == CommandEnd::Succeeded);
    let has_driven = !has_drivers || successes.clone().any(|run| run.command.kind.is_driver());
    let situation = if !successes.any(counts) && first_fault.is_some() {
        "a test command that succeeds under a fault"
    } else if has_driven && load().any(|run| run.outcome == CommandEnd::Succeeded) {
        return None;
    } else {
        "a test command that succeeds as a driver"
    };
    let killed = load().filter(|run| run.outcome == CommandEnd::Killed).count() as u64;
    let detail = match killed {
        0 => format!("{} started", counted(load().count() as u64, "command")),
        _ => format!("{} did not end in time; raise --time-limit", counted(killed, "command")),
    };
    Some(Gap::essential(situation.to_owned()).because(detail))
}

/// The commands of a manifest are tests by their exit status alone, unless a program has assertions.
fn no_assertion(log: &CommandLog) -> Option<Gap> {
    let is_judged_by_exits = log.commands.first().is_some_and(|command| command.template.is_none())
        && !log.has_declared_assertions;
    if is_judged_by_exits || !log.asserting_nodes.is_empty() {
        return None;
    }
    let detail = if log.commands.is_empty() {
        "the system has no test commands, and none of its programs reached one"
    } else {
        "no program reached one"
    };
    Some(Gap::essential("an assertion".to_owned()).because(detail))
}

/// A last command that does not start or end may be waiting for a system that never recovers.
fn unfinished(log: &CommandLog) -> Option<Gap> {
    let gap = |command| Gap::essential(format!("the end of `{command}`"));
    if let Some(command) = &log.missed_ending {
        return Some(gap(command).because("no node that has it was ready after the last fault"));
    }
    let is_last =
        |run: &&CommandRun| matches!(run.command.kind, CommandKind::Eventually | CommandKind::Finally);
    let Some(run) = log.runs.iter().find(is_last) else {
        let skipped = log.commands.iter().find(|command| command.kind == CommandKind::Finally)?;
        return Some(
            gap(skipped)
                .because("it runs only if no other command was killed; use `eventually` together with kills"),
        );
    };
    let detail = match run.outcome {
        CommandEnd::Killed => format!("it was killed after {}; raise --recovery", run.end.minus(run.begin.0)),
        CommandEnd::Lost => format!("{} stopped before it had ended", run.node),
        CommandEnd::Succeeded
        | CommandEnd::Failed(_)
        | CommandEnd::Inconclusive
        | CommandEnd::NotStarted(_) => return None,
    };
    Some(gap(&run.command).because(detail))
}

fn unready(log: &CommandLog) -> Option<Gap> {
    let node = log.unready_nodes.first()?;
    let detail =
        format!("{node} was not ready again after the last fault; see its logs, or raise --recovery");
    Some(Gap::essential("the recovery of every node".to_owned()).because(detail))
}

fn injected(Facts { observations, .. }: Facts<'_>) -> impl Iterator<Item = &FaultRecord> {
    observations.faults.iter().filter(|fault| fault.skipped.is_none() && !fault.is_final())
}

/// As for operations, a fault that stops the system counts until the end of the load.
fn is_under_fault(facts @ Facts { test, observations, .. }: Facts<'_>, run: &CommandRun) -> bool {
    injected(facts).any(|fault| {
        let load_end = Moment::after_begin(nanos(observations.load));
        let end = if stops_system(fault, &test.system.roster) { load_end } else { fault.end() };
        fault.begin() < run.end && run.begin < end
    })
}

/// Counts the commands in place of the operations of clients.
fn count(Facts { observations, .. }: Facts<'_>, log: &CommandLog, results: &mut Results) {
    let faults = &observations.faults;
    for run in &log.runs {
        let name = run.command.to_string();
        let counts = results.by_f.entry(name.clone()).or_default();
        if run.outcome == CommandEnd::Succeeded {
            counts.ok += 1;
            let under_fault: &mut OkCount = results.under_fault.entry(name).or_default();
            under_fault.ok += u64::from(during(run, faults).next().is_some());
        } else if is_blamed(run, faults) {
            counts.fail += 1;
        } else {
            counts.info += 1;
        }
    }
    let sum = |count: fn(&OutcomeCounts) -> u64| results.by_f.values().map(count).sum();
    let invoked = log.runs.len() as u64;
    results.ops = OpCounts { invoked, ok: sum(|it| it.ok), fail: sum(|it| it.fail), info: sum(|it| it.info) };
}
