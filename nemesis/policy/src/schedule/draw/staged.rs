//! Staged faults: several faults in an order in which old state meets new state, which chance rarely draws.
//!
//! One fault holds messages back, or keeps a node away, while primaries are deposed one after another. It ends when the last new primary
//! takes over, so that an old message, or a node with an old state, arrives at the worst moment.

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Draw, Pace};
use crate::episode::Triggers;
use crate::fault::{Fault, PacketFault, Shape};
use crate::profile::Nemesis;
use crate::roster::Roster;
use crate::target::Target;
use crate::trigger::{Event, Trigger, Visibility};

/// The most primaries that are deposed in a row.
const DEPOSED_MAX: u32 = 3;

/// One staged fault, made of faults that resemble those of `nemeses`; empty if there is no time or no suitable fault.
pub(super) fn staged(
    nemeses: &[&'static Nemesis],
    pace: &Pace,
    roster: &Roster,
    rng: &mut ChaCha8Rng,
) -> Vec<Draw> {
    let has = |(fault, target): &&(Fault, Target)| {
        nemeses.iter().any(|nemesis| nemesis.family == fault.family() && nemesis.aims_at(target))
            && fault.fits(target, roster).is_ok()
    };
    let all = [Fault::Pause, Fault::Kill, Fault::Partition(Shape::One)];
    let deposing = all.map(|fault| (fault, Target::Primaries));
    let deposing: Vec<&(Fault, Target)> = deposing.iter().filter(has).collect();
    let mut keeping = all.map(|fault| (fault, Target::One)).to_vec();
    if pace.visibility == Visibility::WhiteBox {
        // Weighted so that messages are held as often as a node is away.
        keeping.extend(
            [Target::One, Target::Primaries, Target::Primaries]
                .map(|it| (Fault::Packet(PacketFault::Hold), it)),
        );
    }
    let keeping: Vec<&(Fault, Target)> = keeping.iter().filter(has).collect();
    let count = rng.random_range(1..=DEPOSED_MAX);
    let lasts_ms = u64::from(6 * count + 4) * pace.detector_ms;
    let (Some(keeping), false) = (keeping.choose(rng), deposing.is_empty()) else {
        return Vec::new();
    };
    if pace.room_ms(pace.begin_ms) < lasts_ms {
        return Vec::new();
    }
    let from_ms = rng.random_range(pace.begin_ms..=pace.end_ms - lasts_ms);
    let event = if rng.random_range(0..2) == 0 { Event::NewPrimary } else { Event::ViewChange };
    let off = Some(Trigger { count, ..Trigger::next(event) });
    let mut draw =
        |(fault, target): &(Fault, Target), from_ms: u64, until_ms: u64, triggers: Triggers| Draw {
            from_ms,
            until_ms,
            fault: *fault,
            target: target.clone(),
            seed: u64::from(rng.random::<u32>()),
            triggers,
        };
    let mut draws = vec![draw(keeping, from_ms, from_ms + lasts_ms, Triggers { off, ..Triggers::default() })];
    for (number, fault) in (0..u64::from(count)).zip(deposing.iter().cycle()) {
        let from_ms = from_ms + (2 + 6 * number) * pace.detector_ms;
        draws.push(draw(fault, from_ms, from_ms + 3 * pace.detector_ms, Triggers::default()));
    }
    draws
}
