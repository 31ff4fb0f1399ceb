//! The page of a series, a campaign or a search: its failures, what was explored, and what was reached.

use std::path::{Component, Path, PathBuf};

use record::aggregate::shard::Counts;
use record::results::VerdictKind;
use record::store::layout::UNREACHED;
use record::text::quoting::html;
use report::page::{many_runs, with_code};

use crate::summary::{Failure, Summary, frequency};
use crate::table::{Table, distinct};

/// What the page says about many runs.
pub(crate) struct Page {
    pub(crate) title: String,
    pub(crate) verdict: VerdictKind,
    /// Why it is not valid, in short sentences.
    pub(crate) reasons: Vec<String>,
    /// How the recorded cases and other parts of a plan ended.
    pub(crate) checks: Vec<String>,
    pub(crate) warnings: Vec<String>,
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
    /// Its name, and how often it has shown.
    pub(crate) caption: String,
    /// What went wrong in its run. It may begin with a headline.
    pub(crate) reason: String,
    /// The lines of the drawing of its operations.
    pub(crate) proof: Vec<String>,
    pub(crate) facts: Vec<(&'static str, String)>,
    /// The run to look at, if one was kept.
    pub(crate) run: Option<PathBuf>,
}

/// The text of `report.html` in the `directory` of a campaign.
pub fn page(summary: &Summary, directory: &Path) -> String {
    let checks = summary.notable_checks().map(|check| format!("{}: {}", check.name, check.result));
    let finding = |failure: &Failure| Finding {
        headline: failure.headline.clone(),
        caption: format!("{}, {}", failure.name_and_status(), failure.frequency()),
        reason: failure.reason_of_run().to_owned(),
        facts: failure.facts(),
        proof: failure.proof().to_vec(),
        run: failure.run().map(Path::to_owned),
    };
    let kind = if summary.plan.goals.has_search() { "search" } else { "campaign" };
    let systems = distinct(summary.plan.goals.cells.iter().map(|cell| cell.system.as_str())).join(", ");
    let flaws = summary.flaws_of_cells().map_or_else(String::new, |flaws| format!(", flaw {flaws}"));
    let page = Page {
        title: if systems.is_empty() { kind.to_owned() } else { format!("{kind} of {systems}{flaws}") },
        verdict: summary.verdict,
        reasons: summary.reasons.clone(),
        checks: checks.collect(),
        warnings: summary.warnings.clone(),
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
        let reasons = self.reasons.join(", ");
        let title =
            if reasons.is_empty() { self.title.clone() } else { format!("{}: {reasons}", self.title) };
        let mut page = many_runs::head(self.verdict, &title);
        if self.findings.is_empty() {
            page += &self.without_findings(&reasons);
        }
        for (number, finding) in (1..).zip(&self.findings) {
            let (class, others) =
                if number == 1 { ("", self.further_findings()) } else { (" further", String::new()) };
            let content = finding.html(directory, &others);
            page +=
                &format!("<section id=\"finding-{number}\" class=\"finding{class}\">\n{content}</section>\n");
        }
        page += &list("Checks", &self.checks);
        page += &list("Warnings", &self.warnings);
        page += &self.coverage();
        format!("{page}<p class=\"hint\">Commit <code>{}</code></p>\n{}", html(&self.commit), many_runs::END)
    }

    fn without_findings(&self, reasons: &str) -> String {
        let headline = match self.verdict {
            VerdictKind::Valid => return "<h1>Every promise was kept</h1>\n".to_owned(),
            VerdictKind::Unknown => "Nothing could be decided",
            VerdictKind::Invalid => "A check failed",
        };
        format!("<h1>{headline}</h1>\n<p class=\"cause\">{}</p>\n", with_code(reasons))
    }

    /// Links to all findings but the first.
    fn further_findings(&self) -> String {
        let link = |(number, Finding { headline, caption, .. }): (usize, &Finding)| {
            format!(
                "<dt>Also</dt><dd><a href=\"#finding-{number}\">{}</a>: {}</dd>\n",
                html(headline),
                html(caption)
            )
        };
        let links: String = (1..).zip(&self.findings).skip(1).map(link).collect();
        if links.is_empty() { links } else { format!("<dl>\n{links}</dl>\n") }
    }

    fn coverage(&self) -> String {
        let counts = &self.counts;
        let mut text = format!("<h2>What was explored</h2>\n<p>{}.</p>\n", html(&self.runs));
        text.extend(self.tables.iter().chain(&Table::of_properties(counts)).map(Table::html));
        let gaps = counts.not_exercised.iter();
        let gaps = gaps.map(|(gap, runs)| format!("{gap}, {}", frequency(*runs, counts.runs)));
        text += &list("Not exercised", &Vec::from_iter(gaps));
        if !self.unreached.is_empty() {
            let lines = html(&self.unreached.join("\n"));
            text += &format!("<h2>Code that no run has entered</h2>\n<pre>{lines}</pre>\n");
            text += &format!("<p>All of it is in <a href=\"./{UNREACHED}\">{UNREACHED}</a>.</p>\n");
        }
        text
    }
}

impl Finding {
    /// `others` is HTML that follows its first sentences.
    fn html(&self, directory: &Path, others: &str) -> String {
        let link = self.run.as_ref().map_or_else(String::new, |run| {
            let page = relative(&run.join("report.html"), directory);
            format!(". <a href=\"./{}\">Open the report of this run</a>", html(&page.to_string_lossy()))
        });
        let row = |(name, fact): &(&str, String)| {
            let is_command = fact.starts_with("tribunal ");
            let value = if is_command { format!("<code>{}</code>", html(fact)) } else { with_code(fact) };
            format!("<dt>{name}</dt><dd>{value}</dd>\n")
        };
        let facts: String = self.facts.iter().filter(|(name, _)| *name != "report").map(row).collect();
        let sentence = self.reason.strip_prefix(&format!("{}: ", self.headline)).unwrap_or(&self.reason);
        format!(
            "<h1>{}</h1>\n<p class=\"cause\">{}</p>\n<p class=\"about\">{}{link}</p>\n{others}{}\
             <dl class=\"facts\">\n{facts}</dl>\n",
            html(&self.headline),
            with_code(sentence),
            html(&self.caption),
            many_runs::proof(self.run.as_deref(), &self.reason, &self.proof)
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

/// Nothing if there are no `items`.
fn list(heading: &str, items: &[String]) -> String {
    let items: String = items.iter().map(|item| format!("<li>{}</li>\n", with_code(item))).collect();
    if items.is_empty() { items } else { format!("<h2>{heading}</h2>\n<ul>\n{items}</ul>\n") }
}
