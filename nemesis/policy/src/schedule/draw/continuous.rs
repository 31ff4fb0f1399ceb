//! Faults that give the system no time to settle.
//!
//! Many bugs of consensus need two or three accidents within one round: a lost message, a late one, and a crash before a write. Faults that
//! come one at a time rarely meet like that.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Draw, Pace};
use crate::episode::Triggers;
use crate::fault::Fault;
use crate::profile::RESTARTS_PER_INTERVAL;
use crate::target::Target;
use crate::trigger::{Event, RANDOM, Trigger, Visibility};

/// A node is down for at most this fraction of the detector's timeout.
const DOWN_DETECTOR_DIVISOR: u64 = 25;

/// The events at which nodes are killed. Most bugs need a message that has promised more than the node has stored.
const EVENTS: [Event; 8] = [
    Event::AfterSend,
    Event::AfterSend,
    Event::AfterSend,
    Event::AfterSend,
    Event::AfterSend,
    Event::AfterSend,
    Event::BeforeWrite,
    Event::AfterWrite,
];

/// A kill waits for at most this many events.
const EVENTS_MAX: u32 = 2;

const KILLS_PER_SERIES: usize = 16;

/// What consecutive kills have in common.
struct Series {
    event: Event,
    /// It decides the kind of message.
    seed: u64,
    down_ms_max: u64,
}

/// For each of `attacks`, faults of one to three intervals that follow each other without a break. Each draws its own strength.
pub(super) fn layered(attacks: &[(Fault, Vec<Target>)], pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let mut draws = Vec::new();
    for (fault, targets) in attacks {
        let mut from_ms = pace.begin_ms;
        while from_ms < pace.end_ms {
            let length_ms = rng.random_range(pace.interval_ms..=3 * pace.interval_ms);
            let until_ms = (from_ms + length_ms).min(pace.end_ms);
            let target = targets.choose(rng).expect("an attack has a target").clone();
            let seed = u64::from(rng.random::<u32>());
            draws.push(Draw {
                from_ms,
                until_ms,
                fault: *fault,
                target,
                seed,
                triggers: Triggers::default(),
            });
            from_ms = until_ms;
        }
    }
    draws
}

/// Kills that each wait for an event of a node. The node is back before the others miss it, and receives the messages of the same round.
///
/// A bug usually needs the kill at one certain event, and some luck besides. So a whole series of kills waits for the same event.
pub(super) fn quick_restarts(pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let period_ms = pace.interval_ms.div_ceil(RESTARTS_PER_INTERVAL);
    let mut series = Series::draw(pace, rng);
    let mut draws = Vec::new();
    let mut from_ms = pace.begin_ms;
    while period_ms <= pace.room_ms(from_ms) {
        draws.push(series.kill(from_ms, from_ms + period_ms, rng));
        from_ms += period_ms;
        if draws.len() % KILLS_PER_SERIES == 0 {
            series = Series::draw(pace, rng);
        }
    }
    draws
}

impl Series {
    fn draw(pace: &Pace, rng: &mut ChaCha8Rng) -> Self {
        let event = match pace.visibility {
            Visibility::WhiteBox => *EVENTS.choose(rng).expect("there are events"),
            Visibility::BlackBox => Event::Acknowledgement,
        };
        let longest_ms = (pace.detector_ms / DOWN_DETECTOR_DIVISOR).max(1);
        let down_ms_max = *[1, 1, longest_ms].choose(rng).expect("there are times");
        Self { event, seed: u64::from(rng.random::<u32>()), down_ms_max }
    }

    fn kill(&self, from_ms: u64, until_ms: u64, rng: &mut ChaCha8Rng) -> Draw {
        let is_message = self.event == Event::AfterSend;
        let detail = if is_message { RANDOM } else { "" }.to_owned();
        let on = Trigger { count: rng.random_range(1..=EVENTS_MAX), detail, ..Trigger::next(self.event) };
        let lasts = Duration::from_millis(rng.random_range(1..=self.down_ms_max));
        let triggers = Triggers { on: Some(on), lasts: Some(lasts), off: None };
        let (target, seed) = if self.event.has_node() {
            (Target::ThatNode, self.seed)
        } else {
            (Target::One, u64::from(rng.random::<u32>()))
        };
        Draw { from_ms, until_ms, fault: Fault::Kill, target, seed, triggers }
    }
}
