//! What a worker process is asked to do, and what it answers. Each is a line of JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use engine::config::test_file::TestFile;
use processes::runner::ExploreOptions;
use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Finding, Shrunk};
use record::aggregate::time_use::Activity;
use record::finding::{self, Diagnosis, Retested};
use record::store::RunDirectory;
use serde::{Deserialize, Serialize};
use trials::Settings;
use trials::finding::{Effort, News};

use crate::canary::Canary;
use crate::findings::OpenFinding;

/// What all jobs of a worker have in common. It is the first line of its input.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Setup {
    pub cells: Vec<Settings>,
    /// For each directory with a copy of a system, the original manifest.
    pub origins: BTreeMap<PathBuf, PathBuf>,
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
    /// Turns a failing run into a finding, and keeps its smallest run.
    Diagnose(DiagnoseOptions),
    /// Says whether a failure is gone, and keeps a run if it is not.
    Retest { target: RetestTarget, others: Vec<finding::Finding>, within: Duration },
    /// Runs a system with a flaw until that is found.
    Find(Canary),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum RetestTarget {
    /// The directory to which a regression was copied.
    Regression(PathBuf),
    Open(Box<OpenFinding>),
}

/// Which run is to be diagnosed, and for how long.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct DiagnoseOptions {
    pub bucket: u64,
    pub run: PathBuf,
    pub symptom: Identity,
    /// The value of `--workload`, unless that names a copy.
    pub workload: Option<String>,
    pub seeks_second_cause: bool,
    pub cpus: usize,
    /// Those that a search has chosen for the run.
    pub nemeses: BTreeSet<String>,
    /// The other findings of the system.
    pub others: Vec<finding::Finding>,
    pub within_s: f64,
    pub effort: Effort,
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
    Diagnosed(Box<Diagnosed>),
    /// With the outcome of the failing run, or one that stands for all attempts.
    Retested(Box<Retested>, Box<Outcome>),
    /// How the search for a flaw ended.
    Searched(Finding),
    /// It could not be done.
    Failed(String),
}

/// What a worker sends.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    /// The diagnosis of this bucket goes on.
    News { bucket: u64, news: News },
    Done {
        answer: Answer,
        /// All that the worker has used since its last answer, with its children and the simulated programs.
        cpu_time: Duration,
    },
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Diagnosed {
    pub diagnosis: Diagnosis,
    /// `None` if there was no time to shrink the run.
    pub shrunk: Option<Shrunk>,
    /// A run that the finding does not account for.
    pub second_cause: Option<Outcome>,
}

/// A real run that shows nothing is repeated with the next seed, at most twice.
const RUNS_OF_A_JOB: u32 = 3;

impl Job {
    /// What the job does, once for each CPU that it occupies.
    pub(crate) fn activities(&self) -> Vec<Activity> {
        match self {
            Self::Run { .. } | Self::Find(_) => vec![Activity::Runs],
            Self::Keep { .. } => vec![Activity::Repetitions],
            Self::Diagnose(options) => vec![Activity::Shrinking; options.cpus],
            Self::Retest { .. } => vec![Activity::Retests],
        }
    }

    /// How long it takes at least if everything goes as planned, setting up and judging not counted. Simulated runs take less.
    pub(crate) fn planned(&self, setup: &Setup) -> Duration {
        match self {
            Self::Run { cell, .. } | Self::Keep { cell, .. } => {
                RUNS_OF_A_JOB * setup.cells[*cell].time_limit.unwrap_or_default()
            }
            // When the time is over, the current attempt still ends.
            Self::Diagnose(DiagnoseOptions { run, within_s, .. }) => Duration::try_from_secs_f64(*within_s)
                .unwrap_or(Duration::MAX)
                .saturating_add(recorded_load(run)),
            Self::Retest { target: RetestTarget::Regression(case), within, .. } => {
                *within + recorded_load(case)
            }
            Self::Retest { within, .. } => *within,
            Self::Find(_) => Duration::ZERO,
        }
    }
}

impl Answer {
    /// The result of a run, or why there is none.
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
    use engine::config::test::WorldKind;
    use engine::workload::Workload;
    use engine::{Case, Test};

    use super::*;

    #[test]
    fn a_long_run_is_planned_to_take_long() {
        let settings = Settings { time_limit: Some(Duration::from_mins(40)), ..Settings::default() };
        let setup = Setup {
            cells: vec![settings],
            origins: BTreeMap::new(),
            known: IdentitySet::default(),
            store: PathBuf::new(),
            coverage: None,
        };
        let run = Job::Run { cell: 0, seed: 1, options: SeedOptions::default() };
        assert_eq!(run.planned(&setup), Duration::from_mins(120));
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let test = Test::new(
            trials::Registry::builtin().look_up(&"pb".into()).expect("it is one of ours"),
            Workload::Append,
            WorldKind::Real,
        );
        let test = Test { time_limit: Duration::from_mins(40), ..test };
        let schedule = test.parse_schedule("none", "").expect("it has no faults");
        Case { test, schedule }.write(&RunDirectory::open(directory.path())).expect("it can be written");
        let run = directory.path().to_owned();
        let retest = Job::Retest {
            target: RetestTarget::Regression(run),
            others: Vec::new(),
            within: Duration::from_mins(10),
        };
        assert_eq!(retest.planned(&setup), Duration::from_mins(50));
    }
}
