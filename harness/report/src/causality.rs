//! When a failure was decided and became inevitable, in words.

mod steps;

use histories::plain;
use record::Moment;
use record::causality::{Causality, Jump, Point, Window};
use record::counted;
use record::fault::FaultRecord;
use record::results::Results;

pub use self::steps::{faults_in, method, steps};

pub const NEEDED_HEADING: &str = "Messages that the failure needs";

/// The width of a full bar.
const BAR_CHARS: f64 = 20.0;

/// The least width of the column of times.
const LABEL_CHARS_MIN: usize = 10;

/// A longer line of a log is cut.
const LINE_CHARS_MAX: usize = 200;

/// The answer in one line.
pub fn headline(causality: &Causality) -> String {
    let all = |is_so: fn(&Point) -> bool| causality.points.iter().all(is_so);
    match causality.jump {
        Some(jump @ Jump { after, .. }) => {
            let how = if after.failed == after.trials { "inevitable" } else { "likely" };
            format!("The failure became {how} {}", jump.when())
        }
        None if causality.is_unfinished => "The time ran out before the search had found a jump".to_owned(),
        None if causality.points.is_empty() => "No future was run to its end".to_owned(),
        None if 0 < causality.undecided || !causality.untried().is_empty() => {
            "There is no clear jump in the part of the run that could be tried".to_owned()
        }
        None if all(|point| point.failed == point.trials) => {
            "There is no jump: every future fails, so the failure needs none of the faults".to_owned()
        }
        None if all(|point| point.failed == 0) => {
            "There is no jump: no future fails, so the failure was decided after the load".to_owned()
        }
        None => "There is no clear jump: no single moment decides the failure".to_owned(),
    }
}

/// A sentence about the window.
pub fn decided(window: Window) -> String {
    format!("With all of its faults, the failure was decided {}.", window.when())
}

/// The evidence for the headline.
pub fn evidence(causality: &Causality) -> String {
    let mut all = format!(
        "{} branched from {} of the run, each with another seed and without further faults.",
        counted(causality.trials(), "future"),
        counted(causality.points.len() as u64, "point")
    );
    for part in causality.untried() {
        all += &format!(" The run from {} to {} was not tried.", part.start, part.end);
    }
    if 0 < causality.undecided {
        all += &format!(" {} could not be simulated.", counted(causality.undecided, "further future"));
    }
    if causality.is_unfinished {
        all += " The search is unfinished: give it a larger --budget.";
    }
    match causality.jump {
        Some(Jump { before, after }) => {
            let [from, until] = [before, after].map(|point| moment(point.at, causality.jump));
            format!(
                "{} of {} futures from {from} fail in the same way, and {} of {} from {until}. {all}",
                before.failed, before.trials, after.failed, after.trials
            )
        }
        None => all,
    }
}

/// The faults that began or ended during the jump, and those that were active throughout.
pub fn faults(Jump { before, after }: Jump, results: &Results) -> Vec<String> {
    let is_within = |at: Moment| before.at <= at && at < after.at;
    let describe = |fault: &FaultRecord| {
        let what = fault.label();
        if is_within(fault.begin()) {
            Some(format!("at {} began: {what} ({})", fault.begin(), fault.resolved))
        } else if is_within(fault.end()) {
            Some(format!("at {} ended: {what}", fault.end()))
        } else {
            fault.is_on(before.at).then(|| format!("since {}: {what}", fault.begin()))
        }
    };
    let mut lines = Vec::from_iter(results.injected().filter_map(describe));
    if results.injected().any(|fault| is_within(fault.begin())) {
        lines.push(
            "Earlier futures lack this fault, so it may only expose damage that was done before.".to_owned(),
        );
    }
    lines
}

/// What each node printed. The lines of the jump are marked with `>`.
pub fn logs(causality: &Causality) -> Vec<String> {
    let mut lines = Vec::new();
    for (node, excerpt) in &causality.logs {
        let marked = excerpt
            .before
            .iter()
            .map(|line| (' ', line))
            .chain(excerpt.during.iter().map(|line| ('>', line)));
        let line = |(mark, line): (char, &String)| {
            let line = &line[..line.floor_char_boundary(LINE_CHARS_MAX)];
            format!("{mark} {}  {}", plain(node), plain(line))
        };
        lines.extend(marked.map(line));
    }
    lines
}

/// Commands that look at the jump of the run called `name`, which is quoted for a shell, each with its purpose.
pub fn commands(causality: &Causality, name: &str) -> Vec<(&'static str, String)> {
    let Some(Jump { before, after }) = causality.jump else { return Vec::new() };
    let [from, to] = [before, after].map(|point| format!("{:.6}s", (point.at.0 / 1_000) as f64 / 1e6));
    let mut commands = vec![("timeline", format!("tribunal inspect {name} --at {from}"))];
    if !causality.is_in_process {
        commands.push(("stacks", format!("tribunal inspect {name} --at {from} --stacks")));
        commands.push(("calls", format!("tribunal replay {name} --calls {from}..{to}")));
    }
    commands
}

/// All of it, for a terminal.
pub fn text(causality: &Causality, results: &Results, name: &str) -> String {
    let section = |heading: &str, lines: Vec<String>| {
        let lines: String = lines.iter().map(|line| format!("  {line}\n")).collect();
        if lines.is_empty() { lines } else { format!("\n{heading}\n{lines}") }
    };
    let mut text = format!("{}\n  {}\n", headline(causality), evidence(causality));
    text += &section("Futures that fail", rows(causality));
    if let Some(jump) = causality.jump {
        text += &section("Faults then", faults(jump, results).iter().map(|fault| plain(fault)).collect());
        text += &section(
            "What the nodes printed then (>), and last before that, however long ago",
            logs(causality),
        );
    }
    text.extend(causality.window.map(|window| format!("\n{}\n", decided(window))));
    if let Some(needed) = &causality.needed {
        text += &section(NEEDED_HEADING, [steps(needed, results), vec![method(needed)]].concat());
    }
    text += "\n";
    text.extend(
        commands(causality, name).iter().map(|(purpose, command)| format!("  {purpose:<10}{command}\n")),
    );
    text
}

/// A bar for each moment. Points whose times read the same are counted together.
fn rows(causality: &Causality) -> Vec<String> {
    let label = |point: &Point| moment(point.at, causality.jump);
    let width = causality.points.iter().map(|point| label(point).len()).fold(LABEL_CHARS_MIN, usize::max);
    let row = |points: &[Point]| {
        let trials = points.iter().map(|point| point.trials).sum();
        let failed = points.iter().map(|point| point.failed).sum();
        let sum = Point { trials, failed, ..points[0] };
        let bar = "#".repeat((BAR_CHARS * sum.share()).round() as usize);
        format!("{:>width$}  {failed:>2} of {trials:<2}  {bar}", label(&sum)).trim_end().to_owned()
    };
    causality.points.chunk_by(|one, other| label(one) == label(other)).map(row).collect()
}

/// The time `at`. If both sides of the `jump` read like that, it says on which side it is.
fn moment(at: Moment, jump: Option<Jump>) -> String {
    let time = at.to_string();
    match jump {
        Some(Jump { before, after }) if before.at.to_string() == time && after.at.to_string() == time => {
            format!("just {} {time}", if at < after.at { "before" } else { "after" })
        }
        Some(_) | None => time,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_claimed_about_a_part_that_was_not_tried() {
        let second = |seconds: u64| Moment::after_begin(seconds * 1_000_000_000);
        let points = [0, 2].map(|at| Point { at: second(at), trials: 2, failed: 0 });
        let mut causality = Causality::new(String::new(), points.into(), None);
        causality.until = Some(second(2));
        assert!(headline(&causality).contains("decided after the load"));
        causality.until = Some(second(9));
        assert!(headline(&causality).contains("the part of the run that could be tried"));
        assert!(
            evidence(&causality).contains("from 2.000 s to 9.000 s was not tried"),
            "{}",
            evidence(&causality)
        );
        causality.is_unfinished = true;
        assert!(headline(&causality).starts_with("The time ran out"));
    }

    #[test]
    fn no_two_rows_have_the_same_moment() {
        let points = [(0, 0), (1_500_000_000, 0), (1_500_000_001, 2), (2_000_000_000, 2), (2_000_000_001, 1)]
            .map(|(ns, failed)| Point { at: Moment(ns), trials: 2, failed });
        let jump = Jump { before: points[1], after: points[2] };
        let causality = Causality::new(String::new(), points.into(), Some(jump));
        let rows = rows(&causality);
        assert_eq!(
            Vec::from_iter(rows.iter().map(|row| row.trim_matches([' ', '#']))),
            [
                "0.000 s   0 of 2",
                "just before 1.500 s   0 of 2",
                "just after 1.500 s   2 of 2",
                "2.000 s   3 of 4"
            ]
        );
        assert!(evidence(&causality).starts_with("0 of 2 futures from just before 1.500 s fail"));
    }
}
