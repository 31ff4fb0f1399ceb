//! Isolation levels, by the names that Elle uses.

use std::fmt;
use std::str::FromStr;

use crate::transactions::phenomenon::{Phenomenon, Reach};

/// What a database promises about its transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    ReadUncommitted,
    ReadCommitted,
    ReadAtomic,
    Causal,
    SnapshotIsolation,
    RepeatableRead,
    Serializable,
    StrongSessionSnapshotIsolation,
    StrongSessionSerializable,
    StrongSnapshotIsolation,
    StrictSerializable,
}

/// There is no such level.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("there is no isolation level {0:?}; the levels are {known}", known = Level::ALL.map(Level::name).join(", "))]
pub struct UnknownLevel(String);

impl Level {
    /// All levels. Each comes after all that it implies.
    pub const ALL: [Self; 11] = [
        Self::ReadUncommitted,
        Self::ReadCommitted,
        Self::ReadAtomic,
        Self::Causal,
        Self::SnapshotIsolation,
        Self::RepeatableRead,
        Self::Serializable,
        Self::StrongSessionSnapshotIsolation,
        Self::StrongSessionSerializable,
        Self::StrongSnapshotIsolation,
        Self::StrictSerializable,
    ];

    /// Other names of Elle and of Adya for the same levels.
    pub const ALIASES: [(&'static str, Self); 9] = [
        ("strong-serializable", Self::StrictSerializable),
        ("conflict-serializable", Self::Serializable),
        ("causal-cerone", Self::Causal),
        ("PL-1", Self::ReadUncommitted),
        ("PL-2", Self::ReadCommitted),
        ("PL-2.99", Self::RepeatableRead),
        ("PL-SI", Self::SnapshotIsolation),
        ("PL-3", Self::Serializable),
        ("PL-SS", Self::StrictSerializable),
    ];

    /// The name on the command line and in files.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReadUncommitted => "read-uncommitted",
            Self::ReadCommitted => "read-committed",
            Self::ReadAtomic => "read-atomic",
            Self::Causal => "causal",
            Self::SnapshotIsolation => "snapshot-isolation",
            Self::RepeatableRead => "repeatable-read",
            Self::Serializable => "serializable",
            Self::StrongSessionSnapshotIsolation => "strong-session-snapshot-isolation",
            Self::StrongSessionSerializable => "strong-session-serializable",
            Self::StrongSnapshotIsolation => "strong-snapshot-isolation",
            Self::StrictSerializable => "strict-serializable",
        }
    }

    /// The strongest levels below this one.
    const fn below(self) -> &'static [Self] {
        match self {
            Self::ReadUncommitted => &[],
            Self::ReadCommitted => &[Self::ReadUncommitted],
            Self::ReadAtomic | Self::RepeatableRead => &[Self::ReadCommitted],
            Self::Causal | Self::SnapshotIsolation => &[Self::ReadAtomic],
            Self::Serializable => &[Self::SnapshotIsolation, Self::RepeatableRead],
            Self::StrongSessionSnapshotIsolation => &[Self::SnapshotIsolation, Self::Causal],
            Self::StrongSessionSerializable => &[Self::StrongSessionSnapshotIsolation, Self::Serializable],
            Self::StrongSnapshotIsolation => &[Self::StrongSessionSnapshotIsolation],
            Self::StrictSerializable => &[Self::StrongSnapshotIsolation, Self::StrongSessionSerializable],
        }
    }

    /// Whether a history that keeps this level also keeps `other`.
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        self == other || self.below().iter().any(|below| below.implies(other))
    }

    /// Whether an anomaly of this kind breaks this level.
    #[must_use]
    pub fn forbids(self, phenomenon: Phenomenon, reach: Reach) -> bool {
        let weakest: &[Self] = match (phenomenon, reach) {
            (
                Phenomenon::Phantom | Phenomenon::Duplicate | Phenomenon::MissedOwnWrite | Phenomenon::G0,
                Reach::Data,
            ) => &[Self::ReadUncommitted],
            (
                Phenomenon::G1a
                | Phenomenon::G1b
                | Phenomenon::FutureRead
                | Phenomenon::Nonmonotonic
                | Phenomenon::IncompatibleOrder
                | Phenomenon::G1c,
                Reach::Data,
            ) => &[Self::ReadCommitted],
            (Phenomenon::Internal | Phenomenon::Fractured, _) => &[Self::ReadAtomic, Self::RepeatableRead],
            (Phenomenon::Causal, _) => &[Self::Causal],
            (Phenomenon::LostUpdate | Phenomenon::GSingle | Phenomenon::GNonadjacent, Reach::Data) => {
                &[Self::SnapshotIsolation, Self::RepeatableRead]
            }
            (Phenomenon::G2Item, Reach::Data) => &[Self::RepeatableRead],
            (Phenomenon::G0 | Phenomenon::G1c, Reach::Sessions) => &[Self::Causal],
            (Phenomenon::G2Item, Reach::Sessions) => &[Self::StrongSessionSerializable],
            (_, Reach::Sessions) => &[Self::StrongSessionSnapshotIsolation],
            (Phenomenon::G2Item, Reach::Time) => &[Self::StrictSerializable],
            (_, Reach::Time) => &[Self::StrongSnapshotIsolation],
        };
        weakest.iter().any(|weakest| self.implies(*weakest))
    }
}

impl FromStr for Level {
    type Err = UnknownLevel;

    /// Also takes the other names that Elle has for them.
    fn from_str(name: &str) -> Result<Self, UnknownLevel> {
        let alias = Self::ALIASES.iter().find(|(alias, _)| *alias == name);
        if let Some((_, level)) = alias {
            return Ok(*level);
        }
        Self::ALL.into_iter().find(|level| level.name() == name).ok_or_else(|| UnknownLevel(name.to_owned()))
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stronger_levels_forbid_at_least_as_much() {
        assert!(Level::StrictSerializable.implies(Level::ReadUncommitted));
        assert!(!Level::SnapshotIsolation.implies(Level::RepeatableRead));
        assert!(Level::Serializable.forbids(Phenomenon::G2Item, Reach::Data));
        assert!(!Level::SnapshotIsolation.forbids(Phenomenon::G2Item, Reach::Data));
        assert!(!Level::Serializable.forbids(Phenomenon::GSingle, Reach::Time));
        for level in Level::ALL {
            assert_eq!(level.name().parse(), Ok(level));
            assert!(Level::ALL.iter().all(|other| !level.implies(*other) || other <= &level), "{level}");
        }
    }
}
