//! Reads a stored case.

use std::io;

use nemesis_policy::schedule::ScheduleFile;
use record::store::RunDirectory;

use crate::config::migrate::KilledNodes;
use crate::config::test::TestError;
use crate::config::test_file::{TestFile, invalid};
use crate::{Case, SystemLookup, Test};

impl Case {
    /// Reads the case of the run in `directory`, and looks its system up in `registry`.
    ///
    /// # Errors
    /// When a file cannot be read, or has an error; the message names the file and the line.
    pub fn load(directory: &RunDirectory, registry: &dyn SystemLookup) -> io::Result<Self> {
        let test = TestFile::read(directory)?.load(registry)?;
        let path = directory.schedule();
        let text = fs_err::read_to_string(&path)?;
        let mut file = test.parse_schedule_file(&path.display().to_string(), &text).map_err(invalid)?;
        if file.kills_expendable && !test.execution().has_processes() {
            file.schedule = KilledNodes::read(directory)?.in_schedule(file.schedule, &test.roster());
        }
        Ok(Self::of_file(test, file))
    }

    /// The case of a stored `test` and the schedule `text`, which errors call `name`.
    ///
    /// # Errors
    /// As [`Test::parse_schedule_file`].
    pub fn parse(test: Test, name: &str, text: &str) -> Result<Self, TestError> {
        let file = test.parse_schedule_file(name, text)?;
        Ok(Self::of_file(test, file))
    }

    /// The choices that a schedule file states replace those of the test.
    fn of_file(mut test: Test, file: ScheduleFile) -> Self {
        test.choices = test.choices.with(file.choices, test.seed);
        test.draw_open_options();
        Self { test, schedule: file.schedule }
    }
}
