//! The values that a node showed together, in one log line or in one match of a command's output.

use std::collections::BTreeMap;

use regex_lite::Captures;
use serde::{Deserialize, Serialize};

use crate::manifest::Pattern;
use crate::printed::Printed;

/// The longest value. A longer one is not cut, because different values would become equal.
pub(crate) const VALUE_CHARS_MAX: usize = 200;

/// The longest text that is kept as evidence.
const TEXT_CHARS_MAX: usize = 300;

/// Values that a node showed together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub values: BTreeMap<String, String>,
    /// The log line, or what matched of the command's output.
    pub text: String,
    pub source: Source,
    /// Grows with each report of this source within one incarnation. A log line that is read twice gets the same number.
    pub number: u64,
}

/// Where a report comes from. Only the reports of one source have a known order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    Stdout,
    Stderr,
    /// The probe of `values` with this number, counted from 1.
    Command(usize),
}

impl Report {
    /// What `patterns` find in a complete log `line`. If several have a value of the same name, the first counts.
    pub(crate) fn of_line<'a>(
        patterns: impl Iterator<Item = &'a Pattern>,
        line: &Printed<'_>,
        source: Source,
        number: u64,
    ) -> Option<Self> {
        let mut values = BTreeMap::new();
        let visible = line.visible();
        let mut start = visible.len();
        for pattern in patterns {
            let Some(captures) = line.captures(pattern) else { continue };
            start = captures.get(0).map_or(start, |found| found.start().min(start));
            for (name, value) in named(pattern, &captures) {
                values.entry(name).or_insert(value);
            }
        }
        let text = if visible.len() <= TEXT_CHARS_MAX {
            visible
        } else {
            &visible[visible.floor_char_boundary(start)..]
        };
        (!values.is_empty()).then(|| Self { values, text: excerpt(text), source, number })
    }

    /// The name of a value that has more than [`VALUE_CHARS_MAX`] characters.
    pub(crate) fn too_long(&self) -> Option<&str> {
        let (name, _) = self.values.iter().find(|(_, value)| VALUE_CHARS_MAX < value.chars().count())?;
        Some(name)
    }

    /// A report for each match of `pattern` in the `output` of a command, numbered from `first`.
    pub(crate) fn of_output(pattern: &Pattern, output: &str, source: Source, first: u64) -> Vec<Self> {
        let output = Printed::new(output);
        let matches = pattern
            .0
            .captures_iter(output.text_for(pattern))
            .map(|captures| (named(pattern, &captures), excerpt(&captures[0])));
        let matches = matches.filter(|(values, _)| !values.is_empty());
        matches.zip(first..).map(|((values, text), number)| Self { values, text, source, number }).collect()
    }
}

/// The named groups that matched some text.
fn named(pattern: &Pattern, captures: &Captures<'_>) -> BTreeMap<String, String> {
    let value = |name: &str| {
        let found = captures.name(name).filter(|found| !found.is_empty())?;
        Some((name.to_owned(), found.as_str().to_owned()))
    };
    pattern.0.capture_names().flatten().filter_map(value).collect()
}

/// `text` on one line, without its middle if it is long.
fn excerpt(text: &str) -> String {
    let chars: Vec<char> = Vec::from_iter(text.split_whitespace()).join(" ").chars().collect();
    if chars.len() <= TEXT_CHARS_MAX {
        return String::from_iter(chars);
    }
    let half = TEXT_CHARS_MAX / 2;
    format!("{} .. {}", String::from_iter(&chars[..half]), String::from_iter(&chars[chars.len() - half..]))
}

#[cfg(test)]
mod tests {
    use regex_lite::Regex;

    use super::*;

    fn pattern(text: &str) -> Pattern {
        Pattern(Regex::new(text).unwrap())
    }

    fn values(report: &Report) -> String {
        Vec::from_iter(report.values.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
    }

    #[test]
    fn all_patterns_add_to_the_report_of_a_line() {
        let patterns = [r"term (?<term>\d+)( of (?<shard>\w*))?", r"became (?<role>\w+)"].map(pattern);
        let of = |line: &str| Report::of_line(patterns.iter(), &Printed::new(line), Source::Stdout, 1);
        assert_eq!(values(&of("became leader at term 7 of ").unwrap()), "role=leader term=7");
        assert_eq!(of("nothing"), None);
        let long = of(&format!("{} term 8 {}", "é".repeat(1_000), "é".repeat(1_000))).unwrap();
        assert!(long.text.starts_with("term 8") && long.text.chars().count() < 2 * TEXT_CHARS_MAX);
    }

    #[test]
    fn each_match_in_the_output_of_a_command_is_a_report() {
        let pattern = pattern(r"shard:(?<shard>\w+)\s+commit:(?<commit>\d+)");
        let reports =
            Report::of_output(&pattern, "shard:a\r\ncommit:1\r\nshard:b\r\ncommit:2", Source::Command(1), 5);
        assert_eq!(Vec::from_iter(reports.iter().map(values)), ["commit=1 shard=a", "commit=2 shard=b"]);
        let coloured =
            Report::of_output(&pattern, "\u{1b}[1mshard:\u{1b}[0ma commit:1", Source::Command(1), 1);
        assert_eq!(Vec::from_iter(coloured.iter().map(values)), ["commit=1 shard=a"]);
        assert_eq!((reports[1].number, reports[1].text.as_str()), (6, "shard:b commit:2"));
    }
}
