//! The outcomes of one seed.

use std::collections::BTreeSet;
use std::time::Duration;

use engine::StoredRun;
use record::aggregate::identity::IdentitySet;
use record::aggregate::signature::Signature;
use record::results::Results;
use record::store::RunDirectory;
use serde::{Deserialize, Serialize};

use super::SearchMemory;

/// Whether simulated processes stop before their end, even without `--fail-fast`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EarlyStop {
    #[default]
    Never,
    /// At a violation with none of these signatures, so that the user sees it soon. The caller then runs the seed again, to its end.
    AtViolationBeyond(BTreeSet<Signature>),
}

impl EarlyStop {
    pub const fn may_stop_a_run(&self) -> bool {
        matches!(self, Self::AtViolationBeyond(_))
    }
}

/// How a seed is explored.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ExploreOptions {
    /// A deterministic run is made a second time, unless all its failures are among these.
    pub known: IdentitySet,
    pub early_stop: EarlyStop,
    /// Without it, a run takes every branch that its nemesis offers.
    pub search: Option<SearchMemory>,
    /// No branch begins after so much real time. Without it, or if it is longer, the usual limit applies.
    pub branching_time: Option<Duration>,
}

/// All that one seed has shown.
#[derive(Debug, Default)]
pub struct Explored {
    /// The run of the seed itself. `None` if a failing branch has ended it.
    pub trunk: Option<ExploredRun>,
    /// Every branch that was run.
    pub branches: Vec<ExploredRun>,
    /// The kinds of those branches.
    pub branch_kinds: Vec<String>,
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
