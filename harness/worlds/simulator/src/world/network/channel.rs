//! One direction of a link: how long messages take, and in which order they arrive.
//!
//! Each link draws from its own `ChaCha8` stream.

use std::time::Duration;

use contract::Conditions;
use hashbrown::HashMap;
use histories::Process;
use nemesis_policy::Link;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustc_hash::FxBuildHasher;

use super::Connection;
use crate::world::clock::SimTime;

/// A message that would wait longer than this for a slow link is lost, as when buffers are full.
const SLOW_LINE_WAIT_MAX: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Channel {
    rng: ChaCha8Rng,
    /// When the last message on the connection between two nodes arrives.
    last_of_nodes: SimTime,
    /// The same for the connection of each client.
    last_of_clients: HashMap<Process, SimTime, FxBuildHasher>,
    /// When a slow link has passed everything sent so far.
    busy_until: SimTime,
    /// Number of messages that were stalled.
    pub(super) stalls: u64,
    /// No message stalls before this time. A connection that stalls again and again carries nothing, so it would have to count as cut.
    calm_until: SimTime,
}

/// The delay and order of a message that is neither lost nor held.
#[derive(Debug, Clone, Copy)]
pub(super) struct Transit {
    pub(super) delay: Duration,
    pub(super) order: Order,
    /// Delay of a second copy.
    pub(super) again: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    /// After the messages sent before it on the same connection.
    Kept,
    /// It can overtake others.
    Free,
}

impl Channel {
    pub(super) fn reseed(&mut self, seed: u64, link: Link) {
        self.rng = Self::new(seed, link).rng;
    }

    pub(super) fn new(seed: u64, link: Link) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream_of(link));
        Self {
            rng,
            last_of_nodes: Default::default(),
            last_of_clients: Default::default(),
            busy_until: Default::default(),
            stalls: Default::default(),
            calm_until: Default::default(),
        }
    }

    /// When a message arrives that no fault affects.
    pub(super) fn undisturbed_arrival(
        &mut self,
        now: SimTime,
        connection: Connection,
        conditions: &Conditions,
    ) -> SimTime {
        let delay_ns = self.draw_delay_ns(now, conditions);
        self.in_order(connection, SimTime(now.0.saturating_add(delay_ns)))
    }

    /// How a message travels before faults are applied to it.
    pub(super) fn transit(&mut self, now: SimTime, conditions: &Conditions) -> Transit {
        let delay = Duration::from_nanos(self.draw_delay_ns(now, conditions));
        Transit { delay, order: Order::Kept, again: None }
    }

    #[inline]
    fn draw_delay_ns(&mut self, now: SimTime, conditions: &Conditions) -> u64 {
        let mut delay_us = conditions.latency_us + self.rng.random_range(0..=conditions.jitter_us);
        let stalls = self.rng.random_range(0..1_000_000) < conditions.stalls_ppm;
        if stalls && self.calm_until <= now {
            delay_us = delay_us.saturating_add(self.draw_stall_us(now, conditions));
        }
        // Random nanoseconds keep unrelated events from happening at the same instant.
        let delay_ns: u64 = self.rng.random_range(0..1_000);
        delay_us.saturating_mul(1_000).saturating_add(delay_ns)
    }

    #[cold]
    fn draw_stall_us(&mut self, now: SimTime, conditions: &Conditions) -> u64 {
        let stall_us = self.rng.random_range(0..=conditions.stall_us_max);
        self.stalls += 1;
        self.calm_until = now + Duration::from_micros(stall_us) + conditions.stall();
        stall_us
    }

    pub(super) fn happens(&mut self, percent: u32) -> bool {
        self.rng.random_range(0..100) < percent
    }

    pub(super) fn up_to_ms(&mut self, ms_max: u64) -> Duration {
        Duration::from_micros(self.rng.random_range(0..=ms_max * 1_000))
    }

    /// Whether the buffers of a slow link are full.
    pub(super) fn is_full(&self, now: SimTime) -> bool {
        SLOW_LINE_WAIT_MAX < self.busy_until.since(now)
    }

    /// When a message of `bytes` has passed a slow link, after everything sent before it.
    pub(super) fn occupy(&mut self, now: SimTime, bytes: u64, bytes_per_second: u64) -> SimTime {
        let own = Duration::from_secs(bytes) / u32::try_from(bytes_per_second.max(1)).unwrap_or(u32::MAX);
        self.busy_until = self.busy_until.max(now) + own;
        self.busy_until
    }

    pub(super) const fn end_slowness(&mut self, now: SimTime) {
        self.busy_until = now;
    }

    pub(super) fn arrival(&mut self, now: SimTime, connection: Connection, transit: Transit) -> SimTime {
        let at = now + transit.delay;
        match transit.order {
            Order::Free => at,
            Order::Kept => self.in_order(connection, at),
        }
    }

    /// When a message arrives that is due `at`, but must follow the earlier ones on its connection.
    #[inline]
    fn in_order(&mut self, connection: Connection, at: SimTime) -> SimTime {
        let last = match connection {
            Connection::Nodes => &mut self.last_of_nodes,
            Connection::Client(process) => self.last_of_clients.entry(process).or_default(),
        };
        *last = at.max(SimTime(last.0.saturating_add(1)));
        *last
    }
}

/// The number of a link's random stream: the FNV-1a hash of its name.
fn stream_of(link: Link) -> u64 {
    let hash = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
    let name = [link.from.as_str(), ">", link.to.as_str()];
    name.iter().flat_map(|part| part.as_bytes()).fold(0xcbf2_9ce4_8422_2325, hash)
}
