//! Several workloads in one run. Each has its own clients, its own keys and its own checkers.
//!
//! A mix is a custom workload whose file only names the others. The history has their usual operations. The keys of a built-in workload
//! begin with the name of its object, as in `lock-k1`, so that clients and checkers can tell the workload from the operation.

mod generator;

use std::ops::Range;

use contract::Object;
use contract::client::ObjectSet;
use histories::{Function, History, Operation, plain};
use serde::{Deserialize, Deserializer, de};

pub(crate) use self::generator::MixGenerator;
use super::custom::{CustomWorkload, WorkloadChoice};
use super::{Recovered, Workload};

/// Joins the names of the workloads in the name of a mix.
pub(super) const SEPARATOR: &str = "+";

/// By default, each workload has a client for every node, and at least so many. Every third client only reads.
const CLIENTS_PER_PART_MIN: u64 = 3;

/// Two or more workloads, no two of which use the same kind of object.
#[derive(Debug, Clone)]
pub struct Mix(Vec<Part>);

/// One workload of a mix.
#[derive(Debug, Clone)]
pub struct Part {
    /// The name of a built-in or shipped workload.
    name: String,
    target: Target,
}

/// What the operations of a workload act on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Target {
    Objects(Object),
    Watches,
    Leases,
}

/// Why some workloads cannot share a run.
#[derive(Debug, thiserror::Error)]
pub enum MixError {
    #[error("a mix needs at least two workloads")]
    TooFew,
    #[error(
        "`{0}` cannot be part of a mix; these can: register, append, set, queue, counter, lock, kv, watch, watch-progress, lease"
    )]
    Unsupported(String),
    #[error("`{0}` and `{1}` would use the same keys, so a mix can have only one of them")]
    Conflict(String, String),
}

impl Mix {
    /// # Errors
    /// If there are fewer than two `parts`, or two of them conflict.
    pub fn of(parts: Vec<Part>) -> Result<Self, MixError> {
        for (index, part) in parts.iter().enumerate() {
            if let Some(earlier) = parts[..index].iter().find(|earlier| earlier.conflicts_with(part)) {
                return Err(MixError::Conflict(earlier.name.clone(), part.name.clone()));
            }
        }
        if parts.len() < 2 { Err(MixError::TooFew) } else { Ok(Self(parts)) }
    }

    /// The mix of the built-in or shipped workloads with these `names`.
    pub(super) fn of_names<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<Self, MixError> {
        let part = |name: &str| {
            WorkloadChoice::single(name)
                .as_ref()
                .and_then(Part::of)
                .ok_or_else(|| MixError::Unsupported(plain(name)))
        };
        Self::of(names.into_iter().map(part).collect::<Result<_, _>>()?)
    }

    pub fn parts(&self) -> &[Part] {
        &self.0
    }

    /// The names of its workloads.
    pub fn names(&self) -> Vec<String> {
        self.0.iter().map(|part| part.name.clone()).collect()
    }

    /// Whether one of its workloads is `workload`.
    pub fn has(&self, workload: Workload) -> bool {
        self.0.iter().any(|part| part.name == workload.name())
    }

    /// The default number of clients for so many `nodes`.
    pub fn default_clients(&self, nodes: u64) -> u64 {
        self.0.len() as u64 * nodes.max(CLIENTS_PER_PART_MIN)
    }

    /// The objects of its built-in workloads.
    pub(crate) fn objects(&self) -> ObjectSet {
        let object = |part: &Part| match part.target {
            Target::Objects(object) => Some(object),
            Target::Watches | Target::Leases => None,
        };
        self.0.iter().filter_map(object).collect()
    }

    /// Each workload with the indexes of its clients, if the run has so many `clients`.
    pub(crate) fn with_clients(&self, clients: u64) -> impl Iterator<Item = (&Part, Range<u64>)> {
        let count = self.0.len() as u64;
        (0..)
            .zip(&self.0)
            .map(move |(index, part)| (part, index * clients / count..(index + 1) * clients / count))
    }
}

impl Part {
    /// `None` if `workload` cannot share a run. Transactions have a consistency of their own, logs have their own cluster, and nothing
    /// tells the operations of most workload files from those of others.
    pub fn of(workload: &WorkloadChoice) -> Option<Self> {
        let target = match workload {
            WorkloadChoice::Known(known) => {
                let definition = known.definition();
                let has_plain_objects =
                    matches!(definition.recovered, Recovered::Answers(f) if f != Function::Txn);
                has_plain_objects.then_some(Target::Objects(definition.object))?
            }
            WorkloadChoice::Own(custom) if !custom.is_shipped() => return None,
            WorkloadChoice::Own(custom) if custom.file().has_watches() => Target::Watches,
            WorkloadChoice::Own(custom) if custom.file().has_leases() => Target::Leases,
            WorkloadChoice::Own(_) => return None,
        };
        Some(Self { name: workload.to_string(), target })
    }

    pub fn workload(&self) -> WorkloadChoice {
        WorkloadChoice::single(&self.name).expect("a part is made of such a workload")
    }

    /// Whether the two would use the same keys.
    pub fn conflicts_with(&self, other: &Self) -> bool {
        self.target == other.target
    }

    /// The operations of this workload in the `history` of a mix.
    pub(crate) fn history_in(&self, history: &History) -> History {
        history.only(|operation| self.has(operation))
    }

    pub(crate) fn has(&self, operation: &Operation<'_>) -> bool {
        let key = operation.key.map_or("", |key| &key.0);
        match self.target {
            Target::Objects(object) => Object::of_mixed_key(key) == Some(object),
            Target::Watches => matches!(key, "put" | "delete" | "watch" | "poll"),
            Target::Leases => matches!(key, "grant" | "renew" | "exists"),
        }
    }
}

impl From<&Mix> for CustomWorkload {
    /// The workload that is named after the parts of `mix`, and has no file of the user's.
    fn from(mix: &Mix) -> Self {
        let names = mix.names();
        let file = format!("{}.toml", names.join(SEPARATOR));
        Self::of_text(file.as_ref(), format!("mix = {names:?}\n")).expect("the names are those of a mix")
    }
}

impl<'de> Deserialize<'de> for Mix {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let names = Vec::<String>::deserialize(deserializer)?;
        Self::of_names(names.iter().map(String::as_str)).map_err(de::Error::custom)
    }
}

/// The workloads in a run of the workload called `name`: the parts of a mix, or else that workload.
pub fn names_in(name: &str) -> impl Iterator<Item = &str> {
    name.split(SEPARATOR)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mix(name: &str) -> Result<Mix, MixError> {
        Mix::of_names(names_in(name))
    }

    #[test]
    fn only_workloads_with_separate_objects_can_be_mixed() {
        let all = "register+append+set+queue+counter+lock+kv+watch+lease";
        assert_eq!(CustomWorkload::from(&mix(all).expect("they can be mixed")).name(), all);
        let check = |name: &str, expected: &str| {
            let error = mix(name).expect_err(name).to_string();
            assert!(error.starts_with(expected), "{error}");
        };
        check("lock", "a mix needs at least two");
        check("lock+lock", "`lock` and `lock` would use the same keys");
        check("watch+set+watch-progress", "`watch` and `watch-progress` would use the same keys");
        for other in ["txn", "log", "bank", "kafka", "own", "lokc", "", "my.toml"] {
            check(&format!("set+{other}"), &format!("`{other}` cannot be part of a mix"));
        }
    }

    #[test]
    fn every_client_belongs_to_one_workload_and_every_workload_has_a_client() {
        let mix = mix("set+lock+watch").expect("they can be mixed");
        for clients in 3..=20 {
            let ranges = Vec::from_iter(mix.with_clients(clients).map(|(_, range)| range));
            assert!(ranges.iter().all(|range| !range.is_empty()), "{ranges:?}");
            assert_eq!(Vec::from_iter(ranges.into_iter().flatten()), Vec::from_iter(0..clients));
        }
    }
}
