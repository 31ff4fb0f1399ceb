//! Reads the case of a run back from its directory.

use std::rc::Rc;
use std::{fmt, io};

use engine::{Case, SystemLookup};
use record::store::RunDirectory;

use crate::Recorded;

/// Knows the systems that the cases name.
#[derive(Clone)]
pub(crate) struct StoredCases(pub(crate) Rc<dyn SystemLookup>);

impl StoredCases {
    /// The case in `directory`, with its copy of the system. Every run uses that, like its replays.
    pub(crate) fn load(&self, directory: &RunDirectory) -> io::Result<Case> {
        Case::load(directory, &*self.0)
    }

    /// The same with the schedule that repeats its run exactly.
    pub(crate) fn load_exact(&self, directory: &RunDirectory) -> io::Result<Case> {
        with_exact_schedule(self.load(directory)?, directory)
    }
}

pub(crate) fn with_exact_schedule(mut case: Case, directory: &RunDirectory) -> io::Result<Case> {
    if let Some(recorded) = Recorded::read(directory)? {
        recorded.restore_schedule(&mut case)?;
    }
    Ok(case)
}

impl fmt::Debug for StoredCases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StoredCases")
    }
}
