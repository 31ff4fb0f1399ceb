//! Single faults that may replace all faults of a run. Several faults often do together what one of the right shape does alone.

use std::time::Duration;

use nemesis_policy::{Episode, Family, Fault, FaultId, Shape, Target, Triggers};

use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::{with_faults, with_test};

const BEGIN: Duration = Duration::from_millis(500);

/// A fault lasts so many times as long as the system needs to notice it, within these limits. The load then goes on for half of that.
const DETECTORS: u32 = 3;
const LENGTH_MIN: Duration = Duration::from_secs(2);
const LENGTH_MAX: Duration = Duration::from_secs(15);

/// The faults to try, of the families that `case` has. Those of the families that the report suspects come first.
pub(super) fn of(case: &Case, evidence: Evidence<'_>) -> Vec<(Fault, Target)> {
    let suspects = evidence.suspects();
    let mut episodes: Vec<&Episode> = case.schedule.episodes().iter().rev().collect();
    episodes.sort_by_key(|episode| !suspects.contains(&episode.id));
    let mut faults = Vec::new();
    for fault in episodes.into_iter().flat_map(|episode| simplest(episode.fault.family())) {
        if !faults.contains(&fault) {
            faults.push(fault);
        }
    }
    faults
}

/// `case` with only this fault, early in a short load.
pub(super) fn case_with(case: &Case, (fault, target): (Fault, Target)) -> Option<Case> {
    let length = (DETECTORS * case.test.system.detector()).clamp(LENGTH_MIN, LENGTH_MAX);
    let until = BEGIN + length;
    let episode =
        Episode { id: FaultId(1), from: BEGIN, until, fault, target, seed: 1, triggers: Triggers::default() };
    Some(with_test(&with_faults(case, vec![episode])?, |test| test.time_limit = until + length / 2))
}

fn simplest(family: Family) -> Vec<(Fault, Target)> {
    match family {
        Family::Partition => [Shape::One, Shape::OneWayIn, Shape::OneWayOut]
            .map(|shape| (Fault::Partition(shape), Target::Primaries))
            .into(),
        Family::Pause => vec![(Fault::Pause, Target::Primaries)],
        Family::Kill => vec![(Fault::Kill, Target::Primaries)],
        Family::Power => vec![(Fault::Power, Target::Primaries), (Fault::Power, Target::All)],
        _ => Vec::new(),
    }
}
