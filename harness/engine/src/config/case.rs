//! A case: a test and its schedule of faults. It is everything needed to repeat a run.

mod load;

use std::io;

use contract::system::ONLY_NEW_VERSION;
use jiff::Timestamp;
use nemesis_policy::{FaultFamily, ResolvedChoices, RunChoices, Schedule, Selection};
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
    /// What its run does beyond its test: the choices that its schedule states, and those that follow from
    /// its seed.
    #[must_use]
    pub fn choices(&self) -> ResolvedChoices {
        self.schedule.choices().resolve(self.test.seed, &self.test.nemesis)
    }

    /// The same case with the stated `choices` in the place of its own.
    #[must_use]
    pub fn with_choices(self, choices: RunChoices) -> Self {
        Self { schedule: self.schedule.with_choices(choices), ..self }
    }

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
        files::write(&directory.schedule(), self.schedule.to_string())
    }

    /// Whether the system has two versions and no fault upgrades it. The new version is the one under test, so the run begins with it.
    pub fn skips_old_version(&self) -> bool {
        let named: Selection = self.test.nemesis.join(",").parse().unwrap_or_default();
        let upgrades = named.nemeses().iter().any(|nemesis| nemesis.family == FaultFamily::Upgrade)
            || self.schedule.families().contains(&FaultFamily::Upgrade);
        self.test.generator.skips_old_version() && self.test.roster().runbook.upgrade.is_some() && !upgrades
    }
}
