//! The environment variables that simulated programs inherit: only those that say where software is installed.
//!
//! They are an input of a run, even if no program reads them, because their length moves the stack.

use std::collections::BTreeMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::process::Command;

use nemesis::lab::program_directories;
use serde::{Deserialize, Serialize};

/// Programs inherit the variables with these names, and those whose names have these endings.
const INHERITED_NAMES: [&str; 6] = ["HOME", "LANG", "LC_ALL", "TZ", "VIRTUAL_ENV", "CONDA_PREFIX"];
const INHERITED_ENDINGS: [&str; 3] = ["PATH", "_HOME", "ROOT"];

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
        let path = env::join_paths(program_directories()).unwrap_or_default();
        let variables = env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value)));
        let variables = variables.filter(|(name, _)| is_inherited(name)).chain([("PATH".to_owned(), path)]);
        Self(variables.map(|(name, value)| (name, Text::from(value))).collect())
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

    /// Gives `command` these variables instead of the inherited ones of this process.
    pub fn apply(&self, command: &mut Command) {
        for name in
            env::vars_os().filter_map(|(name, _)| name.into_string().ok()).filter(|name| is_inherited(name))
        {
            command.env_remove(name);
        }
        command.envs(self.variables());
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

fn is_inherited(name: &str) -> bool {
    INHERITED_NAMES.contains(&name) || INHERITED_ENDINGS.iter().any(|ending| name.ends_with(ending))
}
