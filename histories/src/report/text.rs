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

/// Draws the scene as lines of text, one for each operation.
#[must_use]
pub fn draw(scene: &Scene) -> Vec<Line> {
    let canvas = Canvas::of(scene);
    let rows = scene.rows.iter().map(|row| canvas.row(row));
    let bands = scene.bands.iter().map(|band| canvas.band(band));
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
        let names = scene.bands.iter().map(|band| &band.name);
        let description = scene.rows.iter().map(|row| &row.brief).chain(names);
        let processes = scene.rows.iter().map(|row| row.process.to_string().len());
        let nodes = scene.rows.iter().filter_map(|row| row.node.as_ref());
        Self {
            process: processes.max().unwrap_or_default(),
            node: nodes.map(|node| node.len() + 1).max().unwrap_or_default(),
            description: description
                .map(|description| description.chars().count())
                .max()
                .unwrap_or_default()
                .min(BRIEF_CHARS_MAX),
            places: scene.places,
            width: (scene.places * 4).clamp(WIDTH_MIN, WIDTH_MAX),
        }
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

    fn band(&self, band: &Span) -> Line {
        let head = format!("  {:width$}  {}", "", self.cut(&band.name), width = self.process + self.node);
        self.line(Tone::Wrong, &head, &self.bar(band, ['=', '=', '=']))
    }

    fn times(&self, scene: &Scene) -> Line {
        let [from, to] = &scene.times;
        let room = (self.width + 1).saturating_sub(from.chars().count());
        let room = room.max(to.chars().count() + 2);
        let head = " ".repeat(self.process + self.node + self.description + 4);
        let hidden = match scene.hidden {
            0 => String::new(),
            1 => "   (1 more operation)".to_owned(),
            hidden => format!("   ({hidden} more operations)"),
        };
        self.line(Tone::Time, &head, &format!("{from}{to:>room$}{hidden}"))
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
