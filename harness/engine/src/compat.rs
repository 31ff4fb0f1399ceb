//! Functions of earlier releases.
//!
//! Some find a system without being given a registry. Rust allows them only in the crate of their types, and that crate knows no system. So `trials`, which has always provided them, registers
//! its systems when it is linked.

use std::io;
use std::iter::once;
use std::path::Path;
use std::str::FromStr;

use contract::user_file::ManifestError;
use nemesis_policy::UnknownName;
use record::store::RunDirectory;
use serde::{Deserialize, Deserializer, de};

use crate::config::template::{CaseTemplate, TemplateError};
use crate::config::test::{SystemError, SystemUnderTest};
use crate::{Case, SystemLookup, SystemName};

/// The systems of those functions.
#[derive(Debug)]
pub struct DefaultSystems {
    pub builtin: fn() -> Vec<SystemUnderTest>,
    pub look_up: fn(&SystemName) -> Result<SystemUnderTest, SystemError>,
    pub of_manifest: fn(&Path) -> Result<SystemUnderTest, ManifestError>,
}

inventory::collect!(DefaultSystems);

/// Looks systems up in the registered [`DefaultSystems`].
struct Registered;

impl SystemLookup for Registered {
    fn look_up(&self, name: &SystemName) -> Result<SystemUnderTest, SystemError> {
        match registered() {
            Some(systems) => (systems.look_up)(name),
            None => Err(UnknownName::new("system", name.as_str(), [""; 0]).into()),
        }
    }
}

fn registered() -> Option<&'static DefaultSystems> {
    inventory::iter::<DefaultSystems>.into_iter().next()
}

impl Case {
    /// [`Case::load`] for the built-in systems.
    #[deprecated(note = "use `Case::load` with the registry of the program")]
    pub fn read(directory: &RunDirectory) -> io::Result<Self> {
        Self::load(directory, &Registered)
    }
}

impl CaseTemplate {
    /// The seed whose run has the most faults for its rate of operations, or `fallback` if there are no `others`.
    #[doc(hidden)]
    #[deprecated(note = "every seed is worth running")]
    pub fn most_promising(
        &self,
        fallback: u64,
        others: impl Iterator<Item = u64>,
    ) -> Result<u64, TemplateError> {
        /// A run without operations costs as much CPU time as this many operations a second.
        const BASE_RATE: f64 = 100.0;

        let mut best = fallback;
        let mut promise_max = -1.0;
        for seed in once(fallback).chain(others) {
            let Case { test, schedule } = self.case(seed, 0)?;
            let promise = schedule.episodes().len() as f64 / (BASE_RATE + test.rate.get());
            if promise_max < promise {
                (best, promise_max) = (seed, promise);
            }
        }
        Ok(best)
    }
}

impl SystemUnderTest {
    /// Every built-in system.
    pub fn all() -> Vec<Self> {
        registered().map(|systems| (systems.builtin)()).unwrap_or_default()
    }

    /// The system that the manifest at `path` describes. This executes no command, and the system need not be installed.
    ///
    /// # Panics
    /// In a program without the crate `trials`, which reads manifests.
    pub fn of_manifest(path: &Path) -> Result<Self, ManifestError> {
        (registered().expect("the crate trials is part of this program").of_manifest)(path)
    }
}

/// A built-in system or a manifest, if it is installed.
impl FromStr for SystemUnderTest {
    type Err = SystemError;

    fn from_str(name: &str) -> Result<Self, SystemError> {
        let system = Registered.look_up(&name.into())?;
        system.check_installed()?;
        Ok(system)
    }
}

/// A built-in system or a manifest, which need not be installed.
impl<'de> Deserialize<'de> for SystemUnderTest {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Registered.look_up(&SystemName::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

impl crate::config::test::WorldKind {
    /// The former name of [`Self::visibility`].
    #[doc(hidden)]
    #[deprecated(note = "use `visibility`")]
    pub const fn sight(self) -> nemesis_policy::Visibility {
        self.visibility()
    }
}
