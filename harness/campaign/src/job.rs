//! What a worker process is asked to do, and what it answers. Each is a line of JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use record::aggregate::identity::IdentitySet;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Finding, Shrunk};
use record::aggregate::signature::Signature;
use record::store::RunDirectory;
use serde::{Deserialize, Serialize};
use trials::Settings;
use trials::config::test_file::TestFile;
use trials::search::ExploreOptions;

use crate::canary::Canary;

/// What all jobs of a worker have in common. It is the first line of its input.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Setup {
    pub cells: Vec<Settings>,
    /// The failures that do not count.
    pub known: IdentitySet,
    /// Directory in which runs are kept.
    pub store: PathBuf,
    /// Directory in which simulated servers note the functions that they enter.
    pub coverage: Option<PathBuf>,
}

/// What a worker is asked to do.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Job {
    /// Runs the case that this seed draws from the options of a cell. A real run is kept if it is not valid.
    Run { cell: usize, seed: u64, options: SeedOptions },
    /// Repeats a simulated run with the nodes' event logs, and keeps it. Its history must have this digest, if that is known.
    Keep { cell: usize, seed: u64, digest: Option<u64> },
    /// Finds the smallest case that fails in the same way as a run, and keeps it.
    Shrink(ShrinkOptions),
    /// Runs the recorded case in a directory, and keeps the run if it is not valid.
    Replay { case: PathBuf },
    /// Runs a system with a flaw until that is found.
    Find(Canary),
}

/// Which run is to be shrunk, and for how long.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct ShrinkOptions {
    pub run: PathBuf,
    /// Those that a search has chosen for the run.
    pub nemeses: BTreeSet<String>,
    /// The smallest runs of other failures, whose faults may cause this one, too.
    pub others: BTreeMap<Signature, PathBuf>,
    pub within_s: f64,
    /// A smallest case that is deterministic is then explained for at most this time.
    pub explain_s: f64,
}

/// How a seed of processes is to be run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct SeedOptions {
    /// Its known failures are those that have a run already. The worker adds those of the [`Setup`].
    pub explore: ExploreOptions,
    /// Whether the run is kept even if it is valid.
    pub is_kept: bool,
    /// Whether a run that has tested too little stays. Otherwise another seed is tried in its place.
    pub may_be_vacuous: bool,
}

/// What a worker answers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Answer {
    /// The result of the run.
    Ran(Box<Outcome>),
    /// The same for a valid run that was to be kept, with its directory.
    RanAndKept(Box<Outcome>, PathBuf),
    /// The run is in this directory.
    Kept(PathBuf),
    Shrunk(Shrunk),
    /// How the search for a flaw ended.
    Searched(Finding),
    /// It could not be done.
    Failed(String),
}

/// A real run that shows nothing is repeated with the next seed, at most twice.
const RUNS_OF_A_JOB: u32 = 3;

impl Job {
    /// How long it takes at least if everything goes as planned, setting up and judging not counted. Simulated runs take less.
    pub(crate) fn planned(&self, setup: &Setup) -> Duration {
        match self {
            Self::Run { cell, .. } | Self::Keep { cell, .. } => {
                RUNS_OF_A_JOB * setup.cells[*cell].time_limit.unwrap_or_default()
            }
            // When the time is over, the current attempt still ends.
            Self::Shrink(ShrinkOptions { run, within_s, explain_s, .. }) => {
                Duration::try_from_secs_f64(within_s + explain_s)
                    .unwrap_or(Duration::MAX)
                    .saturating_add(recorded_load(run))
            }
            Self::Replay { case } => recorded_load(case),
            Self::Find(_) => Duration::ZERO,
        }
    }
}

impl Answer {
    /// The result of a run or a replay, or why there is none.
    pub(crate) fn outcome(self) -> Result<Outcome, String> {
        match self {
            Self::Ran(outcome) | Self::RanAndKept(outcome, _) => Ok(*outcome),
            Self::Failed(reason) => Err(reason),
            answer => unreachable!("a worker answered a run with {answer:?}"),
        }
    }
}

/// How long clients send operations in the run or the case in `directory`. Whoever does the job will tell if it cannot be read.
fn recorded_load(directory: &Path) -> Duration {
    TestFile::read(&RunDirectory::open(directory)).map(|file| file.test.time_limit).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use trials::config::test::WorldKind;
    use trials::workload::Workload;
    use trials::{Case, Test};

    use super::*;

    #[test]
    fn a_long_run_is_planned_to_take_long() {
        let settings = Settings { time_limit: Some(Duration::from_mins(40)), ..Settings::default() };
        let setup = Setup {
            cells: vec![settings],
            known: IdentitySet::default(),
            store: PathBuf::new(),
            coverage: None,
        };
        let run = Job::Run { cell: 0, seed: 1, options: SeedOptions::default() };
        assert_eq!(run.planned(&setup), Duration::from_mins(120));
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let test = Test::new("pb".parse().expect("it is one of ours"), Workload::Append, WorldKind::Real);
        let test = Test { time_limit: Duration::from_mins(40), ..test };
        let schedule = test.parse_schedule("none", "").expect("it has no faults");
        Case { test, schedule }.write(&RunDirectory::open(directory.path())).expect("it can be written");
        let run = directory.path().to_owned();
        let shrink = Job::Shrink(ShrinkOptions { run, within_s: 600.0, ..ShrinkOptions::default() });
        assert_eq!(shrink.planned(&setup), Duration::from_mins(50));
    }
}
