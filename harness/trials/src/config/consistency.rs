//! The consistency that a system must provide. Many systems promise less than linearizability.

use contract::Delivery;
use histories::checker::delivery::{AtLeastOnce, Sequence};
use histories::checker::eventual::Eventual;
use histories::checker::sequential::Sequential;
use histories::transactions::{Level, Start};
use histories::{Checker, Linearizable, ModelName, promise};
use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr, VariantArray};

use crate::judge::transactions::Transactions;

/// A promise about answers.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, Display, IntoStaticStr, VariantArray,
)]
#[cfg_attr(feature = "processes", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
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
    #[cfg_attr(feature = "processes", value(alias = "strong-serializable"))]
    #[serde(alias = "strong-serializable")]
    StrictSerializable,
}

impl Consistency {
    /// Judges histories of objects that behave like `model`. At the start they are as the history says, or else empty.
    #[must_use]
    pub fn checker(self, model: ModelName) -> Box<dyn Checker> {
        match self {
            Self::Linearizable => Box::new(Linearizable::new(model)),
            Self::Sequential => Box::new(Sequential::new(model)),
            Self::Eventual => Box::new(Eventual),
            level => Box::new(Transactions {
                level: level.level().expect("the others are isolation levels"),
                start: Start::Empty,
            }),
        }
    }

    /// The isolation level, if it is one.
    #[must_use]
    pub fn level(self) -> Option<Level> {
        Level::ALL.into_iter().find(|level| level.name() == <&str>::from(self))
    }

    /// The consistency for this isolation level, if runs support it.
    #[must_use]
    pub fn of(promised: promise::Consistency) -> Option<Self> {
        Self::VARIANTS.iter().copied().find(|custom| promise::Consistency::from(*custom) == promised)
    }

    /// Whether it is the default, which files omit.
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
    pub(crate) fn is_usual(&self) -> bool {
        *self == Self::default()
    }
}

impl From<Consistency> for promise::Consistency {
    fn from(consistency: Consistency) -> Self {
        <&str>::from(consistency).parse().expect("both have the same names")
    }
}

/// Judges histories of queues that promise `delivery`.
#[must_use]
pub fn queue_checker(delivery: Delivery) -> Box<dyn Checker> {
    match delivery {
        Delivery::InOrder | Delivery::ExactlyOnce => Box::new(Linearizable::new(delivery.model())),
        Delivery::AtLeastOnce => Box::new(AtLeastOnce { sequence: Sequence::Any }),
        Delivery::AtLeastOnceInOrder => Box::new(AtLeastOnce { sequence: Sequence::Kept }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_isolation_level_can_be_promised_and_every_other_promise_has_a_checker() {
        let levels: Vec<Level> = Consistency::VARIANTS.iter().filter_map(|promise| promise.level()).collect();
        assert_eq!(levels, Level::ALL);
        for promise in Consistency::VARIANTS {
            assert!(!promise.checker(ModelName::Register).name().is_empty());
        }
    }
}
