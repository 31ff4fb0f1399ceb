//! The primary role rotates through all nodes, while one kind of messages of one of them is held back. They arrive when that node is
//! primary again, or tries to become it.
//!
//! An implementation that knows the sender of a message, but not its view, then takes an old message for a new one.

use std::ops::RangeInclusive;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Draw, Pace};
use crate::episode::Triggers;
use crate::fault::{Fault, PacketFault, Shape};
use crate::roster::Roster;
use crate::target::Target;
use crate::trigger::{Event, Spot, Trigger};

/// A primary that neither crashes nor forgets is deposed in one of these ways.
const DEPOSING: [Fault; 2] = [Fault::Pause, Fault::Partition(Shape::Primaries)];

/// The most primaries that are deposed. Then the role has rotated often enough in the largest group.
const DEPOSED_MAX: usize = 200;

/// One kind of a node's messages is held until `event` has happened there so many `times`. Each primary is deposed in turn until the end.
pub(super) fn round(
    event: Event,
    times: RangeInclusive<u32>,
    pace: &Pace,
    roster: &Roster,
    rng: &mut ChaCha8Rng,
) -> Vec<Draw> {
    let Some(&held) = roster.replicas.choose(rng) else { return Vec::new() };
    let again = Trigger { count: rng.random_range(times), spot: Spot::Target, ..Trigger::next(event) };
    let mut draws = Vec::new();
    let mut draw = |fault, target, from_ms, until_ms, triggers| {
        let seed = u64::from(rng.random::<u32>());
        draws.push(Draw { from_ms, until_ms, fault, target, seed, triggers });
    };
    let off = Triggers { off: Some(again), ..Triggers::default() };
    draw(Fault::Packet(PacketFault::HoldKind), Target::Named(vec![held]), pace.begin_ms, pace.end_ms, off);
    let mut from_ms = pace.begin_ms + pace.detector_ms;
    for fault in DEPOSING.into_iter().cycle().take(DEPOSED_MAX) {
        let until_ms = from_ms + pace.detector_ms * 15 / 10;
        if pace.end_ms < until_ms {
            break;
        }
        draw(fault, Target::Primaries, from_ms, until_ms, Triggers::default());
        from_ms = until_ms + pace.detector_ms;
    }
    draws
}
