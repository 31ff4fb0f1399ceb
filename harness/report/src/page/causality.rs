//! When the failure became inevitable, as HTML with a curve.

use nemesis_policy::FaultFamily;
use record::Moment;
use record::causality::{Causality, Point};
use record::results::Results;

use super::escaped;
use crate::causality::{
    NEEDED_HEADING, commands, decided, evidence, faults, faults_in, headline, logs, method, steps,
};

/// The size of the drawing, and the area of its curve.
const WIDTH: f64 = 960.0;
const HEIGHT: f64 = 190.0;
const LEFT: f64 = 52.0;
const RIGHT: f64 = 930.0;
const TOP: f64 = 26.0;
const BOTTOM: f64 = 160.0;

/// Labels that are closer than this would overlap.
const LABEL_WIDTH: f64 = 34.0;

const TIME_LABELS: i64 = 6;

/// `name` is that of the run, quoted for a shell.
pub(super) fn html(causality: &Causality, results: &Results, name: &str) -> String {
    // A search finds only the window.
    let has_futures = !causality.points.is_empty() || causality.window.is_none();
    let futures = if has_futures { of_futures(causality, results, name) } else { String::new() };
    format!("<div id=\"causality\">\n{futures}{}</div>\n", of_reruns(causality, results))
}

fn of_reruns(causality: &Causality, results: &Results) -> String {
    let Some(window) = causality.window else { return String::new() };
    let mut html = format!(
        "<h2>When it was decided</h2>\n<p>{} <button class=\"show\" data-at=\"{}\">Show</button></p>\n{}",
        escaped(&decided(window)),
        window.begin().0 / 1_000,
        list(&faults_in(window, results))
    );
    if let Some(needed) = &causality.needed {
        let steps = escaped_lines(&steps(needed, results));
        html += &format!("<h2>{NEEDED_HEADING}</h2>\n<p>{}</p>\n", escaped(&method(needed)));
        html.extend((!steps.is_empty()).then(|| format!("<pre>{steps}</pre>\n")));
    }
    html
}

fn list(items: &[String]) -> String {
    let items: String = items.iter().map(|item| format!("<li>{}</li>\n", escaped(item))).collect();
    format!("<ul>\n{items}</ul>\n")
}

fn escaped_lines(lines: &[String]) -> String {
    Vec::from_iter(lines.iter().map(|line| escaped(line))).join("\n")
}

fn of_futures(causality: &Causality, results: &Results, name: &str) -> String {
    let show = causality.jump.map_or_else(String::new, |jump| {
        format!(" <button class=\"show\" data-at=\"{}\">Show</button>", jump.before.at.0 / 1_000)
    });
    let mut html = format!(
        "<h2>{}</h2>\n<p>{}{show}</p>\n{}",
        escaped(&headline(causality)),
        escaped(&evidence(causality)),
        curve(causality, results)
    );
    if let Some(jump) = causality.jump {
        let faults = list(&faults(jump, results));
        let commands: String = commands(causality, name)
            .iter()
            .map(|(purpose, command)| {
                format!("<dt>{purpose}</dt><dd><code>{}</code></dd>\n", escaped(command))
            })
            .collect();
        let logs = escaped_lines(&logs(causality));
        html += &format!("{faults}<pre>{logs}</pre>\n<dl>\n{commands}</dl>\n");
    }
    html
}

fn curve(causality: &Causality, results: &Results) -> String {
    let Some(last) = causality.points.last() else { return String::new() };
    let end = last.at.0.max(1);
    let x = |at: Moment| LEFT + (RIGHT - LEFT) * at.0.clamp(0, end) as f64 / end as f64;
    let y = |share: f64| BOTTOM - (BOTTOM - TOP) * share;
    let mut svg = format!(
        "<svg viewBox=\"0 0 {WIDTH} {HEIGHT}\" role=\"img\" aria-label=\"The share of futures that fail, by the time at which they branch\">\n"
    );
    for fault in results.injected().filter(|fault| fault.begin() < last.at) {
        let color = match fault.family() {
            Some(FaultFamily::Stall) => FaultFamily::Pause.name(),
            Some(FaultFamily::Connection) => FaultFamily::Packet.name(),
            Some(FaultFamily::Action | FaultFamily::Upgrade) | None => "other",
            Some(family) => family.name(),
        };
        let from = x(fault.begin());
        let width = (x(fault.end()) - from).max(1.0);
        svg += &format!(
            "<rect x=\"{from:.1}\" y=\"{TOP}\" width=\"{width:.1}\" height=\"{}\" fill=\"var(--{color}, var(--other))\" opacity=\"0.5\">\
             <title>{}</title></rect>\n",
            BOTTOM - TOP,
            escaped(&fault.label())
        );
    }
    for percent in [0, 50, 100] {
        let y = y(f64::from(percent) / 100.0);
        svg += &format!(
            "<path d=\"M{LEFT} {y}H{RIGHT}\" stroke=\"var(--line)\"/><text class=\"time\" x=\"{}\" y=\"{}\" text-anchor=\"end\">{percent} %</text>\n",
            LEFT - 10.0,
            y + 4.0
        );
    }
    for at in (0..=TIME_LABELS).map(|nth| Moment(end / TIME_LABELS * nth)) {
        svg += &format!(
            "<text class=\"time\" x=\"{:.1}\" y=\"{}\" text-anchor=\"middle\">{at}</text>\n",
            x(at),
            BOTTOM + 22.0
        );
    }
    let position = |point: &Point| format!("{:.1},{:.1}", x(point.at), y(point.share()));
    let line = Vec::from_iter(causality.points.iter().map(position)).join(" ");
    svg += &format!(
        "<polyline points=\"{line}\" fill=\"none\" stroke=\"var(--invalid)\" stroke-width=\"2\"/>\n"
    );

    // The labels of the points with the most trials are placed first.
    let mut points = causality.points.clone();
    points.sort_by_key(|point| std::cmp::Reverse(point.trials));
    let mut labels: Vec<(f64, f64)> = Vec::new();
    for point @ Point { at, trials, failed } in points {
        let (x, y) = (x(at), y(point.share()));
        svg += &format!(
            "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"4\" fill=\"var(--invalid)\"><title>{failed} of {trials} from {at}</title></circle>\n"
        );
        if labels.iter().all(|other| LABEL_WIDTH < (other.0 - x).abs() || 14.0 < (other.1 - y).abs()) {
            labels.push((x, y));
            svg += &format!(
                "<text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\">{failed}/{trials}</text>\n",
                x - 3.0,
                y - 8.0
            );
        }
    }
    svg + "</svg>\n"
}
