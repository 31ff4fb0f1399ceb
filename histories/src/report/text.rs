//! Draws a timeline with plain characters.
//!
//! ```text
//!   process
//! >       0  append t9       |---------|
//!         2  append t10 ?       |------------------?
//! >       1  read = []                    |-----|
//!            kill of n1         ===========
//!                            1.100 s        1.320 s
//! ```

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::scene::{BRIEF_CHARS_MAX, Part, Row, Scene, Span};

/// A line of the drawing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    pub tone: Tone,
    /// Without the end of the line.
    pub text: String,
}

/// The content of a line, so that the caller can colour it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Tone {
    /// An operation of the proof.
    Proof,
    /// Another operation.
    Around,
    /// A fault.
    Wrong,
    /// The first and the last time.
    Time,
}

/// The width of the drawing without its labels, in characters.
const WIDTH_MAX: usize = 56;
const WIDTH_MIN: usize = 24;

/// The same with its labels. Indented by four, it fits a terminal of 100 columns.
const LINE_CHARS_MAX: usize = 96;

/// Draws the scene as lines of text: one for each operation, and one for all conditions with the same name.
#[must_use]
pub fn draw(scene: &Scene) -> Vec<Line> {
    let canvas = Canvas::of(scene);
    let rows = scene.rows.iter().map(|row| canvas.row(row));
    let mut names = BTreeSet::new();
    let firsts = scene.bands.iter().filter(|band| names.insert(&band.name));
    let bands = firsts.map(|first| canvas.bands(&first.name, scene));
    let mut lines: Vec<Line> = rows.chain(bands).collect();
    lines.push(canvas.times(scene));
    lines
}

struct Canvas {
    process: usize,
    /// Room for the names of nodes, with the space before them.
    node: usize,
    description: usize,
    places: usize,
    width: usize,
}

impl Canvas {
    fn of(scene: &Scene) -> Self {
        let hidden = hidden(scene);
        let names = scene.bands.iter().map(|band| &band.name);
        let descriptions = scene.rows.iter().map(|row| &row.brief).chain(names).chain([&hidden]);
        let description = descriptions.map(|text| text.chars().count()).max().unwrap_or_default();
        let description = description.min(BRIEF_CHARS_MAX);
        let processes = scene.rows.iter().map(|row| row.process.to_string().len());
        let process = processes.max().unwrap_or_default();
        let nodes = scene.rows.iter().filter_map(|row| row.node.as_ref());
        let node = nodes.map(|node| node.len() + 1).max().unwrap_or_default();
        // The mark and two gaps have two characters each, and a bar includes its last column.
        let room = LINE_CHARS_MAX.saturating_sub(process + node + description + 7);
        let width = (scene.places * 4).min(room).clamp(WIDTH_MIN, WIDTH_MAX);
        Self { process, node, description, places: scene.places, width }
    }

    fn row(&self, row: &Row) -> Line {
        let (tone, mark) = match row.part {
            Part::Proof => (Tone::Proof, '>'),
            Part::Around => (Tone::Around, ' '),
        };
        let end = if row.span.to.is_some() { '|' } else { '?' };
        let node = row.node.as_ref().map_or_else(String::new, |node| format!(" {node}"));
        let who = format!("{:>width$}{node:<room$}", row.process, width = self.process, room = self.node);
        let head = format!("{mark} {who}  {}", self.cut(&row.brief));
        self.line(tone, &head, &self.bar(&row.span, ['|', '-', end]))
    }

    fn bands(&self, name: &str, scene: &Scene) -> Line {
        let mut bars = vec![' '; self.width + 1];
        for band in scene.bands.iter().filter(|band| band.name == name) {
            for (drawn, new) in bars.iter_mut().zip(self.bar(band, ['='; 3]).chars()) {
                if new != ' ' {
                    *drawn = new;
                }
            }
        }
        self.line(Tone::Wrong, &self.label(name), &String::from_iter(bars))
    }

    fn times(&self, scene: &Scene) -> Line {
        let [from, to] = &scene.times;
        let room = (self.width + 1).saturating_sub(from.chars().count());
        let room = room.max(to.chars().count() + 2);
        self.line(Tone::Time, &self.label(&hidden(scene)), &format!("{from}{to:>room$}"))
    }

    /// The head of a line that belongs to no process.
    fn label(&self, text: &str) -> String {
        format!("  {:width$}  {}", "", self.cut(text), width = self.process + self.node)
    }

    fn line(&self, tone: Tone, head: &str, drawing: &str) -> Line {
        let text = format!("{head}  {drawing}").trim_end().to_owned();
        Line { tone, text }
    }

    /// Cuts off the end of a text that is too long.
    fn cut(&self, text: &str) -> String {
        let cut: String = match text.char_indices().nth(BRIEF_CHARS_MAX) {
            Some(_) => text.chars().take(BRIEF_CHARS_MAX - 2).chain("..".chars()).collect(),
            None => text.to_owned(),
        };
        format!("{cut:width$}", width = self.description)
    }

    /// A bar with these characters at its begin, in between and at its end.
    fn bar(&self, span: &Span, [begin, between, end]: [char; 3]) -> String {
        let from = self.column(span.from);
        let to = span.to.map_or(self.width, |to| self.column(to)).max(from);
        let inner = to.saturating_sub(from + 1);
        let mut bar = " ".repeat(from);
        bar.push(begin);
        bar.extend(std::iter::repeat_n(between, inner));
        if from < to {
            bar.push(end);
        }
        bar
    }

    fn column(&self, position: usize) -> usize {
        let last = self.places.saturating_sub(1).max(1);
        position * self.width / last
    }
}

fn hidden(scene: &Scene) -> String {
    match scene.hidden {
        0 => String::new(),
        1 => "(1 more operation)".to_owned(),
        hidden => format!("({hidden} more operations)"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::Index;
    use crate::op::Process;

    fn span(name: &str, from: usize, to: usize) -> Span {
        Span { name: name.to_owned(), from, to: Some(to) }
    }

    /// The drawing of a scene with long labels, many columns and these `bands`.
    fn drawn(bands: Vec<Span>) -> Vec<String> {
        let row = Row {
            index: Index(0),
            process: Process(1_234),
            node: Some("postgres-primary".to_owned()),
            told: String::new(),
            brief: "read = ".repeat(9),
            part: Part::Proof,
            span: span("", 0, 39),
        };
        let times = ["14.207 s", "3614.805 s"].map(str::to_owned);
        let scene = Scene { key: None, rows: vec![row], bands, times, places: 40, hidden: 12_345 };
        draw(&scene).into_iter().map(|line| line.text).collect()
    }

    #[test]
    fn long_labels_leave_less_room_for_the_bars() {
        for line in drawn(vec![span("n1 killed", 3, 39)]) {
            assert_eq!(line.chars().count(), LINE_CHARS_MAX, "{line}");
        }
    }

    #[test]
    fn conditions_with_one_name_share_a_line() {
        let lines = drawn(vec![span("n1 killed", 1, 5), span("n2 paused", 2, 3), span("n1 killed", 20, 25)]);
        assert_eq!(lines.len(), 4, "{lines:?}");
        assert_eq!(lines[1].split_whitespace().filter(|word| word.starts_with('=')).count(), 2, "{lines:?}");
    }
}
