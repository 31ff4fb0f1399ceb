//! All campaigns of a directory, one line each, and a page that shows them: what was run, what failed, and since which commit.

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use record::results::VerdictKind;
use record::store::files;
use record::text::quoting::html;
use serde::{Deserialize, Serialize};

use crate::flaw_stats::FlawStats;
use crate::folder::CampaignFolder;
use crate::summary::Summary;

/// A finished campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Entry {
    /// Its directory, which has the time of its start as a name.
    folder: PathBuf,
    /// The commit of the system under test.
    commit: String,
    verdict: VerdictKind,
    runs: u64,
    cpu_s: f64,
    seconds: f64,
    /// Each signature, with its number of runs.
    failures: Vec<(String, u64)>,
    /// Number of expected flaws, and how many of them were found.
    canaries: (usize, usize),
    /// Number of runs until the expected flaws were found, together.
    #[serde(default)]
    runs_until_found: u64,
}

/// Adds the campaign in `folder` to `history.jsonl` in `parent`, and writes `index.html` anew, with the latest campaign first.
///
/// # Errors
/// When a file cannot be read or written.
pub fn add(parent: &Path, folder: &CampaignFolder, summary: &Summary) -> io::Result<()> {
    let Summary { total, bugs, failures, .. } = summary;
    let flaws = FlawStats::count(bugs);
    let entry = Entry {
        folder: folder.path().file_name().unwrap_or_default().into(),
        commit: summary.plan.commit_under_test(),
        verdict: summary.verdict,
        runs: total.runs(),
        cpu_s: total.cells.iter().map(|counts| counts.cpu_s).sum(),
        seconds: total.seconds,
        failures: failures.iter().map(|failure| (failure.signature.to_string(), failure.runs)).collect(),
        canaries: (flaws.all, flaws.caught),
        runs_until_found: bugs.iter().filter_map(|bug| bug.found.median()).sum(),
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
    let rows: String = entries.map(row).collect();
    files::write(&parent.join("index.html"), format!("{HEAD}{rows}</table>\n</html>\n"))
}

const HEAD: &str = "<!doctype html>
<html lang=\"en\">
<meta charset=\"utf-8\">
<meta name=\"viewport\" content=\"width=device-width\">
<title>tribunal: campaigns</title>
<style>
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif }
body { margin: 2rem auto; max-width: 70rem; padding: 0 1rem }
table { border-collapse: collapse; width: 100% }
th, td { padding: .3rem .8rem .3rem 0; text-align: left; vertical-align: top; border-bottom: 1px solid #8884 }
td.number { text-align: right; font-variant-numeric: tabular-nums }
.valid { color: #2a8a3e } .invalid { color: #d33 } .unknown { color: #b80 }
</style>
<h1>Campaigns</h1>
<table>
<tr><th>start<th>commit<th>verdict<th>runs<th>CPU time<th>failures<th>flaws caught<th>runs until caught
";

fn row(entry: Entry) -> String {
    let Entry { folder, commit, verdict, runs, cpu_s, failures, canaries, runs_until_found, .. } = entry;
    let failures: Vec<String> =
        failures.iter().map(|(signature, runs)| format!("{} ({runs})", html(signature))).collect();
    let folder = html(&folder.to_string_lossy());
    let commit = html(&commit);
    let failures = failures.join("<br>");
    let canaries = match canaries {
        (0, _) => "<td>".to_owned(),
        (all, found) => format!("{found} of {all}<td class=\"number\">{runs_until_found}"),
    };
    format!(
        "<tr><td><a href=\"{folder}/summary.md\">{folder}</a><td><code>{commit}</code><td class=\"{verdict}\">{verdict}\
         <td class=\"number\">{runs}<td class=\"number\">{cpu_s:.0} s<td>{failures}<td>{canaries}\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_has_all_campaigns_and_the_latest_first_also_after_a_torn_line() {
        let parent = tempfile::tempdir().unwrap();
        let entry = |folder: &str| Entry {
            folder: folder.into(),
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
        let place = |name: &str| page.find(&format!("{name}/summary.md")).expect(&page);
        assert!(place("second") < place("first"), "{page}");
        assert!(page.contains("&lt;kv&gt;/stale-read (4)"), "{page}");
        assert!(page.contains("2 of 3<td class=\"number\">17"), "{page}");
    }
}
