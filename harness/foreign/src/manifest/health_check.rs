//! The key `healthcheck`: how the health check of an image is used.

use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{TIME_MAX, Time};

/// The default for `ready` in an image.
#[derive(Debug, Clone)]
pub enum HealthCheck {
    Off,
    On(HealthSettings),
}

/// What replaces the settings of the image.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealthSettings {
    /// `CMD` or `CMD-SHELL`, and a command.
    pub test: Option<Vec<String>>,
    /// The time before each check, until the node has been ready once. By default it is probed as with `ready`.
    pub interval: Option<Time>,
    pub timeout: Option<Time>,
}

struct FlagOrTable;

impl HealthCheck {
    pub const fn settings(&self) -> Option<&HealthSettings> {
        match self {
            Self::Off => None,
            Self::On(settings) => Some(settings),
        }
    }
}

impl Default for HealthCheck {
    fn default() -> Self {
        Self::On(HealthSettings::default())
    }
}

impl<'de> Deserialize<'de> for HealthCheck {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(FlagOrTable)
    }
}

impl<'de> Visitor<'de> for FlagOrTable {
    type Value = HealthCheck;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("true, false, or a table such as { interval = \"5s\" }")
    }

    fn visit_bool<E: Error>(self, is_on: bool) -> Result<HealthCheck, E> {
        Ok(if is_on { HealthCheck::default() } else { HealthCheck::Off })
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<HealthCheck, A::Error> {
        let settings = HealthSettings::deserialize(MapAccessDeserializer::new(table))?;
        let is_command =
            |words: &[String]| matches!(words, [form, _, ..] if form == "CMD" || form == "CMD-SHELL");
        if !settings.test.as_deref().is_none_or(is_command) {
            return Err(Error::custom("`test` is a list of CMD or CMD-SHELL and a command"));
        }
        if [settings.interval, settings.timeout]
            .iter()
            .flatten()
            .any(|Time(time)| time.is_zero() || TIME_MAX < *time)
        {
            return Err(Error::custom("the times of a health check must be above 0 and at most a day"));
        }
        Ok(HealthCheck::On(settings))
    }
}
