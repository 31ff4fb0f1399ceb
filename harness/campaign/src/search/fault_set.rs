//! The nemeses of a cell.

use std::collections::BTreeSet;
use std::fmt;

use nemesis_policy::{FaultFamily, Nemesis, Selection};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The nemeses of a cell, in the order in which a run gets them.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FaultSet(Vec<Member>);

/// A nemesis of the catalogue, in a form that is cheap to compare.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Member {
    pub(crate) family: FaultFamily,
    pub(crate) name: &'static str,
}

impl FaultSet {
    pub(crate) fn members(&self) -> impl ExactSizeIterator<Item = Member> + Clone {
        self.0.iter().copied()
    }

    pub(crate) fn names(&self) -> BTreeSet<String> {
        self.members().map(|member| member.name.to_owned()).collect()
    }

    pub(crate) fn contains(&self, member: impl Into<Member>) -> bool {
        self.0.contains(&member.into())
    }

    pub(crate) fn is_only(&self, member: impl Into<Member>) -> bool {
        self.0 == [member.into()]
    }

    pub(crate) fn is_subset(&self, superset: &Self) -> bool {
        self.members().all(|member| superset.contains(member))
    }
}

impl Member {
    pub(crate) fn named(name: &str) -> Option<Self> {
        FaultSet::from(&name.parse::<Selection>().ok()?).members().next()
    }
}

impl<M: Into<Member>> FromIterator<M> for FaultSet {
    fn from_iter<T: IntoIterator<Item = M>>(members: T) -> Self {
        Self(members.into_iter().map(Into::into).collect())
    }
}

impl From<&Selection> for FaultSet {
    fn from(selection: &Selection) -> Self {
        selection.nemeses().iter().map(|&&Nemesis { family, name, .. }| Member { family, name }).collect()
    }
}

impl From<FaultFamily> for Member {
    fn from(family: FaultFamily) -> Self {
        Self { family, name: family.name() }
    }
}

impl Serialize for FaultSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A name that is no longer in the catalogue gives the empty set, so that the plan still opens.
impl<'de> Deserialize<'de> for FaultSet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::from(&String::deserialize(deserializer)?.parse().unwrap_or_default()))
    }
}

impl fmt::Display for FaultSet {
    /// As `--nemesis` takes it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Vec::from_iter(self.members().map(|member| member.name));
        if names.is_empty() { f.write_str(Selection::NONE) } else { f.write_str(&names.join(",")) }
    }
}
