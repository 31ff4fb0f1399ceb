//! An entry of `invariants` in a manifest: what must hold for the values that nodes report.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use nemesis_policy::UnknownName;
use serde::Deserialize;

use super::ValueSource;

/// What must hold for the values that nodes report.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Entry")]
pub struct Invariant {
    pub rule: Rule,
    /// Reports are compared only if they agree on these values, such as a log index or a shard.
    pub per: Vec<String>,
    /// Only these reports count.
    pub condition: Condition,
    /// Whether a verdict can be valid although no node has reported its values.
    pub is_optional: bool,
}

/// What an invariant demands of the reports that it compares.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rule {
    /// They all come from one node.
    OnePrimary,
    /// They agree on this value.
    Equal(String),
    /// On each node, this value is a number that never goes back.
    NeverDecreases(NodeValue),
    /// On each node, this value stays the same.
    NeverChanges(NodeValue),
}

/// A value that is compared with earlier ones of the same node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeValue {
    pub name: String,
    pub survives: Survives,
    /// Only these reports show that the value is stored. A kill may undo the others.
    pub stored_if: Condition,
}

/// What a value survives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Survives {
    /// It is only in memory.
    Nothing,
    /// It is written, but perhaps not synced.
    Restart,
    /// It is synced.
    PowerLoss,
}

/// Values that a report must have, by name. Every report meets an empty condition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Condition(pub BTreeMap<String, String>);

/// An invariant as it is written.
#[derive(Deserialize)]
#[serde(
    rename_all = "kebab-case",
    deny_unknown_fields,
    expecting = "an invariant, such as { equal = \"hash\", per = \"index\" }"
)]
struct Entry {
    one_primary_per: Option<Names>,
    equal: Option<String>,
    never_decreases: Option<String>,
    never_changes: Option<String>,
    per: Option<Names>,
    #[serde(default, rename = "where")]
    condition: Condition,
    survives: Option<Survives>,
    stored_if: Option<Condition>,
    #[serde(default)]
    optional: bool,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "write the name of a value in quotes, or a list of names")]
enum Names {
    One(String),
    Many(Vec<String>),
}

/// An invariant whose keys do not fit together.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvariantError {
    #[error(
        "an invariant has exactly one of the keys `one-primary-per`, `equal`, `never-decreases` and `never-changes`"
    )]
    NotOneRule,
    #[error("`one-primary-per` needs a value, such as \"term\"")]
    NoTerm,
    #[error("`survives` and `stored-if` belong to `never-decreases` and `never-changes`")]
    UnexpectedDurability,
    #[error("say what {0} survives: add survives = \"nothing\", \"restart\" or \"power-loss\"")]
    NoDurability(String),
    #[error("a value that survives nothing has no `stored-if`")]
    StoredButVolatile,
}

impl Invariant {
    /// The values that a report needs for this invariant to apply.
    pub(crate) fn names(&self) -> BTreeSet<&str> {
        self.rule
            .value()
            .into_iter()
            .chain(self.per.iter().map(String::as_str))
            .chain(self.condition.names())
            .collect()
    }

    /// Why no report of these `sources` can ever be judged by it.
    pub(super) fn first_error(&self, sources: &[ValueSource]) -> Option<String> {
        let mut names = self.names();
        if let Rule::NeverDecreases(value) | Rule::NeverChanges(value) = &self.rule {
            names.extend(value.stored_if.names());
        }
        let known: BTreeSet<&str> = sources.iter().flat_map(ValueSource::names).collect();
        if known.is_empty() {
            return Some(r"invariants need values, such as values = ['at term (?<term>\d+)']".to_owned());
        }
        if let Some(unknown) = names.difference(&known).next() {
            return Some(UnknownName::new("value", unknown, known.iter().copied()).to_string());
        }
        (!ValueSource::can_report_together(sources, &names)).then(|| {
            let names = Vec::from_iter(names).join(" and ");
            format!("`{self}` needs {names} from one log line, or from one command")
        })
    }
}

impl Rule {
    /// The name of the value that is compared.
    pub(crate) fn value(&self) -> Option<&str> {
        match self {
            Self::OnePrimary => None,
            Self::Equal(name) => Some(name),
            Self::NeverDecreases(value) | Self::NeverChanges(value) => Some(&value.name),
        }
    }
}

impl Condition {
    pub(crate) fn is_met_by(&self, values: &BTreeMap<String, String>) -> bool {
        self.0.iter().all(|(name, wanted)| values.get(name) == Some(wanted))
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }
}

impl TryFrom<Entry> for Invariant {
    type Error = InvariantError;

    fn try_from(entry: Entry) -> Result<Self, InvariantError> {
        let Entry {
            one_primary_per,
            equal,
            never_decreases,
            never_changes,
            per,
            condition,
            survives,
            stored_if,
            optional,
        } = entry;
        let is_of_one_node = never_decreases.is_some() || never_changes.is_some();
        if !is_of_one_node && (survives.is_some() || stored_if.is_some()) {
            return Err(InvariantError::UnexpectedDurability);
        }
        let mut per = Vec::from_iter(per.into_iter().flat_map(Names::into_vec));
        let rule = match (one_primary_per, equal, never_decreases, never_changes) {
            (Some(names), None, None, None) => {
                per.extend(names.into_vec());
                if per.is_empty() {
                    return Err(InvariantError::NoTerm);
                }
                Rule::OnePrimary
            }
            (None, Some(name), None, None) => Rule::Equal(name),
            (None, None, Some(name), None) => {
                Rule::NeverDecreases(NodeValue::new(name, survives, stored_if)?)
            }
            (None, None, None, Some(name)) => Rule::NeverChanges(NodeValue::new(name, survives, stored_if)?),
            _ => return Err(InvariantError::NotOneRule),
        };
        Ok(Self { rule, per, condition, is_optional: optional })
    }
}

impl NodeValue {
    fn new(
        name: String,
        survives: Option<Survives>,
        stored_if: Option<Condition>,
    ) -> Result<Self, InvariantError> {
        match (survives, stored_if) {
            (None, _) => Err(InvariantError::NoDurability(name)),
            (Some(Survives::Nothing), Some(_)) => Err(InvariantError::StoredButVolatile),
            (Some(survives), stored_if) => {
                Ok(Self { name, survives, stored_if: stored_if.unwrap_or_default() })
            }
        }
    }
}

impl Names {
    fn into_vec(self) -> Vec<String> {
        match self {
            Self::One(name) => vec![name],
            Self::Many(names) => names,
        }
    }
}

impl fmt::Display for Invariant {
    /// `commit per shard never decreases, even after a restart`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let per =
            if self.per.is_empty() { String::new() } else { format!(" per {}", self.per.join(" and ")) };
        let when = |value: &NodeValue| match value.survives {
            Survives::Nothing => " while a node runs",
            Survives::Restart => ", even after a restart",
            Survives::PowerLoss => ", even after a power loss",
        };
        match &self.rule {
            Rule::OnePrimary => write!(f, "one primary{per}"),
            Rule::Equal(name) => write!(f, "{name}{per} is equal on all nodes"),
            Rule::NeverDecreases(value) => write!(f, "{}{per} never decreases{}", value.name, when(value)),
            Rule::NeverChanges(value) => write!(f, "{}{per} never changes{}", value.name, when(value)),
        }?;
        self.condition.0.iter().try_for_each(|(name, value)| write!(f, ", where {name} is {value}"))
    }
}
