//! Restarts of all backups, each followed by a failure of the primary.
//!
//! The node that takes over then knows only what it had on disk, or was sent after its restart. Many bugs lose data only in this order.

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::{Draw, Pace, composition_count};
use crate::episode::Triggers;
use crate::fault::{Fault, Shape};
use crate::profile::Nemesis;
use crate::target::Target;

/// One restart with its failure for every two intervals, spread over the window. `nemeses` has the family of kills.
pub(super) fn restarts(nemeses: &[&'static Nemesis], pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let has =
        |fault: &Fault| nemeses.iter().any(|nemesis| nemesis.is_family() && nemesis.family == fault.family());
    let failures = [Fault::Pause, Fault::Kill, Fault::Partition(Shape::One)];
    let failures: Vec<Fault> = failures.into_iter().filter(has).collect();
    let count = composition_count(pace);
    let stretch_ms = pace.room_ms(pace.begin_ms) / count.max(1);
    (0..count)
        .flat_map(|number| {
            let from_ms = pace.begin_ms + number * stretch_ms + rng.random_range(0..=stretch_ms / 2);
            let failure = *failures.choose(rng).expect("there are kills");
            restart(failure, from_ms, pace, rng)
        })
        .collect()
}

/// The backups are back before they are missed. The primary fails for long enough to be replaced: either while they are down, so that they
/// cannot ask it, or when they had time to catch up.
fn restart(failure: Fault, from_ms: u64, pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let detector_ms = pace.detector_ms;
    let back_ms = from_ms + (detector_ms * 2 / 10).max(1);
    let fails_ms = match rng.random_range(0..2) {
        0 => rng.random_range(from_ms..back_ms),
        _ => back_ms + rng.random_range(detector_ms..=2 * detector_ms),
    };
    let until_ms = fails_ms + 3 * detector_ms;
    if pace.end_ms < until_ms {
        return Vec::new();
    }
    let mut draw = |fault: Fault, target: Target, from_ms: u64, until_ms: u64| {
        let seed = u64::from(rng.random::<u32>());
        Draw { from_ms, until_ms, fault, target, seed, triggers: Triggers::default() }
    };
    vec![
        draw(Fault::Kill, Target::Backups, from_ms, back_ms),
        draw(failure, Target::Primaries, fails_ms, until_ms),
    ]
}
