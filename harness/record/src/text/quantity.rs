//! The numbers of a test. Each is checked when it is parsed, from a file or from the command line.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, de};

/// The longest allowed duration: 30 days.
pub const DURATION_MAX: Duration = Duration::from_hours(30 * 24);

/// An integer from 1 to `MAX`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "i64", into = "u64")]
pub struct Count<const MAX: u64>(u64);

/// Operations per second: above 0, at most [`Rate::MAX`].
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(try_from = "f64", into = "f64")]
pub struct Rate(f64);

/// A number outside its bounds.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{number} is not {expected}")]
pub struct OutOfBounds {
    number: String,
    expected: String,
}

impl<const MAX: u64> Count<MAX> {
    /// `number` as a count.
    ///
    /// # Panics
    /// When it is not from 1 to `MAX`. Use [`TryFrom`] for numbers from outside the program.
    pub const fn new(number: u64) -> Self {
        assert!(0 < number && number <= MAX, "the number is outside its bounds");
        Self(number)
    }

    /// The number.
    pub const fn get(self) -> u64 {
        self.0
    }

    /// The number, as a size in memory.
    pub const fn size(self) -> usize {
        self.0 as usize
    }

    fn refused(number: &impl ToString) -> OutOfBounds {
        OutOfBounds { number: number.to_string(), expected: format!("a whole number from 1 to {MAX}") }
    }
}

impl<const MAX: u64> TryFrom<i64> for Count<MAX> {
    type Error = OutOfBounds;

    fn try_from(number: i64) -> Result<Self, OutOfBounds> {
        let count = u64::try_from(number).ok().filter(|count| (1..=MAX).contains(count));
        count.map(Self).ok_or_else(|| Self::refused(&number))
    }
}

impl<const MAX: u64> From<Count<MAX>> for u64 {
    fn from(count: Count<MAX>) -> Self {
        count.0
    }
}

impl<const MAX: u64> FromStr for Count<MAX> {
    type Err = OutOfBounds;

    fn from_str(text: &str) -> Result<Self, OutOfBounds> {
        text.parse::<i64>().map_err(|_| Self::refused(&text)).and_then(Self::try_from)
    }
}

impl<const MAX: u64> fmt::Display for Count<MAX> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Rate {
    /// The highest allowed rate.
    pub const MAX: f64 = 1_000_000.0;

    /// `rate` operations per second.
    ///
    /// # Panics
    /// When it is outside its bounds. Use [`TryFrom`] for numbers from outside the program.
    pub const fn new(rate: f64) -> Self {
        assert!(0.0 < rate && rate <= Self::MAX, "the rate is outside its bounds");
        Self(rate)
    }

    /// Operations per second.
    pub const fn get(self) -> f64 {
        self.0
    }

    fn refused(rate: &impl ToString) -> OutOfBounds {
        let expected = format!("a rate above 0 and up to {} operations per second", Self::MAX);
        OutOfBounds { number: rate.to_string(), expected }
    }
}

impl TryFrom<f64> for Rate {
    type Error = OutOfBounds;

    fn try_from(rate: f64) -> Result<Self, OutOfBounds> {
        if 0.0 < rate && rate <= Self::MAX { Ok(Self(rate)) } else { Err(Self::refused(&rate)) }
    }
}

impl From<Rate> for f64 {
    fn from(rate: Rate) -> Self {
        rate.0
    }
}

impl FromStr for Rate {
    type Err = OutOfBounds;

    fn from_str(text: &str) -> Result<Self, OutOfBounds> {
        text.parse::<f64>().map_err(|_| Self::refused(&text)).and_then(Self::try_from)
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Reads a share, compared with other shares.
pub fn weight<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
    let weight = f64::deserialize(deserializer)?;
    let is_share = weight.is_finite() && 0.0 < weight;
    if is_share {
        Ok(weight)
    } else {
        Err(de::Error::custom(format!("weight {weight} is not a number above 0")))
    }
}

/// Durations that may be missing, as a number of seconds, in files.
pub mod optional_seconds {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Seconds(#[serde(with = "super::seconds")] Duration);

    /// Writes the seconds.
    pub fn serialize<S: Serializer>(span: &Option<Duration>, serializer: S) -> Result<S::Ok, S::Error> {
        span.map(Seconds).serialize(serializer)
    }

    /// Reads the seconds, and checks their bounds.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
        Ok(Option::deserialize(deserializer)?.map(|Seconds(span)| span))
    }
}

/// Durations as a number of seconds, in files.
pub mod seconds {
    use std::time::Duration;

    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    use super::{DURATION_MAX, OutOfBounds};

    /// Writes the seconds.
    pub fn serialize<S: Serializer>(span: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(span.as_secs_f64())
    }

    /// Reads the seconds, and checks their bounds.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        let seconds = f64::deserialize(deserializer)?;
        let span = Duration::try_from_secs_f64(seconds).ok();
        span.filter(|span| !span.is_zero() && *span <= DURATION_MAX).ok_or_else(|| {
            let expected = "a time above 0 s and up to 30 days".to_owned();
            D::Error::custom(OutOfBounds { number: format!("{seconds} s"), expected })
        })
    }
}

/// The same for a duration that may be zero.
pub mod seconds_or_zero {
    use std::time::Duration;

    use serde::de::IntoDeserializer;
    use serde::{Deserialize, Deserializer};

    pub use super::seconds::serialize;

    /// Reads the seconds, and checks their bounds.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        let seconds = f64::deserialize(deserializer)?;
        if seconds == 0.0 {
            Ok(Duration::ZERO)
        } else {
            super::seconds::deserialize(seconds.into_deserializer())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Count, Rate};

    #[test]
    fn a_number_outside_its_bounds_is_refused_with_the_bounds() {
        for text in ["0", "11", "-1", "many", "1.5", "99999999999999999999"] {
            let refused = text.parse::<Count<10>>().expect_err("it is outside the bounds").to_string();
            assert_eq!(refused, format!("{text} is not a whole number from 1 to 10"));
        }
        assert_eq!("10".parse(), Ok(Count::<10>::new(10)));
        for text in ["0", "-5", "NaN", "inf", "1000001", "fast"] {
            assert!(text.parse::<Rate>().is_err(), "{text} was accepted");
        }
    }
}
