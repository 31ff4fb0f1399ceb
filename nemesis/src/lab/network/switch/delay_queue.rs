//! Delayed packets: the switch holds them until they are due.
//!
//! Buffers are reused, so that a packet costs no allocation once the queue has reached its usual size.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::lab::network::address::HostIndex;
use crate::lab::network::capture::Entry;
use crate::lab::network::time::SwitchTime;

/// The most bytes held at once over all links; beyond it packets are dropped.
pub(crate) const BACKLOG_BYTES_MAX: usize = 256 << 20;

/// A held frame.
#[derive(Debug)]
pub(crate) struct Held {
    /// The number of the link it came by.
    pub(crate) link: usize,
    pub(crate) to: HostIndex,
    /// Its position in the capture.
    pub(crate) entry: Entry,
    pub(crate) frame: Vec<u8>,
}

/// When a frame is due. Frames due at the same time leave in the order in which they came.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Due {
    at: SwitchTime,
    sequence: u64,
    slot: usize,
}

/// All held frames; the one that is due first is on top.
#[derive(Debug, Default)]
pub(crate) struct DelayQueue {
    order: BinaryHeap<Reverse<Due>>,
    slots: Vec<Held>,
    free: Vec<usize>,
    sequence: u64,
    bytes: usize,
}

impl DelayQueue {
    /// Whether there is room for a frame of this length.
    pub(crate) fn has_room(&self, length: usize) -> bool {
        self.bytes + length <= BACKLOG_BYTES_MAX
    }

    /// Holds a copy of `frame` until `at`.
    pub(crate) fn hold(&mut self, at: SwitchTime, link: usize, to: HostIndex, entry: Entry, frame: &[u8]) {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(Held { link, to, entry, frame: Vec::new() });
            self.slots.len() - 1
        });
        let held = &mut self.slots[slot];
        (held.link, held.to, held.entry) = (link, to, entry);
        held.frame.clear();
        held.frame.extend_from_slice(frame);
        self.bytes += frame.len();
        self.order.push(Reverse(Due { at, sequence: self.sequence, slot }));
        self.sequence += 1;
    }

    /// When the first frame is due.
    pub(crate) fn next_due(&self) -> Option<SwitchTime> {
        self.order.peek().map(|Reverse(due)| due.at)
    }

    /// Takes the first frame that is due at `now`; valid until the next is held.
    pub(crate) fn release(&mut self, now: SwitchTime) -> Option<&Held> {
        if self.next_due()? > now {
            return None;
        }
        let Reverse(due) = self.order.pop()?;
        self.free.push(due.slot);
        let held = &self.slots[due.slot];
        self.bytes -= held.frame.len();
        Some(held)
    }
}

#[cfg(test)]
mod tests {
    use super::{BACKLOG_BYTES_MAX, DelayQueue, Entry, HostIndex, SwitchTime};

    fn released(delay_queue: &mut DelayQueue, now: u64) -> Vec<u8> {
        let mut frames = Vec::new();
        while let Some(held) = delay_queue.release(SwitchTime(now)) {
            frames.push(held.frame[0]);
        }
        frames
    }

    #[test]
    fn frames_leave_when_due_and_in_order() {
        let mut delay_queue = DelayQueue::default();
        for (at, mark) in [(30, 3), (10, 1), (20, 2), (20, 4)] {
            delay_queue.hold(SwitchTime(at), 0, HostIndex(0), Entry::default(), &[mark]);
        }
        assert_eq!(delay_queue.next_due(), Some(SwitchTime(10)));
        assert_eq!(released(&mut delay_queue, 9), Vec::<u8>::new());
        assert_eq!(released(&mut delay_queue, 20), [1, 2, 4]);
        assert_eq!(released(&mut delay_queue, 99), [3]);
        assert_eq!(delay_queue.next_due(), None);
    }

    #[test]
    fn buffers_are_reused() {
        let mut delay_queue = DelayQueue::default();
        for round in 0..100 {
            delay_queue.hold(SwitchTime(round), 0, HostIndex(0), Entry::default(), &[7; 1500]);
            assert_eq!(released(&mut delay_queue, round), [7]);
        }
        assert_eq!(delay_queue.slots.len(), 1);
    }

    #[test]
    fn a_released_frame_makes_room() {
        let mut delay_queue = DelayQueue::default();
        delay_queue.hold(SwitchTime(0), 0, HostIndex(0), Entry::default(), &[0; 1500]);
        assert!(!delay_queue.has_room(BACKLOG_BYTES_MAX));
        released(&mut delay_queue, 0);
        assert!(delay_queue.has_room(BACKLOG_BYTES_MAX));
    }
}
