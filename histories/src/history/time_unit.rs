//! The unit of the times in a file: nanoseconds, unless a time has a fraction. Then they are seconds.
//!
//! JavaScript and Go print 2.0 as `2`, so the integers that follow a fraction are seconds, too. Those before it have already been taken
//! for nanoseconds. That keeps them in order, and a warning says so.

use super::{Defect, Warning};

const NANOSECONDS_PER_SECOND: u64 = 1_000_000_000;

/// Further digits of a fraction are dropped.
const FRACTION_DIGITS: usize = 9;

/// A time as a file has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WrittenTime {
    Integer(u64),
    /// It had a fraction or an exponent.
    Seconds {
        nanoseconds: u64,
    },
}

/// What the times so far have shown of their unit.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum TimeUnit {
    /// All were 0.
    #[default]
    Unknown,
    Nanoseconds,
    Seconds,
    /// The first fraction was in this line, after times that were taken for nanoseconds.
    SecondsFrom {
        line: u64,
    },
}

impl WrittenTime {
    /// Reads the number `text` of a `field`.
    pub(crate) fn parse(text: &str, field: &'static str) -> Result<Self, Defect> {
        if let Ok(integer) = text.parse() {
            return Ok(Self::Integer(integer));
        }
        let nanoseconds = if text.contains(['e', 'E']) {
            text.parse::<f64>().ok().and_then(|seconds| nanoseconds(&seconds.to_string()))
        } else {
            nanoseconds(text)
        };
        nanoseconds.map(|nanoseconds| Self::Seconds { nanoseconds }).ok_or(bad_time(field))
    }
}

impl TimeUnit {
    /// The `time` of a `field` in `line`, in nanoseconds.
    #[inline]
    pub(crate) fn read(&mut self, time: WrittenTime, field: &'static str, line: u64) -> Result<u64, Defect> {
        match (time, *self) {
            (WrittenTime::Integer(0), _) => Ok(0),
            (WrittenTime::Integer(nanoseconds), Self::Unknown | Self::Nanoseconds) => {
                *self = Self::Nanoseconds;
                Ok(nanoseconds)
            }
            (WrittenTime::Integer(seconds), Self::Seconds | Self::SecondsFrom { .. }) => {
                seconds.checked_mul(NANOSECONDS_PER_SECOND).ok_or(bad_time(field))
            }
            (WrittenTime::Seconds { nanoseconds }, unit) => {
                *self = match unit {
                    Self::Unknown => Self::Seconds,
                    Self::Nanoseconds => Self::SecondsFrom { line },
                    Self::Seconds | Self::SecondsFrom { .. } => unit,
                };
                Ok(nanoseconds)
            }
        }
    }

    /// The warning about `file`, if its first times were read in the wrong unit.
    pub(crate) fn warning(self, file: &str) -> Option<Warning> {
        let Self::SecondsFrom { line } = self else { return None };
        let text = "times are seconds from here on; the earlier ones have no fraction, so they keep their order but are shown as nanoseconds";
        Some(Warning { file: file.to_owned(), line, text: text.to_owned() })
    }
}

/// The defect of a `field` that is no time.
pub(crate) const fn bad_time(field: &'static str) -> Defect {
    Defect::BadField {
        field,
        expected: "a non-negative integer in nanoseconds, or seconds with a fraction below 18,446,744,073",
    }
}

/// Reads decimal `seconds` exactly. A float would round the time since 1970 to a fraction of a microsecond.
fn nanoseconds(seconds: &str) -> Option<u64> {
    let (whole, fraction) = seconds.split_once('.').unwrap_or((seconds, ""));
    if whole.is_empty() || !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    format!("{whole}{fraction:0<FRACTION_DIGITS$.FRACTION_DIGITS$}").parse().ok()
}
