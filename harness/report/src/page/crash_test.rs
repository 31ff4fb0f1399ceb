//! `report.html` of a crash test. It needs no script.

use record::crash_test::{Crash, Failure, TraceEntry};
use record::results::Results;

use super::{definitions, escaped, head, with_code};
use crate::crash_test::{
    Fact, crash_heading, facts, failure_facts, finding, headline, last_trace_line, loss_sentences,
};

/// How many entries of a trace are visible at first.
const TRACE_SHOWN_MAX: usize = 12;

/// The page about the crash test with these `results`.
#[must_use]
pub fn crash_test_page(results: &Results) -> String {
    let test = results.crash_test.clone().unwrap_or_default();
    let mut main = String::new();
    if test.failures.is_empty() {
        main += &format!("<h1>{}</h1>\n", headline(results));
        main.extend(
            results.reason.iter().map(|reason| format!("<p class=\"cause\">{}</p>\n", with_code(reason))),
        );
    }
    main.extend((1..).zip(&test.failures).map(|(number, failure)| section(number, failure, &test.failures)));
    let commands =
        [("Run it again", &test.again), ("Workload command", &test.workload), ("Check command", &test.check)];
    let commands: String = commands
        .map(|(name, command)| format!("<dt>{name}</dt><dd><code>{}</code></dd>\n", escaped(command)))
        .concat();
    let facts = rows(&facts(results));
    let program = definitions(&[("Program", Some(format!("commit {} of tribunal", results.commit)))]);
    let log = if test.coverage.crash_points == 0 {
        ""
    } else {
        "<dt>All operations</dt><dd><a href=\"operations.log\">operations.log</a></dd>\n"
    };
    format!(
        "{}<main>\n{main}<dl class=\"facts\">\n{commands}{facts}{log}{program}</dl>\n</main>\n</body>\n</html>\n",
        head(results.verdict.name(), &format!("crash test, seed {}", results.seed))
    )
}

fn section(number: usize, failure: &Failure, all: &[Failure]) -> String {
    let class = if number == 1 { "" } else { " class=\"further\"" };
    let mut html =
        format!("<section id=\"failure-{number}\"{class}>\n<h1>{}</h1>\n", failure.kind.headline());
    html += &format!(
        "<p class=\"cause\">{}</p>\n<dl>\n{}",
        with_code(&finding(failure)),
        rows(&failure_facts(failure))
    );
    let directory = escaped(&failure.directory.to_string_lossy());
    html += &format!(
        "<dt>State</dt><dd><a href=\"{directory}/\">{directory}</a>, as it was before recovery</dd>\n"
    );
    if number == 1 {
        for (other, failure) in (1..).zip(all).skip(1) {
            html += &format!(
                "<dt>Also</dt><dd><a href=\"#failure-{other}\">{}</a></dd>\n",
                failure.kind.headline()
            );
        }
    }
    html += "</dl>\n";
    html.extend(failure.crashes.iter().enumerate().map(|(index, crash)| power_loss(index, crash)));
    if !failure.stderr.is_empty() {
        let lines: String = failure.stderr.iter().map(|line| escaped(line) + "\n").collect();
        html += &format!("<h2>The end of the check's standard error</h2>\n<pre>{lines}</pre>\n");
    }
    html + "</section>\n"
}

fn power_loss(index: usize, crash: &Crash) -> String {
    let sentences: String =
        loss_sentences(crash).iter().map(|text| format!("<li>{}</li>\n", with_code(text))).collect();
    let (earlier, recent) = crash.trace.split_at(crash.trace.len().saturating_sub(TRACE_SHOWN_MAX));
    let mut html = format!("<h2>{}</h2>\n<ul>\n{sentences}</ul>\n", crash_heading(index, crash));
    if !earlier.is_empty() {
        html += &format!(
            "<details><summary>Earlier operations</summary><table class=\"trace\">\n{}</table></details>\n",
            trace_rows(earlier)
        );
    }
    let last = format!("<tr class=\"stuck\"><td></td><td>{}</td></tr>\n", with_code(&last_trace_line(crash)));
    html + &format!("<table class=\"trace\">\n{}{last}</table>\n", trace_rows(recent))
}

fn trace_rows(entries: &[TraceEntry]) -> String {
    let row = |TraceEntry { operation, text }: &TraceEntry| match operation {
        Some(number) => format!("<tr><td>{number}</td><td>{}</td></tr>\n", with_code(text)),
        None => {
            format!("<tr class=\"chosen\"><td>printed</td><td><code>{}</code></td></tr>\n", escaped(text))
        }
    };
    entries.iter().map(row).collect()
}

fn rows(facts: &[Fact]) -> String {
    let row = |Fact { name, text }: &Fact| {
        let (first, rest) = name.split_at(1);
        format!("<dt>{}{rest}</dt><dd>{}</dd>\n", first.to_uppercase(), with_code(text))
    };
    facts.iter().map(row).collect()
}
