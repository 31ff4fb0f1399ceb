//! Finds data that a node has stored in the writable layer of its image. A power loss reaches only volumes, so it has not tested that data.
//!
//! A file outside the volumes is data if it has the last write of the clients as plain text. Encoded data shows by elimination: the
//! system has written files outside, and there is no volume on which the data could be.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use engine::Test;
use engine::interpreter::LAST_KEY;
use nemesis_policy::fault::DataLoss;
use nemesis_policy::node_files::Root;
use nemesis_policy::safe_open;
use record::fault::FaultRecord;
use replication::NodeId;

use super::Ended;

/// The changed files of a node's image, relative to its writable layer.
const CHANGED_FILES: &str = Root::LAYER_DIRECTORIES[0];

/// Directories with these names, and files with these extensions, are not for data.
const OTHER_DIRECTORIES: [&str; 6] = ["log", "logs", "run", "etc", "__pycache__", ".cache"];
const OTHER_EXTENSIONS: [&str; 2] = ["pid", "lock"];

/// Every JVM keeps its counters in a directory whose name begins like this.
const JVM_COUNTERS: &str = "hsperfdata_";

/// The most files and bytes of one node that are searched.
const FILES_MAX: usize = 10_000;
const BYTES_MAX: u64 = 256 << 20;

/// What the nodes that lost power have written outside their volumes, in sentences.
#[derive(Debug, Default)]
pub(super) struct OutsideVolumes {
    /// Files that are data.
    pub(super) data: Vec<String>,
    /// Files that may or may not be data.
    pub(super) warnings: Vec<String>,
}

struct WrittenFile {
    path: PathBuf,
    bytes: u64,
}

impl OutsideVolumes {
    pub(super) fn of(test: &Test, faults: &[FaultRecord], ended: &Ended<'_>) -> Self {
        let losses = faults
            .iter()
            .filter(|fault| fault.skipped.is_none() && fault.effects().loss != DataLoss::Nothing);
        let mut found = Self::default();
        for node in BTreeSet::from_iter(losses.flat_map(|fault| &fault.nodes)) {
            let layer = (ended.layer_of)(*node).join(CHANGED_FILES);
            found.add(*node, &layer, bytes_beside_data(test, *node, faults, ended));
        }
        found
    }

    fn add(&mut self, node: NodeId, layer: &Path, bytes_beside_data: Option<u64>) {
        let files = written_files(layer);
        let largest = files.last().filter(|file| bytes_beside_data.is_some_and(|bytes| bytes < file.bytes));
        let shown =
            |file: &WrittenFile| Path::new("/").join(file.path.strip_prefix(layer).unwrap_or(&file.path));
        if let Some(path) = with_last_write(&files).or(largest).map(shown) {
            self.data.push(format!("node {node} stores data in {path:?}, where no power loss reaches it; put that directory on a volume"));
        } else if let Some(path) = files.last().map(shown) {
            self.warnings
                .push(format!("{node} wrote {path:?} outside its volumes, where no power loss reaches it"));
        }
    }
}

/// The size of the disk of the replica `node`, if that holds at most mounted files of the user. `None` if the system's data may be
/// on a volume of this node, or of another service.
fn bytes_beside_data(test: &Test, node: NodeId, faults: &[FaultRecord], ended: &Ended<'_>) -> Option<u64> {
    let system = test.system.as_processes()?;
    let roster = test.roster();
    let mut others = roster.services.iter().chain(&roster.layout.excluded);
    if !roster.replicas.contains(&node) || others.any(|other| system.uses_disk(*other)) {
        return None;
    }
    let last_state = ended.disk_states.iter().rfind(|state| state.node == node);
    let bytes = last_state.map(|state| state.volume.used_bytes());
    let mut losses = faults.iter().flat_map(|fault| &fault.losses).filter(|loss| loss.node == node);
    let is_unused = bytes == Some(0) && losses.all(|it| it.loss.unsynced_operations == 0);
    (is_unused || !system.uses_disk(node)).then_some(bytes.unwrap_or(0))
}

/// The regular files below `layer` that may be data, the smallest first. No link is followed.
fn written_files(layer: &Path) -> Vec<WrittenFile> {
    let mut files = Vec::new();
    let mut pending = vec![layer.to_owned()];
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten().take(FILES_MAX - files.len()) {
            let Ok(status) = entry.metadata() else { continue };
            let path = entry.path();
            let has_other_extension =
                path.extension().is_some_and(|own| OTHER_EXTENSIONS.iter().any(|other| own == *other));
            let is_other_directory = OTHER_DIRECTORIES.iter().any(|name| path.ends_with(name))
                || entry.file_name().to_string_lossy().starts_with(JVM_COUNTERS);
            if status.is_dir() && !is_other_directory {
                pending.push(path);
            } else if status.is_file() && 0 < status.len() && !has_other_extension {
                files.push(WrittenFile { path, bytes: status.len() });
            }
        }
    }
    files.sort_by(|one, other| (one.bytes, &one.path).cmp(&(other.bytes, &other.path)));
    files
}

fn with_last_write(files: &[WrittenFile]) -> Option<&WrittenFile> {
    let mut bytes_left = BYTES_MAX;
    for file in files {
        // A store may name a file after its key.
        let mut text = file.path.file_name().unwrap_or_default().as_encoded_bytes().to_vec();
        let opened = safe_open::open_with(&file.path, fs::OpenOptions::new().read(true));
        let read = opened.and_then(|opened| opened.take(bytes_left).read_to_end(&mut text));
        bytes_left -= read.unwrap_or(0) as u64;
        if memchr::memmem::find(&text, LAST_KEY.as_bytes()).is_some() {
            return Some(file);
        }
    }
    None
}
