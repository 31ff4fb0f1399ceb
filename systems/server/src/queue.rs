//! The send queue of a connection. It is bounded: when it is full, the oldest frames are dropped. Replicas expect that messages get lost.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use tokio::sync::Notify;

/// Maximum size of the waiting frames, in bytes. A single frame may be longer.
pub(super) const QUEUE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Maximum number of waiting frames.
pub(super) const QUEUE_FRAMES_MAX: usize = 65_536;

/// Maximum number of bytes in one write, unless a single frame is longer.
const WRITE_BYTES: usize = 64 * 1024;

/// The frames that wait for one connection, in order.
#[derive(Debug, Default)]
pub(super) struct Queue {
    waiting: RefCell<Waiting>,
    closed: Cell<bool>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    frames: VecDeque<Vec<u8>>,
    bytes: usize,
}

/// Result of queueing a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pushed {
    /// It is queued.
    Waits,
    /// It is queued, and this many older frames were dropped.
    Displaced(usize),
    /// It was dropped: the connection has ended.
    Closed,
}

impl Queue {
    pub(super) fn push(&self, frame: Vec<u8>) -> Pushed {
        if self.closed.get() {
            return Pushed::Closed;
        }
        let mut waiting = self.waiting.borrow_mut();
        let displaced = waiting.make_room(frame.len());
        waiting.bytes += frame.len();
        waiting.frames.push_back(frame);
        self.changed.notify_one();
        if displaced == 0 { Pushed::Waits } else { Pushed::Displaced(displaced) }
    }

    /// Waits for frames and appends them to `buffer`, as many as fit into one write; `None` when the queue is closed.
    pub(super) async fn take(&self, buffer: &mut Vec<u8>) -> Option<()> {
        loop {
            if self.closed.get() {
                return None;
            }
            if self.waiting.borrow_mut().take(buffer) {
                return Some(());
            }
            self.changed.notified().await;
        }
    }

    /// Drops all frames. Returns their number.
    pub(super) fn clear(&self) -> usize {
        let mut waiting = self.waiting.borrow_mut();
        waiting.bytes = 0;
        waiting.frames.drain(..).count()
    }

    /// Closes the queue and drops all frames. A task that waits for frames wakes up.
    pub(super) fn close(&self) {
        self.closed.set(true);
        self.clear();
        self.changed.notify_one();
    }
}

#[cfg(test)]
impl Queue {
    /// All waiting frames.
    pub(super) fn waiting_bytes(&self) -> Vec<u8> {
        self.waiting.borrow().frames.iter().flatten().copied().collect()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.closed.get()
    }
}

impl Waiting {
    fn make_room(&mut self, length: usize) -> usize {
        let mut displaced = 0;
        while QUEUE_BYTES_MAX < self.bytes + length || QUEUE_FRAMES_MAX <= self.frames.len() {
            let Some(oldest) = self.frames.pop_front() else {
                break;
            };
            self.bytes -= oldest.len();
            displaced += 1;
        }
        displaced
    }

    fn take(&mut self, buffer: &mut Vec<u8>) -> bool {
        let before = buffer.len();
        while let Some(frame) = self
            .frames
            .pop_front_if(|frame| buffer.len() == before || buffer.len() + frame.len() <= WRITE_BYTES)
        {
            self.bytes -= frame.len();
            buffer.extend_from_slice(&frame);
        }
        before < buffer.len()
    }
}

#[cfg(test)]
mod tests {
    use super::{Pushed, QUEUE_BYTES_MAX, QUEUE_FRAMES_MAX, Queue, WRITE_BYTES};

    fn taken(queue: &Queue) -> Vec<u8> {
        let mut buffer = Vec::new();
        queue.waiting.borrow_mut().take(&mut buffer);
        buffer
    }

    #[test]
    fn frames_are_taken_in_order_and_together() {
        let queue = Queue::default();
        queue.push(vec![1]);
        queue.push(vec![2, 3]);
        assert_eq!(taken(&queue), [1, 2, 3]);
        assert!(taken(&queue).is_empty());
    }

    #[test]
    fn the_oldest_frames_are_dropped_when_there_are_too_many() {
        let queue = Queue::default();
        for number in 0..QUEUE_FRAMES_MAX {
            assert_eq!(queue.push(number.to_le_bytes().to_vec()), Pushed::Waits);
        }
        assert_eq!(queue.push(vec![9; 8]), Pushed::Displaced(1));
        assert_eq!(taken(&queue)[..8], 1_usize.to_le_bytes());
    }

    #[test]
    fn the_oldest_frames_are_dropped_when_they_are_too_large() {
        let queue = Queue::default();
        for number in 0..4 {
            assert_eq!(queue.push(vec![number; QUEUE_BYTES_MAX / 4]), Pushed::Waits);
        }
        assert_eq!(queue.push(vec![4; QUEUE_BYTES_MAX / 2]), Pushed::Displaced(2));
        assert_eq!(taken(&queue)[0], 2);
    }

    #[test]
    fn a_long_frame_does_not_enlarge_the_next_write() {
        let queue = Queue::default();
        queue.push(vec![1; 10 * WRITE_BYTES]);
        queue.push(vec![2]);
        assert_eq!(taken(&queue).len(), 10 * WRITE_BYTES);
        assert_eq!(taken(&queue), [2]);
    }

    #[test]
    fn a_closed_queue_is_empty() {
        let queue = Queue::default();
        queue.push(vec![1]);
        queue.close();
        assert_eq!(queue.push(vec![2]), Pushed::Closed);
        assert!(taken(&queue).is_empty());
    }
}
