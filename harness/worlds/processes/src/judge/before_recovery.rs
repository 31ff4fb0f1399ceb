//! Keeps the data that nodes found after the power losses that can have made a run fail. Recovery usually overwrites the evidence.

use std::path::Path;

use engine::AnalyzedRun;
use record::results::VerdictKind;
use record::store::RunDirectory;
use record::store::layout::BEFORE_RECOVERY;

use crate::cluster::DiskState;

/// The most that the copies of one run take up.
const BYTES_MAX: u64 = 256 << 20;

/// Writes the `states` after the faults that the story of the run names, the latest first. A warning names each that is missing.
pub(super) fn keep(analyzed: &mut AnalyzedRun, states: &[DiskState], directory: &RunDirectory) {
    let Some(story) = &analyzed.results.story else { return };
    if analyzed.results.verdict == VerdictKind::Valid {
        return;
    }
    let suspects: Vec<u64> = story.with_others().flat_map(|story| story.fault_ids.clone()).collect();
    let mut faults = analyzed.results.faults.clone();
    let mut bytes_left = BYTES_MAX;
    for fault in faults.iter_mut().rev().filter(|fault| suspects.contains(&fault.id)) {
        for loss in &mut fault.losses {
            let path = Path::new(loss.node.as_str()).join(BEFORE_RECOVERY).join(fault.id.to_string());
            let state = states.iter().find(|state| state.fault.0 == fault.id && state.node == loss.node);
            match write(state, &directory.path().join(&path), &mut bytes_left) {
                Ok(()) => loss.before_recovery = Some(path),
                Err(reason) => {
                    analyzed.results.notes.push(format!("{} was not kept: {reason}", path.display()))
                }
            }
        }
    }
    if faults.iter().any(|fault| !fault.losses.is_empty()) {
        analyzed.replace_faults(faults);
    }
}

fn write(state: Option<&DiskState>, to: &Path, bytes_left: &mut u64) -> Result<(), String> {
    let volume = &state.ok_or("later power losses needed the memory")?.volume;
    let too_large = || format!("a run keeps at most {} MiB of such copies", BYTES_MAX >> 20);
    *bytes_left = bytes_left.checked_sub(volume.used_bytes()).ok_or_else(too_large)?;
    // Fails if a program of the node has made this name, which might be a symbolic link.
    let parent = to.parent().expect("it is in the directory of a node");
    if !parent.symlink_metadata().is_ok_and(|found| found.is_dir()) {
        fs_err::create_dir(parent).map_err(|error| error.to_string())?;
    }
    fs_err::create_dir(to).and_then(|()| volume.export_shown(to)).map_err(|error| error.to_string())
}
