//! What a power loss does to the files that a node keeps in memory.

use std::fs;
use std::path::Path;

use nemesis_policy::node_files::IN_MEMORY;

/// Empties `/tmp` and `/dev/shm` of the node with this `home`, which must be down.
pub fn lose_files_in_memory(home: &Path) {
    for entry in fs::read_dir(home.join(IN_MEMORY)).into_iter().flatten().flatten() {
        // A directory stays if its program has taken away the permission to change it.
        drop(fs::remove_dir_all(entry.path()));
    }
}
