//! Finds data that a node has stored in the writable layer of its image. A power loss reaches only volumes, so it has not tested that data.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use engine::interpreter::LAST_KEY;
use nemesis_policy::fault::DataLoss;
use nemesis_policy::node_files::Root;
use nemesis_policy::safe_open;
use record::fault::FaultRecord;
use replication::NodeId;

/// The changed files of a node's image, relative to its writable layer.
const CHANGED_FILES: &str = Root::LAYER_DIRECTORIES[0];

/// Directories with these names, and files with these extensions, are not for data.
const OTHER_DIRECTORIES: [&str; 6] = ["log", "logs", "run", "etc", "__pycache__", ".cache"];
const OTHER_EXTENSIONS: [&str; 2] = ["pid", "lock"];

/// The most files and bytes of one node that are searched.
const FILES_MAX: usize = 10_000;
const BYTES_MAX: u64 = 256 << 20;

/// What the nodes that lost power have written outside their volumes, in sentences.
#[derive(Debug, Default)]
pub(super) struct OutsideVolumes {
    /// Files that contain the last write of the clients.
    pub(super) data: Vec<String>,
    /// Files that may or may not be data.
    pub(super) warnings: Vec<String>,
}

struct WrittenFile {
    path: PathBuf,
    bytes: u64,
}

impl OutsideVolumes {
    pub(super) fn of(faults: &[FaultRecord], layer_of: &dyn Fn(NodeId) -> PathBuf) -> Self {
        let losses = faults
            .iter()
            .filter(|fault| fault.skipped.is_none() && fault.effects().loss != DataLoss::Nothing);
        let mut found = Self::default();
        for node in BTreeSet::from_iter(losses.flat_map(|fault| &fault.nodes)) {
            found.add(*node, &layer_of(*node).join(CHANGED_FILES));
        }
        found
    }

    fn add(&mut self, node: NodeId, layer: &Path) {
        let files = written_files(layer);
        let shown =
            |file: &WrittenFile| Path::new("/").join(file.path.strip_prefix(layer).unwrap_or(&file.path));
        if let Some(path) = with_last_write(&files).map(shown) {
            self.data.push(format!("node {node} stores data in {path:?}, where no power loss reaches it; put that directory on a volume"));
        } else if let Some(path) = files.last().map(shown) {
            self.warnings
                .push(format!("{node} wrote {path:?} outside its volumes, where no power loss reaches it"));
        }
    }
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
            if status.is_dir() && !OTHER_DIRECTORIES.iter().any(|name| path.ends_with(name)) {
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
