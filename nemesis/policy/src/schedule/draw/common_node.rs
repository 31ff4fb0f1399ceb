//! Two sides are cut off from each other, and one node joins them. So two majorities have only that node in common, and it is killed
//! between two steps.
//!
//! What one majority has agreed on, the other learns from that node alone. If it forgets anything, they decide differently.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Draw, Pace, event};
use crate::episode::Triggers;
use crate::fault::{Fault, Shape};
use crate::roster::Roster;
use crate::target::Target;
use crate::trigger::{Event, Spot, Trigger, Visibility};

/// How often the node is killed while it joins the two sides.
const KILLS: u64 = 3;

/// The most cuts.
const CUTS_MAX: usize = 100;

/// How long the two sides are cut off, as a multiple of the detector's timeout, and how long they are connected afterwards.
const CUT_DETECTORS: u64 = 9;
const JOINED_DETECTORS: u64 = 4;

/// Cuts with their kills, one after another until the end.
pub(super) fn common_node(pace: &Pace, roster: &Roster, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let mut draws = Vec::new();
    let mut from_ms = pace.begin_ms;
    let length_ms = (CUT_DETECTORS * pace.detector_ms).min(pace.room_ms(from_ms));
    for _ in 0..CUTS_MAX {
        let Some(&node) = roster.replicas.choose(rng) else { break };
        if pace.room_ms(from_ms) < length_ms {
            break;
        }
        let target = Target::Named(vec![node]);
        let until_ms = from_ms + length_ms;
        let cut = (Fault::Partition(Shape::Bridge), from_ms, Triggers::default());
        let kill = |number: u64, rng: &mut ChaCha8Rng| {
            let on = Trigger { spot: Spot::At(node), ..step(pace.visibility, rng) };
            let lasts = Duration::from_millis((pace.detector_ms / 5).max(1));
            let triggers = Triggers { on: Some(on), lasts: Some(lasts), off: None };
            (Fault::Kill, from_ms + number * length_ms / (KILLS + 1), triggers)
        };
        let kills: Vec<_> = (1..=KILLS).map(|number| kill(number, rng)).collect();
        for (fault, from_ms, triggers) in std::iter::once(cut).chain(kills) {
            let target = target.clone();
            let seed = u64::from(rng.random::<u32>());
            draws.push(Draw { from_ms, until_ms, fault, target, seed, triggers });
        }
        from_ms = until_ms + JOINED_DETECTORS * pace.detector_ms;
    }
    draws
}

/// A step of the node: in the simulated world a single message or write.
fn step(visibility: Visibility, rng: &mut ChaCha8Rng) -> Trigger {
    match visibility {
        Visibility::WhiteBox => event(visibility, rng),
        Visibility::BlackBox => Trigger::next(Event::ViewChange),
    }
}
