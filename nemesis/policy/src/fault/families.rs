//! A set of families of faults, as `--without` names it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::FaultFamily;
use crate::UnknownName;

/// Written as names that are separated by commas: `power,disk`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Families(u32);

impl Families {
    pub const fn contains(self, family: FaultFamily) -> bool {
        self.0 & 1 << family as u32 != 0
    }

    pub const fn is_empty(&self) -> bool {
        self.0 == 0
    }

    pub const fn insert(&mut self, family: FaultFamily) {
        self.0 |= 1 << family as u32;
    }

    pub fn iter(self) -> impl Iterator<Item = FaultFamily> {
        FaultFamily::ALL.iter().copied().filter(move |family| self.contains(*family))
    }
}

impl FromStr for Families {
    type Err = UnknownName;

    fn from_str(names: &str) -> Result<Self, UnknownName> {
        let mut families = Self::default();
        for name in names.split(',') {
            families.insert(FaultFamily::parse(name.trim())?);
        }
        Ok(families)
    }
}

impl TryFrom<String> for Families {
    type Error = UnknownName;

    fn try_from(names: String) -> Result<Self, UnknownName> {
        names.parse()
    }
}

impl fmt::Display for Families {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.iter().map(FaultFamily::name)).join(","))
    }
}

impl From<Families> for String {
    fn from(families: Families) -> Self {
        families.to_string()
    }
}
