//! The page of a series, a campaign or a search: its failures, what was explored, and what was reached.

use std::path::{Component, Path, PathBuf};

use record::aggregate::shard::Counts;
use record::results::VerdictKind;
use record::store::layout::UNREACHED;
use record::text::quoting::html;
use report::campaign_history;

use crate::summary::{Failure, Summary};
use crate::table::{Table, distinct};

/// What the page says about many runs.
pub(crate) struct Page {
    pub(crate) title: String,
    pub(crate) verdict: VerdictKind,
    pub(crate) remarks: Vec<String>,
    pub(crate) findings: Vec<Finding>,
    /// Their number, in a sentence.
    pub(crate) runs: String,
    pub(crate) tables: Vec<Table>,
    pub(crate) counts: Counts,
    /// See [`crate::unreached::UnreachedCode::lines`].
    pub(crate) unreached: Vec<String>,
    pub(crate) commit: String,
}

/// The runs that failed in one way.
pub(crate) struct Finding {
    pub(crate) headline: String,
    pub(crate) reason: String,
    /// The lines of the drawing of its operations.
    pub(crate) proof: Vec<String>,
    pub(crate) facts: Vec<(&'static str, String)>,
    /// The run whose page the fact `report` stands for.
    pub(crate) run: Option<PathBuf>,
}

/// The text of `report.html` in the `directory` of a campaign.
pub fn page(summary: &Summary, directory: &Path) -> String {
    let checks = summary.notable_checks().map(|check| format!("{}: {}", check.name, check.result));
    let finding = |failure: &Failure| Finding {
        headline: failure.headline(),
        reason: failure.reason.clone(),
        facts: failure.facts(),
        proof: failure.proof().to_vec(),
        run: failure.run().map(Path::to_owned),
    };
    let kind = if summary.plan.goals.has_search() { "search" } else { "campaign" };
    let systems = distinct(summary.plan.goals.cells.iter().map(|cell| cell.system.as_str())).join(", ");
    let page = Page {
        title: if systems.is_empty() { kind.to_owned() } else { format!("{kind} of {systems}") },
        verdict: summary.verdict,
        remarks: summary
            .reasons
            .iter()
            .cloned()
            .chain(checks)
            .chain(summary.warnings.iter().cloned())
            .collect(),
        findings: summary.notable_failures().into_iter().map(finding).collect(),
        runs: summary.runs(),
        tables: summary.tables().into_iter().chain(Table::of_time(&summary.total.time)).collect(),
        counts: summary.total.sum(),
        unreached: summary.total.unreached.clone(),
        commit: summary.plan.commit_under_test(),
    };
    page.html(directory)
}

impl Page {
    /// Its text as a file in `directory`. Its links are relative, so that it can be moved with the runs.
    pub(crate) fn html(&self, directory: &Path) -> String {
        let Self { verdict, counts, .. } = self;
        let mut page = campaign_history::head(&self.title);
        page += &format!(
            "<h1 class=\"{verdict}\">{} <small>{}</small></h1>\n",
            verdict.name().to_uppercase(),
            html(&self.title)
        );
        page += &list(self.remarks.iter().cloned());
        page.extend(self.findings.iter().map(|finding| finding.html(directory)));
        page += &format!("<h2>What was explored</h2>\n<p>{}.\n", html(&self.runs));
        page.extend(self.tables.iter().chain(&Table::of_properties(counts)).map(Table::html));
        if !counts.not_exercised.is_empty() {
            let gaps = counts.not_exercised.iter();
            let gaps = gaps.map(|(gap, runs)| format!("{gap}, in {runs} of {} runs", counts.runs));
            page += &format!("<h2>Not exercised</h2>\n{}", list(gaps));
        }
        if !self.unreached.is_empty() {
            let lines = html(&self.unreached.join("\n"));
            page += &format!("<h2>Code that no run has entered</h2>\n<pre>{lines}</pre>\n");
            page += &format!("<p>All of it is in <a href=\"./{UNREACHED}\">{UNREACHED}</a>.\n");
        }
        format!("{page}<p>Commit <code>{}</code>\n</html>\n", html(&self.commit))
    }
}

impl Finding {
    fn html(&self, directory: &Path) -> String {
        let link = |run: &Path| {
            let page = relative(&run.join("report.html"), directory);
            format!("<a href=\"./{0}\">{0}</a>", html(&page.to_string_lossy()))
        };
        let row = |(name, fact): &(&str, String)| {
            let value = match (*name, &self.run) {
                ("report", Some(run)) => link(run),
                ("replay" | "retest" | "run again", _) => format!("<code>{}</code>", html(fact)),
                _ => html(fact),
            };
            format!("<tr><th>{name}<td>{value}\n")
        };
        let rows: String = self.facts.iter().map(row).collect();
        let lines: String = self.proof.iter().map(|line| html(line) + "\n").collect();
        let proof = if lines.is_empty() { lines } else { format!("<pre class=\"proof\">{lines}</pre>\n") };
        format!(
            "<h2>{}</h2>\n<p>{}\n{proof}<table>\n{rows}</table>\n",
            html(&self.headline),
            html(&self.reason)
        )
    }
}

/// The way from `directory` to `path`, which begin at the same place.
fn relative(path: &Path, directory: &Path) -> PathBuf {
    let common =
        path.components().zip(directory.components()).take_while(|(one, other)| one == other).count();
    let up = directory.components().skip(common).map(|_| Component::ParentDir);
    up.chain(path.components().skip(common)).collect()
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("<ul>\n{}</ul>\n", items.map(|item| format!("<li>{}\n", html(&item))).collect::<String>())
}
