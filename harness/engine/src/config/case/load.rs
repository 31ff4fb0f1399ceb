//! Reads the case of a stored run.

use std::io;

use nemesis_policy::schedule::kills_expendable;
use record::store::RunDirectory;

use crate::config::legacy_kills::KilledNodes;
use crate::config::test_file::{TestFile, invalid};
use crate::{Case, SystemLookup};

impl Case {
    /// Reads the case of the run in `directory`, and looks its system up in `registry`.
    ///
    /// # Errors
    /// When a file cannot be read, or has an error; the message names the file and the line.
    pub fn load(directory: &RunDirectory, registry: &dyn SystemLookup) -> io::Result<Self> {
        let test = TestFile::read(directory)?.load(registry)?;
        let path = directory.schedule();
        let text = fs_err::read_to_string(&path)?;
        let mut schedule = test.parse_schedule(&path.display().to_string(), &text).map_err(invalid)?;
        if !test.execution().has_processes() && kills_expendable(&text) {
            schedule = KilledNodes::read(directory)?.in_schedule(schedule, &test.roster());
        }
        Ok(Self { test, schedule })
    }
}
