//! Adds what the sandbox has withheld to a run whose programs have failed.

use std::path::PathBuf;

use contract::ProcessSystem;
use nemesis_policy::safe_open;
use record::results::{Cause, Results, VerdictKind};
use record::store::RunDirectory;
use record::store::layout::entries;
use replication::NodeId;

/// How much of the end of each log is read.
const TAIL_BYTES: u64 = 4 << 10;

/// The most logs of one directory that are read. Each client program has one.
const LOGS_MAX: usize = 16;

/// What the sandbox has withheld from the programs of `run`, which has failed for this `reason`.
pub fn obstacles(
    system: &dyn ProcessSystem,
    run: &RunDirectory,
    nodes: &[NodeId],
    reason: &str,
) -> Vec<String> {
    let directories = nodes
        .iter()
        .map(|node| run.node(*node))
        .flat_map(|home| [home.join("tests"), home.join("tasks"), home])
        .chain(system.client_logs());
    let mut printed = reason.replace("; ", "\n");
    for log in directories.flat_map(logs_in) {
        printed.push('\n');
        printed += &String::from_utf8_lossy(&safe_open::read_end(&log, TAIL_BYTES).unwrap_or_default());
    }
    system.sandbox_obstacles(&printed, run.path())
}

/// A summary of many runs has only the reason, so a run that could not start gets them there.
pub(super) fn add_to(
    results: &mut Results,
    system: &dyn ProcessSystem,
    run: &RunDirectory,
    nodes: &[NodeId],
) {
    if results.verdict == VerdictKind::Valid || results.cause == Some(Cause::Interrupted) {
        return;
    }
    let found = obstacles(system, run, nodes, results.reason.as_deref().unwrap_or_default());
    match &mut results.reason {
        Some(reason) if results.cause == Some(Cause::BrokenProgram) => {
            reason.extend(found.iter().map(|sentence| format!("; {sentence}")));
        }
        Some(_) | None => results.notes.extend(found),
    }
}

fn logs_in(directory: PathBuf) -> Vec<PathBuf> {
    let mut logs = entries(&directory);
    logs.retain(|path| path.extension() == Some("log".as_ref()));
    logs.sort();
    logs.truncate(LOGS_MAX);
    logs
}
