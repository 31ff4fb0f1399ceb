//! The value of `--workload`: a built-in workload, a shipped one, or a file.

use std::collections::BTreeSet;
use std::path::Path;
use std::str::FromStr;

use contract::Delivery;
use contract::user_file::{ManifestError, is_manifest};
use engine::workload::Workload;
use engine::workload::criteria::Criteria;
use engine::workload::custom::{CustomWorkload, Shipped};
use histories::promise::Consistency;
use nemesis_policy::UnknownName;

/// What Maelstrom calls the built-in workloads.
pub(super) const MAELSTROM_NAMES: [(&str, &str); 3] =
    [("lin-kv", "register"), ("txn-list-append", "txn"), ("txn-rw-register", "txn-register")];

#[derive(Debug, Clone)]
pub(super) enum WantedWorkload {
    /// It stands for the model of its objects.
    BuiltIn(Workload),
    Custom(LoadedWorkload),
}

/// A custom workload whose rules can be run.
#[derive(Debug, Clone)]
pub(super) struct LoadedWorkload {
    pub(super) workload: CustomWorkload,
    /// The value of `--workload` that chooses it.
    argument: String,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum WorkloadError {
    #[error(transparent)]
    Unknown(#[from] UnknownName),
    #[error(transparent)]
    File(#[from] ManifestError),
}

impl FromStr for WantedWorkload {
    type Err = WorkloadError;

    fn from_str(name: &str) -> Result<Self, WorkloadError> {
        if is_manifest(name) {
            let workload = CustomWorkload::load(Path::new(name))?;
            return Ok(Self::Custom(LoadedWorkload { workload, argument: name.to_owned() }));
        }
        let maelstroms = MAELSTROM_NAMES.into_iter().find(|(theirs, _)| *theirs == name);
        let built_in_name = maelstroms.map_or(name, |(_, ours)| ours);
        // As for `run`, the name `log` means the built-in workload.
        if let Some(built_in) = Workload::ALL.iter().find(|workload| workload.to_string() == built_in_name) {
            return Ok(Self::BuiltIn(*built_in));
        }
        let Some(shipped) = LoadedWorkload::shipped(name) else {
            let shipped = Shipped::all().map(|shipped| shipped.name.to_owned());
            let known: BTreeSet<String> =
                shipped.chain(Workload::ALL.iter().map(ToString::to_string)).collect();
            return Err(UnknownName::new("workload", name, known).into());
        };
        Ok(Self::Custom(shipped))
    }
}

impl LoadedWorkload {
    pub(super) fn shipped(name: &str) -> Option<Self> {
        Some(Self { workload: CustomWorkload::shipped(name)?, argument: name.to_owned() })
    }

    pub(super) fn argument(&self) -> &str {
        &self.argument
    }

    /// The rules say themselves what a history lacks to test them. Operations that no rule is about need not occur in it.
    pub(super) fn criteria(&self) -> Criteria {
        Criteria {
            workload: Workload::Own,
            own: Some(self.workload.clone()),
            consistency: Consistency::Linearizable,
            delivery: Delivery::default(),
            needs_coverage: false,
        }
    }
}
