//! The story as plain text. Lines that are not indented are headings.

use std::fmt;

use super::{FINDINGS_PER_KIND_MAX, Finding, Seen, Story};

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline)?;
        if let Some(cause) = self.findings.first() {
            writeln!(f, "  {cause}")?;
        }
        for (name, text) in [("promised", &self.promise), ("look at", &self.advice)] {
            if let Some(text) = text {
                writeln!(f, "  {name:<9} {text}")?;
            }
        }
        for (heading, findings) in self.further_findings() {
            list(f, heading, findings)?;
        }
        self.faults(f)?;
        if let Some(primaries) = &self.primaries {
            writeln!(f, "\n{primaries}")?;
        }
        self.nodes(f)?;
        // The last lines, so that a terminal can colour them.
        list(f, "The operations that prove it", self.drawing.iter().map(|line| format!("  {}", line.text)))
    }
}

impl Story {
    /// What happened and the first evidence of it, in one line.
    #[must_use]
    pub fn summary(&self) -> String {
        let cause = self.findings.first().map_or_else(String::new, |finding| format!(": {finding}"));
        format!("{}{cause}", self.headline)
    }

    /// The findings after the first, under a heading for each place where they were seen.
    pub fn further_findings(&self) -> [(&'static str, impl Iterator<Item = &Finding>); 3] {
        let of = |seen| self.findings.iter().skip(1).filter(move |finding| finding.seen == seen);
        [
            ("Also inside the system", of(Seen::Inside)),
            ("What clients saw", of(Seen::ByClients)),
            ("Without an answer", of(Seen::Silence)),
        ]
    }

    fn faults(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        list(f, "Faults just before", self.faults.iter())?;
        match self.other_faults {
            0 => Ok(()),
            _ if self.faults.is_empty() => Ok(()),
            1 => writeln!(f, "  (1 other fault: see the report)"),
            others => writeln!(f, "  ({others} other faults: see the report)"),
        }
    }

    fn nodes(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(at) = self.at.filter(|_| !self.nodes.is_empty()) else { return Ok(()) };
        writeln!(f, "\nWhat each node believed at {at}")?;
        for node in &self.nodes {
            writeln!(f, "  {:<4} {}", node.node, node.state)?;
            for event in &node.events {
                writeln!(f, "         {event}")?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.sentence)?;
        let bound = if self.count < FINDINGS_PER_KIND_MAX { "" } else { "at least " };
        match (self.count, self.keys) {
            (1, _) => Ok(()),
            (count, 0 | 1) => write!(f, " (first of {bound}{count} such cases)"),
            (count, keys) => write!(f, " (first of {bound}{count} such cases on {keys} keys)"),
        }
    }
}

/// A heading and its lines; nothing if there are none.
fn list(
    f: &mut fmt::Formatter<'_>,
    heading: &str,
    lines: impl Iterator<Item = impl fmt::Display>,
) -> fmt::Result {
    for (number, line) in lines.enumerate() {
        if number == 0 {
            writeln!(f, "\n{heading}")?;
        }
        writeln!(f, "  {line}")?;
    }
    Ok(())
}
