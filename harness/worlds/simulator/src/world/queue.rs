//! The events to come, ordered by time. Events at the same time happen in the order in which they were scheduled.
//!
//! Most events are timers of some seconds that are armed again long before they run out, and messages that arrive within a millisecond. So
//! only the events of the next few milliseconds are kept in order. The others wait in unsorted buckets, one for each period.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use super::clock::SimTime;

/// The length of a period is 2 to the power of this number, in nanoseconds: 17 ms.
const PERIOD_BITS: u32 = 24;

/// Up to this length, inserting into a sorted list is faster than a heap.
const SORTED_MAX: usize = 32;

/// An entry has this many bits for the key of its event. The other 38 bits of its lower half count events.
const KEY_BITS: u32 = 26;

#[derive(Debug)]
pub(super) struct Queue<E> {
    /// Events until the end of the period `current`, the last one first. These are mostly the messages in flight.
    sorted: Vec<Entry>,
    /// The other events until the end of that period.
    heap: BinaryHeap<Reverse<Entry>>,
    current: Period,
    later: BTreeMap<Period, Vec<Reverse<Entry>>>,
    /// Apart from their order, because entries are moved again and again, and events are large.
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

/// When an event happens: its time in the upper half, then its number, then [`KEY_BITS`] zeros. One number is compared much faster than two.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment(u128);

/// A [`Moment`] with the key of its event in the lowest bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry(u128);

impl Entry {
    #[inline]
    fn new(moment: Moment, key: usize) -> Self {
        assert!(key < 1 << KEY_BITS, "too many events are waiting");
        Self(moment.0 | key as u128)
    }

    #[inline]
    const fn time(self) -> SimTime {
        SimTime((self.0 >> u64::BITS) as u64)
    }

    #[inline]
    const fn key(self) -> usize {
        self.0 as usize % (1 << KEY_BITS)
    }
}

impl<E> Slab<E> {
    const fn new() -> Self {
        Self { slots: Vec::new(), vacant: Vec::new() }
    }

    #[inline]
    fn insert(&mut self, value: E) -> usize {
        let key = self.vacant.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        // The slot is empty, so there is nothing to drop.
        std::mem::forget(self.slots[key].replace(value));
        key
    }

    #[inline]
    fn remove(&mut self, key: usize) -> E {
        self.vacant.push(key);
        self.slots[key].take().expect("each key is removed once")
    }
}

impl<E> Queue<E> {
    pub(super) fn new() -> Self {
        Self {
            sorted: Vec::with_capacity(SORTED_MAX),
            heap: BinaryHeap::new(),
            current: Period(0),
            later: BTreeMap::new(),
            events: Slab::new(),
            entered: 0,
        }
    }

    #[inline]
    pub(super) fn schedule(&mut self, at: SimTime, event: E) {
        let moment = self.reserve(at);
        self.schedule_reserved(moment, event);
    }

    /// The moment that an event would get if it was scheduled now.
    #[inline]
    pub(super) fn reserve(&mut self, at: SimTime) -> Moment {
        self.entered += 1;
        assert!(self.entered < 1 << (u64::BITS - KEY_BITS), "a run has had too many events");
        Moment(u128::from(at.0) << u64::BITS | u128::from(self.entered << KEY_BITS))
    }

    #[inline]
    pub(super) fn schedule_reserved(&mut self, moment: Moment, event: E) {
        let key = self.events.insert(event);
        self.insert(Entry::new(moment, key));
    }

    /// Takes the next event, if it is due by `until`.
    #[inline]
    pub(super) fn take_due(&mut self, until: SimTime) -> Option<(SimTime, E)> {
        let entry = self.take_due_entry(until)?;
        Some((entry.time(), self.events.remove(entry.key())))
    }

    fn insert(&mut self, entry: Entry) {
        let period = Period(entry.time().0 >> PERIOD_BITS);
        if self.current < period {
            self.later.entry(period).or_default().push(Reverse(entry));
        } else if self.sorted.len() < SORTED_MAX {
            self.insert_sorted(entry);
        } else {
            self.heap.push(Reverse(entry));
        }
    }

    #[inline]
    fn insert_sorted(&mut self, entry: Entry) {
        let mut index = self.sorted.len();
        self.sorted.push(entry);
        let sorted = &mut self.sorted[..];
        while 0 < index && sorted[index - 1] < entry {
            sorted[index] = sorted[index - 1];
            index -= 1;
        }
        sorted[index] = entry;
    }

    #[inline]
    fn take_due_entry(&mut self, until: SimTime) -> Option<Entry> {
        match self.sorted.last() {
            Some(first) if self.heap.peek().is_none_or(|Reverse(other)| first < other) => {
                self.sorted.pop_if(|first| first.time() <= until)
            }
            Some(_) | None => self.take_due_from_heap(until),
        }
    }

    fn take_due_from_heap(&mut self, until: SimTime) -> Option<Entry> {
        if self.heap.is_empty() {
            let next = self.later.first_entry().filter(|next| next.key().0 <= until.0 >> PERIOD_BITS)?;
            self.current = *next.key();
            self.heap.extend(next.remove());
        }
        let Reverse(first) = *self.heap.peek()?;
        if until < first.time() {
            return None;
        }
        self.heap.pop();
        Some(first)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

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
    fn the_order_holds_for_any_number_of_events_in_a_period() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut queue = Queue::new();
        let mut expected = BTreeSet::new();
        let mut now = SimTime(0);
        for number in 0..20_000 {
            let delay_max = [10, 1 << PERIOD_BITS, 4 << PERIOD_BITS][number % 3];
            let at = SimTime(now.0 + rng.random_range(0..delay_max));
            queue.schedule(at, number);
            expected.insert((at, number));
            if rng.random_range(0..100) == 0 {
                now = SimTime(now.0 + rng.random_range(0..2 << PERIOD_BITS));
                let later = expected.split_off(&(SimTime(now.0 + 1), 0));
                let due = std::mem::replace(&mut expected, later);
                assert!(std::iter::from_fn(|| queue.take_due(now)).eq(due));
            }
        }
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
