//! The answer about a file, whatever kind of history it has.

use record::results::Decision;
use serde_json::Value;

/// A history that has been judged.
pub(super) trait Answer {
    fn decision(&self) -> Decision;

    fn text(&self) -> String;

    fn json(&self) -> Value;

    /// A web page with the evidence, if this kind of history has one.
    fn page(self: Box<Self>) -> Option<String>;
}

/// The line below the first findings, if not `all` of them are shown.
pub(super) fn more(all: usize, shown_max: usize) -> Option<String> {
    (shown_max < all).then(|| format!("  and {} more; --json has all\n", all - shown_max))
}
