//! The ways in which a system can answer reads, if there is more than one: their names, and what they rely on.
//!
//! Each system implements its own ways. This module only describes and finds them.

use std::error::Error;
use std::fmt;

/// The description of a way to answer reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadPath {
    /// Its name on the command line.
    pub name: &'static str,
    /// How it works, in one line.
    pub summary: &'static str,
    /// What it relies on in addition to the usual needs of the system; `None` for nothing.
    pub assumes: Option<&'static str>,
}

/// The error for an unknown way to answer reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownReads {
    asked: String,
    offered: Vec<&'static str>,
}

/// The way in `all` whose `path` has this `name`.
pub fn find<R: Copy>(all: &[R], path: impl Fn(R) -> ReadPath, name: &str) -> Result<R, UnknownReads> {
    let found = all.iter().copied().find(|&way| path(way).name == name);
    found.ok_or_else(|| UnknownReads::new(name, all.iter().map(|&way| path(way))))
}

impl UnknownReads {
    /// The error for the name `asked`, if the system has the ways `offered`.
    pub fn new(asked: &str, offered: impl IntoIterator<Item = ReadPath>) -> Self {
        Self { asked: asked.to_owned(), offered: offered.into_iter().map(|path| path.name).collect() }
    }
}

impl fmt::Display for UnknownReads {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.offered[..] {
            [] => f.write_str("has no read modes; omit --reads"),
            names => write!(f, "does not answer reads by {:?}, but by {}", self.asked, names.join(" or ")),
        }
    }
}

impl Error for UnknownReads {}

impl fmt::Display for ReadPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.summary)?;
        match self.assumes {
            Some(assumption) => write!(f, "; this rests on {assumption}"),
            None => Ok(()),
        }
    }
}
