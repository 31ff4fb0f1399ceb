//! The value of `--at`.

use std::fmt;

use record::Moment;

use crate::cli::duration::{nanos, parse};

/// A moment as the user names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum At {
    Failure,
    Time(Moment),
}

impl At {
    /// Parses `failure`, `4.25s`, or `-1s` for a time before the load.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (sign, span) = text.strip_prefix('-').map_or((1, text), |span| (-1, span));
        let number = span.strip_suffix('s').unwrap_or(span);
        if text == "failure" {
            Ok(Self::Failure)
        } else if number.parse() == Ok(0.0) {
            Ok(Self::Time(Moment(0)))
        } else {
            let span =
                parse(span).map_err(|_| "expected a time of the run, such as 4.25s, or the word failure")?;
            Ok(Self::Time(Moment(sign * Moment::after_begin(nanos(span)).0)))
        }
    }

    pub(super) const fn time(self) -> Option<Moment> {
        match self {
            Self::Failure => None,
            Self::Time(moment) => Some(moment),
        }
    }
}

impl fmt::Display for At {
    /// As [`Self::parse`] reads it, to the microsecond.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(Moment(ns)) = self.time() else { return write!(f, "failure") };
        let seconds = format!("{:.6}", ns as f64 / 1e9);
        write!(f, "{}s", seconds.trim_end_matches('0').trim_end_matches('.'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_written_as_it_is_read() {
        for text in ["failure", "0s", "10s", "4.25s", "4.250001s", "-0.5s"] {
            assert_eq!(At::parse(text).unwrap().to_string(), text);
        }
        assert_eq!(At::parse("250ms"), Ok(At::Time(Moment(250_000_000))));
        assert!(["", "-", "soon", "--1s", "-failure"].iter().all(|text| At::parse(text).is_err()));
    }
}
