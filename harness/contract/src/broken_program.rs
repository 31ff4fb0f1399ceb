//! The error that blames a user's program instead of the harness.

use std::error::Error;
use std::{fmt, io};

/// A user's program prevented the run: a server that exits at its start, or a client that does not follow the protocol.
#[derive(Debug)]
pub struct BrokenProgram(String);

impl BrokenProgram {
    /// An error whose `message` says what the program did.
    pub fn error(message: impl Into<String>) -> io::Error {
        io::Error::other(Self(message.into()))
    }

    /// Whether [`BrokenProgram::error`] made `error`.
    pub fn caused(error: &io::Error) -> bool {
        error.get_ref().is_some_and(|inner| inner.is::<Self>())
    }
}

impl fmt::Display for BrokenProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for BrokenProgram {}
