//! The functions for programs that pass no [`Registry`]: they use the built-in systems. No other module knows these systems.

use std::process::ExitCode;

use crate::{Registry, entry_with};

/// [`entry_with`] for the built-in systems: `if let Some(code) = trials::entry() { return code; }`.
pub fn entry() -> Option<ExitCode> {
    entry_with(&Registry::builtin())
}

impl Registry {
    /// The built-in systems: `pb`, `vr`, `paxos` and `rsm`.
    pub fn builtin() -> Self {
        Self::new(adapters::builtin_systems())
    }
}
