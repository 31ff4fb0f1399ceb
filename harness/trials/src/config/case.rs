//! A case: a test and its schedule of faults. It is everything needed to repeat a run.

use std::io;

use jiff::Timestamp;
use nemesis::Schedule;
use nemesis::schedule::kills_expendable;
use record::store::files;
use record::store::{RunFolder, Store};

use crate::Registry;
use crate::config::legacy_kills::KilledNodes;
use crate::config::test::Test;
use crate::config::test_file::{self, TestFile, invalid};

/// Everything needed to repeat a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Case {
    pub test: Test,
    pub schedule: Schedule,
}

impl Case {
    /// Reads the case of the run in `folder`, and looks its system up in `registry`.
    ///
    /// # Errors
    /// When a file cannot be read, or has an error; the message names the file and the line.
    pub fn load(folder: &RunFolder, registry: &Registry) -> io::Result<Self> {
        let test = TestFile::read(folder)?.load(registry)?;
        let path = folder.schedule();
        let text = fs_err::read_to_string(&path)?;
        let mut schedule = test.parse_schedule(&path.display().to_string(), &text).map_err(invalid)?;
        if !test.execution().has_processes() && kills_expendable(&text) {
            schedule = KilledNodes::read(folder)?.in_schedule(schedule, &test.roster());
        }
        Ok(Self { test, schedule })
    }

    /// Writes the case to the directory of a new run in `store`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create_in(&self, store: &Store) -> io::Result<RunFolder> {
        let folder = store.create(&self.test.name(), self.test.seed, Timestamp::now())?;
        self.write(&folder).map(|()| folder)
    }

    /// Writes the case to `folder`, with the files of an external system.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write(&self, folder: &RunFolder) -> io::Result<()> {
        test_file::write(&self.test, folder)?;
        files::write(&folder.schedule(), self.schedule.to_string())
    }
}
