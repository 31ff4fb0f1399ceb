//! Text that a server has printed, as the patterns of its manifest see it.
//!
//! Many servers colour their logs even in a file. A pattern is written for what a person sees, so it is tried without the escape sequences
//! first. It is tried with them, too, because a pattern may spell them out.

use regex_lite::Captures;

use crate::manifest::Pattern;

/// A log line, or the output of a command.
#[derive(Debug)]
pub(crate) struct Printed<'a> {
    raw: &'a str,
    /// `None` if the text has no escape sequence.
    stripped: Option<String>,
}

impl<'a> Printed<'a> {
    pub(crate) fn new(raw: &'a str) -> Self {
        let stripped = raw.contains('\u{1b}').then(|| anstream::adapter::strip_str(raw).to_string());
        Self { raw, stripped }
    }

    /// The text without escape sequences.
    pub(crate) fn visible(&self) -> &str {
        self.stripped.as_deref().unwrap_or(self.raw)
    }

    pub(crate) fn matches(&self, pattern: &Pattern) -> bool {
        pattern.0.is_match(self.text_for(pattern))
    }

    /// The first match.
    pub(crate) fn captures(&self, pattern: &Pattern) -> Option<Captures<'_>> {
        pattern.0.captures(self.text_for(pattern))
    }

    /// The form of the text in which `pattern` is searched for.
    pub(crate) fn text_for(&self, pattern: &Pattern) -> &str {
        match &self.stripped {
            Some(stripped) if pattern.0.is_match(stripped) => stripped,
            Some(_) | None => self.raw,
        }
    }
}
