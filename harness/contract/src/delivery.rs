//! What a queue promises. Many deliver an element again if its consumer does not acknowledge it, and some keep no order.

use std::str::FromStr;

use histories::ModelName;
use nemesis_policy::UnknownName;
use serde::{Deserialize, Serialize};
use strum::{Display, VariantArray};

/// A promise about the elements of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, Display, VariantArray)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Delivery {
    /// Every element once, the oldest first.
    #[default]
    InOrder,
    /// Every element once, in any order.
    ExactlyOnce,
    /// Every element at least once, in any order.
    AtLeastOnce,
    /// Every element at least once, for the first time in the order of the enqueues.
    AtLeastOnceInOrder,
}

impl Delivery {
    /// The kind of queue that a history is compared with.
    pub const fn model(self) -> ModelName {
        match self {
            Self::InOrder | Self::AtLeastOnceInOrder => ModelName::FifoQueue,
            Self::ExactlyOnce | Self::AtLeastOnce => ModelName::Queue,
        }
    }

    /// Whether it is the default, which files omit.
    pub fn is_usual(&self) -> bool {
        *self == Self::default()
    }
}

impl FromStr for Delivery {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Self, UnknownName> {
        let known = || Self::VARIANTS.iter().copied();
        let named = known().find(|delivery| delivery.to_string() == name);
        named.ok_or_else(|| UnknownName::new("delivery", name, known().map(|delivery| delivery.to_string())))
    }
}
