//! What the clocks of a node show, as a function of the machine's monotonic clock. [`code`](crate::x86_64::code) computes the same function.
//!
//! Drift changes the rate of all clocks, as a bad oscillator does. A step changes only the wall clocks. So the monotonic clocks never jump,
//! and keep what they have gained or lost when a drift ends. All times are in nanoseconds.

use nemesis_policy::clock::Shift;

pub(crate) const SECOND: i64 = 1_000_000_000;

/// The clocks that show the time of day.
pub(crate) const WALL_CLOCKS: [i32; 4] =
    [libc::CLOCK_REALTIME, libc::CLOCK_REALTIME_COARSE, libc::CLOCK_REALTIME_ALARM, libc::CLOCK_TAI];

/// The clocks that never jump.
pub(crate) const MONOTONIC_CLOCKS: [i32; 5] = [
    libc::CLOCK_MONOTONIC,
    libc::CLOCK_MONOTONIC_RAW,
    libc::CLOCK_MONOTONIC_COARSE,
    libc::CLOCK_BOOTTIME,
    libc::CLOCK_BOOTTIME_ALARM,
];

/// The ids of all these clocks are below this.
pub(crate) const CLOCK_IDS: usize = 12;

/// A clock that a node has of its own. Clocks of CPU time are not among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NodeClockId(i32);

/// The state of a node's clocks since they were last set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[repr(C)]
pub(crate) struct Setting {
    /// When they were set, by the machine's monotonic clock.
    pub(crate) since: i64,
    /// The drift, in nanoseconds per 2^32 nanoseconds.
    pub(crate) gained: i64,
    /// The offset of the monotonic clocks at `since`.
    pub(crate) monotonic_ahead: i64,
    /// The offset of the wall clocks at `since`.
    pub(crate) wall_ahead: i64,
    /// Added to the wall clocks in every second half period.
    pub(crate) swing: i64,
    /// 0 for none.
    pub(crate) half_period: i64,
    /// For each clock id, what that clock of the machine showed when its monotonic clock showed 0.
    pub(crate) origins: [i64; CLOCK_IDS],
}

impl NodeClockId {
    pub(crate) const REALTIME: Self = Self(libc::CLOCK_REALTIME);
    pub(crate) const MONOTONIC: Self = Self(libc::CLOCK_MONOTONIC);

    pub(crate) fn of(id: i32) -> Option<Self> {
        (WALL_CLOCKS.contains(&id) || MONOTONIC_CLOCKS.contains(&id)).then_some(Self(id))
    }

    pub(crate) fn is_wall(self) -> bool {
        WALL_CLOCKS.contains(&self.0)
    }
}

impl Setting {
    /// The setting that replaces this one at `now`.
    pub(crate) fn followed_by(&self, shift: Shift, now: i64) -> Self {
        let monotonic_ahead = self.ahead(NodeClockId::MONOTONIC, now);
        let correct = Self { since: now, monotonic_ahead, origins: self.origins, ..Self::default() };
        match shift {
            Shift::None => correct,
            Shift::Ahead(ahead) => Self { wall_ahead: ahead.as_nanos(), ..correct },
            Shift::Drift(drift) => Self { gained: drift.gained(), ..correct },
            Shift::Strobe { swing, half_period } => Self {
                swing: swing.as_nanos(),
                half_period: i64::try_from(half_period.as_nanos()).unwrap_or(i64::MAX),
                ..correct
            },
        }
    }

    /// Whether all clocks show what those of the machine show.
    pub(crate) fn is_correct(&self) -> bool {
        [self.gained, self.monotonic_ahead, self.wall_ahead, self.swing] == [0; 4]
    }

    /// What `clock` shows at `now`.
    pub(crate) fn read(&self, clock: NodeClockId, now: i64) -> i64 {
        now + self.origin(clock) + self.ahead(clock, now)
    }

    /// The offset of `clock` at `now`.
    pub(crate) fn ahead(&self, clock: NodeClockId, now: i64) -> i64 {
        let elapsed = (now - self.since).max(0);
        let gained = ((i128::from(elapsed) * i128::from(self.gained)) >> 32) as i64;
        if !clock.is_wall() {
            return self.monotonic_ahead + gained;
        }
        let is_swung = elapsed.checked_div(self.half_period).is_some_and(|halves| halves % 2 == 1);
        self.wall_ahead + gained + if is_swung { self.swing } else { 0 }
    }

    /// What the machine's `clock` showed when its monotonic clock showed 0.
    pub(crate) fn origin(&self, clock: NodeClockId) -> i64 {
        self.origins[clock.0 as usize]
    }

    /// How long it takes from `now` until `clock` first shows `deadline` or more. Not positive if it does already.
    pub(crate) fn time_until(&self, clock: NodeClockId, deadline: i128, now: i64) -> i128 {
        let left = deadline - i128::from(self.read(clock, now));
        if left <= 0 {
            return left;
        }
        if clock.is_wall() && self.half_period != 0 {
            return self.time_until_with_strobe(clock, deadline, now);
        }
        let rate = (1 << 32) + i128::from(self.gained);
        ((left << 32) + rate - 1) / rate
    }

    fn time_until_with_strobe(&self, clock: NodeClockId, deadline: i128, now: i64) -> i128 {
        let half_period = i128::from(self.half_period);
        let elapsed = i128::from((now - self.since).max(0));
        let first_in_phase = |phase: i128, swing: i64| {
            let reached = deadline - i128::from(self.since + self.origin(clock) + self.wall_ahead + swing);
            let reached = reached.max(elapsed);
            let halves = reached / half_period;
            if halves % 2 == phase { reached } else { (halves + 1) * half_period }
        };
        first_in_phase(0, 0).min(first_in_phase(1, self.swing)) - elapsed
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use nemesis_policy::clock::Drift;

    const WALL: NodeClockId = NodeClockId::REALTIME;
    const MONOTONIC: NodeClockId = NodeClockId::MONOTONIC;

    fn at_zero(shift: Shift) -> Setting {
        Setting::default().followed_by(shift, 0)
    }

    #[test]
    fn a_drift_moves_all_clocks_and_the_monotonic_ones_keep_it() {
        let slow = at_zero(Shift::Drift(Drift::millionths(-500_000)));
        assert_eq!([WALL, MONOTONIC].map(|clock| slow.read(clock, 1_000)), [500, 500]);
        let reset = slow.followed_by(Shift::None, 1_000);
        assert_eq!([WALL, MONOTONIC].map(|clock| reset.read(clock, 1_100)), [1_100, 600]);
        assert!(!reset.is_correct());
    }

    #[test]
    fn a_step_moves_only_the_wall_clocks() {
        let stepped = at_zero(Shift::Ahead(70.into()));
        assert_eq!([WALL, MONOTONIC].map(|clock| stepped.read(clock, 10)), [80, 10]);
    }

    #[test]
    fn a_wait_ends_when_its_clock_first_shows_the_deadline() {
        let strobe =
            |swing: i64| Shift::Strobe { swing: swing.into(), half_period: Duration::from_nanos(10) };
        let drift = |millionths| Shift::Drift(Drift::millionths(millionths));
        for shift in [
            Shift::None,
            Shift::Ahead((-9).into()),
            strobe(35),
            strobe(-35),
            drift(-500_000),
            drift(1_000_000),
        ] {
            let setting = at_zero(shift);
            for clock in [WALL, MONOTONIC] {
                for (now, deadline) in (0..40).flat_map(|now| (0..90).map(move |deadline| (now, deadline))) {
                    let first = (now..).find(|time| deadline <= setting.read(clock, *time)).unwrap();
                    let end = now + setting.time_until(clock, deadline.into(), now).max(0) as i64;
                    // A reading is rounded down.
                    assert!(
                        (first..=first + 1).contains(&end),
                        "{shift:?} {clock:?} at {now} until {deadline}: {end}"
                    );
                }
            }
        }
    }
}
