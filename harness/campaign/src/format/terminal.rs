//! The summary with which a series, a search and a campaign end on a terminal.

use std::iter;

use histories::plain;
use record::aggregate::shard::Counts;
use record::counted;
use record::store::RunDirectory;
use record::store::layout::{SERIES_PAGE, UNREACHED};
use record::text::pace::pace;
use record::text::quoting::path;
use report::terminal::banner;

use crate::Summary;
use crate::series::SeriesRuns;

pub(super) fn text(summary: &Summary) -> String {
    let head = format!("\n{}  {}", banner(summary.verdict), plain(&summary.reasons.join(", ")));
    let counts = summary.total.sum();
    let mut text = format!("{}\n{}\n", head.trim_end(), paragraphs(summary));
    text += &rows("runs", [summary.verdicts_of_runs()]);
    text += &rows("branches", branches(&counts));
    text += &rows("flaw", summary.flaws_of_cells().as_deref().map(plain));
    text.extend(summary.series.as_ref().map(notes_of_series));
    let latest = summary.series.as_ref().and_then(SeriesRuns::latest);
    if !summary.total.unreached.is_empty() {
        let list =
            latest.map_or_else(|| format!("{UNREACHED} of the results"), |run| path(&run.join(UNREACHED)));
        let lines = summary.total.unreached.iter().map(|line| plain(line));
        text += &rows("unreached", lines.chain([format!("all are in {list}")]));
    }
    text.extend(counts.gaps().map(|gaps| format!("  not exercised: {gaps}\n")));
    if let Some(pace) = pace(counts.runs, summary.total.seconds) {
        let done = [counted(counts.operations, "operation"), counted(counts.faults, "fault")];
        text += &rows("done", [done.join(", ")]);
        text += &rows("time", [time(summary, counts.length_s, &pace)]);
    }
    text.extend(summary.left_out.iter().map(|note| format!("  note: {}\n", plain(note))));
    text.extend(summary.warnings.iter().map(|warning| format!("  warning: {}\n", plain(warning))));
    let page = latest.map(|run| run.join(SERIES_PAGE)).filter(|page| page.is_file());
    text + &rows("report", page.as_deref().map(path))
}

/// The failures, checks and tables.
fn paragraphs(summary: &Summary) -> String {
    let mut text = String::new();
    for failure in summary.notable_failures() {
        text += &format!("\n{}\n  {}\n", plain(&failure.heading()), plain(failure.sentence()));
        text.extend(failure.proof().iter().map(|line| format!("    {}\n", plain(line))));
        text.extend(failure.facts().iter().map(|(name, fact)| format!("  {name:<10}{}\n", plain(fact))));
    }
    for check in summary.notable_checks() {
        text += &format!("  {}: {}\n", plain(&check.name), plain(&check.result));
    }
    text.extend(summary.tables().iter().map(|table| format!("\n{}", table.text())));
    text
}

fn branches(Counts { branches, branch_verdicts, .. }: &Counts) -> Option<String> {
    let text =
        format!("{} that interrupted a node in the middle of a change", counted(*branches, "more run"));
    match branch_verdicts.in_words() {
        Some(verdicts) => Some(format!("{text}: {verdicts}")),
        None => (0 < *branches).then_some(text),
    }
}

fn notes_of_series(series: &SeriesRuns) -> String {
    let redrawn = format!("{}, because a run had tested too little", counted(series.redrawn, "time"));
    let refusal = series.snapshot_refusal.as_deref().map(plain);
    let services = series.latest().map(|run| report::services::sentences(&RunDirectory::open(run)));
    rows("redrawn", (0 < series.redrawn).then_some(redrawn))
        + &rows("snapshots", refusal.map(|reason| format!("some runs began at the start instead: {reason}")))
        + &rows("last run", services.unwrap_or_default())
}

/// `length_s` is that of all runs together.
fn time(summary: &Summary, length_s: f64, pace: &str) -> String {
    let seconds = summary.total.seconds;
    let cpu_s = summary.total.cpu_s();
    let mut text = format!("{seconds:.1} s: {pace}");
    // A real run takes longer than its load.
    if 0.0 < seconds && 2.0 * seconds <= length_s {
        text += &format!(", {:.0} simulated seconds per second", length_s / seconds);
    }
    if 1.0 <= cpu_s {
        text += &format!(", {cpu_s:.0} s of CPU time");
    }
    text
}

/// A row for each of the `lines`. Only the first has the `label`.
fn rows(label: &str, lines: impl IntoIterator<Item = String>) -> String {
    let labels = iter::once(label).chain(iter::repeat(""));
    labels.zip(lines).map(|(label, line)| format!("  {label:<12}{line}\n")).collect()
}
