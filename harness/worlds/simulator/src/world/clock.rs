//! Virtual time, and the clocks of nodes, which deviate from it.

use std::ops::Add;
use std::time::Duration;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use replication::Time;

/// Nanoseconds since the start of the simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct SimTime(pub(super) u64);

/// A node's clock. It starts at a random time and runs a little too fast or too slow.
#[derive(Debug, Clone, Copy)]
pub(super) struct NodeClock {
    origin_ns: u64,
    /// Parts per million; negative if slow.
    drift_ppm: i64,
}

/// Latest time that a clock shows at the start of the simulation: a machine that has been up for a month.
const ORIGIN_NS_MAX: u64 = 31 * 24 * 3600 * 1_000_000_000;

const MILLION: i64 = 1_000_000;

impl SimTime {
    /// The time since `earlier`, or zero.
    #[inline]
    pub(super) const fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for SimTime {
    type Output = Self;

    #[inline]
    fn add(self, span: Duration) -> Self {
        Self(self.0.saturating_add(nanos(span)))
    }
}

impl NodeClock {
    /// A clock whose rate is wrong by at most `drift_ppm_max`, which is below a million.
    pub(super) fn draw(drift_ppm_max: u32, rng: &mut ChaCha8Rng) -> Self {
        let drift_ppm_max = i64::from(drift_ppm_max).min(MILLION - 1);
        Self {
            origin_ns: rng.random_range(0..ORIGIN_NS_MAX),
            drift_ppm: rng.random_range(-drift_ppm_max..=drift_ppm_max),
        }
    }

    /// What the clock shows at `moment`.
    #[inline]
    pub(super) fn read(self, moment: SimTime) -> Time {
        // In two parts, because a division of 128 bits is slow.
        let ms = (moment.0 / 1_000_000).cast_signed();
        let ns = (moment.0 % 1_000_000).cast_signed();
        let gained = ms * self.drift_ppm + ns * self.drift_ppm / MILLION;
        Time::from_nanos((moment.0 + self.origin_ns).saturating_add_signed(gained))
    }

    /// The virtual time in which this clock advances by `span`.
    pub(super) fn virtual_duration(self, span: Duration) -> Duration {
        let rate = u64::try_from(MILLION + self.drift_ppm).expect("no clock runs backwards");
        // In two parts, because a division of 128 bits is slow.
        let whole_ns = (nanos(span) / rate).saturating_mul(1_000_000);
        let rest_ns = (nanos(span) % rate * 1_000_000).div_ceil(rate);
        Duration::from_nanos(whole_ns.saturating_add(rest_ns))
    }
}

/// `span` in nanoseconds, at most `u64::MAX`.
#[inline]
pub(super) fn nanos(span: Duration) -> u64 {
    span.as_secs().saturating_mul(1_000_000_000).saturating_add(u64::from(span.subsec_nanos()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_advances_by_a_span_in_the_time_that_it_takes() {
        for drift_ppm in [-100_000, -37, 0, 37, 100_000] {
            let clock = NodeClock { origin_ns: 5, drift_ppm };
            for span_ms in [1, 50, 333, 60_000] {
                let begin = SimTime(123_456_789);
                let span = Duration::from_millis(span_ms);
                let shown = clock.read(begin + clock.virtual_duration(span)) - clock.read(begin);
                assert!(shown.abs_diff(span) <= Duration::from_nanos(2), "{drift_ppm}: {shown:?}");
            }
        }
    }
}
