//! What a history is judged for.

mod other_level;

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::Value;

pub use other_level::OtherLevel;

use crate::bank::Negative;
use crate::checker::delivery::Sequence;
use crate::model::{ModelName, UnknownModel};
use crate::transactions::Level;
use crate::values::one_line;

/// What a system promises. Whatever is left open is recognised from the history.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Promise {
    /// By default the strongest that applies: linearizability, strict serializability, or the invariants of a bank.
    pub consistency: Option<Consistency>,
    pub subject: Option<Subject>,
    /// A queue may deliver an element again.
    pub redelivery: Option<Sequence>,
    /// By default empty in a journal of a run, and otherwise whatever explains the answers.
    pub initial: Option<Initial>,
    /// Whether bank accounts may have debts.
    pub negative: Negative,
}

/// A consistency model.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Consistency {
    /// For transactions, this is strict serializability.
    #[default]
    Linearizable,
    /// For transactions, this is strong session serializability.
    Sequential,
    Eventual,
    Isolation(Level),
    /// A level that is decided only as far as the levels around it do.
    Between(&'static OtherLevel),
}

/// What a history is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    Objects(ModelName),
    Transactions,
    Bank,
    Etcd,
}

/// The values of the objects at the start.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Initial {
    /// Of every object that `by_key` does not name; null for empty ones.
    pub all: Value,
    pub by_key: BTreeMap<String, Value>,
}

/// The name of an unknown consistency model.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown consistency `{}`; known are {}", one_line(.0), Consistency::names().collect::<Vec<_>>().join(", "))]
pub struct UnknownConsistency(pub String);

impl Initial {
    /// Whether every object starts empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.all.is_null() && self.by_key.values().all(Value::is_null)
    }

    pub(crate) fn of(&self, key: &str) -> &Value {
        self.by_key.get(key).unwrap_or(&self.all)
    }
}

impl Consistency {
    /// The name on the command line and in files.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
            Self::Eventual => "eventual",
            Self::Isolation(level) => level.name(),
            Self::Between(level) => level.name,
        }
    }

    /// The isolation level, if it is one. For a level between two others, the stronger one, which its certificates prove.
    #[must_use]
    pub const fn level(self) -> Option<Level> {
        match self {
            Self::Linearizable | Self::Sequential | Self::Eventual => None,
            Self::Isolation(level) => Some(level),
            Self::Between(level) => Some(level.upper),
        }
    }

    /// Every consistency model.
    pub fn all() -> impl Iterator<Item = Self> {
        let levels =
            Level::ALL.into_iter().map(Self::Isolation).chain(OtherLevel::ALL.iter().map(Self::Between));
        [Self::Linearizable, Self::Sequential, Self::Eventual].into_iter().chain(levels)
    }

    fn names() -> impl Iterator<Item = &'static str> {
        Self::all().map(Self::name)
    }
}

impl FromStr for Consistency {
    type Err = UnknownConsistency;

    /// Also takes Elle's names, with or without the colon of a keyword.
    fn from_str(name: &str) -> Result<Self, UnknownConsistency> {
        let bare = name.strip_prefix(':').unwrap_or(name);
        let named = Self::all().find(|consistency| consistency.name() == bare);
        let level = || bare.parse().ok().map(Self::Isolation);
        named.or_else(level).ok_or_else(|| UnknownConsistency(name.to_owned()))
    }
}

impl<'de> Deserialize<'de> for Consistency {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

impl Serialize for Consistency {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl fmt::Display for Consistency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Subject {
    /// The name in files and on screens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Objects(model) => model.name(),
            Self::Transactions => ModelName::MultiRegister.name(),
            Self::Bank => "bank",
            Self::Etcd => "etcd",
        }
    }
}

impl FromStr for Subject {
    type Err = UnknownModel;

    /// Also takes the names that elle-cli and Knossos have for models.
    fn from_str(name: &str) -> Result<Self, UnknownModel> {
        let prefixes = ["elle-", "jepsen-", "knossos-"];
        let bare = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(name);
        Ok(match bare {
            "list-append" | "rw-register" | "long-fork" => Self::Transactions,
            "bank" => Self::Bank,
            "etcd" => Self::Etcd,
            "mutex" => Self::Objects(ModelName::Lock),
            "unordered-queue" => Self::Objects(ModelName::Queue),
            "comments" => Self::Objects(ModelName::Set),
            _ => Self::Objects(bare.parse().map_err(|_| UnknownModel(name.to_owned()))?),
        })
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
