//! An [`Explanation`] as one HTML file, which has no scripts and loads nothing.

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::{Call, Checked, Explanation, Model, Violation, partition};
use crate::report::scene::{Part, Row, Scene};
use crate::shared_sort::SharedSort;

const STYLE: &str = include_str!("page.css");

/// The timeline of a longer history shows this many calls, around the violation if there is one.
const CALLS_SHOWN_MAX: usize = 5_000;

pub(super) fn render<M: Model<Input: Debug, Output: Debug, State: Debug>>(
    explanation: &Explanation<'_, M>,
) -> String {
    let headline = escape(&explanation.headline());
    let finding =
        explanation.finding().map(|finding| violation_section(explanation, finding)).unwrap_or_default();
    let history = history_section(explanation);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <title>{headline}</title>\n<style>\n{STYLE}</style>\n<h1>{headline}</h1>\n{finding}{history}</html>\n"
    )
}

fn violation_section<M: Model<Input: Debug, Output: Debug, State: Debug>>(
    explanation: &Explanation<'_, M>,
    violation: &Violation<M::State>,
) -> String {
    let stuck = format!("call {}", violation.call);
    let mut html = vec![format!("<p>{}:</p><ul>", escape(&explanation.claim(&stuck)))];
    for &index in &violation.proof {
        let call = escape(&explanation.describe_call(index));
        html.push(format!("<li><a href=\"#call-{index}\">call {index}</a>: <code>{call}</code></li>"));
    }
    html.push("</ul>".to_owned());
    html.push(timeline(&explanation.violation_scene(violation), "finding", &BTreeMap::new()));
    let states = explanation.states_shown(violation);
    if !states.is_empty() {
        html.push(format!("<h2>{}</h2><ul>", explanation.states_title(&stuck)));
        for state in states {
            html.push(format!("<li><code>{}</code></li>", escape(&explanation.describe_state(state))));
        }
        html.push("</ul>".to_owned());
    }
    html.join("\n")
}

fn history_section<M: Model<Input: Debug, Output: Debug, State: Debug>>(
    explanation: &Explanation<'_, M>,
) -> String {
    let calls = explanation.calls;
    let mut indices: Vec<usize> = (0..calls.len()).collect();
    indices.shared_sort_by_key(|&index| calls[index].start);
    let stuck = explanation.finding().map(|finding| finding.call);
    let center = indices.iter().position(|&index| Some(index) == stuck).unwrap_or(0);
    let first = center.saturating_sub(CALLS_SHOWN_MAX / 2).min(calls.len().saturating_sub(CALLS_SHOWN_MAX));
    let shown: Vec<usize> = indices.into_iter().skip(first).take(CALLS_SHOWN_MAX).collect();
    let notes = order_notes(explanation, &shown);
    let scene = Scene { hidden: calls.len() - shown.len(), ..explanation.scene(shown) };
    format!(
        "<h2>History</h2>\n<p>The timeline shows the order of events, not durations. Point at a call for details.</p>\n{}",
        timeline(&scene, "call", &notes)
    )
}

/// For each shown call of a linearizable history: its position in the order, and the state of its partition after it.
fn order_notes<M: Model<Input: Debug, Output: Debug, State: Debug>>(
    explanation: &Explanation<'_, M>,
    shown: &[usize],
) -> BTreeMap<usize, String> {
    let Checked::Linearizable(order) = explanation.checked() else { return BTreeMap::new() };
    let model = explanation.model;
    let is_partitioned = partition::split(model, explanation.calls).len() > 1;
    let mut notes: BTreeMap<usize, String> =
        shown.iter().map(|&index| (index, "not needed in the order".to_owned())).collect();
    let mut states = BTreeMap::new();
    for (position, index) in (1_usize..).zip(order) {
        let Call { input, output, .. } = &explanation.calls[*index];
        let name = if is_partitioned { model.partition(input) } else { None };
        let state = states.entry(name).or_insert_with(|| model.init());
        model.step(state, input, output.as_ref());
        if let Some(note) = notes.get_mut(index) {
            *note = format!(
                "position {position} in the order; state afterwards: {}",
                explanation.describe_state(state)
            );
        }
    }
    notes
}

/// Draws each call in the first lane that is free. The id of its element starts with `id_prefix`.
fn timeline(scene: &Scene, id_prefix: &str, notes: &BTreeMap<usize, String>) -> String {
    let mut lane_ends: Vec<usize> = Vec::new();
    let mut html = vec![format!("<div class=\"timeline {id_prefix}\">")];
    for row in &scene.rows {
        let from = row.span.from;
        let to = row.span.to.unwrap_or(from + 1);
        let lane = lane_ends.iter().position(|&end| end < from).unwrap_or(lane_ends.len());
        if lane == lane_ends.len() {
            lane_ends.push(to);
        }
        lane_ends[lane] = to;
        let index = row.index.0 as usize;
        let note = notes.get(&index).map(|note| format!("&#10;{}", escape(note))).unwrap_or_default();
        html.push(format!(
            "<div id=\"{id_prefix}-{index}\" class=\"{class}\" style=\"--lane:{lane};--from:{from};--to:{to}\" \
             title=\"call {index}: {told}&#10;{times}{note}\"><small>{index}</small> {told}</div>",
            class = class(row),
            told = escape(&row.told),
            times = escape(&row.span.name),
        ));
    }
    html.push(format!("<span style=\"--lanes:{}\"></span></div>", lane_ends.len()));
    if scene.hidden > 0 {
        html.push(format!("<p>Calls not shown: {}.</p>", scene.hidden));
    }
    html.join("\n")
}

const fn class(row: &Row) -> &'static str {
    match (row.part, row.span.to) {
        (Part::Proof, _) => "proof",
        (Part::Around, None) => "unknown",
        (Part::Around, Some(_)) => "other",
    }
}

fn escape(text: &str) -> String {
    html_escape::encode_double_quoted_attribute(&text.replace(char::is_control, " ")).into_owned()
}
