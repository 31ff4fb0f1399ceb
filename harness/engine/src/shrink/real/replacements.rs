//! Simple faults that may replace all faults of a run. Several faults often do together what one of the right shape does alone.

use std::time::Duration;

use nemesis_policy::{Episode, Family, Fault, FaultId, Shape, Target, Trigger, Triggers};

use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::{with_faults, with_test};

const BEGIN: Duration = Duration::from_millis(500);

/// The length of a crash after which the nodes restart at once.
const BRIEF: Duration = Duration::from_millis(1);

/// Responses that were sent before a crash have arrived after this time.
const IN_FLIGHT_MAX: Duration = Duration::from_millis(50);

/// A fault lasts so many times as long as the system needs to notice it, within these limits. The load then goes on for half of that.
const DETECTORS: u32 = 3;
const LENGTH_MIN: Duration = Duration::from_secs(2);
const LENGTH_MAX: Duration = Duration::from_secs(15);

#[derive(Debug, Clone)]
pub(super) struct Replacement {
    kind: Kind,
    /// That of a fault which it replaces, so that a power loss first tears files in the same way.
    seed: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Kind {
    Single(Fault, Target),
    /// All nodes are killed, so that they must repair their files. They lose power at the first write after that.
    InterruptedRecovery,
}

/// The replacements to try, of the families that `case` has. Those of the families that the report suspects come first.
pub(super) fn of(case: &Case, evidence: Evidence<'_>) -> Vec<Replacement> {
    let suspects = evidence.suspects();
    let mut episodes: Vec<&Episode> = case.schedule.episodes().iter().rev().collect();
    episodes.sort_by_key(|episode| !suspects.contains(&episode.id));
    let mut replacements: Vec<Replacement> = Vec::new();
    for episode in episodes {
        for kind in simplest(episode.fault.family()) {
            if replacements.iter().all(|known| known.kind != kind) {
                replacements.push(Replacement { kind, seed: episode.seed });
            }
        }
    }
    replacements
}

impl Replacement {
    /// `case` with only this, early in a short load. Each `attempt`, counted from 0, makes other random choices. `None` if it has no fewer
    /// faults.
    pub(super) fn apply(&self, case: &Case, attempt: u64) -> Option<Case> {
        let length = (DETECTORS * case.test.system.detector()).clamp(LENGTH_MIN, LENGTH_MAX);
        let until = BEGIN + length;
        let episode = |fault, target| Episode {
            id: FaultId(1),
            from: BEGIN,
            until,
            fault,
            target,
            seed: self.seed ^ attempt,
            triggers: Triggers::default(),
        };
        let episodes = match self.kind.clone() {
            Kind::Single(fault, target) => vec![episode(fault, target)],
            Kind::InterruptedRecovery if case.schedule.episodes().len() <= 2 => return None,
            Kind::InterruptedRecovery => {
                let loss = episode(Fault::Power, Target::All);
                let triggers = Triggers { on: Some(Trigger::next_write()), lasts: Some(BRIEF), off: None };
                vec![
                    Episode { until: BEGIN + BRIEF, ..episode(Fault::Kill, Target::All) },
                    Episode { id: FaultId(2), from: BEGIN + IN_FLIGHT_MAX, triggers, ..loss },
                ]
            }
        };
        Some(with_test(&with_faults(case, episodes)?, |test| test.time_limit = until + length / 2))
    }
}

fn simplest(family: Family) -> Vec<Kind> {
    let of_primary = |fault| Kind::Single(fault, Target::Primaries);
    match family {
        Family::Partition => [Shape::One, Shape::SingleLink, Shape::OneWayIn, Shape::OneWayOut]
            .map(|shape| of_primary(Fault::Partition(shape)))
            .into(),
        Family::Pause => vec![of_primary(Fault::Pause)],
        Family::Kill => vec![of_primary(Fault::Kill)],
        Family::Power => {
            vec![of_primary(Fault::Power), Kind::Single(Fault::Power, Target::All), Kind::InterruptedRecovery]
        }
        _ => Vec::new(),
    }
}
