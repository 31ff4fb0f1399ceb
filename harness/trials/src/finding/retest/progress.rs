//! Where a retest stands.

use std::fmt;
use std::time::Duration;

use processes::host::machine_time;
use record::finding::Rate;

use crate::finding::Step;
use crate::finding::statistics::attempts_until_verdict;

/// The time until the verdict is estimated after 10 attempts.
const ESTIMATE_ATTEMPTS_MIN: u64 = 10;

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
    EarlyAttempts {
        passed: u64,
    },
    /// The failing run is repeated with both builds, to find where they first differ.
    Comparison,
    OldReruns(Rate),
    NewReruns {
        passed: u64,
        needed: u64,
    },
    /// What the comparison has shown.
    Note(String),
    /// The failure is diagnosed on the build with the bug.
    Diagnosis(Step),
    /// The rate is measured on the build with the bug.
    OldBuild {
        rate: Rate,
        /// About how long the whole retest will still take. `None` after too few attempts.
        rest: Option<Duration>,
    },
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
    caller: &'a mut dyn FnMut(Progress),
    /// The end of the budget, by the machine's clock.
    until: Duration,
    /// When the present measurement began, and how many attempts its rate had then.
    measuring_since: Option<(Duration, u64)>,
}

impl<'a> Watch<'a> {
    pub(super) fn new(caller: &'a mut dyn FnMut(Progress), until: Duration) -> Self {
        Self { caller, until, measuring_since: None }
    }

    pub(super) fn report_old_build(&mut self, rate: Rate) {
        let now = machine_time();
        let goes_on = |(_, attempts): &(Duration, u64)| *attempts < rate.attempts;
        let (began, before) = self.measuring_since.filter(goes_on).unwrap_or((now, rate.attempts));
        let made = rate.attempts - before;
        let rest = (ESTIMATE_ATTEMPTS_MIN <= made)
            .then(|| (now - began).mul_f64(attempts_until_verdict(rate) as f64 / made as f64));
        self.report(Stage::OldBuild { rate, rest });
        self.measuring_since = Some((began, before));
    }

    pub(super) fn report(&mut self, stage: Stage) {
        self.measuring_since = None;
        (self.caller)(Progress { stage, time_left: self.until.saturating_sub(machine_time()) });
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.stage {
            Stage::RecordedCase => write!(f, "runs the recorded case")?,
            Stage::EarlyAttempts { passed } => write!(f, "runs the first variations: {passed} passed")?,
            Stage::Comparison => write!(f, "looks for the first difference between the two builds")?,
            Stage::OldReruns(Rate { failed, attempts }) => {
                write!(f, "reruns the build with the bug from there: {failed} of {attempts} failed")?
            }
            Stage::NewReruns { passed, needed } => {
                write!(f, "reruns your build: {passed} of {needed} passed")?
            }
            Stage::Note(ref note) => return write!(f, "note: {note}"),
            Stage::Diagnosis(step) => write!(f, "on the build with the bug: {step}")?,
            Stage::OldBuild { rate: Rate { attempts: 0, .. }, .. } => {
                write!(f, "measures the build with the bug")?
            }
            Stage::OldBuild { rate, rest } => {
                write!(f, "measures the build with the bug: {rate} failed")?;
                if let Some(rest) = rest {
                    let bound = if rate.failed == 0 { "at least" } else { "about" };
                    write!(f, "; the verdict takes {bound} {} s more", rest.as_secs())?;
                    if self.time_left < rest {
                        write!(f, ", which needs a larger --budget")?;
                    }
                }
            }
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

    #[test]
    fn a_rare_failure_is_known_to_need_more_time_while_it_is_measured() {
        let rate = Rate { failed: 1, attempts: 50 };
        assert_eq!(attempts_until_verdict(rate), 450 + 950);
        let stage = Stage::OldBuild { rate, rest: Some(Duration::from_secs(700)) };
        let line = Progress { stage, time_left: Duration::from_secs(590) }.to_string();
        assert!(line.contains("the verdict takes about 700 s more, which needs a larger --budget"), "{line}");
    }
}
