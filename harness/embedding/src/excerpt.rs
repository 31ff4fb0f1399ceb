//! Chooses the lines of a transcript that explain a failure, and fits them to a terminal.

use std::collections::BTreeMap;

use record::Moment;
use record::story::Story;

use crate::transcript::{Kind, Line};

const CRASHES_MAX: usize = 3;
const RECORDS_PER_NODE: usize = 2;
const STEPS_MAX: usize = 24;

/// The lines before two runs differ that are shown.
const COMMON_LINES_MAX: usize = 5;

/// Texts are cut to this many characters, except for those at the very moment of the failure.
const TEXT_CHARS_MAX: usize = 150;

/// The transcript of a run whose load began at `began_ns`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Excerpt<'a> {
    pub(crate) lines: &'a [Line],
    pub(crate) began_ns: u64,
}

impl Excerpt<'_> {
    /// The last crashes, records and steps before the failure of `story`.
    pub(crate) fn around(&self, story: &Story) -> String {
        let at = story.at.map_or(u64::MAX, |Moment(ns)| self.began_ns.saturating_add_signed(ns));
        let before = &self.lines[..self.lines.partition_point(|line| line.t <= at)];
        let last_t = before.last().map(|line| line.t);

        let crashes = last(before.iter().filter(|line| line.kind == Kind::Crash), CRASHES_MAX);
        let mut records = BTreeMap::<_, Vec<&Line>>::new();
        for line in before.iter().filter(|line| line.kind == Kind::Record) {
            records.entry(line.node).or_default().push(line);
        }
        let records =
            records.into_values().flat_map(|lines| last(lines.into_iter(), RECORDS_PER_NODE)).collect();
        let steps = last(without_idle_timeouts(before), STEPS_MAX);

        let mut text = String::new();
        for (title, lines) in [
            ("The last crashes", crashes),
            ("The last records of each node", records),
            ("The last steps", steps),
        ] {
            if !lines.is_empty() {
                text.push_str(&format!("\n{title}\n"));
            }
            for line in lines {
                let chars_max = if Some(line.t) == last_t { usize::MAX } else { TEXT_CHARS_MAX };
                text.push_str(&self.show(line, chars_max));
            }
        }
        text
    }

    pub(crate) fn whole(&self) -> String {
        self.lines.iter().map(|line| self.show(line, usize::MAX)).collect()
    }

    /// The last common lines, and the next one of each. `None` if both are equal.
    pub(crate) fn first_difference(&self, other: &Self) -> Option<String> {
        if self.lines == other.lines {
            return None;
        }
        let common = self.lines.iter().zip(other.lines).take_while(|(one, other)| one == other).count();
        let shown = &self.lines[common.saturating_sub(COMMON_LINES_MAX)..common];
        let both: String = shown.iter().map(|line| self.show(line, TEXT_CHARS_MAX)).collect();
        let next = |lines: &[Line]| {
            lines.get(common).map_or_else(|| "  the end\n".to_owned(), |line| self.show(line, usize::MAX))
        };
        Some(format!(
            "In both runs\n{both}Then in one\n{}And in the other\n{}",
            next(self.lines),
            next(other.lines)
        ))
    }

    fn show(&self, line: &Line, chars_max: usize) -> String {
        let seconds = (line.t as f64 - self.began_ns as f64) / 1e9;
        let parts: Vec<String> = line.text.lines().map(|part| cut(part, chars_max)).collect();
        format!("  {seconds:9.6} s  {}  {}\n", line.node, parts.join("\n                     "))
    }
}

/// Without the timeouts after which the node did nothing.
fn without_idle_timeouts(lines: &[Line]) -> impl DoubleEndedIterator<Item = &Line> {
    let is_idle = |index: usize, line: &Line| {
        line.kind == Kind::Timeout
            && lines.get(index + 1).is_some_and(|next| next.node != line.node || next.t != line.t)
    };
    lines.iter().enumerate().filter(move |(index, line)| !is_idle(*index, line)).map(|(_, line)| line)
}

fn last<'a>(lines: impl DoubleEndedIterator<Item = &'a Line>, count: usize) -> Vec<&'a Line> {
    let mut last: Vec<&Line> = lines.rev().take(count).collect();
    last.reverse();
    last
}

fn cut(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
