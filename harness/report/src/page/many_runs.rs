//! The parts from which the pages of searches, campaigns and series are made, so that they look like that of a run. They need no script.

use std::path::Path;

use record::results::VerdictKind;
use record::story::Story;

use super::{escaped, story};
use crate::run::Run;

/// What follows the content of a page.
pub const END: &str = "</main>\n</body>\n</html>\n";

const STYLE: &str = include_str!("../../page/many-runs.css");

/// What precedes it.
pub fn head(verdict: VerdictKind, title: &str) -> String {
    super::head(verdict.name(), title).replacen("</style>", &format!("{STYLE}</style>"), 1) + "<main>\n"
}

/// The operations that prove a failure of the run in `directory`, as the page of that run draws them. The failure has this `reason`,
/// or these `lines` as its drawing for terminals. They are shown as they are if the run is gone.
pub fn proof(directory: Option<&Path>, reason: &str, lines: &[String]) -> String {
    let is_about_it = |story: &&Story| match lines {
        [] => reason.starts_with(&story.summary()),
        _ => story.drawing.iter().map(|line| &line.text).eq(lines),
    };
    let whole = directory.and_then(|directory| Run::read(directory).ok()).map(|run| run.story());
    let story = whole.iter().flat_map(Story::with_others).find(is_about_it);
    match story.and_then(|story| story.scene.as_ref()) {
        Some(scene) => story::drawing(scene),
        None if lines.is_empty() => String::new(),
        None => format!("<h2>The operations that prove it</h2>\n<pre>{}</pre>\n", escaped(&lines.join("\n"))),
    }
}
