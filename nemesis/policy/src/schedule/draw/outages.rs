//! Power losses of all nodes at the very moment when they replace a primary.
//!
//! What a node has promised to the next primary must be on its disk before it says so. Only a power loss right after that shows whether it
//! is.

use std::time::Duration;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{Draw, Pace, composition_count};
use crate::episode::Triggers;
use crate::fault::Fault;
use crate::target::Target;
use crate::trigger::{Event, Trigger};

/// One such outage for every two intervals, spread over the window.
pub(super) fn outages(pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let count = composition_count(pace);
    let stretch_ms = pace.room_ms(pace.begin_ms) / count.max(1);
    let mut begins = |number: u64| pace.begin_ms + number * stretch_ms + rng.random_range(0..=stretch_ms / 2);
    let begins: Vec<u64> = (0..count).map(&mut begins).collect();
    begins.into_iter().flat_map(|from_ms| outage(from_ms, pace, rng)).collect()
}

/// The primary loses power until it is replaced. When a node begins to replace it, all others lose power for a moment.
fn outage(from_ms: u64, pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let until_ms = from_ms + 3 * pace.detector_ms;
    if pace.end_ms < until_ms {
        return Vec::new();
    }
    let event = if rng.random_range(0..2) == 0 { Event::ViewChange } else { Event::NewPrimary };
    let lasts = Duration::from_millis((pace.detector_ms * 2 / 10).max(1));
    let at_change = Triggers { on: Some(Trigger::next(event)), lasts: Some(lasts), off: None };
    let mut draw = |target: Target, from_ms: u64, triggers: Triggers| {
        let seed = u64::from(rng.random::<u32>());
        Draw { from_ms, until_ms, fault: Fault::Power, target, seed, triggers }
    };
    vec![draw(Target::Primaries, from_ms, Triggers::default()), draw(Target::All, from_ms + 1, at_change)]
}
