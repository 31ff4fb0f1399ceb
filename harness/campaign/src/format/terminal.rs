//! The summary with which a series, a search and a campaign end on a terminal.

use histories::plain;
use record::aggregate::shard::Counts;
use record::counted;
use record::results::VerdictKind;
use record::text::pace::pace;
use report::terminal::banner;

pub(crate) struct TerminalSummary<'a> {
    pub verdict: VerdictKind,
    pub reasons: &'a [String],
    /// The failures and tables, as paragraphs that each begin with an empty line.
    pub paragraphs: String,
    /// The number of runs and their verdicts.
    pub runs: String,
    pub counts: &'a Counts,
    /// Further [`rows`].
    pub notes: String,
    pub seconds: f64,
    /// Also of the work that is not in the `counts`.
    pub cpu_s: f64,
}

impl TerminalSummary<'_> {
    pub(crate) fn text(&self) -> String {
        let head = format!("\n{}  {}", banner(self.verdict), plain(&self.reasons.join(", ")));
        let mut text = format!("{}\n{}\n", head.trim_end(), self.paragraphs);
        text += &rows("runs", [&self.runs]);
        text += &rows("branches", self.branches());
        text += &self.notes;
        text.extend(self.counts.gaps().map(|gaps| format!("  not exercised: {gaps}\n")));
        if let Some(pace) = pace(self.counts.runs, self.seconds) {
            let done = [counted(self.counts.operations, "operation"), counted(self.counts.faults, "fault")];
            text += &rows("done", [done.join(", ")]);
            text += &rows("time", [self.time(&pace)]);
        }
        text
    }

    fn branches(&self) -> Option<String> {
        let Counts { branches, branch_verdicts, .. } = self.counts;
        let text =
            format!("{} that interrupted a node in the middle of a change", counted(*branches, "more run"));
        match branch_verdicts.in_words() {
            Some(verdicts) => Some(format!("{text}: {verdicts}")),
            None => (0 < *branches).then_some(text),
        }
    }

    fn time(&self, pace: &str) -> String {
        let length_s = self.counts.length_s;
        let cpu_s = self.cpu_s;
        let mut text = format!("{:.1} s: {pace}", self.seconds);
        // A real run takes longer than its load.
        if 0.0 < self.seconds && 2.0 * self.seconds <= length_s {
            text += &format!(", {:.0} simulated seconds per second", length_s / self.seconds);
        }
        if 1.0 <= cpu_s {
            text += &format!(", {cpu_s:.0} s of CPU time");
        }
        text
    }
}

/// A row for each of the `lines`. Only the first has the `label`.
pub(crate) fn rows(label: &str, lines: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let labels = [label].into_iter().chain(std::iter::repeat(""));
    labels.zip(lines).map(|(label, line)| format!("  {label:<12}{}\n", line.as_ref())).collect()
}
