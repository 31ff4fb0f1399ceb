//! An entry of `values` in a manifest: a pattern whose named groups are values, and the text in which it is searched.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::span::Span;
use serde::{Deserialize, Deserializer};

use super::probe::{Probe, Table, TextOrTable};
use super::{Pattern, Time, missing, seconds};

/// The shortest and the longest time between two runs of a probe.
const EVERY_MIN: Duration = Duration::from_millis(20);
const EVERY_MAX: Duration = Duration::from_hours(1);

/// Where a node shows some of its values.
#[derive(Debug, Clone)]
pub enum ValueSource {
    /// In the lines of its log that match.
    Log(Pattern),
    /// In the output of a command, or the reply to a request.
    Probe(ValueProbe),
}

/// A probe that each node runs repeatedly once it is ready.
#[derive(Debug, Clone)]
pub struct ValueProbe {
    pub probe: Probe,
    /// Is searched in the whole output.
    pub pattern: Pattern,
    /// Time between two runs.
    pub every: Time,
}

impl ValueSource {
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let (Self::Log(pattern) | Self::Probe(ValueProbe { pattern, .. })) = self;
        pattern.0.capture_names().flatten()
    }

    pub(crate) const fn log_pattern(&self) -> Option<&Pattern> {
        match self {
            Self::Log(pattern) => Some(pattern),
            Self::Probe(_) => None,
        }
    }

    pub(crate) const fn probe(&self) -> Option<&ValueProbe> {
        match self {
            Self::Log(_) => None,
            Self::Probe(probe) => Some(probe),
        }
    }

    /// Whether one log line or one match of a probe can have all these `names`. All patterns of the log apply to the same line.
    pub(super) fn can_report_together(sources: &[Self], names: &BTreeSet<&str>) -> bool {
        let of_log = sources.iter().filter(|source| source.log_pattern().is_some()).flat_map(Self::names);
        let mut probes = sources.iter().filter(|source| source.probe().is_some());
        names.is_subset(&of_log.collect()) || probes.any(|probe| names.is_subset(&probe.names().collect()))
    }

    fn checked(self) -> Result<Self, String> {
        if self.names().next().is_none() {
            return Err(
                r"the pattern names no value: write a named group, such as 'at term (?<term>\d+)'".to_owned()
            );
        }
        Ok(self)
    }
}

impl TextOrTable for ValueSource {
    const EXPECTED: &str = "a pattern of log lines, or a table such as { http = \"..\", pattern = '..' }";

    fn from_text(text: &str) -> Result<Self, String> {
        Self::Log(Pattern::new(text)?).checked()
    }

    fn from_table(table: Table) -> Result<Self, String> {
        let probe = table.probe()?;
        let pattern = Pattern::new(&table.pattern.ok_or_else(|| missing("pattern"))?)?;
        let every = table.every.unwrap_or_else(seconds::<1>);
        if !(EVERY_MIN..=EVERY_MAX).contains(&every.0) {
            let range = format!("from {} to an hour", Span(EVERY_MIN));
            return Err(format!("{} is out of range: `every` must be {range}", Span(every.0)));
        }
        Self::Probe(ValueProbe { probe, pattern, every }).checked()
    }
}

impl<'de> Deserialize<'de> for ValueSource {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::read(deserializer)
    }
}
