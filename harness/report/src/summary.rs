//! The summary of a run: the verdict, the operations and faults, the findings, where the files are, and what to do next.

use std::fmt::Display;

use record::clues::Clues;
use record::fault::FINAL_KILL;
use record::results::{DeliveryCounts, Gap, OpCounts, Property, Results, VerdictKind};
use record::store::RunDirectory;
use record::text::quantity::Rate;
use record::text::quoting::path;
use record::{Moment, counted};

use crate::clues::{self, Detail};
use crate::services;
use crate::terminal::{self, REPORT_LINES_MAX, banner, coloured};

mod shortfall;

use shortfall::{refusals, shortfall};

/// The most warnings, and the most functions whose latency is shown.
const ROWS_MAX: usize = 6;

/// The settings of a run that its summary mentions.
#[derive(Debug, Clone)]
pub struct TestFacts {
    pub system: String,
    /// The commit of an external system.
    pub system_commit: Option<String>,
    pub replicas: u64,
    /// The read mode, if one was chosen.
    pub reads: Option<String>,
    pub flaw: Option<String>,
    /// Present if the flaw needs another workload than the run has.
    pub flaw_hint: Option<FlawHint>,
    pub workload: String,
    pub clients: u64,
    pub keys: u64,
    pub rate: Rate,
    pub pace: Pace,
    pub clock: Clock,
    pub seed: u64,
}

/// The settings with which a flaw shows.
#[derive(Debug, Clone)]
pub struct FlawHint {
    pub workload: &'static str,
    /// Options of `tribunal run`.
    pub options: String,
}

/// How the rate of operations develops during a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    Steady,
    Varied,
    /// There are no operations.
    Idle,
    /// There are no clients. Test commands are counted in place of operations.
    Commands,
}

/// What the times of a run measure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clock {
    Real,
    /// The virtual time of the simulator.
    Simulated,
    /// The virtual time of traced programs. They compute in no time, so their latencies say nothing about a real machine.
    Traced,
}

/// The verdict on a run of `test`, and its evidence. `directory` has its files, if they could be written; `next` is the proposed command.
pub fn text(
    test: &TestFacts,
    results: &Results,
    directory: Option<&RunDirectory>,
    next: Option<&str>,
) -> String {
    let services = directory.map(services::sentences).unwrap_or_default();
    let mut facts = format!("{}\n", what_was_done(test, &services, results));
    if let Some(directory) = directory {
        facts.extend([row("record", path(directory.path())), row("report", path(&directory.report()))]);
    }
    facts.extend(next.map(|next| row("next", next) + "\n"));
    let clues = directory.map(Clues::of).unwrap_or_default();
    let clues = terminal::with_bold_headings(&clues::text(&clues::sections(&clues, Detail::Brief)));
    // Two lines are empty.
    let room = REPORT_LINES_MAX.saturating_sub(facts.lines().count() + clues.lines().count() + 2);
    let head = match &results.story {
        Some(story) => terminal::story_within(results.verdict, story, room),
        None => head(results),
    };
    format!("\n{head}{clues}\n{facts}")
}

fn head(results: &Results) -> String {
    let cause = results.cause.map_or_else(String::new, |cause| format!(" ({cause})"));
    let reason = results.reason.as_ref().map_or_else(String::new, |reason| format!("  {reason}\n"));
    format!("{}{cause}\n{reason}", banner(results.verdict))
}

fn what_was_done(test: &TestFacts, services: &[String], results: &Results) -> String {
    let mut text = row("system", system(test, services.len()));
    text.extend(services.iter().map(|service| row("service", service)));
    text += &row("workload", format!("{}: {}", test.workload, operations(test, results)));
    let warnings = [refusals(results).or_else(|| shortfall(test, results)), hidden_flaw(test, results)];
    let warnings = warnings.iter().flatten().chain(&results.notes);
    text += &first_rows(
        warnings.map(|warning| format!("  {}   {warning}\n", coloured(VerdictKind::Unknown, "warning"))),
    );
    if let Some(gaps) = Gap::list(results.gaps()) {
        text += &format!("  {}: {gaps}\n", coloured(VerdictKind::Unknown, "not exercised"));
    }
    text += &row("nemesis", faults(test, results));
    text.extend(crate::power_losses::summary(results).map(|summary| row("disks", summary)));
    let counts: Vec<String> = results.applied.iter().map(|(node, count)| format!("{node} {count}")).collect();
    text.extend(
        (!counts.is_empty()).then(|| row("applied", format!("log positions: {}", counts.join(", ")))),
    );
    if let Some(DeliveryCounts { elements, repeated, overtaken }) = results.deliveries {
        let elements = counted(elements, "element");
        text += &row("delivered", format!("{elements}, {repeated} again, {overtaken} after a later one"));
    }
    if test.clock != Clock::Traced {
        text +=
            &first_rows(results.latency.iter().map(|(f, latency)| row("latency", format!("{f}: {latency}"))));
    }
    text.extend(results.net.map(|net| row("messages", net)));
    text.extend(results.stable_latencies.map(|latencies| row("stable", format!("latencies: {latencies}"))));
    let checkers =
        results.checkers.iter().filter(|checker| test.pace != Pace::Commands || 0 < checker.checked_keys);
    text.extend(checkers.map(|checker| row("checked", checker)));
    text.extend(Property::summaries(&results.properties).iter().map(|summary| row("checked", summary)));
    text.extend(
        results.stopped_early_ns.map(|ns| {
            row("stopped", format!("early, at {}, because of the anomaly", Moment::after_begin(ns)))
        }),
    );
    text.extend(results.repetition.iter().map(|repetition| row("repeated", format!("it {repetition}"))));
    text.extend(results.excuse.iter().map(|excuse| row("excused", excuse)));
    text + &row("time", format!("{}; seed {}", time(results, test.clock), test.seed))
}

fn system(test: &TestFacts, services: usize) -> String {
    let flaw = test.flaw.as_ref().map_or_else(String::new, |flaw| format!(", with the flaw {flaw}"));
    let reads = test.reads.as_ref().map_or_else(String::new, |reads| format!(", reads by {reads}"));
    let commit = test.system_commit.as_ref().map_or_else(String::new, |commit| format!(", commit {commit}"));
    let size = if test.replicas == 1 && 0 < services {
        counted(services as u64, "service")
    } else {
        counted(test.replicas, "replica")
    };
    format!("{} with {size}{reads}{flaw}{commit}", test.system)
}

/// Says with which workload the injected flaw shows, if that is another one.
fn hidden_flaw(test: &TestFacts, results: &Results) -> Option<String> {
    if results.verdict != VerdictKind::Valid {
        return None;
    }
    let name = test.flaw.as_ref()?;
    let FlawHint { workload, options } = test.flaw_hint.as_ref()?;
    Some(format!(
        "{name} shows with the workload {workload}, for example: tribunal run --system {} --flaw {name} {options}",
        test.system
    ))
}

fn operations(test: &TestFacts, results: &Results) -> String {
    if test.pace == Pace::Idle {
        return format!("no load for {:.1} s", results.durations_ms.load / 1_000.0);
    }
    let OpCounts { invoked, ok, fail, info, .. } = results.ops;
    let load_s = results.durations_ms.load / 1_000.0;
    if test.pace == Pace::Commands {
        return match invoked {
            0 => format!("only the programs of the nodes, for {load_s:.1} s"),
            _ => format!(
                "{invoked} started in {load_s:.1} s: {ok} succeeded, {fail} failed, {info} without a result"
            ),
        };
    }
    let operations = counted(invoked, "operation");
    let clients = counted(test.clients, "client");
    let rate = format!("{:.0} per second ({} planned)", results.called_per_s, test.rate);
    format!("{operations} by {clients}: {ok} ok, {fail} fail, {info} info; {rate} for {load_s:.1} s")
}

fn faults(test: &TestFacts, results: &Results) -> String {
    let (last, drawn): (Vec<_>, Vec<_>) = results.faults.iter().partition(|fault| fault.fault == FINAL_KILL);
    let injected = drawn.iter().filter(|fault| fault.skipped.is_none());
    let verified = injected.clone().filter(|fault| fault.verified).count();
    let without_effect = match injected.clone().filter(|fault| fault.no_effect.is_some()).count() {
        0 => String::new(),
        count => format!(" ({count} without effect)"),
    };
    let mut text = match injected.count() {
        0 => "no faults".to_owned(),
        injected => {
            let under: u64 = results.under_fault.values().map(|count| count.ok).sum();
            let injected = counted(injected as u64, "fault");
            let under = counted(under, if test.pace == Pace::Commands { "command" } else { "operation" });
            format!("{injected}, {verified} verified{without_effect}, {under} succeeded under them")
        }
    };
    let skipped = drawn.iter().filter(|fault| fault.skipped.is_some()).count();
    if 0 < skipped {
        text.push_str(&format!("; {skipped} skipped, see results.json"));
    }
    let killed = last.iter().flat_map(|fault| &fault.nodes);
    text.extend(killed.map(|node| format!("; {node} killed at the end")));
    if test.pace == Pace::Commands {
        return text;
    }
    let longest = results.longest_unavailable_ns as f64 / 1e9;
    let of = results.longest_unavailable_of.as_ref().map_or_else(String::new, |of| format!(" of {of}"));
    let alone = results.longest_alone.as_ref();
    let alone =
        alone.map_or_else(String::new, |alone| format!(", of {} {:.2} s", alone.of, alone.ns as f64 / 1e9));
    text + &format!("; longest downtime{of} {longest:.2} s{alone}")
}

fn time(results: &Results, clock: Clock) -> String {
    let spans = results.durations_ms;
    match clock {
        Clock::Simulated | Clock::Traced => {
            format!("{:.1} s simulated", results.duration().as_secs_f64())
        }
        Clock::Real => format!(
            "serving after {:.0} ms, judged in {:.0} ms, stopped in {:.0} ms",
            spans.setup, spans.check, spans.teardown
        ),
    }
}

fn row(name: &str, message: impl Display) -> String {
    format!("  {name:<9} {message}\n")
}

/// The first of `rows`, and the number of the others.
fn first_rows(rows: impl Iterator<Item = String>) -> String {
    let mut rows: Vec<String> = rows.collect();
    if ROWS_MAX < rows.len() {
        let more = rows.drain(ROWS_MAX - 1..).len();
        rows.push(row("", format!("and {more} more; see results.json")));
    }
    rows.concat()
}
