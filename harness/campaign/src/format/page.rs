//! The page of a series, a campaign or a search: its failures, what was explored, and what was reached.

use std::path::{Component, Path, PathBuf};

use record::results::VerdictKind;
use record::store::layout::UNREACHED;
use record::text::quoting::html;
use report::page::{many_runs, with_code};

use crate::summary::{Failure, Summary, frequency};
use crate::table::{Table, distinct};

/// The text of the page as a file in `directory`. Its links are relative, so that it can be moved with the runs.
pub fn page(summary: &Summary, directory: &Path) -> String {
    let reasons = summary.reasons.join(", ");
    let title = if reasons.is_empty() { title(summary) } else { format!("{}: {reasons}", title(summary)) };
    let mut page = many_runs::head(summary.verdict, &title);
    let failures = summary.notable_failures();
    if failures.is_empty() {
        page += &without_failures(summary.verdict, &reasons);
    }
    for (number, failure) in (1..).zip(&failures) {
        let (class, others) =
            if number == 1 { ("", further_failures(&failures)) } else { (" further", String::new()) };
        let content = section(failure, directory, &others);
        page += &format!("<section id=\"finding-{number}\" class=\"finding{class}\">\n{content}</section>\n");
    }
    let checks = summary.notable_checks().map(|check| format!("{}: {}", check.name, check.result));
    page += &list("Checks", &Vec::from_iter(checks));
    page += &list("Warnings", &summary.warnings);
    page += &list("Faults that were left out", &summary.left_out);
    page += &coverage(summary);
    let commit = html(&summary.plan.commit_under_test());
    format!("{page}<p class=\"hint\">Commit <code>{commit}</code></p>\n{}", many_runs::END)
}

fn title(summary: &Summary) -> String {
    let goals = &summary.plan.goals;
    let flaws = summary.flaws_of_cells().map_or_else(String::new, |flaws| format!(", flaw {flaws}"));
    if goals.is_series {
        return format!("series of {}{flaws}", goals.cells[0].name());
    }
    let kind = if goals.has_search() { "search" } else { "campaign" };
    let systems = distinct(goals.cells.iter().map(|cell| cell.system.as_str())).join(", ");
    if systems.is_empty() { kind.to_owned() } else { format!("{kind} of {systems}{flaws}") }
}

fn without_failures(verdict: VerdictKind, reasons: &str) -> String {
    let headline = match verdict {
        VerdictKind::Valid => return "<h1>Every promise was kept</h1>\n".to_owned(),
        VerdictKind::Unknown => "Nothing could be decided",
        VerdictKind::Invalid => "A check failed",
    };
    format!("<h1>{headline}</h1>\n<p class=\"cause\">{}</p>\n", with_code(reasons))
}

/// Links to all `failures` but the first.
fn further_failures(failures: &[&Failure]) -> String {
    let mut links = String::new();
    for (number, failure) in (1..).zip(failures).skip(1) {
        let headline = html(&failure.headline);
        links += &format!(
            "<dt>Also</dt><dd><a href=\"#finding-{number}\">{headline}</a>: {}</dd>\n",
            caption(failure)
        );
    }
    if links.is_empty() { links } else { format!("<dl>\n{links}</dl>\n") }
}

/// `others` is HTML that follows the first sentences.
fn section(failure: &Failure, directory: &Path, others: &str) -> String {
    let link = failure.run().map_or_else(String::new, |run| {
        let page = relative(&run.join("report.html"), directory);
        format!(". <a href=\"./{}\">Open the report of this run</a>", html(&page.to_string_lossy()))
    });
    let mut facts = String::new();
    for (name, fact) in failure.facts().iter().filter(|(name, _)| *name != "report") {
        let value = if fact.starts_with("tribunal ") {
            format!("<code>{}</code>", html(fact))
        } else {
            with_code(fact)
        };
        facts += &format!("<dt>{name}</dt><dd>{value}</dd>\n");
    }
    format!(
        "<h1>{}</h1>\n<p class=\"cause\">{}</p>\n<p class=\"about\">{}{link}</p>\n{others}{}\
         <dl class=\"facts\">\n{facts}</dl>\n",
        html(&failure.headline),
        with_code(failure.sentence()),
        caption(failure),
        many_runs::proof(failure.run(), failure.reason_of_run(), failure.proof())
    )
}

/// Its name, and how often it has shown.
fn caption(failure: &Failure) -> String {
    html(&format!("{}, {}", failure.name_and_status(), failure.frequency()))
}

fn coverage(summary: &Summary) -> String {
    let counts = summary.total.sum();
    let mut text = format!("<h2>What was explored</h2>\n<p>{}.</p>\n", html(&summary.runs()));
    let tables = summary.tables().into_iter().chain(Table::of_time(&summary.total.time));
    text.extend(tables.chain(Table::of_properties(&counts)).map(|table| table.html()));
    let gaps = counts.not_exercised.iter();
    let gaps = gaps.map(|(gap, runs)| format!("{gap}, {}", frequency(*runs, counts.runs)));
    text += &list("Not exercised", &Vec::from_iter(gaps));
    if !summary.total.unreached.is_empty() {
        let lines = html(&summary.total.unreached.join("\n"));
        text += &format!("<h2>Code that no run has entered</h2>\n<pre>{lines}</pre>\n");
        text += &format!("<p>All of it is in <a href=\"./{UNREACHED}\">{UNREACHED}</a>.</p>\n");
    }
    text
}

/// The way from `directory` to `path`, which begin at the same place.
fn relative(path: &Path, directory: &Path) -> PathBuf {
    let common =
        path.components().zip(directory.components()).take_while(|(one, other)| one == other).count();
    let up = directory.components().skip(common).map(|_| Component::ParentDir);
    up.chain(path.components().skip(common)).collect()
}

/// Nothing if there are no `items`.
fn list(heading: &str, items: &[String]) -> String {
    let items: String = items.iter().map(|item| format!("<li>{}</li>\n", with_code(item))).collect();
    if items.is_empty() { items } else { format!("<h2>{heading}</h2>\n<ul>\n{items}</ul>\n") }
}
