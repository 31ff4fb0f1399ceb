//! Keeps `history.jsonl`, which has a line for each campaign of a directory, and the page that shows it.

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::Path;

use record::aggregate::history::Entry;
use record::store::files;
use report::campaign_history;

use crate::directory::CampaignDirectory;
use crate::flaw_stats::FlawStats;
use crate::summary::Summary;

/// Adds the campaign in `directory` to `history.jsonl` in `parent`, and writes `index.html` anew, with the latest campaign first.
pub fn add(parent: &Path, directory: &CampaignDirectory, summary: &Summary) -> io::Result<()> {
    let Summary { total, flaws: stats, failures, .. } = summary;
    let flaws = FlawStats::count(stats);
    let entry = Entry {
        directory: directory.path().file_name().unwrap_or_default().into(),
        commit: summary.plan.commit_under_test(),
        verdict: summary.verdict,
        runs: total.runs(),
        cpu_s: total.cpu_s(),
        seconds: total.seconds,
        failures: failures.iter().map(|failure| (failure.name(), failure.runs)).collect(),
        canaries: (flaws.all, flaws.caught),
        runs_until_found: stats.iter().filter_map(|flaw| flaw.found.median()).sum(),
    };
    append(parent, &entry)
}

fn append(parent: &Path, entry: &Entry) -> io::Result<()> {
    let path = parent.join("history.jsonl");
    let before = files::optional(fs_err::read(&path))?.unwrap_or_default();
    // A line that was cut off by a crash is not a campaign, and must not run into the next one.
    let separator = if before.last().is_some_and(|last| *last != b'\n') { "\n" } else { "" };
    let line = format!("{separator}{}\n", serde_json::to_string(entry)?);
    OpenOptions::new().create(true).append(true).open(&path)?.write_all(line.as_bytes())?;
    let bytes = fs_err::read(&path)?;
    let text = String::from_utf8_lossy(&bytes);
    let entries = text.lines().rev().filter_map(|line| serde_json::from_str(line).ok());
    files::write(&parent.join("index.html"), campaign_history::page(entries))
}

#[cfg(test)]
mod tests {
    use record::results::VerdictKind;

    use super::*;

    #[test]
    fn the_page_has_all_campaigns_and_the_latest_first_also_after_a_torn_line() {
        let parent = tempfile::tempdir().unwrap();
        let entry = |directory: &str| Entry {
            directory: directory.into(),
            commit: "abc".to_owned(),
            verdict: VerdictKind::Invalid,
            runs: 12,
            cpu_s: 3.0,
            seconds: 2.0,
            failures: vec![("<kv>/stale-read".to_owned(), 4)],
            canaries: (3, 2),
            runs_until_found: 17,
        };
        append(parent.path(), &entry("first")).unwrap();
        // A crash has cut the next line off, within a character.
        let mut history = OpenOptions::new().append(true).open(parent.path().join("history.jsonl")).unwrap();
        history.write_all(b"{\"folder\":\"\xc3").unwrap();
        append(parent.path(), &entry("second")).unwrap();
        let page = std::fs::read_to_string(parent.path().join("index.html")).unwrap();
        let position = |name: &str| page.find(&format!("{name}/summary.md")).expect(&page);
        assert!(position("second") < position("first"), "{page}");
        assert!(page.contains("&lt;kv&gt;/stale-read (4)"), "{page}");
        assert!(page.contains("2 of 3<td class=\"number\">17"), "{page}");
    }
}
