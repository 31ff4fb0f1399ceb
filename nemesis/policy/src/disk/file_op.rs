//! What a program does to files and their names.

use serde::{Deserialize, Serialize};

/// An operation on a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileOp {
    Write,
    Sync,
    /// The file is renamed.
    Rename,
}

/// How a path comes to name a file, or ceases to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "change", rename_all = "kebab-case")]
pub enum NameChange {
    /// A new file or directory.
    Create,
    /// Another hard link.
    Link,
    /// The file moves here, and replaces any other.
    Rename { from: String },
    /// Two files swap their names.
    Exchange { with: String },
    /// The removal of a file or directory.
    Unlink,
}

impl NameChange {
    /// ``the rename of `a` to `b` ``.
    pub fn describe(&self, path: &str) -> String {
        match self {
            Self::Create => format!("the creation of `{path}`"),
            Self::Link => format!("the hard link `{path}`"),
            Self::Rename { from } => format!("the rename of `{from}` to `{path}`"),
            Self::Exchange { with } => format!("the exchange of `{with}` and `{path}`"),
            Self::Unlink => format!("the removal of `{path}`"),
        }
    }
}
