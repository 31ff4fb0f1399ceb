//! Detects a livelock: a node that does more work than any CPU could. A step takes no virtual time, so its run would never end.

use super::clock::SimTime;

/// The most steps and effects of one node within [`WINDOW_NS`].
const WORK_MAX: usize = 1_000_000;

const WINDOW_NS: u64 = 100_000_000;

/// Why such a node is ended.
pub(super) const REASON: &str = "the simulation ended it after a million steps and effects within 100 ms: its messages multiply, or a \
     timer keeps expiring immediately";

/// What a node has done in the current window.
#[derive(Debug, Default)]
pub(super) struct LivelockDetector {
    window_end: SimTime,
    work: usize,
}

impl LivelockDetector {
    /// Counts a step with so many `effects`. Returns whether that is too much.
    #[inline]
    pub(super) fn is_livelocked(&mut self, now: SimTime, effects: usize) -> bool {
        if self.window_end <= now {
            *self = Self { window_end: SimTime(now.0.saturating_add(WINDOW_NS)), work: 0 };
        }
        self.work += 1 + effects;
        WORK_MAX < self.work
    }
}
