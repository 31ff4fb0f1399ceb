//! The timers of a client. Nearly all of them are disarmed long before they run out, so only the earliest is an event in the queue.

use super::queue::Moment;

/// The armed timers, and the moment at which the queue wakes their client.
#[derive(Debug)]
pub(super) struct ClientTimers<T> {
    armed: Vec<(T, Moment)>,
    rings: Option<Moment>,
}

impl<T: Copy + Eq> ClientTimers<T> {
    pub(super) const fn new() -> Self {
        Self { armed: Vec::new(), rings: None }
    }

    /// Lets `timer` run out at `moment`, instead of any earlier arming.
    pub(super) fn arm(&mut self, timer: T, moment: Moment) {
        self.disarm(timer);
        self.armed.push((timer, moment));
    }

    pub(super) fn disarm(&mut self, timer: T) {
        if let Some(index) = self.armed.iter().position(|(armed, _)| *armed == timer) {
            self.armed.swap_remove(index);
        }
    }

    /// The moment at which the queue has to wake the client, unless it does so early enough already.
    pub(super) fn set(&mut self) -> Option<Moment> {
        let first = self.armed.iter().map(|(_, moment)| *moment).min()?;
        self.rings.is_none_or(|rings| first < rings).then(|| *self.rings.insert(first))
    }

    /// The timer that expires at `moment`, if there is one.
    pub(super) fn ring(&mut self, moment: Moment) -> Option<T> {
        if self.rings != Some(moment) {
            return None;
        }
        self.rings = None;
        let index = self.armed.iter().position(|(_, armed)| *armed == moment)?;
        Some(self.armed.swap_remove(index).0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::clock::SimTime;
    use crate::world::queue::Queue;

    #[test]
    fn a_timer_that_was_moved_runs_out_once_at_its_last_moment() {
        let mut queue = Queue::<()>::new();
        let mut alarm = ClientTimers::new();
        let [early, late] = [1, 2].map(|at| queue.reserve(SimTime(at)));
        alarm.arm('t', early);
        assert_eq!(alarm.set(), Some(early));
        alarm.arm('t', late);
        assert_eq!((alarm.set(), alarm.ring(early)), (None, None));
        assert_eq!((alarm.set(), alarm.ring(late), alarm.ring(late)), (Some(late), Some('t'), None));
    }
}
