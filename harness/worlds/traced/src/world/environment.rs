//! The environment variables that simulated programs have inherited, as a run records them.
//!
//! They are an input of a run, even if no program reads them, because their length moves the stack.

use std::collections::BTreeMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::process::Command;

use nemesis::programs::{Variables, is_inherited};
use serde::{Deserialize, Serialize};

/// The values of the inherited variables.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Environment(BTreeMap<String, Text>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
enum Text {
    Unicode(String),
    Bytes(Vec<u8>),
}

impl Environment {
    /// What programs inherit from this process.
    pub fn current() -> Self {
        Self(Variables::inherited().0.into_iter().map(|(name, value)| (name, Text::from(value))).collect())
    }

    /// The names of the variables that are not the same in `other`.
    pub fn differences(&self, other: &Self) -> Vec<String> {
        let only_in_other = other.variables().filter(|(name, _)| !self.0.contains_key(*name));
        let differing = self.variables().filter(|(name, _)| self.0.get(*name) != other.0.get(*name));
        differing.chain(only_in_other).map(|(name, _)| name.to_owned()).collect()
    }

    /// Whether its `PATH` leads to the `program` with this name.
    pub fn finds(&self, program: &str) -> bool {
        let path = self.0.get("PATH").map(Text::as_os_str).unwrap_or_default();
        env::split_paths(path).any(|directory| directory.join(program).is_file())
    }

    /// Lets `command`, which is this program, give these variables to its programs instead of its own.
    pub fn carry(&self, command: &mut Command) {
        Variables(self.variables().map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
            .carry(command);
    }

    /// A stored run may name any variable.
    fn variables(&self) -> impl Iterator<Item = (&str, &OsStr)> {
        self.0
            .iter()
            .filter(|(name, _)| is_inherited(name))
            .map(|(name, value)| (name.as_str(), value.as_os_str()))
    }
}

impl Text {
    fn as_os_str(&self) -> &OsStr {
        match self {
            Self::Unicode(text) => text.as_ref(),
            Self::Bytes(bytes) => OsStr::from_bytes(bytes),
        }
    }
}

impl From<OsString> for Text {
    fn from(value: OsString) -> Self {
        value.into_string().map_or_else(|value| Self::Bytes(value.into_vec()), Self::Unicode)
    }
}
