//! `report.html` of a crash test. It needs no script.

use record::crash_test::{Failure, TraceEntry};
use record::results::Results;

use super::{definitions, escaped, head, with_code};
use crate::crash_test::{
    Fact, TraceRow, crash_heading, facts, failure_facts, finding, headline, last_trace_line, loss_sentences,
    trace_rows,
};

/// How many entries of a trace are visible at first.
const TRACE_SHOWN_MAX: usize = 12;

/// The page about the crash test with these `results`.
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
    let mut html = format!("<section id=\"failure-{number}\"{class}>\n<h1>{}</h1>\n", failure.headline());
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
            html +=
                &format!("<dt>Also</dt><dd><a href=\"#failure-{other}\">{}</a></dd>\n", failure.headline());
        }
    }
    html += "</dl>\n";
    html.extend((0..failure.crashes.len()).map(|index| power_loss(failure, index)));
    if !failure.stderr.is_empty() {
        let lines: String = failure.stderr.iter().map(|line| escaped(line) + "\n").collect();
        html += &format!("<h2>The end of the check's standard error</h2>\n<pre>{lines}</pre>\n");
    }
    html + "</section>\n"
}

fn power_loss(failure: &Failure, index: usize) -> String {
    let crash = &failure.crashes[index];
    let sentences: String =
        loss_sentences(failure, crash).iter().map(|text| format!("<li>{}</li>\n", with_code(text))).collect();
    let earlier = &crash.trace[..crash.trace.len().saturating_sub(TRACE_SHOWN_MAX)];
    let mut html = format!("<h2>{}</h2>\n<ul>\n{sentences}</ul>\n", crash_heading(failure, index));
    if !earlier.is_empty() {
        html += &format!(
            "<details><summary>Earlier operations</summary><table class=\"trace\">\n{}</table></details>\n",
            table_rows(earlier, earlier.len())
        );
    }
    let last = format!(
        "<tr class=\"stuck\"><td></td><td>{}</td></tr>\n",
        with_code(&last_trace_line(failure, crash))
    );
    html + &format!("<table class=\"trace\">\n{}{last}</table>\n", table_rows(&crash.trace, TRACE_SHOWN_MAX))
}

fn table_rows(trace: &[TraceEntry], recent_max: usize) -> String {
    let row = |row| match row {
        TraceRow::Gap => "<tr><td>&hellip;</td><td></td></tr>\n".to_owned(),
        TraceRow::Entry(entry @ TraceEntry { operation: Some(number), text, mark }) => {
            let class = if entry.causes_failure() { " class=\"lost\"" } else { "" };
            let mark = mark.map_or_else(String::new, |mark| format!(" <em>{mark}</em>"));
            format!("<tr{class}><td>{number}</td><td>{}{mark}</td></tr>\n", with_code(text))
        }
        TraceRow::Entry(TraceEntry { operation: None, text, .. }) => {
            format!("<tr class=\"chosen\"><td>printed</td><td><code>{}</code></td></tr>\n", escaped(text))
        }
    };
    trace_rows(trace, recent_max).into_iter().map(row).collect()
}

fn rows(facts: &[Fact]) -> String {
    let row = |Fact { name, text }: &Fact| {
        let (first, rest) = name.split_at(1);
        format!("<dt>{}{rest}</dt><dd>{}</dd>\n", first.to_uppercase(), with_code(text))
    };
    facts.iter().map(row).collect()
}
