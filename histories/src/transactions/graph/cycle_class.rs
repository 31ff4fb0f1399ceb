//! Adya's classes of dependency cycles, and the isolation levels that forbid them.

use crate::transactions::finding::{Dependency, Step};
use crate::transactions::graph::dependencies::EdgeKind;
use crate::transactions::level::Level;
use crate::transactions::phenomenon::{Phenomenon, Reach};

/// A class of cycles, defined by the edges that they may use. Each class contains those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum CycleClass {
    /// Only ww edges.
    G0,
    /// Only ww and wr edges.
    G1c,
    /// At most one rw edge.
    GSingle,
    /// No two adjacent rw edges. Snapshot isolation forbids exactly these cycles.
    GNonadjacent,
    /// Any edges. Serializability forbids these.
    G2,
}

impl CycleClass {
    /// Whether a cycle of this class may contain an edge of this `kind`.
    pub(crate) fn allows(self, reach: Reach, kind: EdgeKind) -> bool {
        match kind {
            EdgeKind::Data(
                Dependency::Overwritten(..)
                | Dependency::Earlier(..)
                | Dependency::Session
                | Dependency::Time,
            )
            | EdgeKind::Auxiliary => true,
            EdgeKind::Data(Dependency::ReadFrom(..)) => self != Self::G0,
            EdgeKind::Data(Dependency::Missed(..)) => self.has_rw(),
            EdgeKind::Session => Reach::Sessions <= reach,
            EdgeKind::Time => Reach::Time <= reach,
        }
    }

    /// Whether a cycle of this class makes it pointless to report one of `other`. Cycles with and without rw edges are reported separately.
    pub(crate) fn subsumes(self, other: Self) -> bool {
        self <= other && self.has_rw() == other.has_rw()
    }

    /// The level that is defined by the absence of these cycles.
    pub(crate) const fn level(self, reach: Reach) -> Level {
        match (self, reach) {
            (Self::G2, Reach::Data) => Level::Serializable,
            (Self::G2, Reach::Sessions) => Level::StrongSessionSerializable,
            (Self::G2, Reach::Time) => Level::StrictSerializable,
            (_, Reach::Data) => Level::SnapshotIsolation,
            (_, Reach::Sessions) => Level::StrongSessionSnapshotIsolation,
            (_, Reach::Time) => Level::StrongSnapshotIsolation,
        }
    }

    /// The levels that stay undecided if the search for these cycles gives up. Without predicate reads, repeatable read and serializability
    /// forbid the same cycles.
    pub(crate) fn undecided_levels(self, reach: Reach) -> impl Iterator<Item = Level> {
        let level = self.level(reach);
        (level == Level::Serializable).then_some(Level::RepeatableRead).into_iter().chain([level])
    }

    const fn has_rw(self) -> bool {
        !matches!(self, Self::G0 | Self::G1c)
    }
}

/// The most specific name of a cycle.
pub(crate) fn phenomenon(steps: &[Step]) -> Phenomenon {
    let is_rw = |step: &Step| step.because.is_rw();
    let adjacent = || steps.iter().zip(steps.iter().cycle().skip(1));
    match steps.iter().filter(|step| is_rw(step)).count() {
        0 if steps.iter().any(|step| step.because.is_wr()) => Phenomenon::G1c,
        0 => Phenomenon::G0,
        1 if is_lost_update(steps) => Phenomenon::LostUpdate,
        1 => Phenomenon::GSingle,
        _ if adjacent().any(|(one, other)| is_rw(one) && is_rw(other)) => Phenomenon::G2Item,
        _ => Phenomenon::GNonadjacent,
    }
}

/// Whether the cycle is one rw edge and one ww edge on the same key.
fn is_lost_update(steps: &[Step]) -> bool {
    let [one, other] = steps else { return false };
    match (one.because, other.because) {
        (Dependency::Missed(read, _), Dependency::Overwritten(written, _))
        | (Dependency::Overwritten(written, _), Dependency::Missed(read, _)) => read == written,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::judgement::Judgement;

    #[test]
    fn no_level_counts_as_kept_while_a_cycle_that_breaks_it_is_possible() {
        for reach in [Reach::Data, Reach::Sessions, Reach::Time] {
            let undecided = CycleClass::G2.undecided_levels(reach).collect();
            let kept = Judgement { findings: Vec::new(), order: None, undecided }.strongest_kept();
            assert!(!kept.iter().any(|level| level.forbids(Phenomenon::G2Item, reach)), "{kept:?}");
        }
    }
}
