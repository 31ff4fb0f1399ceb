//! The ids of nodes. A node gets a new one whenever it joins, so nobody takes it for the member that had its name before.
//!
//! The remainder of an id by [`HOSTS_MAX`] is the index of its host, and the quotient its incarnation. That of a founding member is 0.

use std::fs::{self, File};
use std::io;

use crate::Bug;

const HOSTS_MAX: usize = 100;
const INCARNATION_MAX: usize = 1 << 40;

/// Holds the id of a node that has joined.
const FILE: &str = "raft.id";

/// The id of the founding member called `name`: 0 for `n1`.
pub(crate) fn of_founder(name: &str) -> io::Result<usize> {
    let number = name.strip_prefix('n').and_then(|number| number.parse::<usize>().ok());
    match number {
        Some(number @ 1..=HOSTS_MAX) => Ok(number - 1),
        Some(_) | None => Err(io::Error::other(format!("{name} is not the name of a node"))),
    }
}

/// The name of the host of `id`.
pub(crate) fn name(id: usize) -> String {
    format!("n{}", host(id) + 1)
}

pub(crate) const fn host(id: usize) -> usize {
    id % HOSTS_MAX
}

pub(crate) const fn incarnation(id: usize) -> usize {
    id / HOSTS_MAX
}

/// Stores a new id in the working directory.
pub(crate) fn create(name: &str, bug: Option<Bug>) -> io::Result<()> {
    let incarnation = if bug == Some(Bug::VoteAfterWipe) { 0 } else { fastrand::usize(1..INCARNATION_MAX) };
    fs::write(FILE, (incarnation * HOSTS_MAX + of_founder(name)?).to_string())?;
    File::open(FILE)?.sync_all()?;
    File::open(".")?.sync_all()
}

/// The id in the working directory. A founding member has none.
pub(crate) fn stored() -> io::Result<Option<usize>> {
    match fs::read_to_string(FILE) {
        Ok(text) => text.parse().map(Some).map_err(io::Error::other),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}
