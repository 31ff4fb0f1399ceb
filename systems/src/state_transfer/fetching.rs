//! The receiving side: asks for as much as the link carries, and joins the pieces of a snapshot.
//!
//! If no answer comes, either the request or the answer was lost, or it is still in transit on a slow link. Repeating the request in the
//! second case makes the link even slower. So each repetition waits twice as long and asks for a quarter as much. Each answer makes the
//! next request larger again.

use std::time::Duration;

use replication::time::Time;
use serde::{Deserialize, Serialize};

use crate::state_transfer::{Arrival, Incoming, Piece, Received};

/// How much more a node can take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wanted {
    /// Approximate size of the answer, in bytes; always at least one entry.
    pub bytes_max: u64,
    /// How much of a snapshot has arrived.
    pub received: Received,
}

/// The limits of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pace {
    /// How long to wait for the first answer.
    pub wait: Duration,
    pub wait_max: Duration,
    /// Number of bytes to ask for at first.
    pub bytes: usize,
    /// Maximum number of bytes to ask for.
    pub bytes_max: usize,
}

/// A transfer in progress.
#[derive(Debug, Clone)]
pub struct Fetching {
    pace: Pace,
    asked_at: Time,
    wait: Duration,
    bytes: usize,
    incoming: Incoming,
}

impl Wanted {
    /// The size of the answer in bytes, if the sender has a limit, too.
    pub(crate) fn bytes_within(&self, limit: usize) -> usize {
        usize::try_from(self.bytes_max).unwrap_or(usize::MAX).min(limit)
    }
}

impl Fetching {
    /// A transfer that begins at this pace.
    pub fn new(pace: Pace) -> Self {
        Self { pace, asked_at: Time::ZERO, wait: pace.wait, bytes: pace.bytes, incoming: Incoming::default() }
    }

    /// What to ask for at `now`.
    pub fn ask(&mut self, now: Time) -> Wanted {
        self.asked_at = now;
        Wanted { bytes_max: self.bytes as u64, received: self.incoming.received() }
    }

    /// Whether the last request must be repeated. If so, the next one waits longer and asks for less.
    pub fn is_due_again(&mut self, now: Time) -> bool {
        let is_due = self.wait <= now.since(self.asked_at);
        if is_due {
            self.wait = (self.wait * 2).min(self.pace.wait_max);
            self.bytes = (self.bytes / 4).max(1);
        }
        is_due
    }

    /// An answer to the last request has arrived.
    pub fn answered(&mut self) {
        self.wait = self.pace.wait;
        self.bytes = (self.bytes * 2).min(self.pace.bytes_max);
    }

    /// The node has caught up. The next time it starts with small requests again, because the links may be slower by then.
    pub const fn restart(&mut self) {
        self.asked_at = Time::ZERO;
        self.wait = self.pace.wait;
        self.bytes = self.pace.bytes;
    }

    /// Adds a piece of a snapshot.
    pub fn accept(&mut self, piece: &Piece) -> Arrival {
        let arrival = self.incoming.accept(piece);
        if matches!(arrival, Arrival::Partial | Arrival::Whole(_)) {
            self.answered();
        }
        arrival
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use replication::time::Time;

    use super::{Fetching, Pace};

    #[test]
    fn requests_become_rarer_and_smaller_without_answers_and_larger_with_each_answer() {
        let ms = Duration::from_millis;
        let mut fetching = Fetching::new(Pace { wait: ms(10), wait_max: ms(30), bytes: 64, bytes_max: 100 });
        let mut asked = Vec::new();
        for at_ms in 0..100 {
            let now = Time::ZERO + ms(at_ms);
            if fetching.is_due_again(now) {
                asked.push((at_ms, fetching.ask(now).bytes_max));
            }
        }
        assert_eq!(asked, [(10, 16), (30, 4), (60, 1), (90, 1)]);
        fetching.answered();
        assert_eq!(fetching.ask(Time::ZERO).bytes_max, 2);
        assert!(fetching.is_due_again(Time::ZERO + ms(10)), "the waiting time is the first one again");
    }
}
