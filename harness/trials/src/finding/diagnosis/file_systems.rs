//! Finds out on which file systems a failure that needs a power loss can happen.
//!
//! The loss of the failing run may include something that the failure does not need. So the case is run again on each file system that
//! cannot produce that very loss.

use std::io;

use engine::Case;
use nemesis_policy::LinuxFileSystem;
use record::results::Results;

use super::Investigation;
use crate::finding::sample::first_failing;

/// A file system gets so many attempts besides the exact case.
const ATTEMPTS: u64 = 4;

impl Investigation<'_> {
    /// The file systems on which the failure has shown. `None` if it has come without a loss of data.
    pub(super) fn find_file_systems(&mut self) -> io::Result<Option<Vec<LinuxFileSystem>>> {
        let Some(mut found) = common_file_systems(&self.run.results) else { return Ok(None) };
        for file_system in LinuxFileSystem::ALL {
            if found.contains(&file_system) {
                continue;
            }
            let has_failed = self.experiments.reproduce(on(file_system, &self.run.case))?.is_some()
                || first_failing(&on(file_system, &self.template), ATTEMPTS, &mut self.experiments)?
                    .is_some();
            if has_failed {
                found.push(file_system);
            }
        }
        found.sort();
        Ok(Some(found))
    }
}

fn on(file_system: LinuxFileSystem, case: &Case) -> Case {
    let mut case = case.clone();
    case.test.choices.file_system = file_system.into();
    case
}

/// The file systems that can produce all losses of data in a run. `None` if there was no such loss.
fn common_file_systems(results: &Results) -> Option<Vec<LinuxFileSystem>> {
    let losses = results.faults.iter().flat_map(|fault| &fault.losses).map(|of_node| &of_node.loss);
    losses.filter(|loss| !loss.is_empty()).filter_map(|loss| loss.file_systems.clone()).reduce(
        |mut common, others| {
            common.retain(|file_system| others.contains(file_system));
            common
        },
    )
}
