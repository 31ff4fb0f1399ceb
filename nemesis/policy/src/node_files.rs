//! Which files of the machine a node may write.

use std::path::PathBuf;

/// A node's view of the machine's files.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Files {
    /// The engine's view. The node may write wherever its user may.
    #[default]
    Shared,
    /// The engine's view, but read-only except for these directories.
    Isolated(Vec<Directory>),
}

/// A directory that an isolated node is given.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Directory {
    /// Where the node sees it. Outside of `/tmp` and the like this must exist on the machine.
    pub path: PathBuf,
    /// Where it is on the machine.
    pub source: PathBuf,
    pub access: Access,
}

/// Whether a node may write to a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    ReadOnly,
    Writable,
    /// Writable only for the node's first program. A node has at most one such directory.
    SupervisorOnly,
}

impl Access {
    /// The former name of `SupervisorOnly`.
    #[doc(hidden)]
    #[deprecated(note = "use `SupervisorOnly`")]
    #[expect(non_upper_case_globals, reason = "it was a variant")]
    pub const Entrusted: Self = Self::SupervisorOnly;
}
