//! A crash test in words, which the terminal, the page and JUnit files share.

use std::path::Path;

use histories::plain;
use record::counted;
use record::crash_test::{Coverage, Crash, CrashTest, Ext4Search, Failure, Mark, Promise, TraceEntry};
use record::results::{Durations, Results, VerdictKind};
use record::text::quoting::path;

use crate::terminal::{banner, with_bold_headings};

/// How many entries of a trace the terminal shows. The page has more.
const TRACE_SHOWN_MAX: usize = 8;

/// How many earlier entries it shows because they were lost.
const EARLIER_LOST_SHOWN_MAX: usize = 4;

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

/// A row of a trace.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TraceRow<'a> {
    Entry(&'a TraceEntry),
    /// Entries that are left out.
    Gap,
}

/// The verdict, the failures and the summary of the crash test in `directory`, for a terminal.
pub fn summary(results: &Results, directory: &Path) -> String {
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
        text += &row("state", &path(&directory.join(&failure.directory)));
    }
    text += "\n";
    text.extend(facts(results).iter().map(|fact| row(fact.name, &fact.text)));
    if let (Some(test), false) = (&results.crash_test, failures.is_empty()) {
        text += &row("again", &plain(&test.again));
    }
    text + &row("record", &path(directory)) + &row("report", &path(&directory.join("report.html")))
}

/// A failure as plain text. Lines that are not indented are headings.
pub fn failure_text(failure: &Failure) -> String {
    let mut text = format!("{}\n  {}\n", failure.headline(), finding(failure));
    for (index, crash) in failure.crashes.iter().enumerate() {
        text += &format!("\n{}\n", crash_heading(failure, index));
        text.extend(loss_sentences(failure, crash).iter().map(|sentence| format!("  {sentence}\n")));
        text += "\n";
        text.extend(trace_rows(&crash.trace, TRACE_SHOWN_MAX).into_iter().map(trace_line));
        text += &format!("    {:>7}  {}\n", "-->", last_trace_line(failure, crash));
    }
    text += "\n";
    text.extend(failure_facts(failure).iter().map(|fact| row(fact.name, &fact.text)));
    text
}

/// What was tested.
pub fn facts(results: &Results) -> Vec<Fact> {
    let Some(test) = &results.crash_test else { return Vec::new() };
    let mut facts = Vec::new();
    let mut add = |name, text| facts.push(Fact { name, text });
    if 0 < test.coverage.crash_points {
        let operations = counted(test.operations, "file operation");
        add("workload", format!("{operations}, {} printed", counted(test.acknowledged, "line")));
        add("promise", promise(test));
        if let Some(control) = &test.control {
            add("control", control.clone());
        }
        let restriction = test.file_system.members().map_or_else(String::new, |members| {
            format!(", as far as {} can produce them", nemesis_policy::listed(members))
        });
        add("covered", format!("{}{restriction}", covered(test.coverage)));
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
        let is_searched = test.failures.iter().all(|failure| failure.ext4 == Ext4Search::NotFound);
        let result = if is_searched {
            "no tested power loss that ext4 can produce has failed"
        } else {
            "it is not known whether these failures can happen on ext4"
        };
        add("note", format!("{result}; --file-system ext4 tests only the losses that it can produce"));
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
pub(crate) fn headline(results: &Results) -> String {
    let (VerdictKind::Valid, Some(test)) = (results.verdict, &results.crash_test) else {
        return "The crash test has no verdict".to_owned();
    };
    let Coverage { crash_points, crash_points_tested, power_losses, power_losses_tested } = test.coverage;
    let is_sample = power_losses_tested + test.power_losses_skipped < power_losses
        || test.recovery_coverage.is_some_and(|recovery| !recovery.is_complete());
    if is_sample {
        "The promise holds in a sample of the power losses; a larger --budget tests more".to_owned()
    } else if crash_points_tested < crash_points {
        format!(
            "The promise holds at {crash_points_tested} of {crash_points} crash points; the others were skipped"
        )
    } else {
        "The promise holds at every crash point".to_owned()
    }
}

pub(crate) fn finding(failure: &Failure) -> String {
    match failure.count {
        0 | 1 => failure.sentence.clone(),
        _ if failure.needs_no_crash() => failure.sentence.clone(),
        count => format!("{} (one of {count} such power losses)", failure.sentence),
    }
}

/// The heading of the first or second power loss of a failure.
pub(crate) fn crash_heading(failure: &Failure, index: usize) -> String {
    let operation = failure.crashes[index].after_operation;
    match index {
        0 if failure.needs_no_crash() => format!("The workload ended after operation {operation}"),
        0 => format!("The power failed after operation {operation} of the workload"),
        _ => format!("It failed again after operation {operation} of the recovery"),
    }
}

/// What was lost, what arrived nevertheless, and whether ext4 can do that. The trace shows the call in flight.
pub(crate) fn loss_sentences(failure: &Failure, crash: &Crash) -> Vec<String> {
    if failure.needs_no_crash() {
        return vec!["All of its operations reached the disk.".to_owned()];
    }
    let loss = &crash.loss;
    let (kept_names, lost_names): (Vec<_>, Vec<_>) = loss.names.iter().partition(|name| name.is_kept);
    let (intact_files, damaged_files): (Vec<_>, Vec<_>) =
        loss.files.iter().partition(|file| file.is_intact());
    let hidden = kept_names.len().saturating_sub(KEPT_NAMES_SHOWN_MAX);
    let mut sentences: Vec<String> = lost_names.iter().map(ToString::to_string).collect();
    sentences.extend(damaged_files.iter().chain(&intact_files).map(ToString::to_string));
    sentences.extend(kept_names[hidden..].iter().map(ToString::to_string));
    if sentences.is_empty() {
        return vec!["Nothing was lost.".to_owned()];
    }
    let omitted = loss.omitted + hidden as u64;
    if 0 < omitted {
        sentences.push(format!("{omitted} more files and names were affected"));
    }
    if crash.essential.is_some() {
        sentences.push(
            "The failure needs only a part of this loss; the file system loses the rest along with it"
                .to_owned(),
        );
    }
    sentences.push(ext4_sentence(failure, crash));
    sentences.iter().map(|sentence| format!("{}.", plain(sentence))).collect()
}

/// Only a search shows that ext4 cannot cause a failure. The rules of ext4 just exclude one power loss.
fn ext4_sentence(failure: &Failure, crash: &Crash) -> String {
    let Some(reason) = crash.ext4_rule() else { return crash.loss.where_possible() };
    let result = match failure.ext4 {
        Ext4Search::Found => "Ext4 can cause the same kind of failure in another way, which is also reported",
        Ext4Search::NotFound => {
            "The losses that ext4 can produce were tested too, and none fails in this way"
        }
        _ => "Whether ext4 can cause this failure is not known, because the search ended first",
    };
    let others = match crash.loss.file_systems.as_deref() {
        None | Some([]) => String::new(),
        Some(file_systems) => format!(", and {} can do it", nemesis_policy::listed(file_systems)),
    };
    format!("POSIX allows this{others}. {result}. Its default options exclude this exact loss: {reason}")
}

/// The last `recent_max` entries of `trace`, and the first ones before them whose loss causes the failure.
pub(crate) fn trace_rows(trace: &[TraceEntry], recent_max: usize) -> Vec<TraceRow<'_>> {
    let first_recent = trace.len().saturating_sub(recent_max);
    let earlier =
        (0..first_recent).filter(|index| trace[*index].causes_failure()).take(EARLIER_LOST_SHOWN_MAX);
    let mut rows = Vec::new();
    let mut previous: Option<usize> = None;
    for index in earlier.chain(first_recent..trace.len()) {
        let is_after_gap = |previous: usize| {
            let numbers = trace[previous].operation.zip(trace[index].operation);
            previous + 1 < index || numbers.is_some_and(|(one, next)| one + 1 < next)
        };
        if previous.is_some_and(is_after_gap) {
            rows.push(TraceRow::Gap);
        }
        rows.push(TraceRow::Entry(&trace[index]));
        previous = Some(index);
    }
    rows
}

fn trace_line(row: TraceRow<'_>) -> String {
    let TraceRow::Entry(TraceEntry { operation, text, mark }) = row else {
        return format!("    {:>7}\n", "...");
    };
    let number = operation.map_or_else(|| "printed".to_owned(), |number| number.to_string());
    let mark = match mark {
        Some(mark @ Mark::AlsoLost) => format!("  ({mark})"),
        Some(mark) => format!("  <-- {mark}"),
        None => String::new(),
    };
    format!("    {number:>7}  {text}{mark}\n")
}

pub(crate) fn last_trace_line(failure: &Failure, crash: &Crash) -> String {
    match &crash.in_flight {
        Some(call) => format!("power loss, with this in flight: {call}"),
        None if failure.needs_no_crash() => "normal exit".to_owned(),
        None => "power loss, after the last operation".to_owned(),
    }
}

pub(crate) fn failure_facts(failure: &Failure) -> [Fact; 3] {
    let lost = match failure.crashes.last().map_or(0, |crash| crash.lost_operations) {
        0 if failure.needs_no_crash() => "the workload alone".to_owned(),
        0 => "the interruption alone".to_owned(),
        count => counted(count, "lost operation"),
    };
    let limit = if failure.is_minimal { "" } else { ", and perhaps not the fewest" };
    let has_others = failure.crashes.last().is_some_and(|crash| crash.essential.is_some());
    let others = if has_others { ", including those that are lost along with the cause" } else { "" };
    [
        Fact { name: "reduced", text: format!("to {lost}{others}{limit}") },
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
