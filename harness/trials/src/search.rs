//! Runs the seeds of a series or a campaign, one after another. Simulated processes start from a snapshot, and branch.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;

use record::aggregate::signature::Signature;
use record::results::Results;
use record::store::Store;
use serde::{Deserialize, Serialize};

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use crate::runner::traced::{Snapshots, explore};
use crate::{Case, RunOptions, StoredRun};

/// Whether a run has a failure that is not known.
pub type IsNew = Rc<dyn Fn(&Results) -> bool>;

/// Whether runs of simulated processes stop before their end, even without `--fail-fast`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EarlyStop {
    /// For a campaign. It may excuse a failure later, so it has to know all else that the run shows.
    Never,
    /// For a series, which has reported these signatures. Its user waits for any other.
    AtViolationBeyond(BTreeSet<Signature>),
}

/// What one seed has shown.
#[derive(Debug)]
#[non_exhaustive]
pub struct Explored {
    /// The run of the seed, or one of its branches that has failed.
    pub run: StoredRun,
    /// How many branches were run.
    pub branches: u64,
    /// Whether `run` is one of them.
    pub is_branch: bool,
    /// Why the run or a branch had no snapshot, if one had none.
    pub refusal: Option<String>,
}

impl From<StoredRun> for Explored {
    fn from(run: StoredRun) -> Self {
        Self { run, branches: 0, is_branch: false, refusal: None }
    }
}

/// It keeps a snapshot from one run to the next, and forks. So its process must have only one thread.
#[derive(Debug, Default)]
pub struct Search {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    snapshots: Snapshots,
}

impl Search {
    /// Like [`run`](crate::run).
    ///
    /// # Errors
    /// When the run cannot be written, or the world cannot be set up.
    #[cfg_attr(
        not(all(target_os = "linux", target_arch = "x86_64")),
        expect(unused_variables, reason = "only simulated processes branch")
    )]
    pub fn run(
        &mut self,
        case: &Case,
        store: &Store,
        options: RunOptions,
        is_new: IsNew,
        early_stop: &EarlyStop,
    ) -> io::Result<Explored> {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        if case.test.execution() == crate::config::test::Execution::Traced {
            return explore(&mut self.snapshots, case, store, is_new, early_stop.clone());
        }
        *self = Self::default();
        crate::run(case, store, options).map(Explored::from)
    }
}
