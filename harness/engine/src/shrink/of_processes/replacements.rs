//! Simple faults that may replace all faults of a run. Several faults often do together what one of the right shape does alone.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::{
    Episode, Event, Fault, FaultFamily, FaultId, Rollout, Shape, Target, Trigger, Triggers,
};

use super::pauses::{BRIEF, early_time};
use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::{with_faults, with_test};

/// Responses that were sent before a crash have arrived after this time.
const IN_FLIGHT_MAX: Duration = Duration::from_millis(50);

/// By turns, a fault lasts so many times as long as the system needs to notice it, within these limits. The load then goes on for half
/// of that.
const DETECTORS: [f64; 3] = [3.0, 1.25, 1.25];
const LENGTH_MIN: Duration = Duration::from_secs(2);
const LENGTH_MAX: Duration = Duration::from_secs(15);

/// What stands in for all faults of a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Replacement {
    OfPrimary(Fault),
    OfBackups(Fault),
    OfOne(Fault),
    OfAll(Fault),
    /// All nodes are killed, so that they must repair their files. They lose power during that recovery or right after it.
    InterruptedRecovery,
    /// They also lose power after the next recovery. Only that one repairs the files that a node changes at its start.
    TwoInterruptedRecoveries,
}

/// The replacements to try, of the families that `case` has. Those of the families that the report suspects come first.
pub(super) fn of(case: &Case, evidence: Evidence<'_>) -> Vec<Replacement> {
    let families = evidence.by_suspicion(case).map(|episode| episode.fault.family());
    let mut seen = BTreeSet::new();
    families.filter(|family| seen.insert(*family)).flat_map(simplest).collect()
}

impl Replacement {
    /// `case` with only this, early in a short load. Each `attempt`, counted from 0, makes other random choices. `None` if it has no fewer
    /// faults.
    pub(super) fn apply(self, case: &Case, evidence: Evidence<'_>, attempt: u64) -> Option<Case> {
        // With the seed of a fault that it replaces, a power loss first tears files in the same way.
        let seed = evidence.by_suspicion(case).find(|episode| episode.fault.family() == self.family())?.seed;
        let detectors = match self {
            Self::InterruptedRecovery | Self::TwoInterruptedRecoveries => DETECTORS[0],
            _ => DETECTORS[attempt as usize % DETECTORS.len()],
        };
        let length = case.test.system.detector().mul_f64(detectors).clamp(LENGTH_MIN, LENGTH_MAX);
        let from = early_time(attempt);
        let until = from + length;
        let episode = |fault, target| Episode {
            id: FaultId(1),
            from,
            until,
            fault,
            target,
            seed: seed ^ attempt,
            triggers: Triggers::default(),
        };
        let kill = Episode { until: from + BRIEF, ..episode(Fault::Kill, Target::All) };
        let loss = |id, on| Episode {
            id: FaultId(id),
            from: from + IN_FLIGHT_MAX,
            triggers: Triggers { on: Some(on), lasts: Some(BRIEF), off: None },
            ..episode(Fault::Power, Target::All)
        };
        let nodes = case.test.roster().replicas.len() as u32;
        let after_recovery = |number| Trigger { count: number * nodes, ..Trigger::next(Event::Ready) };
        let episodes = match self {
            Self::OfPrimary(fault) => vec![episode(fault, Target::Primaries)],
            Self::OfBackups(fault) => vec![episode(fault, Target::Backups)],
            Self::OfOne(fault) => vec![episode(fault, Target::One)],
            Self::OfAll(fault) => vec![episode(fault, Target::All)],
            Self::InterruptedRecovery if attempt.is_multiple_of(2) => {
                vec![kill, loss(2, Trigger::next_write())]
            }
            Self::InterruptedRecovery => {
                let count = attempt.div_ceil(2) as u32 * nodes;
                vec![kill, loss(2, Trigger { count, ..Trigger::next(Event::FileSync) })]
            }
            Self::TwoInterruptedRecoveries => {
                vec![kill, loss(2, after_recovery(1)), loss(3, after_recovery(2))]
            }
        };
        if case.schedule.episodes().len() <= episodes.len() {
            return None;
        }
        Some(with_test(&with_faults(case, episodes)?, |test| test.time_limit = until + length / 2))
    }

    /// That of its last fault.
    fn family(self) -> FaultFamily {
        match self {
            Self::OfPrimary(fault) | Self::OfBackups(fault) | Self::OfOne(fault) | Self::OfAll(fault) => {
                fault.family()
            }
            Self::InterruptedRecovery | Self::TwoInterruptedRecoveries => FaultFamily::Power,
        }
    }
}

fn simplest(family: FaultFamily) -> Vec<Replacement> {
    use Replacement::{InterruptedRecovery, OfAll, OfBackups, OfOne, OfPrimary, TwoInterruptedRecoveries};
    match family {
        FaultFamily::Partition => vec![
            OfPrimary(Fault::Partition(Shape::One)),
            // The primary keeps its quorum, and does not hear of the election that another node begins.
            OfBackups(Fault::Partition(Shape::Bridge)),
            OfPrimary(Fault::Partition(Shape::SingleLink)),
            OfPrimary(Fault::Partition(Shape::OneWayIn)),
            OfPrimary(Fault::Partition(Shape::OneWayOut)),
        ],
        FaultFamily::Pause => vec![OfPrimary(Fault::Pause)],
        FaultFamily::Kill => vec![OfPrimary(Fault::Kill)],
        FaultFamily::Power => {
            vec![OfPrimary(Fault::Power), OfAll(Fault::Power), InterruptedRecovery, TwoInterruptedRecoveries]
        }
        FaultFamily::Upgrade => {
            vec![OfOne(Fault::Upgrade(Rollout::Rolling)), OfAll(Fault::Upgrade(Rollout::AllAtOnce))]
        }
        _ => Vec::new(),
    }
}
