//! The page of the campaigns of a directory: what was run, what failed, and since which commit.

use record::aggregate::history::Entry;
use record::text::quoting::html;

const HEAD: &str = "<!doctype html>
<html lang=\"en\">
<meta charset=\"utf-8\">
<meta name=\"viewport\" content=\"width=device-width\">
<style>
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif }
body { margin: 2rem auto; max-width: 70rem; padding: 0 1rem }
table { border-collapse: collapse; width: 100% }
th, td { padding: .3rem .8rem .3rem 0; text-align: left; vertical-align: top; border-bottom: 1px solid #8884 }
td.number { text-align: right; font-variant-numeric: tabular-nums }
table.counts { width: auto; margin: 1rem 0 }
.counts :is(th, td):not(:first-child) { text-align: right; font-variant-numeric: tabular-nums }
pre { white-space: pre-wrap; overflow-wrap: anywhere } pre.proof { white-space: pre; overflow-x: auto }
th { white-space: nowrap } td { overflow-wrap: anywhere } h2 { font-size: 1.15rem; margin-top: 2rem }
h1 small { color: CanvasText; font-weight: normal; margin-left: .5rem }
.valid { color: #2a8a3e } .invalid { color: #d33 } .unknown { color: #b80 }
</style>
";

const TABLE: &str = "<h1>Campaigns</h1>
<table>
<tr><th>start<th>commit<th>verdict<th>runs<th>CPU time<th>failures<th>flaws caught<th>runs until caught
";

/// The page with a row for each of `entries`.
pub fn page(entries: impl Iterator<Item = Entry>) -> String {
    let rows: String = entries.map(row).collect();
    format!("{}{TABLE}{rows}</table>\n</html>\n", head("campaigns"))
}

/// The beginning of this page, and of that of a campaign.
pub fn head(title: &str) -> String {
    format!("{HEAD}<title>tribunal: {}</title>\n", html(title))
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
        "<tr><td><a href=\"{directory}/summary.md\">{directory}</a><td><code>{commit}</code><td class=\"{verdict}\">{verdict}\
         <td class=\"number\">{runs}<td class=\"number\">{cpu_s:.0} s<td>{failures}<td>{canaries}\n"
    )
}
