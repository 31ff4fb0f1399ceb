//! Time in a search. Every node has its own clock, which advances only when one of its timers expires. So the clocks of two nodes may go at
//! any speed, and a timer may expire at any moment.

use std::collections::BTreeMap;
use std::time::Duration;

use replication::Time;

/// Times from this length on are rounded.
const GRAIN: Duration = Duration::from_millis(50);

/// A shorter time is no waiting time: the node only lets other inputs come first.
const SHORTEST: Duration = Duration::from_millis(10);

/// The clock of a node or a client, with its timers.
#[derive(Debug, Clone)]
pub(crate) struct Clock<T> {
    pub(crate) now: Time,
    timers: BTreeMap<T, Time>,
}

impl<T: Copy + Ord> Clock<T> {
    pub(crate) const fn new(now: Time) -> Self {
        Self { now, timers: BTreeMap::new() }
    }

    pub(crate) fn arm(&mut self, timer: T, after: Duration) {
        self.timers.insert(timer, self.now + rounded(after));
    }

    pub(crate) fn disarm(&mut self, timer: T) {
        self.timers.remove(&timer);
    }

    pub(crate) fn wait_until(&mut self, now: Time) {
        self.now = self.now.max(now);
    }

    /// When the next timer expires.
    pub(crate) fn due(&self) -> Option<Time> {
        self.timers.values().copied().min()
    }

    /// Whether it must advance before the next timer expires.
    pub(crate) fn must_wait(&self) -> bool {
        self.due().is_some_and(|due| SHORTEST <= due - self.now)
    }

    /// The timers in the order in which they run out. Only that tells two clocks apart.
    pub(crate) fn order(&self) -> Vec<T> {
        let mut timers: Vec<T> = self.timers.keys().copied().collect();
        timers.sort_by_key(|timer| self.timers[timer]);
        timers
    }

    /// The timer that is due first runs out.
    pub(crate) fn run_out(&mut self) -> T {
        let timer = *self.order().first().expect("only a clock with a timer is asked");
        self.wait_until(self.timers[&timer]);
        self.disarm(timer);
        timer
    }
}

/// `span` rounded down to a power of two times [`GRAIN`]. That removes the random part of waiting times, which would make every state a new
/// one.
pub(crate) fn rounded(span: Duration) -> Duration {
    let grains = span.as_nanos() / GRAIN.as_nanos();
    match grains.checked_ilog2() {
        Some(doublings) => GRAIN.saturating_mul(1 << doublings.min(31)),
        None => span,
    }
}

#[cfg(test)]
mod tests {
    use super::rounded;
    use std::time::Duration;

    #[test]
    fn the_random_part_of_a_waiting_time_is_removed() {
        let ms = Duration::from_millis;
        assert_eq!([1, 50, 200, 299, 400].map(ms).map(rounded), [1, 50, 200, 200, 400].map(ms));
    }
}
