//! Slows down a storm: messages that two hosts exchange without a pause and without getting anywhere, as in a livelock.
//!
//! A storm would take nearly all the time of a simulation. Each pair of hosts has a score, which rises with every message that follows
//! another without a pause and only repeats a recent one. While the system is down, new messages raise it too, because a storm may number
//! or encrypt its messages. Above an allowance, such messages wait in a queue, as on a congested link.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};
use std::time::Duration;

use super::{LATENCY_MAX, QUEUE_DELAY_MAX};
use crate::net::packet::Body;
use crate::net::stream::SEGMENT_BYTES_MAX;
use crate::time::Time;
use crate::{Availability, FullSpeed, HostId, IdleLoops};

/// A score is a time, so that the allowance of [`FullSpeed`] can replace this one.
const ALLOWANCE: Duration = Duration::from_millis(600);
const EXCESS_MAX: Duration = Duration::from_millis(10);

/// What a repeated message adds, and a new one during a downtime. Any other message subtracts [`PROGRESS`].
const REPETITION: Duration = Duration::from_millis(1);
const ATTEMPT: Duration = Duration::from_micros(200);
const PROGRESS: Duration = Duration::from_millis(2);

/// A pause subtracts ten times its length from the score.
const PAUSE_FACTOR: u32 = 10;

/// A message that is sent this soon after another has arrived follows it without a pause.
const REACTION_TIME: Duration = Duration::from_micros(250);

/// The time between two messages of a storm that is slowed down.
const INTERVAL: Duration = Duration::from_millis(10);

const RECENT_MESSAGES_MAX: usize = 1_024;

#[derive(Debug)]
pub(crate) struct Storms {
    pub(crate) idle_loops: IdleLoops,
    pub(crate) full_speed: Option<FullSpeed>,
    /// Whether the system has stopped answering.
    pub(crate) availability: Availability,
    pub(crate) last_delay: Option<Time>,
    /// By the two hosts, in ascending order.
    exchanges: BTreeMap<[HostId; 2], Exchange>,
}

#[derive(Debug, Default)]
struct Exchange {
    score: Duration,
    /// A packet that is sent later follows a pause.
    busy_until: Time,
    /// When the last message leaves the queue.
    queued_until: Time,
    /// The hashes of messages.
    recent: BTreeSet<u64>,
}

impl Storms {
    pub(super) const fn new() -> Self {
        Self {
            idle_loops: IdleLoops::Simulated,
            full_speed: None,
            availability: Availability::Up,
            last_delay: None,
            exchanges: BTreeMap::new(),
        }
    }

    /// Counts a packet, and returns how long it waits. `None` for a datagram that finds the queue full.
    pub(super) fn delay(&mut self, now: Time, from: HostId, to: HostId, body: &Body) -> Option<Duration> {
        if self.idle_loops == IdleLoops::Simulated {
            return Some(Duration::ZERO);
        }
        let allowance =
            self.full_speed.and_then(|full_speed| full_speed.allowance_at(now)).unwrap_or(ALLOWANCE);
        let exchange = self.exchanges.entry(pair(from, to)).or_default();
        let is_suspect = exchange.count(now, body.payload(), self.availability);
        exchange.score = exchange.score.min(allowance.saturating_add(EXCESS_MAX));
        let mut delay = Duration::ZERO;
        if is_suspect && allowance < exchange.score {
            self.last_delay = Some(now);
            delay = exchange.queued_until.since(now) + INTERVAL;
            if QUEUE_DELAY_MAX < delay && !body.is_tcp() {
                return None;
            }
            delay = delay.min(QUEUE_DELAY_MAX);
            exchange.queued_until = now + delay;
        }
        exchange.busy_until = exchange.busy_until.max(now + delay + LATENCY_MAX + REACTION_TIME);
        Some(delay)
    }

    /// After a fault, the hosts may have much to tell each other.
    pub(super) fn forget(&mut self, one: HostId, other: HostId) {
        self.exchanges.remove(&pair(one, other));
    }
}

impl Exchange {
    /// Returns whether `payload` has raised the score.
    fn count(&mut self, now: Time, payload: &[u8], availability: Availability) -> bool {
        if self.busy_until < now {
            self.score = self.score.saturating_sub(PROGRESS + PAUSE_FACTOR * now.since(self.busy_until));
            return false;
        }
        // Neither the packets that manage a connection nor the parts of a bulk transfer are messages.
        if payload.is_empty() || SEGMENT_BYTES_MAX <= payload.len() {
            return false;
        }
        let is_new = self.remember(payload);
        if is_new && availability == Availability::Up {
            self.score = self.score.saturating_sub(PROGRESS);
            return false;
        }
        self.score += if is_new { ATTEMPT } else { REPETITION };
        true
    }

    /// Returns whether `payload` is new.
    fn remember(&mut self, payload: &[u8]) -> bool {
        if RECENT_MESSAGES_MAX <= self.recent.len() {
            self.recent.clear();
        }
        let mut hasher = DefaultHasher::new();
        hasher.write(payload);
        self.recent.insert(hasher.finish())
    }
}

fn pair(one: HostId, other: HostId) -> [HostId; 2] {
    [one.min(other), one.max(other)]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::packet::{Endpoint, Segment, Side};

    /// How many messages two hosts exchange in ten seconds, if each answers after a `pause` with the next `number`.
    fn messages(mut storms: Storms, pause: Duration, number: fn(u64) -> u64) -> u64 {
        storms.idle_loops = IdleLoops::Skipped;
        let to = Endpoint { client: HostId(0), connection: 1, side: Side::Server };
        let mut now = Time(0);
        let mut count = 0;
        while now.since_start() < Duration::from_secs(10) {
            let body = Body::Segment {
                to,
                number: count,
                segment: Segment::Data(number(count).to_le_bytes().into()),
            };
            now +=
                storms.delay(now, HostId(0), HostId(1), &body).unwrap() + Duration::from_micros(500) + pause;
            count += 1;
        }
        count
    }

    #[test]
    fn only_messages_that_neither_pause_nor_lead_anywhere_are_slowed_down() {
        let down = || Storms { availability: Availability::Down, ..Storms::new() };
        assert!(messages(Storms::new(), Duration::ZERO, |_| 7) < 2_000);
        assert!(messages(down(), Duration::ZERO, |count| count) < 5_000);
        assert_eq!(messages(Storms::new(), Duration::ZERO, |count| count), 20_000);
        assert_eq!(messages(Storms::new(), Duration::ZERO, |count| count * (count % 2)), 20_000);
        assert_eq!(messages(down(), Duration::from_micros(500), |_| 7), 10_000);
        let full_speed = Some(FullSpeed { from: Duration::ZERO, allowance: Duration::from_secs(5) });
        assert_eq!(messages(Storms { full_speed, ..down() }, Duration::ZERO, |count| count), 20_000);
    }
}
