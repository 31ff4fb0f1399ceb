//! A crash test in words, which the terminal, the page and JUnit files share.

use std::path::Path;

use record::counted;
use record::crash_test::{Coverage, Crash, CrashTest, Failure, FileSystem, Promise, TraceEntry};
use record::results::{Durations, Results, VerdictKind};
use record::text::quoting::{path, plain};

use crate::terminal::{banner, with_bold_headings};

/// How many entries of a trace the terminal shows. The page has more.
const TRACE_SHOWN_MAX: usize = 8;

/// How many unsynced renames and removals that did arrive are named. A reduced failure has kept nearly all.
const KEPT_NAMES_SHOWN_MAX: usize = 3;

/// How many failures the terminal shows in full.
const FAILURES_SHOWN_MAX: usize = 3;

/// A row of the summary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fact {
    pub name: &'static str,
    pub text: String,
}

/// The verdict, the failures and the summary of the crash test in `folder`, for a terminal.
#[must_use]
pub fn summary(results: &Results, folder: &Path) -> String {
    let failures = results.crash_test.as_ref().map_or(&[][..], |test| &test.failures);
    let banner = banner(results.verdict);
    let mut text = String::new();
    if failures.is_empty() {
        let cause = results.cause.map_or_else(String::new, |cause| format!(" ({cause})"));
        text += &format!("\n{banner}{cause}  {}\n", headline(results));
        text.extend(results.reason.iter().map(|reason| format!("  {reason}\n")));
    }
    for (index, failure) in failures.iter().enumerate() {
        let full = failure_text(failure);
        let shown =
            if index < FAILURES_SHOWN_MAX { full } else { full.split_inclusive('\n').take(2).collect() };
        text += &format!("\n{banner}  {}", with_bold_headings(&shown));
        text += &row("state", &path(&folder.join(&failure.directory)));
    }
    text += "\n";
    text.extend(facts(results).iter().map(|fact| row(fact.name, &fact.text)));
    text + &row("record", &path(folder)) + &row("report", &path(&folder.join("report.html")))
}

/// A failure as plain text. Lines that are not indented are headings.
#[must_use]
pub fn failure_text(failure: &Failure) -> String {
    let mut text = format!("{}\n  {}\n", failure.kind.headline(), finding(failure));
    for (index, crash) in failure.crashes.iter().enumerate() {
        text += &format!("\n{}\n", crash_heading(index, crash));
        text.extend(loss_sentences(crash).iter().map(|sentence| format!("  {sentence}\n")));
        text += "\n";
        for TraceEntry { operation, text: entry } in crash.trace.iter().rev().take(TRACE_SHOWN_MAX).rev() {
            let number = operation.map_or_else(|| "printed".to_owned(), |number| number.to_string());
            text += &format!("    {number:>7}  {entry}\n");
        }
        text += &format!("    {:>7}  {}\n", "-->", last_trace_line(crash));
    }
    text += "\n";
    text.extend(failure_facts(failure).iter().map(|fact| row(fact.name, &fact.text)));
    text
}

/// What was tested.
#[must_use]
pub fn facts(results: &Results) -> Vec<Fact> {
    let Some(test) = &results.crash_test else { return Vec::new() };
    let mut facts = Vec::new();
    let mut add = |name, text| facts.push(Fact { name, text });
    if 0 < test.coverage.crash_points {
        let operations = counted(test.operations, "file operation");
        add("workload", format!("{operations}, {} printed", counted(test.acknowledged, "line")));
        add("promise", promise(test));
        let only_ext4 =
            if test.file_system == FileSystem::Ext4 { ", as far as ext4 can produce them" } else { "" };
        add("covered", format!("{}{only_ext4}", covered(test.coverage)));
        if let Some(coverage) = test.recovery_coverage {
            let text = if coverage.crash_points == 0 {
                "the check changed no file".to_owned()
            } else {
                covered(coverage)
            };
            add("recovery", text);
        }
        let CrashTest { check_ms, overhead_ms, .. } = test;
        let states = counted(test.states, "distinct state");
        add("checked", format!("{states}, each in {check_ms:.1} ms plus {overhead_ms:.1} ms of overhead"));
    }
    if !test.failures.is_empty() && test.failures.iter().all(Failure::is_posix_only) {
        add(
            "note",
            "ext4 can produce none of these failures; --file-system ext4 tests only what it can".to_owned(),
        );
    }
    if 0 < test.ungrouped {
        add("warning", format!("{} more power losses failed, and were not grouped by cause", test.ungrouped));
    }
    for note in &results.notes {
        add("warning", note.clone());
    }
    let Durations { setup, load, check, .. } = results.durations_ms;
    add("time", format!("{:.1} s; seed {}", (setup + load + check) / 1_000.0, results.seed));
    facts
}

/// What a test without failures has shown.
pub(crate) fn headline(results: &Results) -> &'static str {
    let is_complete = results.crash_test.as_ref().is_some_and(|test| {
        [test.coverage]
            .iter()
            .chain(&test.recovery_coverage)
            .all(|it| it.power_losses <= it.power_losses_tested)
    });
    match results.verdict {
        VerdictKind::Valid if is_complete => "The promise holds at every crash point",
        VerdictKind::Valid => {
            "The promise holds in a sample of the power losses; a larger --budget tests more"
        }
        VerdictKind::Unknown | VerdictKind::Invalid => "The crash test has no verdict",
    }
}

pub(crate) fn finding(failure: &Failure) -> String {
    match failure.count {
        0 | 1 => failure.sentence.clone(),
        count => format!("{} (one of {count} such power losses)", failure.sentence),
    }
}

/// The heading of the first or second power loss of a failure.
pub(crate) fn crash_heading(index: usize, crash: &Crash) -> String {
    let operation = crash.after_operation;
    match index {
        0 => format!("The power failed after operation {operation} of the workload"),
        _ => format!("It failed again after operation {operation} of the recovery"),
    }
}

/// What was lost. The trace shows the call in flight.
pub(crate) fn loss_sentences(crash: &Crash) -> Vec<String> {
    let mut loss = crash.loss.clone();
    loss.in_flight.clear();
    let hidden = loss.names.iter().filter(|name| name.is_kept).count().saturating_sub(KEPT_NAMES_SHOWN_MAX);
    loss.names.extract_if(.., |name| name.is_kept).take(hidden).for_each(drop);
    loss.omitted += hidden as u64;
    loss.sentences().iter().map(|sentence| plain(sentence)).collect()
}

pub(crate) fn last_trace_line(crash: &Crash) -> String {
    match &crash.in_flight {
        Some(call) => format!("power loss, with this in flight: {call}"),
        None => "power loss, after the last operation".to_owned(),
    }
}

pub(crate) fn failure_facts(failure: &Failure) -> [Fact; 3] {
    let lost = match failure.crashes.last().map_or(0, |crash| crash.lost_operations) {
        0 => "the interruption alone".to_owned(),
        count => counted(count, "lost operation"),
    };
    let limit = if failure.is_minimal { "" } else { ", and perhaps not the fewest" };
    [
        Fact { name: "reduced", text: format!("to {lost}{limit}") },
        Fact { name: "fix", text: failure.advice.clone() },
        Fact { name: "repeat", text: failure.command.clone() },
    ]
}

fn promise(test: &CrashTest) -> String {
    let meaning = match test.promise {
        Promise::Opens => return "opens: the check succeeds".to_owned(),
        Promise::Durable => "it opens, and has all that was acknowledged",
        Promise::Exact => "it opens, has all that was acknowledged, and nothing else but what was in flight",
    };
    format!("{}, as a {}: {meaning}", test.promise, test.lines)
}

fn covered(coverage: Coverage) -> String {
    let Coverage { crash_points, crash_points_tested, power_losses, power_losses_tested } = coverage;
    // Rounded down, so that 100% means all.
    let percent = (coverage.share() * 1_000.0).floor() / 10.0;
    let percent = if percent < 0.1 { "less than 0.1".to_owned() } else { percent.to_string() };
    format!(
        "{percent}%: {power_losses_tested} of {power_losses} power losses, at {crash_points_tested} of {}",
        counted(crash_points, "crash point")
    )
}

fn row(name: &str, text: &str) -> String {
    format!("  {name:<9} {text}\n")
}
