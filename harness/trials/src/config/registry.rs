//! The systems that a program can test. Its `main` makes the registry and passes it on, so this crate needs to know no protocol.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use contract::user_file::ManifestError;
use contract::{BuiltinNode, System};
use engine::config::test::{SystemError, SystemUnderTest};
use engine::{SystemLookup, SystemName};
use foreign::{ExternalSystem, Package};
use nemesis_policy::UnknownName;

use crate::config::as_processes::{AsProcesses, SUFFIX};

/// Finds systems by name. Besides those that it was given, it knows the manifests that come with tribunal.
#[derive(Debug, Clone)]
pub struct Registry {
    systems: Vec<Arc<dyn BuiltinNode>>,
    /// The systems of [`Registry::with`].
    added: Vec<Arc<dyn BuiltinNode>>,
}

impl Registry {
    /// A registry of `systems`, whose code is part of this program.
    pub fn new(systems: Vec<Box<dyn BuiltinNode>>) -> Self {
        Self { systems: systems.into_iter().map(Arc::from).collect(), added: Vec::new() }
    }

    /// The built-in systems, if this build has them.
    pub fn standard() -> Self {
        #[cfg(feature = "builtin")]
        return Self::builtin();
        #[cfg(not(feature = "builtin"))]
        return Self::new(Vec::new());
    }

    /// The same registry with a `system` that a user has written.
    pub fn with(mut self, system: impl BuiltinNode + 'static) -> Self {
        self.added.push(Arc::new(system));
        self
    }

    /// Whether the system called `name` is a user's. The commit of tribunal says nothing about its code.
    pub fn is_added(&self, name: &str) -> bool {
        self.added.iter().any(|system| system.name() == name)
    }

    /// Every built-in system.
    pub fn systems(&self) -> Vec<SystemUnderTest> {
        self.all_compiled().map(|system| SystemUnderTest::from(system.clone() as Arc<dyn System>)).collect()
    }

    /// The systems whose manifests come with tribunal.
    pub fn shipped() -> Vec<SystemUnderTest> {
        let system = |shipped| SystemUnderTest::of(ExternalSystem::new(Package::shipped(shipped)));
        foreign::shipped::ALL.iter().map(system).collect()
    }

    /// The system that `name` stands for. This executes no command, and the system need not be installed.
    ///
    /// # Errors
    /// When there is no such system, or its manifest has an error.
    pub fn look_up(&self, name: &SystemName) -> Result<SystemUnderTest, SystemError> {
        if let Some(path) = name.manifest() {
            return Ok(of_manifest(path)?);
        }
        if let Some(system) = self.compiled(name.as_str()) {
            return Ok(SystemUnderTest::from(system.clone() as Arc<dyn System>));
        }
        let protocol = name.as_str().strip_suffix(SUFFIX);
        if let Some(system) = self.systems.iter().find(|system| Some(system.name()) == protocol) {
            return Ok(SystemUnderTest::of(AsProcesses::of(Arc::clone(system))));
        }
        let shipped = Self::shipped();
        if let Some(system) = shipped.iter().find(|system| system.name() == name.as_str()) {
            return Ok(system.clone());
        }
        let known = self.systems().into_iter().chain(shipped).map(|system| system.to_string());
        Err(UnknownName::new("system", name.as_str(), known).into())
    }

    /// The same for a system that is about to be started. This runs the commands in `needs` of its manifest.
    ///
    /// # Errors
    /// Also when it is not installed.
    pub fn installed(&self, name: &SystemName) -> Result<SystemUnderTest, SystemError> {
        let system = self.look_up(name)?;
        print_notes(system.notes());
        system.check_installed()?;
        Ok(system)
    }

    pub(crate) fn compiled(&self, name: &str) -> Option<&Arc<dyn BuiltinNode>> {
        self.all_compiled().find(|system| system.name() == name)
    }

    fn all_compiled(&self) -> impl Iterator<Item = &Arc<dyn BuiltinNode>> {
        self.systems.iter().chain(&self.added)
    }
}

impl SystemLookup for Registry {
    fn look_up(&self, name: &SystemName) -> Result<SystemUnderTest, SystemError> {
        self.look_up(name)
    }

    fn commit(&self) -> &str {
        build_info::COMMIT
    }
}

/// Prints those of `notes` that this process has not printed before.
fn print_notes(notes: &[String]) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    for note in notes {
        let is_new = printed.insert(note.clone());
        if is_new {
            eprintln!("note: {}", histories::plain(note));
        }
    }
}

/// The system that the manifest at `path` describes.
pub(crate) fn of_manifest(path: &Path) -> Result<SystemUnderTest, ManifestError> {
    Ok(SystemUnderTest::of(ExternalSystem::new(Package::load(path)?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registry_knows_only_the_protocols_that_it_was_given() {
        let empty = Registry::new(Vec::new());
        assert!(matches!(empty.look_up(&"pb".into()), Err(SystemError::Unknown(_))));
        assert!(empty.look_up(&"etcd".into()).is_ok_and(|system| system.is_external()));
        assert!(Registry::builtin().look_up(&"pb".into()).is_ok());
    }
}
