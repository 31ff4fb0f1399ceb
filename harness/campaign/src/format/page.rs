//! The page of a campaign: its failures, what was explored, and what was reached.

use std::path::Path;

use record::text::quoting::html;
use report::campaign_history;

use crate::summary::{Failure, Summary};
use crate::table::Table;

/// The text of `report.html` in `directory`. Its links are relative, so that it can be moved with the runs.
pub fn page(summary: &Summary, directory: &Path) -> String {
    let verdict = summary.verdict;
    let sum = summary.total.sum();
    let mut page = campaign_history::head("campaign");
    page += &format!("<h1 class=\"{verdict}\">{}</h1>\n", verdict.name().to_uppercase());
    let checks = summary.notable_checks().map(|check| format!("{}: {}", check.name, check.result));
    page += &list(summary.reasons.iter().cloned().chain(checks).chain(summary.warnings.iter().cloned()));
    page.extend(summary.notable_failures().into_iter().map(|failure| section(failure, directory)));
    page += &format!("<h2>What was explored</h2>\n<p>{}.\n", html(&summary.runs()));
    page.extend(summary.tables().iter().chain(&Table::of_properties(&sum)).map(Table::html));
    if !sum.not_exercised.is_empty() {
        let gaps =
            sum.not_exercised.iter().map(|(gap, runs)| format!("{gap}, in {runs} of {} runs", sum.runs));
        page += &format!("<h2>Not exercised</h2>\n{}", list(gaps));
    }
    format!("{page}<p>Commit <code>{}</code>\n</html>\n", html(&summary.plan.commit_under_test()))
}

fn section(failure: &Failure, directory: &Path) -> String {
    let link = |run: &Path| {
        let page = run.strip_prefix(directory).unwrap_or(run).join("report.html");
        format!("<a href=\"./{}\">{}</a>", html(&page.to_string_lossy()), html(&page.to_string_lossy()))
    };
    let row = |(name, fact): (&str, String)| {
        let value = match (name, failure.run()) {
            ("report", Some(run)) => link(run),
            ("replay" | "run again", _) => format!("<code>{}</code>", html(&fact)),
            _ => html(&fact),
        };
        format!("<tr><th>{name}<td>{value}\n")
    };
    let rows: String = failure.facts().into_iter().map(row).collect();
    format!("<h2>{}</h2>\n<p>{}\n<table>\n{rows}</table>\n", html(&failure.headline()), html(&failure.reason))
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("<ul>\n{}</ul>\n", items.map(|item| format!("<li>{}\n", html(&item))).collect::<String>())
}
