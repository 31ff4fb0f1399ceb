//! What the files that users write have in common: the manifests of systems, and workloads.

use std::fmt;
use std::path::Path;

/// The error for a manifest that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManifestError {
    /// The file, as the user named it.
    pub file: String,
    /// The line, counted from 1, if the error is in a line.
    pub line: Option<usize>,
    pub message: String,
}

impl fmt::Display for ManifestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "{}, line {line}: {}", self.file, self.message),
            None => write!(f, "{}: {}", self.file, self.message),
        }
    }
}

impl std::error::Error for ManifestError {}

/// Whether `path` is that of a manifest or a workload file.
pub fn is_manifest(path: impl AsRef<Path>) -> bool {
    path.as_ref().extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
}

pub fn is_compose_file(path: impl AsRef<Path>) -> bool {
    let ending = path.as_ref().extension().unwrap_or_default();
    ending.eq_ignore_ascii_case("yaml") || ending.eq_ignore_ascii_case("yml")
}

/// Whether `path` is that of a file that describes a system. Otherwise it is the name of a system.
pub fn describes_system(path: impl AsRef<Path>) -> bool {
    is_manifest(&path) || is_compose_file(&path)
}

/// Maelstrom's workloads whose requests a workload file makes. `lin-kv` and the transactions are built in.
pub const MAELSTROM_WORKLOADS: [&str; 7] =
    ["broadcast", "echo", "g-counter", "g-set", "kafka", "pn-counter", "unique-ids"];
