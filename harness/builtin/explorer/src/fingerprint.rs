//! Tells states apart by a hash of their `Debug` text, which shows all fields. So the protocols need nothing for it.
//!
//! Two things in the text do not tell states apart: the random numbers of a node, which only vary its waiting times, and the moment at which
//! something happened. Only how long ago that was matters, and only roughly.

use std::fmt::{self, Debug, Write};

use replication::Time;
use twox_hash::XxHash64;

use crate::clock::rounded;

/// The hash of `it` on a clock that shows `now`.
pub(crate) fn fingerprint(now: Time, it: &impl Debug) -> u64 {
    let mut filter = Filter { text: String::with_capacity(1 << 12), now, last: Last::Other };
    write!(filter, "{it:?}").expect("text can be written to memory");
    XxHash64::oneshot(0, filter.text.as_bytes())
}

/// Collects the text that tells states apart.
struct Filter {
    text: String,
    now: Time,
    last: Last,
}

/// What the text written last means for the next part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Last {
    Other,
    /// The name of a type whose number is not copied.
    Name(Hidden),
    /// The same, and its parenthesis.
    Opened(Hidden),
}

/// A number that is not copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hidden {
    Moment,
    RandomNumbers,
}

impl Filter {
    fn hide(&mut self, hidden: Hidden, number: &str) {
        if let (Hidden::Moment, Ok(ns)) = (hidden, number.parse()) {
            let at = Time::from_nanos(ns);
            let ago = rounded(self.now - at);
            let ahead = rounded(at - self.now);
            self.text.push_str(&format!("{}-{}", ago.as_nanos(), ahead.as_nanos()));
        }
    }
}

impl Write for Filter {
    fn write_str(&mut self, part: &str) -> fmt::Result {
        self.last = match (self.last, part) {
            (Last::Name(hidden), "(") => Last::Opened(hidden),
            (Last::Opened(hidden), number) => {
                self.hide(hidden, number);
                self.last = Last::Other;
                return Ok(());
            }
            (_, "Time") => Last::Name(Hidden::Moment),
            (_, "Rng") => Last::Name(Hidden::RandomNumbers),
            _ => Last::Other,
        };
        self.text.push_str(part);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use replication::Time;

    use super::fingerprint;

    #[test]
    fn two_states_are_equal_if_the_same_happened_equally_long_ago() {
        let at = |ms| Time::ZERO + Duration::from_millis(ms);
        let hash = |now, heard| fingerprint(at(now), &("heard", Some(at(heard))));
        assert_eq!(hash(1_000, 800), hash(5_000, 4_790));
        assert_ne!(hash(1_000, 800), hash(1_000, 1_000));
        assert_ne!(hash(1_000, 800), hash(800, 1_000));
    }
}
