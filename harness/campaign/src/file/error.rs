//! Why a campaign's file cannot be used.

use std::path::PathBuf;
use std::{fmt, io};

use trials::config::settings::SettingsError;

use super::FORMAT;

/// An error in a campaign's file, or in the options that stand for one.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("failed to read {}: {source}", .path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{location}: {message}")]
    Malformed { location: Location, message: String },
    #[error("format {0} is unknown; this program reads format {FORMAT}")]
    UnknownFormat(u32),
    #[error("{location}: {source}")]
    Setting { location: Location, source: SettingsError },
    /// A setting that comes from the command line.
    #[error(transparent)]
    Option(SettingsError),
}

/// A file, and the line in it if that is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    pub path: PathBuf,
    pub line: Option<usize>,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.path.display())?;
        self.line.map_or(Ok(()), |line| write!(f, ", line {line}"))
    }
}
