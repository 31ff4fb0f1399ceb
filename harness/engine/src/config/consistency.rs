//! The consistency in the settings of a run.
//!
//! Checkers and workloads use [`promise::Consistency`]. The enum here exists because it is the type of public fields of stable APIs. It is
//! exhaustive, so it cannot gain the levels that lie between two others.

use std::str::FromStr;

use histories::promise::{self, OtherLevel, UnknownConsistency};
use histories::transactions::Level;
use histories::{Checker, ModelName};
use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr, VariantArray};

use crate::workload::checkers;

pub use crate::workload::checkers::queue_checker;

/// A promise about answers.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, Display, IntoStaticStr, VariantArray,
)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case", try_from = "String")]
#[strum(serialize_all = "kebab-case")]
pub enum Consistency {
    /// Every operation seems to take effect at one moment between its call and its answer
    #[default]
    Linearizable,
    /// All clients see the same order of operations; reads may be old, but no client sees an earlier state than before
    Sequential,
    /// Nothing acknowledged is lost in the end, and all replicas agree; reads may be stale before
    Eventual,
    /// Transactions: writes of different ones are not interleaved
    ReadUncommitted,
    /// Transactions read only what was committed
    ReadCommitted,
    /// Transactions see all writes of another one, or none
    ReadAtomic,
    /// Whoever sees a transaction also sees what had led to it
    Causal,
    /// Transactions read from a snapshot, and two that change the same key do not overlap
    SnapshotIsolation,
    /// Transactions are serializable as long as they read single keys
    RepeatableRead,
    /// Transactions have the same effect as if they ran one after the other
    Serializable,
    /// Snapshots that contain everything the same client did before
    StrongSessionSnapshotIsolation,
    /// Serializable, in the order of each client
    StrongSessionSerializable,
    /// Snapshots that contain everything that was committed before
    StrongSnapshotIsolation,
    /// Serializable, in real-time order
    #[cfg_attr(feature = "clap", value(alias = "strong-serializable"))]
    StrictSerializable,
}

/// A consistency that a run cannot be configured with.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConsistencyError {
    #[error(transparent)]
    Unknown(#[from] UnknownConsistency),
    #[error(
        "a run cannot promise {0}; {1} is weaker, and {2} is stronger. Run with {1}, and then use `tribunal check --consistency {0}`",
        .level.name, .level.lower, .level.upper
    )]
    Between { level: &'static OtherLevel },
}

impl Consistency {
    /// The checker for objects that behave like `model`. Their initial values are those that the history states, or else empty.
    pub fn checker(self, model: ModelName) -> Box<dyn Checker> {
        checkers::for_consistency(self, model)
    }

    /// The isolation level, if it is one.
    pub fn level(self) -> Option<Level> {
        promise::Consistency::from(self).level()
    }

    /// The setting for a `promised` consistency, if runs support it.
    pub fn of(promised: promise::Consistency) -> Option<Self> {
        promised.try_into().ok()
    }

    /// Whether it is the default, which files omit.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
    pub(crate) fn is_usual(&self) -> bool {
        *self == Self::default()
    }
}

impl From<Consistency> for promise::Consistency {
    fn from(consistency: Consistency) -> Self {
        match consistency {
            Consistency::Linearizable => Self::Linearizable,
            Consistency::Sequential => Self::Sequential,
            Consistency::Eventual => Self::Eventual,
            Consistency::ReadUncommitted => Self::Isolation(Level::ReadUncommitted),
            Consistency::ReadCommitted => Self::Isolation(Level::ReadCommitted),
            Consistency::ReadAtomic => Self::Isolation(Level::ReadAtomic),
            Consistency::Causal => Self::Isolation(Level::Causal),
            Consistency::SnapshotIsolation => Self::Isolation(Level::SnapshotIsolation),
            Consistency::RepeatableRead => Self::Isolation(Level::RepeatableRead),
            Consistency::Serializable => Self::Isolation(Level::Serializable),
            Consistency::StrongSessionSnapshotIsolation => {
                Self::Isolation(Level::StrongSessionSnapshotIsolation)
            }
            Consistency::StrongSessionSerializable => Self::Isolation(Level::StrongSessionSerializable),
            Consistency::StrongSnapshotIsolation => Self::Isolation(Level::StrongSnapshotIsolation),
            Consistency::StrictSerializable => Self::Isolation(Level::StrictSerializable),
        }
    }
}

impl TryFrom<promise::Consistency> for Consistency {
    type Error = ConsistencyError;

    fn try_from(promised: promise::Consistency) -> Result<Self, ConsistencyError> {
        if let promise::Consistency::Between(level) = promised {
            return Err(ConsistencyError::Between { level });
        }
        let found = Self::VARIANTS.iter().find(|setting| promise::Consistency::from(**setting) == promised);
        Ok(*found.expect("every other consistency has a variant"))
    }
}

impl FromStr for Consistency {
    type Err = ConsistencyError;

    /// Takes the names that `tribunal check` takes.
    fn from_str(name: &str) -> Result<Self, ConsistencyError> {
        name.parse::<promise::Consistency>()?.try_into()
    }
}

impl TryFrom<String> for Consistency {
    type Error = ConsistencyError;

    fn try_from(name: String) -> Result<Self, ConsistencyError> {
        name.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_have_the_names_that_check_takes() {
        for setting in Consistency::VARIANTS {
            assert_eq!(promise::Consistency::from(*setting).name(), setting.to_string());
            assert_eq!(setting.to_string().parse(), Ok(*setting));
        }
        for (name, level) in Level::ALL.map(|level| (level.name(), level)).into_iter().chain(Level::ALIASES) {
            let setting: Consistency = serde_json::from_value(name.into()).unwrap();
            assert_eq!(setting.level(), Some(level), "{name}");
        }
    }

    #[test]
    fn a_level_between_two_others_is_refused_with_its_neighbours() {
        let message = "monotonic-atomic-view".parse::<Consistency>().unwrap_err().to_string();
        assert!(message.contains("read-committed is weaker, and read-atomic is stronger"), "{message}");
    }
}
