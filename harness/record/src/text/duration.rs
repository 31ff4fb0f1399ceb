//! Durations as people write them: `30s`, `1.5s`, `250ms`, `10m`.

use std::time::Duration;

use nemesis_policy::span::Span;

use crate::text::quantity::DURATION_MAX;

/// A string that is not a duration in the allowed range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a duration is a number above 0 with a unit, such as 250ms, 30s, 10m or 2h, up to 30 days")]
pub struct InvalidDuration;

/// Reads a duration. A number without a unit is in seconds.
pub fn parse(text: &str) -> Result<Duration, InvalidDuration> {
    let span = text.parse().or_else(|_| format!("{text}s").parse()).ok().map(|Span(span)| span);
    span.filter(|span| !span.is_zero() && *span <= DURATION_MAX).ok_or(InvalidDuration)
}

/// `span` in milliseconds, the unit of `results.json`.
pub fn milliseconds(span: Duration) -> f64 {
    span.as_secs_f64() * 1_000.0
}

/// `span` in nanoseconds, the unit of journals.
pub fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

/// Durations as a number of nanoseconds, in files.
pub mod nanoseconds {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    /// Writes the nanoseconds.
    pub fn serialize<S: Serializer>(span: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(super::nanos(*span))
    }

    /// Reads the nanoseconds.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        u64::deserialize(deserializer).map(Duration::from_nanos)
    }
}

/// The same for durations that may be missing.
pub mod optional_nanoseconds {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// Writes the nanoseconds.
    pub fn serialize<S: Serializer>(span: &Option<Duration>, serializer: S) -> Result<S::Ok, S::Error> {
        span.map(super::nanos).serialize(serializer)
    }

    /// Reads the nanoseconds.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
        Ok(Option::deserialize(deserializer)?.map(Duration::from_nanos))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_people_write_them() {
        for (text, ms) in [("30s", 30_000), ("1.5s", 1_500), ("250ms", 250), ("2m", 120_000), ("3", 3_000)] {
            assert_eq!(parse(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for text in ["", "s", "0s", "-1s", "1e99h", "3 weeks", "nan"] {
            assert!(parse(text).is_err(), "{text:?} was accepted");
        }
    }
}
