//! The settings with which real processes show a flaw within a minute.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use crate::Locks;

/// How to see a flaw. It is shown, also in JSON, as options of `tribunal run`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlawSettings {
    /// The name of the workload.
    pub workload: &'static str,
    pub nemesis: Option<&'static str>,
    pub nemesis_interval_s: Option<u64>,
    pub time_limit_s: Option<u64>,
    pub locks: Locks,
}

impl FlawSettings {
    /// These settings as options of `tribunal run`. Each distinct string is allocated once, and never freed.
    pub fn options(self) -> &'static str {
        static INTERNED: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
        let options = self.to_string();
        let mut interned = INTERNED.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = interned.get(options.as_str()) {
            return known;
        }
        let options: &'static str = options.leak();
        interned.insert(options);
        options
    }

    /// `workload` without faults.
    pub const fn of(workload: &'static str) -> Self {
        Self { workload, nemesis: None, nemesis_interval_s: None, time_limit_s: None, locks: Locks::Returned }
    }

    /// The same under these `nemeses`.
    pub const fn under(self, nemeses: &'static str) -> Self {
        Self { nemesis: Some(nemeses), ..self }
    }

    /// The same with this mean time between two faults.
    pub const fn every_s(self, seconds: u64) -> Self {
        Self { nemesis_interval_s: Some(seconds), ..self }
    }

    /// The same with this time limit.
    pub const fn for_s(self, seconds: u64) -> Self {
        Self { time_limit_s: Some(seconds), ..self }
    }
}

impl fmt::Display for FlawSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "--workload {}", self.workload)?;
        if let Some(nemesis) = self.nemesis {
            write!(f, " --nemesis {nemesis}")?;
        }
        if let Some(seconds) = self.nemesis_interval_s {
            write!(f, " --nemesis-interval {seconds}s")?;
        }
        if let Some(seconds) = self.time_limit_s {
            write!(f, " --time-limit {seconds}s")?;
        }
        match self.locks {
            Locks::Returned => Ok(()),
            Locks::Kept => f.write_str(" --keep-locks"),
        }
    }
}
