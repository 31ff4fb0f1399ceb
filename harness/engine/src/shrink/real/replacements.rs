//! Simple faults that may replace all faults of a run. Several faults often do together what one of the right shape does alone.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::{
    Episode, Event, Fault, FaultFamily, FaultId, Rollout, Shape, Target, Trigger, Triggers,
};

use super::pauses::early_time;
use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::{with_faults, with_test};

/// The length of a crash after which the nodes restart at once.
const BRIEF: Duration = Duration::from_millis(1);

/// Responses that were sent before a crash have arrived after this time.
const IN_FLIGHT_MAX: Duration = Duration::from_millis(50);

/// By turns, a fault lasts so many times as long as the system needs to notice it, within these limits. The load then goes on for half
/// of that.
const DETECTORS: [f64; 3] = [3.0, 1.25, 1.25];
const LENGTH_MIN: Duration = Duration::from_secs(2);
const LENGTH_MAX: Duration = Duration::from_secs(15);

/// One of [`simplest`], by its family and its index there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Replacement {
    family: FaultFamily,
    index: usize,
}

enum Kind {
    Single(Fault, Target),
    /// All nodes are killed, so that they must repair their files. They lose power during that recovery or right after it.
    InterruptedRecovery,
    /// They also lose power after the next recovery. Only that one repairs the files that a node changes at its start.
    TwoInterruptedRecoveries,
}

/// The replacements to try, of the families that `case` has. Those of the families that the report suspects come first.
pub(super) fn of(case: &Case, evidence: Evidence<'_>) -> Vec<Replacement> {
    let mut families = Vec::from_iter(evidence.by_suspicion(case).map(|episode| episode.fault.family()));
    let mut seen = BTreeSet::new();
    families.retain(|family| seen.insert(*family));
    let of_family = |family| (0..simplest(family).len()).map(move |index| Replacement { family, index });
    families.into_iter().flat_map(of_family).collect()
}

impl Replacement {
    /// `case` with only this, early in a short load. Each `attempt`, counted from 0, makes other random choices. `None` if it has no fewer
    /// faults.
    pub(super) fn apply(self, case: &Case, evidence: Evidence<'_>, attempt: u64) -> Option<Case> {
        let kind = simplest(self.family).into_iter().nth(self.index)?;
        // With the seed of a fault that it replaces, a power loss first tears files in the same way.
        let seed = evidence.by_suspicion(case).find(|episode| episode.fault.family() == self.family)?.seed;
        let detectors = match kind {
            Kind::Single(..) => DETECTORS[attempt as usize % DETECTORS.len()],
            Kind::InterruptedRecovery | Kind::TwoInterruptedRecoveries => DETECTORS[0],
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
        let episodes = match kind {
            Kind::Single(fault, target) => vec![episode(fault, target)],
            Kind::InterruptedRecovery if attempt.is_multiple_of(2) => {
                vec![kill, loss(2, Trigger::next_write())]
            }
            Kind::InterruptedRecovery => {
                let count = attempt.div_ceil(2) as u32 * nodes;
                vec![kill, loss(2, Trigger { count, ..Trigger::next(Event::FileSync) })]
            }
            Kind::TwoInterruptedRecoveries => {
                vec![kill, loss(2, after_recovery(1)), loss(3, after_recovery(2))]
            }
        };
        if case.schedule.episodes().len() <= episodes.len() {
            return None;
        }
        Some(with_test(&with_faults(case, episodes)?, |test| test.time_limit = until + length / 2))
    }
}

fn simplest(family: FaultFamily) -> Vec<Kind> {
    let of_primary = |fault| Kind::Single(fault, Target::Primaries);
    match family {
        FaultFamily::Partition => vec![
            of_primary(Fault::Partition(Shape::One)),
            // The primary keeps its quorum, and does not hear of the election that another node begins.
            Kind::Single(Fault::Partition(Shape::Bridge), Target::Backups),
            of_primary(Fault::Partition(Shape::SingleLink)),
            of_primary(Fault::Partition(Shape::OneWayIn)),
            of_primary(Fault::Partition(Shape::OneWayOut)),
        ],
        FaultFamily::Pause => vec![of_primary(Fault::Pause)],
        FaultFamily::Kill => vec![of_primary(Fault::Kill)],
        FaultFamily::Power => {
            vec![
                of_primary(Fault::Power),
                Kind::Single(Fault::Power, Target::All),
                Kind::InterruptedRecovery,
                Kind::TwoInterruptedRecoveries,
            ]
        }
        FaultFamily::Upgrade => vec![
            Kind::Single(Fault::Upgrade(Rollout::Rolling), Target::One),
            Kind::Single(Fault::Upgrade(Rollout::AllAtOnce), Target::All),
        ],
        _ => Vec::new(),
    }
}
