//! The systems that tribunal can test by name: how each is started, how clients reach it, and how its event logs are read.
//!
//! A new built-in system needs an implementation of [`BuiltinSystem`], an oracle, and a line in [`builtin_systems`].

pub mod builtin;
mod compat;
pub mod paxos;
pub mod pb;
pub mod rsm;
pub mod vr;

use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use contract::System;
use foreign::{ExternalSystem, ManifestError, Package};

pub use builtin::Builtin;
pub use compat::*;
pub use contract::BuiltinNode;
pub use worlds::builtin::BuiltinSystem;

#[doc(hidden)]
pub use crate::compat::in_root::*;

/// A system that a program has added to those of this project.
struct Added(fn() -> Box<dyn BuiltinNode>);

static ADDED: Mutex<Vec<Added>> = Mutex::new(Vec::new());

/// Adds a system to this program. Call it before anything asks for systems.
#[deprecated(note = "use `Registry::with`, and pass the registry to `main_with`")]
pub fn add(system: fn() -> Box<dyn BuiltinNode>) {
    added().push(Added(system));
}

/// Whether the system called `name` is one that the program has added.
#[deprecated(note = "use `Registry::is_added`")]
pub fn is_added(name: &str) -> bool {
    added().iter().any(|Added(system)| system().name() == name)
}

fn added() -> MutexGuard<'static, Vec<Added>> {
    ADDED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The built-in systems.
pub fn builtin_systems() -> Vec<Box<dyn BuiltinNode>> {
    let ours: [Box<dyn BuiltinNode>; 4] = [
        Box::new(Builtin(pb::Pb)),
        Box::new(Builtin(vr::Vr)),
        Box::new(Builtin(paxos::Paxos)),
        Box::new(Builtin(rsm::Rsm)),
    ];
    ours.into_iter().chain(added().iter().map(|Added(system)| system())).collect()
}

/// The same, as systems under test.
pub fn systems() -> Vec<Box<dyn System>> {
    builtin_systems().into_iter().map(|system| -> Box<dyn System> { system }).collect()
}

/// Third-party systems for which tribunal ships manifests.
pub fn shipped() -> Vec<Box<dyn System>> {
    let system = |shipped| -> Box<dyn System> { Box::new(ExternalSystem::new(Package::shipped(shipped))) };
    foreign::shipped::ALL.iter().map(system).collect()
}

/// The system called `name`, if there is one.
pub fn system(name: &str) -> Option<Box<dyn System>> {
    systems().into_iter().chain(shipped()).find(|system| system.name() == name)
}

/// The system that the manifest at `path` describes.
pub fn described(path: &Path) -> Result<Box<dyn System>, ManifestError> {
    Package::load(path).map(|package| -> Box<dyn System> { Box::new(ExternalSystem::new(package)) })
}
