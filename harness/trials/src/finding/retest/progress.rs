//! Where a retest stands.

use std::fmt;
use std::time::Duration;

use processes::host::machine_time;
use record::finding::Rate;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    pub stage: Stage,
    /// What is left of the budget.
    pub time_left: Duration,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stage {
    RecordedCase,
    /// A few variations run before time is spent on the build with the bug.
    EarlyAttempts,
    /// The failing run is repeated with both builds, to find where they first differ.
    Comparison,
    OldReruns(Rate),
    NewReruns {
        passed: u64,
        needed: u64,
    },
    /// What the comparison has shown.
    Note(String),
    /// The case is shrunk on the build with the bug.
    Diagnosis,
    /// The rate is measured on the build with the bug.
    OldBuild(Rate),
    Attempts {
        rate: Rate,
        needed: u64,
        took: Duration,
    },
    Probes {
        ended: usize,
        count: usize,
    },
}

/// Passes each stage on to the caller of a retest.
pub(super) struct Watch<'a> {
    pub(super) caller: &'a mut dyn FnMut(Progress),
    /// The end of the budget, by the machine's clock.
    pub(super) until: Duration,
}

impl Watch<'_> {
    pub(super) fn report(&mut self, stage: Stage) {
        (self.caller)(Progress { stage, time_left: self.until.saturating_sub(machine_time()) });
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.stage {
            Stage::RecordedCase => write!(f, "runs the recorded case")?,
            Stage::EarlyAttempts => write!(f, "runs the first variations")?,
            Stage::Comparison => write!(f, "looks for the first difference between the two builds")?,
            Stage::OldReruns(Rate { failed, attempts }) => {
                write!(f, "reruns the build with the bug from there: {failed} of {attempts} failed")?
            }
            Stage::NewReruns { passed, needed } => {
                write!(f, "reruns your build: {passed} of {needed} passed")?
            }
            Stage::Note(ref note) => return write!(f, "note: {note}"),
            Stage::Diagnosis => write!(f, "shrinks the case on the build with the bug")?,
            Stage::OldBuild(Rate { attempts: 0, .. }) => write!(f, "measures the build with the bug")?,
            Stage::OldBuild(rate) => write!(f, "measures the build with the bug: {rate} failed")?,
            Stage::Attempts { rate: Rate { attempts: 0, .. }, needed, .. } => {
                write!(f, "0 of {needed} attempts")?
            }
            Stage::Attempts { rate: Rate { attempts, .. }, needed, took } => {
                let rest_s = took.as_secs_f64() * needed.saturating_sub(attempts) as f64 / attempts as f64;
                write!(f, "{attempts} of {needed} attempts, about {:.0} s more", rest_s.ceil())?;
                if self.time_left.as_secs_f64() < rest_s {
                    write!(f, ", which needs a larger --budget")?;
                }
            }
            Stage::Probes { ended, count } => {
                write!(f, "the attempts have passed; {ended} of {count} longer cases")?
            }
        }
        write!(f, " ({} s of the budget left)", self.time_left.as_secs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_time_follows_from_the_attempts_so_far() {
        let rate = Rate { failed: 0, attempts: 10 };
        let stage = Stage::Attempts { rate, needed: 40, took: Duration::from_secs(5) };
        let progress = Progress { stage, time_left: Duration::from_secs(590) };
        assert_eq!(progress.to_string(), "10 of 40 attempts, about 15 s more (590 s of the budget left)");
        let short = Progress { time_left: Duration::from_secs(9), ..progress }.to_string();
        assert!(short.contains("about 15 s more, which needs a larger --budget (9 s"), "{short}");
    }
}
