//! Durations as people write them: `4.25s`, `250ms`, `1.5m`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use jiff::SignedDuration;

/// A duration in a schedule file or a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub Duration);

/// A text that is not a duration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpanError(String);

impl FromStr for Span {
    type Err = SpanError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let duration = text.parse::<SignedDuration>().ok().and_then(|signed| signed.try_into().ok());
        duration.map(Self).ok_or_else(|| SpanError(text.to_owned()))
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

impl fmt::Display for SpanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} is not a time; a time is a number and its unit, such as \"4.25s\" or \"250ms\"",
            self.0
        )
    }
}

impl std::error::Error for SpanError {}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::{any, prop_assert_eq, proptest};

    use super::Span;

    #[test]
    fn a_time_is_read_in_the_units_people_use() {
        let check =
            |text: &str, ns: u64| assert_eq!(text.parse(), Ok(Span(Duration::from_nanos(ns))), "{text}");
        check("4.250s", 4_250_000_000);
        check("250ms", 250_000_000);
        check("0s", 0);
        check("1.5m", 90_000_000_000);
        check("2 h", 7_200_000_000_000);
        check("1.5us", 1_500);
        check("7ns", 7);
    }

    #[test]
    fn other_texts_are_refused() {
        for text in ["", "4", "s", "-1s", "1e3s", "4.2501 s s", "0.5ns"] {
            assert!(text.parse::<Span>().is_err(), "{text:?} was accepted");
        }
        assert_eq!(
            "soon".parse::<Span>().unwrap_err().to_string(),
            "\"soon\" is not a time; a time is a number and its unit, such as \"4.25s\" or \"250ms\""
        );
    }

    proptest! {
        #[test]
        fn a_time_is_read_back_exactly(seconds in 0_u32..604_800, ns in 0_u32..1_000_000_000) {
            let span = Span(Duration::new(u64::from(seconds), ns));
            prop_assert_eq!(span.to_string().parse(), Ok(span));
        }

        #[test]
        fn no_text_makes_the_reader_panic(text in any::<String>()) {
            let _ = text.parse::<Span>();
        }
    }
}
