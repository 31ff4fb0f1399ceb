//! The metadata of a file.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::time::SystemTime;

use nix::unistd::{getegid, geteuid};

/// The metadata of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attributes {
    /// The permission bits, without the file type.
    pub permissions: u16,
    pub owner: Owner,
    pub times: Times,
    /// Extended attributes.
    pub extended: BTreeMap<OsString, Vec<u8>>,
}

/// The user and the group of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Owner {
    pub user: u32,
    pub group: u32,
}

/// The atime, mtime and ctime of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Times {
    pub read: SystemTime,
    pub written: SystemTime,
    pub changed: SystemTime,
}

impl Attributes {
    /// The metadata of a file created at `now`.
    pub fn new(permissions: u16, owner: Owner, now: SystemTime) -> Self {
        let times = Times { read: now, written: now, changed: now };
        Self { permissions, owner, times, extended: BTreeMap::new() }
    }
}

impl Owner {
    /// The user and the group of this process.
    pub fn of_this_process() -> Self {
        Self { user: geteuid().as_raw(), group: getegid().as_raw() }
    }
}

impl Owner {
    /// The owner of a new file in `directory`. A setgid directory passes on its group.
    pub fn in_directory(self, directory: &Attributes) -> Self {
        let hands_down = directory.permissions & 0o2000 != 0;
        Self { group: if hands_down { directory.owner.group } else { self.group }, ..self }
    }
}
