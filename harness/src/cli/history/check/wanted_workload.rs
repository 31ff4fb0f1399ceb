//! The value of `--workload`: a built-in workload, a shipped one, or a file.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use contract::Delivery;
use contract::user_file::{ManifestError, is_manifest};
use nemesis::UnknownName;
use tempfile::TempDir;
use trials::workload::Workload;
use trials::workload::criteria::Criteria;
use trials::workload::custom::{CustomWorkload, SHIPPED, Shipped};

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
    /// Holds the programs of a shipped workload until the last copy is dropped.
    _directory: Option<Arc<TempDir>>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum WorkloadError {
    #[error(transparent)]
    Unknown(#[from] UnknownName),
    #[error(transparent)]
    File(#[from] ManifestError),
    #[error("failed to write the programs of the workload: {0}")]
    Programs(#[from] io::Error),
}

impl FromStr for WantedWorkload {
    type Err = WorkloadError;

    fn from_str(name: &str) -> Result<Self, WorkloadError> {
        if is_manifest(name) {
            let workload = CustomWorkload::load(Path::new(name))?;
            return Ok(Self::Custom(LoadedWorkload {
                workload,
                argument: name.to_owned(),
                _directory: None,
            }));
        }
        let maelstroms = MAELSTROM_NAMES.into_iter().find(|(theirs, _)| *theirs == name);
        let built_in_name = maelstroms.map_or(name, |(_, ours)| ours);
        // As for `run`, the name `log` means the built-in workload.
        if let Some(built_in) = Workload::ALL.iter().find(|workload| workload.to_string() == built_in_name) {
            return Ok(Self::BuiltIn(*built_in));
        }
        let Some(shipped) = shipped(name) else {
            let shipped = SHIPPED.iter().map(|shipped| shipped.name.to_owned());
            let known: BTreeSet<String> =
                shipped.chain(Workload::ALL.iter().map(ToString::to_string)).collect();
            return Err(UnknownName::new("workload", name, known).into());
        };
        Ok(Self::Custom(LoadedWorkload::of_shipped(shipped)?))
    }
}

impl LoadedWorkload {
    /// # Errors
    /// If it has programs, and they cannot be written to a temporary directory.
    pub(super) fn of_shipped(shipped: &Shipped) -> Result<Self, WorkloadError> {
        let argument = shipped.name.to_owned();
        if let Some(workload) = CustomWorkload::embedded(shipped) {
            return Ok(Self { workload, argument, _directory: None });
        }
        let directory = tempfile::tempdir()?;
        for (name, text) in shipped.files {
            fs_err::write(directory.path().join(name), text)?;
        }
        let workload = CustomWorkload::load(&directory.path().join(shipped.files[0].0))?;
        Ok(Self { workload, argument, _directory: Some(Arc::new(directory)) })
    }

    pub(super) fn argument(&self) -> &str {
        &self.argument
    }

    /// The rules say themselves what a history lacks to test them. Operations that no rule is about need not occur in it.
    pub(super) fn criteria(&self) -> Criteria {
        Criteria {
            workload: Workload::Own,
            own: Some(self.workload.clone()),
            consistency: trials::config::consistency::Consistency::default(),
            delivery: Delivery::default(),
            needs_coverage: false,
        }
    }
}

/// The shipped workload with this name.
pub(super) fn shipped(name: &str) -> Option<&'static Shipped> {
    let all: &'static [Shipped] = &SHIPPED;
    all.iter().find(|shipped| shipped.name == name)
}
