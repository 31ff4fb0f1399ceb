//! Where the time of a campaign's workers went.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The seconds of each activity, summed over all workers. They are real time, so that waiting counts too.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TimeUse(BTreeMap<Activity, f64>);

/// What a worker does. The first six are the parts of a run of simulated processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Activity {
    Starts,
    Snapshots,
    Load,
    Recovery,
    Checking,
    Repetitions,
    /// The rest of those runs, all of any other run, and runs that were interrupted.
    Runs,
    Shrinking,
    Retests,
    Idle,
}

impl TimeUse {
    pub fn add(&mut self, activity: Activity, time: Duration) {
        *self.0.entry(activity).or_default() += time.as_secs_f64();
    }

    pub fn merge(&mut self, other: &Self) {
        for (activity, seconds) in other.iter() {
            *self.0.entry(activity).or_default() += seconds;
        }
    }

    /// Moves time that was counted as [`Activity::Runs`] to the `parts` that a run has measured.
    pub fn itemize(&mut self, parts: &Self) {
        let runs_s = self.0.entry(Activity::Runs).or_default();
        *runs_s = (*runs_s - parts.total_s()).max(0.0);
        self.merge(parts);
    }

    pub fn iter(&self) -> impl Iterator<Item = (Activity, f64)> {
        self.0.iter().map(|(activity, seconds)| (*activity, *seconds))
    }

    pub fn total_s(&self) -> f64 {
        self.0.values().sum()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Activity {
    pub const fn in_words(self) -> &'static str {
        match self {
            Self::Starts => "starting clusters",
            Self::Snapshots => "copying snapshots",
            Self::Load => "load and faults",
            Self::Recovery => "recovery and final reads",
            Self::Checking => "checking histories",
            Self::Repetitions => "repeating failures",
            Self::Runs => "runs, not itemized",
            Self::Shrinking => "shrinking and diagnosing",
            Self::Retests => "retesting earlier findings",
            Self::Idle => "idle CPUs",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_a_run_are_not_counted_twice() {
        let mut time = TimeUse([(Activity::Runs, 5.0)].into());
        time.itemize(&TimeUse([(Activity::Load, 3.0)].into()));
        assert_eq!(time, TimeUse([(Activity::Load, 3.0), (Activity::Runs, 2.0)].into()));
    }
}
