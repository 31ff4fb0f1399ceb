//! The invariants and assertions of a run as a table, the violated ones first.

use record::results::{Property, PropertyKind, PropertyStatus};

use super::escaped;

/// A longer table is folded.
const OPEN_ROWS_MAX: usize = 30;

pub(super) fn html(properties: &[Property]) -> String {
    if properties.is_empty() {
        return String::new();
    }
    let mut sorted = Vec::from_iter(properties);
    sorted.sort_by_key(|property| property.status);
    let rows: String = sorted.into_iter().map(row).collect();
    let summary = Property::summaries(properties).join("; ");
    let open = if properties.len() <= OPEN_ROWS_MAX { " open" } else { "" };
    let has_commands = properties.iter().any(|property| property.kind == PropertyKind::Command);
    let heading =
        if has_commands { "Test commands, invariants and assertions" } else { "Invariants and assertions" };
    format!(
        "<section id=\"properties\">\n<h2>{heading}</h2>\n<details{open}><summary>{summary}</summary>\n\
         <div class=\"wide\"><table>\n{rows}</table></div></details>\n</section>\n"
    )
}

fn row(Property { kind, name, status, detail, .. }: &Property) -> String {
    let class = match status {
        PropertyStatus::Violated => "violated",
        PropertyStatus::NotExercised => "not-exercised",
        PropertyStatus::Held => "held",
    };
    let name = escaped(name);
    let detail = escaped(detail);
    format!("<tr><td class=\"{class}\">{status}</td><td>{kind}</td><td>{name}</td><td>{detail}</td></tr>\n")
}
