//! The primary role rotates through all nodes, while one kind of messages of a node is held back. They arrive when that node is primary
//! again, or tries to become it.
//!
//! An implementation that knows the sender of a message, but not its view, then takes an old message for a new one. Usually only one of a
//! dozen kinds shows that, so a run holds many, and the holds overlap.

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

/// One hold in N ends as its node takes over. The others end later, when the backups follow that node and have its new entries.
const AT_TAKEOVER_ONE_IN: u32 = 4;

/// When held messages arrive.
#[derive(Clone, Copy)]
pub(super) enum Release {
    /// Their node is primary again.
    AsPrimary,
    /// Their node begins its second view change.
    AsCandidate,
}

/// Each primary is deposed in turn until the end. About twice in each rotation, a new hold begins.
pub(super) fn round(release: Release, pace: &Pace, roster: &Roster, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    let nodes = roster.replicas.len();
    let deposed_ms = pace.detector_ms * 15 / 10;
    let term_ms = pace.detector_ms + deposed_ms;
    let terms_per_hold = (nodes / 2).max(1);
    let mut draws = Vec::new();
    for (term, fault) in DEPOSING.into_iter().cycle().take(DEPOSED_MAX).enumerate() {
        let begin_ms = pace.begin_ms + term as u64 * term_ms;
        let has_room = term_ms <= pace.room_ms(begin_ms);
        if term == 0 || (has_room && term.is_multiple_of(terms_per_hold)) {
            let (target, off) = release.draw(term, roster, rng);
            // A hold that keeps the role from rotating must end, too.
            let rotations = off.as_ref().map_or(1, |off| u64::from(off.count));
            let from_ms = begin_ms + pace.detector_ms.min(pace.room_ms(begin_ms)) * 3 / 4;
            draws.push(Draw {
                from_ms,
                until_ms: (from_ms + rotations * nodes as u64 * term_ms).min(pace.end_ms),
                fault: Fault::Packet(PacketFault::HoldKind),
                target,
                seed: u64::from(rng.random::<u32>()),
                triggers: Triggers { off, ..Triggers::default() },
            });
        }
        if !has_room {
            break;
        }
        draws.push(Draw {
            from_ms: begin_ms + pace.detector_ms,
            until_ms: begin_ms + term_ms,
            fault,
            target: Target::Primaries,
            seed: u64::from(rng.random::<u32>()),
            triggers: Triggers::default(),
        });
    }
    draws
}

impl Release {
    /// The node of a hold, and the event at which it ends. Without an event, it ends after one rotation.
    fn draw(self, term: usize, roster: &Roster, rng: &mut ChaCha8Rng) -> (Target, Option<Trigger>) {
        let any = Target::Named(Vec::from_iter(roster.replicas.choose(rng).copied()));
        let at = |event, count| Some(Trigger { count, spot: Spot::Target, ..Trigger::next(event) });
        let ends_at_takeover = rng.random_ratio(1, AT_TAKEOVER_ONE_IN);
        match self {
            // The first hold names its node, because a system may have no primary.
            Self::AsPrimary if term == 0 => (any, None),
            Self::AsPrimary if ends_at_takeover => (Target::Primaries, at(Event::NewPrimary, 1)),
            Self::AsPrimary => (Target::Primaries, None),
            Self::AsCandidate => (any, at(Event::ViewChange, 2)),
        }
    }
}
