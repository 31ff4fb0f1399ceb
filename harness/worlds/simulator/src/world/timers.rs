//! The timers of a node or of the administrator. The event queue still holds timers that were armed again or disarmed; a generation number
//! shows which event counts.

use std::collections::BTreeMap;

/// The generation of a timer: it changes whenever the timer is armed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Arming(u64);

#[derive(Debug)]
pub(super) struct Timers<T> {
    armed: BTreeMap<T, Arming>,
    armings: u64,
}

impl<T: Copy + Ord> Timers<T> {
    pub(super) fn new() -> Self {
        Self { armed: BTreeMap::new(), armings: 0 }
    }

    /// Arms `timer`, replacing an earlier arming.
    pub(super) fn arm(&mut self, timer: T) -> Arming {
        self.armings += 1;
        let arming = Arming(self.armings);
        self.armed.insert(timer, arming);
        arming
    }

    pub(super) fn disarm(&mut self, timer: T) {
        self.armed.remove(&timer);
    }

    /// Whether this arming of `timer` is current. If so, the timer is disarmed.
    pub(super) fn run_out(&mut self, timer: T, arming: Arming) -> bool {
        let current = self.armed.get(&timer) == Some(&arming);
        if current {
            self.armed.remove(&timer);
        }
        current
    }
}

#[cfg(test)]
mod tests {
    use super::Timers;

    #[test]
    fn only_the_last_arming_of_a_timer_runs_out_and_only_once() {
        let mut timers = Timers::new();
        let first = timers.arm('t');
        let second = timers.arm('t');
        assert!(!timers.run_out('t', first), "it was moved");
        assert!(timers.run_out('t', second));
        assert!(!timers.run_out('t', second));
        let third = timers.arm('t');
        timers.disarm('t');
        assert!(!timers.run_out('t', third));
    }
}
