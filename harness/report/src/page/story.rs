//! The story as HTML, readable without scripts and in print.

use std::mem::take;

use histories::report::Scene;
use histories::report::scene::{Part, Row, Span};
use record::story::{Finding, NodeState, Story};

use super::{definitions, escaped, losses};

/// A section for each anomaly. `cycles` is HTML that explains the first finding that operations prove.
pub(super) fn html(story: &Story, mut cycles: &str) -> String {
    let mut html = String::new();
    for (number, story) in story.with_others().enumerate() {
        let proof = if story.scene.is_some() || story.others.is_empty() { take(&mut cycles) } else { "" };
        let attributes = match number {
            0 => "id=\"story\"".to_owned(),
            _ => format!("id=\"story-{}\" class=\"further\"", number + 1),
        };
        html += &format!("<section {attributes}>\n{}</section>\n", section(story, proof));
    }
    html
}

fn section(story: &Story, proof: &str) -> String {
    let mut html = format!("<h1>{}</h1>\n", escaped(&story.headline));
    let mut hints = definitions(&[("Promised", story.promise.clone()), ("Look at", story.advice.clone())]);
    for (number, other) in (2..).zip(&story.others) {
        hints +=
            &format!("<dt>Also</dt><dd><a href=\"#story-{number}\">{}</a></dd>\n", escaped(&other.headline));
    }
    html += &match story.findings.first() {
        Some(cause) => format!("<p class=\"cause\">{}</p>\n<dl>\n{hints}</dl>\n", finding(cause)),
        None => hints,
    };
    html += proof;
    html.extend(story.further_findings().map(|(heading, findings)| list(heading, findings.map(finding))));
    html += &list(&story.faults_heading(), story.faults.iter().map(|fault| escaped(fault)));
    if !story.losses.is_empty() {
        html += &format!("<h2>What was lost with the power</h2>\n{}", losses::table(&story.losses));
    }
    html.extend(story.primaries.iter().map(|primaries| format!("<p>{}</p>\n", escaped(primaries))));
    html += &nodes(story);
    html.extend(story.scene.as_ref().map(drawing));
    html
}

/// A finding; a click on it shows its moment in all panels.
fn finding(finding: &Finding) -> String {
    let text = escaped(&finding.to_string());
    let Some(at) = finding.at else { return text };
    let op = finding.ops.last().map_or_else(String::new, |op| format!(" data-event=\"{}\"", op.0));
    format!("{text} <button class=\"show\" data-at=\"{}\"{op}>Show</button>", at.0 / 1_000)
}

fn list(heading: &str, items: impl Iterator<Item = String>) -> String {
    let items: String = items.map(|item| format!("<li>{item}</li>\n")).collect();
    if items.is_empty() { items } else { format!("<h2>{heading}</h2>\n<ul>\n{items}</ul>\n") }
}

fn nodes(story: &Story) -> String {
    let Some(at) = story.at else { return String::new() };
    if story.nodes.is_empty() {
        return String::new();
    }
    let row = |NodeState { node, state, events }: &NodeState| {
        let events: Vec<String> = events.iter().map(|event| escaped(event)).collect();
        let node = escaped(node);
        let state = escaped(state);
        let events = events.join("<br>");
        format!("<tr><th scope=\"row\">{node}</th><td>{state}</td><td>{events}</td></tr>\n")
    };
    let rows: String = story.nodes.iter().map(row).collect();
    format!(
        "<h2>What each node believed at {at}</h2>\n<table class=\"nodes\">\n\
         <tr><th>Node</th><th>State</th><th>The last things it logged</th></tr>\n{rows}</table>\n"
    )
}

/// A row for each operation and fault, along an axis that has the order of events but no scale.
pub(super) fn drawing(scene: &Scene) -> String {
    let operation = |row: &Row| {
        let class = if row.part == Part::Proof { "proof" } else { "around" };
        let node = escaped(row.node.as_deref().unwrap_or_default());
        let cells = format!("<td>{}</td><td>{node}</td><td>{}</td>", row.process, escaped(&row.told));
        let title = escaped(&row.span.name);
        let track = track(scene, &row.span);
        format!("<tr class=\"{class}\" title=\"{title}\">{cells}{track}</tr>\n")
    };
    let fault = |span: &Span| {
        let name = escaped(&span.name);
        format!("<tr class=\"fault\"><td></td><td></td><td>{name}</td>{}</tr>\n", track(scene, span))
    };
    let rows: String = scene.rows.iter().map(operation).chain(scene.bands.iter().map(fault)).collect();
    let [from, to] = &scene.times;
    let hidden = match scene.hidden {
        0 => String::new(),
        1 => "<p class=\"caption\">1 more operation on this key is not shown.</p>\n".to_owned(),
        hidden => format!("<p class=\"caption\">{hidden} more operations on this key are not shown.</p>\n"),
    };
    format!(
        "<h2>The operations that prove it</h2>\n<div class=\"wide\"><table class=\"scene\">\n<tr><th>Process</th><th>Answered by</th>\
         <th>Operation</th><th><span>{from}</span><span>{to}</span></th></tr>\n{rows}</table></div>\n{hidden}"
    )
}

/// The bar of a row, in percent of the width.
fn track(scene: &Scene, span: &Span) -> String {
    let percent = |column: usize| column as f64 * 100.0 / scene.places.saturating_sub(1).max(1) as f64;
    let from = percent(span.from);
    let to = span.to.map_or(100.0, percent);
    format!("<td><i style=\"left: {from:.1}%; width: {:.1}%\"></i></td>", to - from)
}
