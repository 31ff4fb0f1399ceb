//! A case: a test and its schedule of faults. It is everything needed to repeat a run.

mod load;

use std::io;

use jiff::Timestamp;
use nemesis_policy::Schedule;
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
        files::write(&directory.schedule(), self.schedule.to_string())
    }
}
