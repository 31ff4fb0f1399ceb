//! The name of a system in settings and files.

use std::fmt;
use std::path::Path;

use contract::System;
use contract::user_file::describes_system;
use serde::{Deserialize, Serialize};

use crate::config::test::{SystemError, SystemUnderTest};

/// How settings name a system: by its name, or by the path of its manifest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SystemName(String);

/// Finds the systems that files name.
pub trait SystemLookup {
    /// The system that `name` stands for. This executes no command, and the system need not be installed.
    fn look_up(&self, name: &SystemName) -> Result<SystemUnderTest, SystemError>;

    /// The commit of the program that has these systems.
    fn commit(&self) -> &str;
}

impl SystemName {
    /// The name of `system`, which is valid in any working directory.
    pub fn of(system: &dyn System) -> Self {
        match system.manifest() {
            Some(path) => Self::from(path.as_path()),
            None => Self::from(system.name()),
        }
    }

    /// The name as it was written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The path of the manifest, if it is one.
    pub fn manifest(&self) -> Option<&Path> {
        describes_system(&self.0).then(|| Path::new(&self.0))
    }
}

impl From<&str> for SystemName {
    fn from(name: &str) -> Self {
        Self(name.to_owned())
    }
}

impl From<&Path> for SystemName {
    fn from(manifest: &Path) -> Self {
        Self(manifest.display().to_string())
    }
}

impl fmt::Display for SystemName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
