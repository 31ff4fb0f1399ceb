//! The times of the files that a host has to itself. Those that the kernel keeps are real.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::clock::UNIX_TIME_AT_START;
use crate::descriptor::Inode;
use crate::snapshot::Translation;

/// As in a `timespec`. It may be before 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timestamp {
    pub(crate) seconds: i64,
    pub(crate) nanos: u64,
}

/// Reading a file changes none of them, as with `noatime`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Times {
    pub(crate) created: Timestamp,
    pub(crate) accessed: Timestamp,
    pub(crate) modified: Timestamp,
    pub(crate) changed: Timestamp,
}

#[derive(Debug, Default)]
pub(crate) struct FileTimes(BTreeMap<Inode, Times>);

impl From<Duration> for Timestamp {
    fn from(since_1970: Duration) -> Self {
        Self { seconds: since_1970.as_secs() as i64, nanos: since_1970.subsec_nanos().into() }
    }
}

impl Times {
    pub(crate) const fn all(time: Timestamp) -> Self {
        Self { created: time, accessed: time, modified: time, changed: time }
    }
}

impl FileTimes {
    /// `None` if no program has changed the file.
    pub(crate) fn get(&self, inode: Inode) -> Option<Times> {
        self.0.get(&inode).copied()
    }

    pub(crate) fn get_mut(&mut self, inode: Inode) -> &mut Times {
        self.0.entry(inode).or_insert_with(|| Times::all(UNIX_TIME_AT_START.into()))
    }

    pub(crate) fn remove(&mut self, inode: Inode) {
        self.0.remove(&inode);
    }

    pub(crate) fn translate(&mut self, translation: &Translation) {
        self.0.retain(|inode, _| translation.device(inode.device).is_some());
        self.0 = self.0.iter().map(|(inode, times)| (translation.inode(*inode), *times)).collect();
    }

    /// Forgets the files of all other devices.
    pub(crate) fn keep_only(&mut self, devices: &[u64]) {
        self.0.retain(|inode, _| devices.contains(&inode.device));
    }
}
