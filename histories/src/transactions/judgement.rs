//! The result of judging transactions: the anomalies found, and which isolation levels they leave.

use crate::transactions::finding::Finding;
use crate::transactions::history::TxnId;
use crate::transactions::level::Level;

/// Which levels a history keeps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// A proof for each kind of anomaly.
    pub findings: Vec<Finding>,
    /// A serial order that explains every read. Present only if the history satisfies the strongest level.
    pub order: Option<Vec<TxnId>>,
    /// Levels that could not be decided within the limits.
    pub undecided: Vec<Level>,
}

impl Judgement {
    /// Whether the history keeps `level`, and nothing that this level includes is undecided.
    #[must_use]
    pub fn surely_keeps(&self, level: Level) -> bool {
        self.keeps(level) && !self.undecided.iter().any(|undecided| level.implies(*undecided))
    }

    /// Whether nothing was found that breaks `level`. It may still be undecided; see [`Self::surely_keeps`].
    #[must_use]
    pub fn keeps(&self, level: Level) -> bool {
        !self.findings.iter().any(|finding| level.forbids(finding.phenomenon, finding.reach))
    }

    /// The strongest levels that it keeps.
    #[must_use]
    pub fn strongest_kept(&self) -> Vec<Level> {
        let kept = || Level::ALL.into_iter().filter(|level| self.surely_keeps(*level));
        kept().filter(|level| !kept().any(|other| other != *level && other.implies(*level))).collect()
    }

    /// The weakest levels that it breaks.
    #[must_use]
    pub fn weakest_broken(&self) -> Vec<Level> {
        let broken = || Level::ALL.into_iter().filter(|level| !self.keeps(*level));
        broken().filter(|level| !broken().any(|other| other != *level && level.implies(other))).collect()
    }
}
