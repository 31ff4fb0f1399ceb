//! What each power loss did to a disk, as HTML.

use record::results::Results;
use record::story::LossStory;

use super::{escaped, with_code};
use crate::power_losses::{stories, summary};

/// A section with every power loss of the run; nothing if there was none.
pub(super) fn html(results: &Results) -> String {
    let Some(summary) = summary(results) else { return String::new() };
    let losses: Vec<LossStory> = results.faults.iter().flat_map(stories).collect();
    format!(
        "<details id=\"losses\">\n<summary>{}</summary>\n{}</details>\n",
        with_code(&summary),
        table(&losses)
    )
}

/// A row for each loss.
pub(super) fn table(losses: &[LossStory]) -> String {
    let row = |LossStory { node, at, sentences, before_recovery }: &LossStory| {
        let kept = before_recovery
            .iter()
            .map(|path| format!("The data before recovery is in `{}`.", path.display()));
        let lines: Vec<String> = sentences.iter().cloned().chain(kept).map(|line| with_code(&line)).collect();
        format!("<tr><th scope=\"row\">{} at {at}</th><td>{}</td></tr>\n", escaped(node), lines.join("<br>"))
    };
    format!("<table class=\"losses\">\n{}</table>\n", losses.iter().map(row).collect::<String>())
}
