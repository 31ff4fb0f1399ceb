//! The page of the campaigns of a directory: what was run, what failed, and since which commit.

use record::aggregate::history::Entry;
use record::results::VerdictKind;
use record::text::quoting::html;

use crate::page::many_runs::{END, head};

const TABLE: &str = "<h1>Campaigns</h1>
<div class=\"wide\"><table id=\"campaigns\">
<tr><th>Start<th>Commit<th>Verdict<th>Runs<th>CPU time<th>Failures<th>Flaws caught<th>Runs until caught
";

/// The page with a row for each of `entries`, the latest first.
pub fn page(entries: impl Iterator<Item = Entry>) -> String {
    let mut entries = entries.peekable();
    let verdict = entries.peek().map_or(VerdictKind::Unknown, |latest| latest.verdict);
    let rows: String = entries.map(row).collect();
    format!("{}{TABLE}{rows}</table></div>\n{END}", head(verdict, "the latest campaign"))
}

fn row(entry: Entry) -> String {
    let Entry { directory, commit, verdict, runs, cpu_s, failures, canaries, runs_until_found, .. } = entry;
    let failures: Vec<String> =
        failures.iter().map(|(signature, runs)| format!("{} ({runs})", html(signature))).collect();
    let directory = html(&directory.to_string_lossy());
    let commit = html(&commit);
    let failures = failures.join("<br>");
    let canaries = match canaries {
        (0, _) => "<td>".to_owned(),
        (all, found) => format!("{found} of {all}<td class=\"number\">{runs_until_found}"),
    };
    format!(
        "<tr><td><a href=\"{directory}/summary.md\">{directory}</a><td><code>{commit}</code><td class=\"verdict {verdict}\">{verdict}\
         <td class=\"number\">{runs}<td class=\"number\">{cpu_s:.0} s<td>{failures}<td>{canaries}\n"
    )
}
