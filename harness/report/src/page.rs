//! `report.html`: one file that opens from disk and loads nothing. It contains the story as text; the rest is drawn by the scripts in
//! `harness/report/page` from [`data::Data`].

mod causality;
mod clues;
#[cfg(feature = "terminal")]
mod crash_test;
mod cycles;
mod data;
mod failed_commands;
mod losses;
#[cfg(feature = "terminal")]
pub mod many_runs;
mod numbers;
mod properties;
mod story;

use std::collections::BTreeMap;
use std::path::Path;

#[cfg(feature = "terminal")]
pub use crash_test::crash_test_page;
use data::Data;
use record::causality::Causality;
use record::fault::FaultRecord;
use record::results::latency::Speed;
use record::results::{OpCounts, Results};
use record::store::{RunDirectory, SHRUNK};
use record::story::Story;
use record::text::quoting::{html as escaped, shell};

use crate::run::Run;

const STYLE: &str = concat!(include_str!("../page/vendor/uPlot.min.css"), include_str!("../page/page.css"));

/// The scripts share one scope, in this order.
const SCRIPTS: [&str; 11] = [
    include_str!("../page/data.js"),
    include_str!("../page/view.js"),
    include_str!("../page/lanes.js"),
    include_str!("../page/charts.js"),
    include_str!("../page/clients.js"),
    include_str!("../page/key.js"),
    include_str!("../page/nodes.js"),
    include_str!("../page/values.js"),
    include_str!("../page/messages.js"),
    include_str!("../page/main.js"),
    include_str!("../page/print.js"),
];

const CHARTS: &str = include_str!("../page/vendor/uPlot.iife.min.js");

/// Sections that the scripts fill.
const SECTIONS: &str = include_str!("../page/sections.html");

/// The same for the diagram of the messages, which follows the story.
const MESSAGES: &str = include_str!("../page/messages.html");

/// The page about the run in `directory`, beside the smallest case if there is one.
pub fn page_in(directory: &Path, run: &Run, story: &Story, again: &str) -> String {
    let mut page = page(run, story, again);
    let run_directory = RunDirectory::open(directory);
    if let Ok(found) = Causality::read(&run_directory) {
        let section = causality::html(&found, &run.results, &shell(run_directory.name()));
        // Right after the headline and the first finding.
        page = page.replacen("</dl>\n", &format!("</dl>\n{section}"), 1);
    }
    let services = crate::services::sentences(&run_directory);
    let services: String =
        services.iter().map(|service| format!("<dt>Service</dt><dd>{}</dd>\n", escaped(service))).collect();
    page = page.replacen("<dt>Faults</dt>", &format!("{services}<dt>Faults</dt>"), 1);
    let links = if directory.join(SHRUNK).exists() {
        format!(
            "<section id=\"smaller\">\n<h2>The smallest case that fails in the same way</h2>\n\
             <p><a href=\"{SHRUNK}/report.html\">Open it alone</a></p>\n\
             <iframe src=\"{SHRUNK}/report.html\" title=\"The smallest case\" loading=\"lazy\"></iframe>\n</section>\n"
        )
    } else {
        run_directory.original().as_ref().map(link_to_original).unwrap_or_default()
    };
    page.replacen("</main>", &format!("{links}</main>"), 1)
}

/// A browser does not resolve symbolic links, so the way back depends on whether the page was opened through one.
fn link_to_original(original: &RunDirectory) -> String {
    let name = original.name();
    format!(
        r#"<p><a id="original" href="../../{}/report.html">The run that this one was shrunk from</a></p>
<script>{{
  const link = document.getElementById("original");
  const directory = location.pathname.split("/").at(-2);
  if (directory === "{SHRUNK}") link.href = "../report.html";
  if (directory === "latest") link.href = link.getAttribute("href").slice("../".length);
}}</script>
"#,
        escaped(&name.to_string_lossy())
    )
}

/// The page about `run`. `again` is the command that runs it once more.
pub fn page(run: &Run, story: &Story, again: &str) -> String {
    let results = &run.results;
    let verdict = if run.is_in_progress { "running" } else { results.verdict.name() };
    let head = head(verdict, &run.title);
    let data = serde_json::to_string(&Data::of(run, story)).expect("numbers and strings have a form in JSON");
    // Within a script only `</script` and `<!--` could end it.
    let data = data.replace('<', "\\u003c");
    let story = story::html(story, &cycles::html(&results.cycles));
    let clues = clues::html(run.clues());
    let commands = failed_commands::html(run);
    let facts = facts(run, again);
    let latencies = latencies(results);
    let losses = losses::html(results);
    let scripts = SCRIPTS.concat();
    let properties = properties::html(&results.properties);
    format!(
        "{head}<main>\n{story}{MESSAGES}{clues}{commands}<dl class=\"facts\">\n{facts}</dl>\n{losses}{latencies}{properties}{SECTIONS}</main>\n\
         <script type=\"application/json\" id=\"run\">{data}</script>\n<script>{CHARTS}</script>\n\
         <script>\n\"use strict\";\n(() => {{\n{scripts}}})();\n</script>\n</body>\n</html>\n"
    )
}

/// The beginning of a page, up to its main part.
fn head(verdict: &str, title: &str) -> String {
    let title = escaped(title);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>{verdict}: {title}</title>\n<style>\n{STYLE}</style>\n</head>\n<body>\n<header>\n\
         <span class=\"verdict {verdict}\">{verdict}</span> <span class=\"title\">{title}</span>\n</header>\n"
    )
}

/// A sentence as HTML, with what it has between backticks as code.
pub fn with_code(sentence: &str) -> String {
    // A name may contain a backtick itself.
    if sentence.matches('`').count() % 2 == 1 {
        return escaped(sentence);
    }
    let part = |(index, text): (usize, &str)| {
        if index % 2 == 0 { escaped(text) } else { format!("<code>{}</code>", escaped(text)) }
    };
    sentence.split('`').enumerate().map(part).collect()
}

fn facts(Run { results, history, .. }: &Run, again: &str) -> String {
    let has_clients = !history.operations().is_empty();
    let OpCounts { invoked, ok, fail, info } = results.ops;
    let Results { checkers, commit, system_commit, world, .. } = results;
    let checkers = checkers.iter().filter(|checker| has_clients || 0 < checker.checked_keys);
    let checked: Vec<_> = checkers.map(|checker| format!("{} {}", checker.name, checker.verdict)).collect();
    let of_system =
        system_commit.as_ref().map_or_else(String::new, |commit| format!("{commit} of the system, "));
    let program = format!("commit {of_system}{commit} of tribunal, {world} world");
    let facts = definitions(&[
        (
            if has_clients || invoked == 0 { "Operations" } else { "Test commands" },
            Some(format!("{invoked}: {ok} ok, {fail} failed, {info} with unknown outcome")),
        ),
        ("Faults", Some(if has_clients { faults(results) } else { results.injected().count().to_string() })),
        ("Messages", results.net.map(|net| net.to_string())),
        ("Repeated", results.repetition.as_ref().map(|repetition| format!("It {repetition}."))),
        ("Stable latencies", results.stable_latencies.map(|latencies| latencies.to_string())),
        ("Skipped", skipped(results)),
        ("Checked", (!checked.is_empty()).then(|| checked.join(", "))),
        ("Not exercised", record::results::Gap::list(results.gaps())),
        ("Allowed by its claims", results.excuse.clone()),
        ("Program", (!commit.is_empty()).then_some(program)),
    ]);
    let again = escaped(again);
    format!(
        "<dt>Run it again</dt><dd><code id=\"again\">{again}</code> <button id=\"copy\">Copy</button></dd>\n{facts}"
    )
}

/// The names that have a text, each with it.
fn definitions(texts: &[(&str, Option<String>)]) -> String {
    let texts = texts.iter().filter_map(|(name, text)| Some((name, escaped(text.as_ref()?))));
    texts.map(|(name, text)| format!("<dt>{name}</dt><dd>{text}</dd>\n")).collect()
}

/// `2; n1 killed at the end; longest time without an answer 0.80 s`.
fn faults(results: &Results) -> String {
    let last = results.applied_faults().filter(|fault| fault.is_final());
    let last: String = last.map(|last| format!("; {}", last.label())).collect();
    let injected = results.injected().count();
    let longest = results.longest_unavailable_ns as f64 / 1e9;
    format!("{injected}{last}; longest time without an answer {longest:.2} s")
}

/// The faults that were skipped, each with the reason. Equal ones are only counted.
fn skipped(results: &Results) -> Option<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for FaultRecord { family, fault, skipped, .. } in &results.faults {
        if let Some(reason) = skipped {
            let name = if fault == family { fault.clone() } else { format!("{family} {fault}") };
            *counts.entry(format!("{name}: {reason}")).or_default() += 1;
        }
    }
    let text = |(skipped, count)| if count == 1 { skipped } else { format!("{skipped} ({count} times)") };
    let text: Vec<String> = counts.into_iter().map(text).collect();
    (!text.is_empty()).then(|| text.join("; "))
}

/// A table with a row for each function, with and without faults.
fn latencies(results: &Results) -> String {
    let mut rows = String::new();
    for (f, latency) in &results.latency {
        let f = escaped(f);
        for (when, Speed { ok, per_s, p50_ms, p95_ms, p99_ms, max_ms }) in latency.speeds() {
            rows += &format!(
                "<tr><th scope=\"row\">{f}, {when}</th><td>{ok}</td><td>{per_s:.0}</td><td>{p50_ms:.2}</td>\
                 <td>{p95_ms:.2}</td><td>{p99_ms:.2}</td><td>{max_ms:.1}</td></tr>\n"
            );
        }
    }
    if rows.is_empty() {
        return rows;
    }
    let is_simulated = results.world == "sim";
    let hint = if is_simulated {
        "<p class=\"hint\">These times are simulated, and say nothing about a real machine.</p>\n"
    } else {
        ""
    };
    format!(
        "<div class=\"wide\"><table class=\"latency\">\n<tr><th>Successful operations</th><th>Number</th><th>Per second</th><th>p50 in ms</th>\
         <th>p95 in ms</th><th>p99 in ms</th><th>Longest in ms</th></tr>\n{rows}</table></div>\n{hint}"
    )
}
