//! The wall-clock time of a simulated host. It shows the true time unless a fault sets it, and survives crashes.

use std::time::Duration;

use nemesis_policy::Shift;

use super::clock::SimTime;

/// Every simulation begins on 1 January 2026: so many nanoseconds after 1970.
const BEGINNING_NS: u64 = 1_767_225_600 * 1_000_000_000;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TimeOfDay {
    pub(super) shift: Shift,
    pub(super) set_at: SimTime,
}

impl TimeOfDay {
    /// The time since 1970 that it shows at `now`.
    #[inline]
    pub(super) fn read(self, now: SimTime) -> Duration {
        if matches!(self.shift, Shift::None) {
            return Duration::from_nanos(BEGINNING_NS + now.0);
        }
        let ahead = self.shift.ahead(now.since(self.set_at));
        Duration::from_nanos((BEGINNING_NS + now.0).saturating_add_signed(ahead.as_nanos()))
    }
}
