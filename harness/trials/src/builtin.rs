//! The functions for programs that pass no [`Registry`]: they use the built-in systems. No other module knows these systems.

use std::io;
use std::process::ExitCode;
use std::str::FromStr;

use record::store::RunFolder;
use serde::{Deserialize, Deserializer, de};

use crate::config::test::{SystemError, SystemUnderTest};
use crate::{Case, Registry, SystemName, entry_with};

/// [`entry_with`] for the built-in systems: `if let Some(code) = trials::entry() { return code; }`.
#[must_use]
pub fn entry() -> Option<ExitCode> {
    entry_with(&Registry::builtin())
}

impl Registry {
    /// The built-in systems: `pb`, `vr`, `paxos` and `rsm`.
    #[must_use]
    pub fn builtin() -> Self {
        Self::new(adapters::builtin_systems())
    }
}

impl Case {
    /// [`Case::load`] for the built-in systems.
    ///
    /// # Errors
    /// When a file cannot be read, or has an error.
    #[deprecated(note = "use `Case::load` with the registry of the program")]
    pub fn read(folder: &RunFolder) -> io::Result<Self> {
        Self::load(folder, &Registry::builtin())
    }
}

impl SystemUnderTest {
    /// Every built-in system.
    #[must_use]
    pub fn all() -> Vec<Self> {
        Registry::builtin().systems()
    }
}

/// A built-in system or a manifest, as [`Registry::installed`] finds it.
impl FromStr for SystemUnderTest {
    type Err = SystemError;

    fn from_str(name: &str) -> Result<Self, SystemError> {
        Registry::builtin().installed(&name.into())
    }
}

/// A built-in system or a manifest, as [`Registry::look_up`] finds it.
impl<'de> Deserialize<'de> for SystemUnderTest {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Registry::builtin().look_up(&SystemName::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}
