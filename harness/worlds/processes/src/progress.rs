//! A line that shows the progress of a run on standard error.

use std::time::Duration;

use engine::interpreter::faults::Faults;
use engine::runner::progress::{Phase, Progress};
use record::results::OpCounts;
use report::progress_bar::{ProgressDisplay, ProgressMode};

/// Time over which the rate is measured.
const RATE_INTERVAL: Duration = Duration::from_secs(1);

/// A progress line on standard error.
#[derive(Debug)]
pub struct ProgressLine {
    display: ProgressDisplay,
    status: Status,
}

/// The text of such a line.
#[derive(Debug)]
pub struct Status {
    time_limit: Duration,
    rate: Rate,
}

/// Successes per second, over about the last second.
#[derive(Debug, Default)]
struct Rate {
    since: Duration,
    ok: u64,
    per_second: f64,
}

impl ProgressLine {
    /// A line in `mode` for a load of `time_limit`.
    pub fn new(mode: ProgressMode, time_limit: Duration) -> Self {
        Self { display: ProgressDisplay::new(mode), status: Status::new(time_limit) }
    }
}

impl Progress for ProgressLine {
    fn tick(&mut self, phase: Phase, now: Duration, tally: OpCounts, faults: &Faults) {
        self.status.note(now, tally);
        self.display.show(now, || self.status.text(phase, now, tally, faults));
    }
}

impl Status {
    pub fn new(time_limit: Duration) -> Self {
        Self { time_limit, rate: Rate::default() }
    }

    pub fn note(&mut self, now: Duration, tally: OpCounts) {
        self.rate.note(now, tally.ok);
    }

    pub fn text(&self, phase: Phase, now: Duration, tally: OpCounts, faults: &Faults) -> String {
        let OpCounts { ok, fail, info, .. } = tally;
        let phase = match phase {
            Phase::Load => format!("of {:.0} s", self.time_limit.as_secs_f64()),
            Phase::LastReads => "s, last reads".to_owned(),
            Phase::AfterPrimary => "s, reads after the final kill".to_owned(),
        };
        let now = now.as_secs_f64();
        let rate = self.rate.per_second;
        let faults = faults.active();
        let faults = if faults.is_empty() { "no fault".to_owned() } else { faults.join(" + ") };
        format!("{now:5.1} {phase}  {rate:5.0} ok/s  ok {ok}  fail {fail}  info {info}  [{faults}]")
    }
}

impl Rate {
    fn note(&mut self, now: Duration, ok: u64) {
        let span = now.saturating_sub(self.since);
        if RATE_INTERVAL <= span {
            self.per_second = ok.saturating_sub(self.ok) as f64 / span.as_secs_f64();
            (self.since, self.ok) = (now, ok);
        }
    }
}
