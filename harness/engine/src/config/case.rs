//! A case: a test and its schedule of faults. It is everything needed to repeat a run.

mod load;

use std::io;

use contract::system::ONLY_NEW_VERSION;
use jiff::Timestamp;
use nemesis_policy::{FaultFamily, RunChoices, Schedule};
use record::store::files;
use record::store::{RunDirectory, Store};

use crate::config::test::Test;
use crate::config::test_file;

/// Everything needed to repeat a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Case {
    pub test: Test,
    pub schedule: Schedule,
}

impl Case {
    /// Writes the case to the directory of a new run in `store`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create_in(&self, store: &Store) -> io::Result<RunDirectory> {
        let directory = store.create(&self.test.name(), self.test.seed, Timestamp::now())?;
        self.write(&directory).map(|()| directory)
    }

    /// Writes the case to `directory`, with the files of an external system.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write(&self, directory: &RunDirectory) -> io::Result<()> {
        test_file::write(&self.test, directory)?;
        let marker = directory.system().join(ONLY_NEW_VERSION);
        if self.skips_old_version() {
            files::write(&marker, "")?;
        } else if marker.exists() {
            fs_err::remove_file(marker)?;
        }
        files::write(&directory.schedule(), self.schedule_file())
    }

    /// The text of its `schedule.toml`.
    pub fn schedule_file(&self) -> String {
        self.schedule.file_of_run(self.test.choices, RunChoices::of_seed(self.test.seed, &self.test.nemesis))
    }

    /// Whether the system has two versions and no fault upgrades it. The new version is the one under test, so the run begins with it.
    pub fn skips_old_version(&self) -> bool {
        self.test.roster().runbook.upgrade.is_some() && !self.asks_for(FaultFamily::Upgrade)
    }

    /// Whether its nemeses or its schedule have this `family`. The nemeses keep the answer the same while a case is shrunk.
    pub fn asks_for(&self, family: FaultFamily) -> bool {
        self.test.nemesis.has_family(family) || self.schedule.families().contains(&family)
    }
}
