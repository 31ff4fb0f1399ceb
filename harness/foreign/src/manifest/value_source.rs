//! An entry of `values` in a manifest: a pattern whose named groups are values, and the text in which it is searched.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use nemesis::span::Span;
use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{Pattern, Time, seconds};

/// The shortest and the longest time between two runs of a command.
const EVERY_MIN: Duration = Duration::from_millis(20);
const EVERY_MAX: Duration = Duration::from_hours(1);

/// Where a node shows some of its values.
#[derive(Debug, Clone)]
pub enum ValueSource {
    /// In the lines of its log that match.
    Log(Pattern),
    /// In the output of a command.
    Command(ValueCommand),
}

/// A shell command that each node runs repeatedly once it is ready.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ValueCommand {
    pub command: String,
    /// Is searched in the whole output.
    pub pattern: Pattern,
    /// Time between two runs.
    #[serde(default = "seconds::<1>")]
    pub every: Time,
}

impl ValueSource {
    /// The names of its values.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let (Self::Log(pattern) | Self::Command(ValueCommand { pattern, .. })) = self;
        pattern.0.capture_names().flatten()
    }

    pub(crate) const fn log_pattern(&self) -> Option<&Pattern> {
        match self {
            Self::Log(pattern) => Some(pattern),
            Self::Command(_) => None,
        }
    }

    pub(crate) const fn command(&self) -> Option<&ValueCommand> {
        match self {
            Self::Log(_) => None,
            Self::Command(command) => Some(command),
        }
    }

    /// Whether one log line or one match of a command can have all these `names`. All patterns of the log apply to the same line.
    pub(super) fn can_report_together(sources: &[Self], names: &BTreeSet<&str>) -> bool {
        let of_log = sources.iter().filter(|source| source.log_pattern().is_some()).flat_map(Self::names);
        let mut commands = sources.iter().filter(|source| source.command().is_some());
        names.is_subset(&of_log.collect())
            || commands.any(|command| names.is_subset(&command.names().collect()))
    }

    fn checked(self) -> Result<Self, String> {
        if self.names().next().is_none() {
            return Err(
                r"the pattern names no value: write a named group, such as 'at term (?<term>\d+)'".to_owned()
            );
        }
        match self.command() {
            Some(ValueCommand { command, .. }) if command.trim().is_empty() => {
                Err("the command that prints values is empty".to_owned())
            }
            Some(&ValueCommand { every: Time(every), .. }) if !(EVERY_MIN..=EVERY_MAX).contains(&every) => {
                Err(format!(
                    "{} is out of range: `every` must be from {} to an hour",
                    Span(every),
                    Span(EVERY_MIN)
                ))
            }
            Some(_) | None => Ok(self),
        }
    }
}

/// An untagged enum would hide why a pattern or a table is refused.
impl<'de> Deserialize<'de> for ValueSource {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TextOrTable)
    }
}

struct TextOrTable;

impl<'de> Visitor<'de> for TextOrTable {
    type Value = ValueSource;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a pattern of log lines, or { command = \"..\", pattern = '..' }")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<ValueSource, E> {
        ValueSource::Log(Pattern::deserialize(StrDeserializer::<E>::new(text))?).checked().map_err(E::custom)
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<ValueSource, A::Error> {
        let command = ValueCommand::deserialize(MapAccessDeserializer::new(table))?;
        ValueSource::Command(command).checked().map_err(Error::custom)
    }
}
