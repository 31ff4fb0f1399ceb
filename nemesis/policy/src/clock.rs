//! How a clock deviates from the real time.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The largest offset of a clock, in either direction.
pub const AHEAD_MAX: Duration = Duration::from_secs(40 * 365 * 24 * 3600);

/// The offset of a clock from the real time; negative when it is behind. At most [`AHEAD_MAX`] either way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(from = "i64", into = "i64")]
pub struct Ahead(i64);

impl Ahead {
    /// Ahead by this much, or by [`AHEAD_MAX`] if it is more.
    pub fn by(time: Duration) -> Self {
        Self(i64::try_from(time.min(AHEAD_MAX).as_nanos()).expect("40 years fit into 63 bits"))
    }

    /// Behind by this much, or by [`AHEAD_MAX`] if it is more.
    pub fn behind(time: Duration) -> Self {
        Self(-Self::by(time).0)
    }

    /// The same in nanoseconds.
    pub fn as_nanos(self) -> i64 {
        self.0
    }
}

impl From<i64> for Ahead {
    /// Ahead by this many nanoseconds.
    fn from(nanos: i64) -> Self {
        let time = Duration::from_nanos(nanos.unsigned_abs());
        if nanos < 0 { Self::behind(time) } else { Self::by(time) }
    }
}

impl From<Ahead> for i64 {
    fn from(ahead: Ahead) -> Self {
        ahead.0
    }
}

/// The drift of a clock in parts per million; negative when it runs slow. It never stops or runs backwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(from = "i32", into = "i32")]
pub struct Drift(i32);

impl Drift {
    /// The fastest clock runs at twice the normal rate, the slowest at a thousandth of it.
    const MILLIONTHS: std::ops::RangeInclusive<i32> = -999_000..=1_000_000;

    /// A drift of this many parts per million, clamped to the possible range.
    pub fn millionths(number: i32) -> Self {
        Self(number.clamp(*Self::MILLIONTHS.start(), *Self::MILLIONTHS.end()))
    }

    /// Nanoseconds gained in 2^32 nanoseconds.
    pub fn gained(self) -> i64 {
        (i64::from(self.0) << 32) / 1_000_000
    }
}

impl From<i32> for Drift {
    fn from(millionths: i32) -> Self {
        Self::millionths(millionths)
    }
}

impl From<Drift> for i32 {
    fn from(drift: Drift) -> Self {
        drift.0
    }
}

/// How a clock deviates from the real time, from the moment at which it is set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Shift {
    /// It shows the real time.
    #[default]
    None,
    /// It has a constant offset. Setting this makes the clock jump.
    Ahead(Ahead),
    /// It starts at the real time and drifts away.
    Drift(Drift),
    /// It alternates at equal intervals between the real time and an offset of `swing`.
    Strobe { swing: Ahead, half_period: Duration },
}

impl Shift {
    /// By how much the clock is ahead, `elapsed` after it was set.
    pub fn ahead(self, elapsed: Duration) -> Ahead {
        let is_away = |half: Duration| {
            elapsed.as_nanos().checked_div(half.as_nanos()).is_some_and(|halves| halves % 2 == 1)
        };
        match self {
            Self::Ahead(ahead) => ahead,
            Self::Drift(Drift(millionths)) => {
                let gained = elapsed * millionths.unsigned_abs() / 1_000_000;
                if millionths < 0 { Ahead::behind(gained) } else { Ahead::by(gained) }
            }
            Self::Strobe { swing, half_period } if is_away(half_period) => swing,
            Self::Strobe { .. } | Self::None => Ahead::default(),
        }
    }
}

impl fmt::Display for Ahead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.unsigned_abs() as f64 / 1e9;
        let side = if self.0 < 0 { "behind" } else { "ahead" };
        write!(f, "{seconds} s {side}")
    }
}

impl Shift {
    /// `the clock was 1.5 s ahead`.
    pub fn in_the_past(self) -> String {
        self.sentence("was", "went")
    }

    fn sentence(self, is: &str, goes: &str) -> String {
        match self {
            Self::None => format!("the clock {is} right"),
            Self::Ahead(ahead) => format!("the clock {is} {ahead}"),
            Self::Drift(Drift(millionths)) => {
                let pace = if millionths < 0 { "slow" } else { "fast" };
                format!("the clock {goes} {} % too {pace}", f64::from(millionths.abs()) / 1e4)
            }
            Self::Strobe { swing, half_period } => {
                format!("the clock {is} {swing} for {} ms, again and again", half_period.as_millis())
            }
        }
    }
}

impl fmt::Display for Shift {
    /// `the clock is 1.5 s ahead`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence("is", "goes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shift_is_said_in_words() {
        let check = |shift: Shift, expected| assert_eq!(shift.to_string(), expected);
        let swing = Ahead::behind(Duration::from_millis(1500));
        check(Shift::Ahead(swing), "the clock is 1.5 s behind");
        check(Shift::Drift(Drift::millionths(5_000)), "the clock goes 0.5 % too fast");
        let half_period = Duration::from_millis(20);
        check(Shift::Strobe { swing, half_period }, "the clock is 1.5 s behind for 20 ms, again and again");
    }

    #[test]
    fn a_drift_grows_and_a_strobe_returns() {
        let ahead = |shift: Shift| [0, 15, 25].map(|ms| shift.ahead(Duration::from_millis(ms)).as_nanos());
        assert_eq!(ahead(Shift::Drift(Drift::millionths(-2))), [0, -30, -50]);
        assert_eq!(
            ahead(Shift::Strobe { swing: 7.into(), half_period: Duration::from_millis(10) }),
            [0, 7, 0]
        );
    }

    #[test]
    fn a_clock_is_never_ahead_by_more_than_the_limit_and_never_stands_still() {
        assert_eq!(Ahead::from(i64::MIN), Ahead::behind(AHEAD_MAX));
        assert_eq!(Ahead::by(Duration::MAX), Ahead::by(AHEAD_MAX));
        assert_eq!(Drift::millionths(i32::MIN), Drift::millionths(-999_000));
    }
}
