//! Runs a probe of the manifest repeatedly, without waiting for it.

mod request;
mod shell;

use std::fmt::Debug;
use std::io;
use std::time::{Duration, Instant};

use rustix::event::PollFd;

pub(super) use self::request::{Reply, Requester};
pub(super) use self::shell::Shell;
use super::wakeup::Woken;
use crate::is_simulated;
use crate::manifest::Pattern;
use crate::printed::Printed;

/// By how much a probe may slow down in a simulation.
const SLOWDOWN_MAX: u32 = 5;

/// Longer output is not searched.
pub(super) const OUTPUT_BYTES_MAX: usize = 1 << 20;

/// A command or a request that is repeated.
#[derive(Debug)]
pub(super) struct Prober {
    method: Box<dyn Method>,
    /// What the output of a successful run contains.
    pattern: Option<Pattern>,
    pace: Pace,
    /// The current time between two runs.
    pause: Duration,
    /// Of the last run.
    result: Option<bool>,
    state: State,
}

/// A way to ask a server. No method waits.
pub(super) trait Method: Debug {
    /// Begins a run. If it has ended already, returns whether it succeeded.
    fn begin(&mut self) -> io::Result<Option<bool>>;

    /// Continues the run. If it has ended, returns whether it succeeded.
    fn advance(&mut self, woken: &Woken) -> io::Result<Option<bool>>;

    /// Ends a run that has taken longer than `limit`.
    fn abort(&mut self, limit: Duration) -> io::Result<()>;

    /// The socket for which the run waits.
    fn socket(&self) -> Option<PollFd<'_>> {
        None
    }

    /// When the run must be continued although nothing has happened.
    fn due(&self) -> Option<Instant> {
        None
    }

    /// The output of the last run. It is cut off after one byte more than [`OUTPUT_BYTES_MAX`].
    fn output(&self) -> io::Result<Vec<u8>>;
}

/// How often a probe runs, and for how long.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pace {
    /// Time between two runs.
    every: Duration,
    /// While the server prints nothing and the result stays the same, that time doubles up to this.
    every_max: Duration,
    /// Time limit for one run.
    limit: Duration,
}

#[derive(Debug, Clone, Copy)]
enum State {
    Waiting { until: Instant },
    Running { deadline: Instant },
}

impl Pace {
    pub(super) const fn steady(every: Duration, limit: Duration) -> Self {
        Self { every, every_max: every, limit }
    }

    /// Probes can be most of the work of a simulation. So there, they slow down while nothing happens.
    pub(super) fn slowing(self) -> Self {
        if is_simulated() { Self { every_max: SLOWDOWN_MAX * self.every, ..self } } else { self }
    }
}

impl Prober {
    pub(super) fn new(method: Box<dyn Method>, pattern: Option<Pattern>, pace: Pace) -> Self {
        let state = State::Waiting { until: Instant::now() };
        Self { method, pattern, pace, pause: pace.every, result: None, state }
    }

    /// The same, but its first run comes after one pause.
    pub(super) fn delayed(self) -> Self {
        Self { state: State::Waiting { until: Instant::now() + self.pause }, ..self }
    }

    /// Returns to the shortest time between two runs, because the result may have changed.
    pub(super) fn reset_interval(&mut self) {
        self.pause = self.pace.every;
        if let State::Waiting { until } = &mut self.state {
            *until = (*until).min(Instant::now() + self.pace.every);
        }
    }

    /// When it must be polled, unless a child process ends or its socket is ready before.
    pub(super) fn due(&self) -> Instant {
        match self.state {
            State::Waiting { until } => until,
            State::Running { deadline } => self.method.due().map_or(deadline, |due| due.min(deadline)),
        }
    }

    pub(super) fn socket(&self) -> Option<PollFd<'_>> {
        self.method.socket()
    }

    /// See [`Method::output`].
    pub(super) fn output(&self) -> io::Result<Vec<u8>> {
        self.method.output()
    }

    /// Begins a run, or continues the current one. When a run has ended, returns whether it succeeded.
    pub(super) fn poll(&mut self, woken: &Woken) -> io::Result<Option<bool>> {
        let now = Instant::now();
        let ended = match self.state {
            State::Waiting { until } if now < until => None,
            State::Waiting { .. } => {
                // A run that cannot begin is not tried again at once.
                self.state = State::Waiting { until: now + self.pause };
                let ended = self.method.begin()?;
                self.state = State::Running { deadline: now + self.pace.limit };
                ended
            }
            State::Running { deadline } if now < deadline => self.method.advance(woken)?,
            State::Running { .. } => {
                self.state = State::Waiting { until: now + self.pause };
                self.method.abort(self.pace.limit)?;
                Some(false)
            }
        };
        let Some(has_succeeded) = ended else { return Ok(None) };
        let result = Some(has_succeeded && self.output_matches());
        if result != self.result {
            self.pause = self.pace.every;
        }
        self.result = result;
        self.state = State::Waiting { until: Instant::now() + self.pause };
        self.pause = self.pace.every_max.min(2 * self.pause);
        Ok(result)
    }

    fn output_matches(&self) -> bool {
        self.pattern
            .as_ref()
            .is_none_or(|pattern| self.output().is_ok_and(|output| matches(&output, pattern)))
    }
}

fn matches(output: &[u8], pattern: &Pattern) -> bool {
    Printed::new(&String::from_utf8_lossy(output)).matches(pattern)
}
