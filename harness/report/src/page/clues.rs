//! The clues of a run as HTML.

use record::clues::Clues;

use super::{escaped, with_code};
use crate::clues::{Detail, Section, sections};

pub(super) fn html(clues: &Clues) -> String {
    sections(clues, Detail::Full).iter().map(section).collect()
}

fn section(Section { heading, rows }: &Section) -> String {
    let row =
        |[label, text]: &[String; 2]| format!("<dt>{}</dt><dd>{}</dd>\n", escaped(label), with_code(text));
    let rows: String = rows.iter().map(row).collect();
    format!("<section class=\"clue\">\n<h2>{}</h2>\n<dl>\n{rows}</dl>\n</section>\n", escaped(heading))
}
