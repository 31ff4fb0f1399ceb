//! Runs the seeds of a series or a campaign, one after another. Simulated processes start from a snapshot, and branch.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use record::aggregate::identity::IdentitySet;
use record::aggregate::signature::Signature;
use record::results::Results;
use record::store::{RunDirectory, Store};
use serde::{Deserialize, Serialize};

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use crate::runner::traced::{Snapshots, explore};
use crate::{Case, RunOptions, StoredRun};

/// Whether simulated processes stop before their end, even without `--fail-fast`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EarlyStop {
    #[default]
    Never,
    /// At a violation with none of these signatures, so that the user sees it soon. The caller then runs the seed again, to its end.
    AtViolationBeyond(BTreeSet<Signature>),
}

/// All that one seed has shown.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Explored {
    /// The run of the seed itself. `None` if a failing branch has ended it.
    pub trunk: Option<ExploredRun>,
    /// Every branch that was run.
    pub branches: Vec<ExploredRun>,
    /// The number of branches for which no time was left.
    pub skipped_branches: u64,
    /// Whether a failure has ended the trunk, or the search for further branches.
    pub is_cut_short: bool,
    /// Why the trunk or a branch had no snapshot, if one had none.
    pub refusal: Option<String>,
}

/// The trunk or a branch.
#[derive(Debug)]
pub struct ExploredRun {
    pub results: Results,
    /// The trunk is always kept, and a branch if it is the first of its seed to fail in its way.
    pub directory: Option<RunDirectory>,
}

impl From<StoredRun> for ExploredRun {
    fn from(StoredRun { folder, results }: StoredRun) -> Self {
        Self { results, directory: Some(folder) }
    }
}

impl From<StoredRun> for Explored {
    fn from(run: StoredRun) -> Self {
        Self { trunk: Some(run.into()), ..Self::default() }
    }
}

/// It keeps a snapshot from one run to the next, and forks. So its process must have only one thread.
#[derive(Debug, Default)]
pub struct Search {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    snapshots: Snapshots,
}

impl Search {
    /// Like [`run`](crate::run). A simulated trunk is made a second time unless all its failures are `known`.
    #[cfg_attr(
        not(all(target_os = "linux", target_arch = "x86_64")),
        expect(unused_variables, reason = "only simulated processes branch")
    )]
    pub fn run(
        &mut self,
        case: &Case,
        store: &Store,
        options: RunOptions,
        known: &IdentitySet,
        early_stop: &EarlyStop,
    ) -> io::Result<Explored> {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        if case.test.execution() == crate::config::test::Execution::Traced {
            return explore(&mut self.snapshots, case, store, known, early_stop);
        }
        *self = Self::default();
        crate::run(case, store, options).map(Explored::from)
    }

    /// The CPU time of all programs that this process has simulated. It is not part of that of its children.
    pub fn cpu_time_of_programs(&mut self) -> Duration {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        return self.snapshots.cpu_time_of_programs();
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        return Duration::ZERO;
    }
}
