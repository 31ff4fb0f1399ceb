//! The summary of a campaign in each output format. Untrusted text is escaped by the function of [`record::text::quoting`] for that format.

mod junit;
mod page;
mod terminal;

use record::text::quoting::{annotation, code, code_block, markdown};

use crate::summary::{Failure, Summary};

pub use self::page::page;

/// Who reads a summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Terminal,
    /// The page of a job, or a comment.
    Markdown,
    JUnit,
    /// Lines that GitHub shows as errors of the job.
    Annotations,
}

impl Format {
    pub fn of(self, summary: &Summary) -> String {
        let error = |failure: &Failure| annotation(&failure.name(), failure.reason_of_run());
        match self {
            Self::Terminal => terminal::text(summary),
            Self::Markdown => in_markdown(summary),
            Self::JUnit => junit::junit(summary),
            Self::Annotations => summary.new_failures().map(error).collect(),
        }
    }
}

fn in_markdown(summary: &Summary) -> String {
    let mut text = format!("## tribunal: {}\n\n", summary.verdict.name().to_uppercase());
    if !summary.reasons.is_empty() {
        text += &format!("{}.\n\n", markdown(&summary.reasons.join(", ")));
    }
    for failure in summary.notable_failures() {
        text += &format!("### {}\n\n{}\n\n", markdown(&failure.heading()), markdown(failure.sentence()));
        text += &code_block(failure.proof());
        text.extend(failure.facts().iter().map(|(name, fact)| format!("* {name}: {}\n", code(fact))));
        text.push('\n');
    }
    for check in summary.notable_checks() {
        text += &format!("* {}: {}\n", markdown(&check.name), markdown(&check.result));
    }
    text.extend(summary.tables().iter().map(|table| format!("\n{}", table.markdown())));
    text.extend(summary.flaws_of_cells().map(|flaws| format!("\nFlaw: {}.\n", markdown(&flaws))));
    text.extend(summary.total.sum().gaps().map(|gaps| format!("\nNot exercised: {}.\n", markdown(&gaps))));
    text.extend(summary.left_out.iter().map(|note| format!("\nNote: {}.\n", markdown(note))));
    text.extend(summary.warnings.iter().map(|warning| format!("\nWarning: {}.\n", markdown(warning))));
    format!("{text}\n{}; commit {}.\n", summary.runs(), markdown(&summary.plan.commit_under_test()))
}
