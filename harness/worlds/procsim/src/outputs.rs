//! What programs send and store, in the order in which the simulation executes it.
//!
//! The trace hashes addresses, so it differs between any two builds. These outputs are the same until the builds behave differently.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use crate::HostId;
use crate::time::Time;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Output {
    /// Since the start of the simulation.
    pub time: Duration,
    pub host: HostId,
    pub effect: Effect,
}

/// Standard output and error are none of these, and only files on a disk count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    Send { to: HostId, digest: u64 },
    Write { file: String, digest: u64 },
    Sync { file: String },
}

impl Output {
    pub(crate) const fn new(time: Time, host: HostId, effect: Effect) -> Self {
        Self { time: time.since_start(), host, effect }
    }

    /// Whether `other` is the same, apart from its time.
    pub fn has_effect_of(&self, other: &Self) -> bool {
        self.host == other.host && self.effect == other.effect
    }
}

pub(crate) fn digest(contents: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    contents.hash(&mut hasher);
    hasher.finish()
}
