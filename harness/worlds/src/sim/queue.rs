//! The events to come, ordered by time. Events at the same time happen in the order in which they were scheduled.
//!
//! Most events are timers of some seconds that are armed again long before they run out, and messages that arrive within a millisecond. So
//! only the events of the next few milliseconds are kept in order. The others wait in unsorted buckets, one for each period.

use std::cmp::Reverse;
use std::collections::binary_heap::PeekMut;
use std::collections::{BTreeMap, BinaryHeap};

use super::clock::SimTime;

/// The length of a period is 2 to the power of this number, in nanoseconds: 17 ms.
const PERIOD_BITS: u32 = 24;

#[derive(Debug)]
pub(super) struct Queue<E> {
    /// The events until the end of the period `current`.
    soon: BinaryHeap<Reverse<Entry>>,
    current: Period,
    later: BTreeMap<Period, Vec<Reverse<Entry>>>,
    /// Apart from their order, because a heap moves its entries again and again, and events are large.
    events: Slab<E>,
    entered: u64,
}

/// Values by key. The key of a removed value is used again.
#[derive(Debug)]
struct Slab<E> {
    slots: Vec<Option<E>>,
    vacant: Vec<usize>,
}

/// The number of a period since the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Period(u64);

/// When an event happens: its time in the upper half, and its number in the lower one. One number is compared much faster than two.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment(u128);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    moment: Moment,
    /// Its key in the slab.
    event: usize,
}

impl Moment {
    const fn time(self) -> SimTime {
        SimTime((self.0 >> u64::BITS) as u64)
    }
}

impl<E> Slab<E> {
    const fn new() -> Self {
        Self { slots: Vec::new(), vacant: Vec::new() }
    }

    fn insert(&mut self, value: E) -> usize {
        let Some(key) = self.vacant.pop() else {
            self.slots.push(Some(value));
            return self.slots.len() - 1;
        };
        self.slots[key] = Some(value);
        key
    }

    fn remove(&mut self, key: usize) -> E {
        self.vacant.push(key);
        self.slots[key].take().expect("each key is removed once")
    }
}

impl<E> Queue<E> {
    pub(super) fn new() -> Self {
        Self {
            soon: BinaryHeap::new(),
            current: Period(0),
            later: BTreeMap::new(),
            events: Slab::new(),
            entered: 0,
        }
    }

    pub(super) fn schedule(&mut self, at: SimTime, event: E) {
        let moment = self.reserve(at);
        self.schedule_reserved(moment, event);
    }

    /// The moment that an event would get if it was scheduled now.
    pub(super) fn reserve(&mut self, at: SimTime) -> Moment {
        self.entered += 1;
        Moment(u128::from(at.0) << u64::BITS | u128::from(self.entered))
    }

    pub(super) fn schedule_reserved(&mut self, moment: Moment, event: E) {
        let entry = Reverse(Entry { moment, event: self.events.insert(event) });
        let period = Period(moment.time().0 >> PERIOD_BITS);
        if period <= self.current {
            self.soon.push(entry);
        } else {
            self.later.entry(period).or_default().push(entry);
        }
    }

    /// Takes the next event, if it is due by `until`.
    pub(super) fn take_due(&mut self, until: SimTime) -> Option<(SimTime, E)> {
        if self.soon.is_empty() {
            let next = self.later.first_entry().filter(|next| next.key().0 <= until.0 >> PERIOD_BITS)?;
            self.current = *next.key();
            self.soon.extend(next.remove());
        }
        let next = self.soon.peek_mut().filter(|next| next.0.moment.time() <= until)?;
        let Reverse(Entry { moment, event }) = PeekMut::pop(next);
        Some((moment.time(), self.events.remove(event)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_and_then_in_the_order_of_scheduling() {
        let mut queue = Queue::new();
        for (at, name) in [(3, 'c'), (1, 'a'), (3, 'd'), (2, 'b')] {
            queue.schedule(SimTime(at), name);
        }
        let taken: String = std::iter::from_fn(|| queue.take_due(SimTime(3)).map(|(_, name)| name)).collect();
        assert_eq!(taken, "abcd");
        queue.schedule(SimTime(4), 'e');
        assert_eq!(queue.take_due(SimTime(3)), None);
    }

    #[test]
    fn an_event_may_come_before_one_of_a_later_period_that_was_already_looked_at() {
        let mut queue = Queue::new();
        let early = SimTime(1 << PERIOD_BITS);
        let late = SimTime(5 << PERIOD_BITS);
        queue.schedule(late, 'b');
        assert_eq!(queue.take_due(early), None);
        queue.schedule(early, 'a');
        queue.schedule(late, 'c');
        let taken: String = std::iter::from_fn(|| queue.take_due(late).map(|(_, name)| name)).collect();
        assert_eq!(taken, "abc");
    }
}
