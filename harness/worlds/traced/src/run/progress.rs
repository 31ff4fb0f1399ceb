//! Shows what a simulation is doing. Lines are spaced in real time, because simulated time may pass quickly or hardly at all.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use engine::interpreter::faults::Faults;
use engine::runner::progress::{Phase, Progress};
use processes::host::machine_time;
use processes::progress::Status;
use processes::stopwatch;
use record::aggregate::time_use::Activity;
use record::results::OpCounts;
use report::progress_bar::{ProgressDisplay, ProgressMode};

use crate::world::Stage;

/// The line of one simulation, which its world and its interpreter both update.
#[derive(Debug, Clone)]
pub(crate) struct SimulationProgress(Rc<RefCell<Line>>);

#[derive(Debug)]
struct Line {
    display: ProgressDisplay,
    /// What each line begins with.
    label: &'static str,
    /// By the machine's clock.
    began: Duration,
    status: Status,
}

impl SimulationProgress {
    pub(crate) fn new(mode: ProgressMode, label: &'static str, time_limit: Duration) -> Self {
        let line = Line {
            display: ProgressDisplay::new(mode),
            label,
            began: machine_time(),
            status: Status::new(time_limit),
        };
        Self(Rc::new(RefCell::new(line)))
    }

    pub(crate) fn silent() -> Self {
        Self::new(ProgressMode::None, "", Duration::ZERO)
    }

    /// Shows a `stage` in which the interpreter does not run, and which has lasted for the simulated time `now`.
    pub(crate) fn show(&self, stage: Stage, now: Duration) {
        let what = match stage {
            Stage::Starting => "starting the cluster",
            Stage::WarmingUp => "warming up the clients",
            Stage::ReadingReplicas => "reading the replicas",
        };
        let Line { display, label, began, .. } = &mut *self.0.borrow_mut();
        display.show(machine_time().saturating_sub(*began), || {
            format!("{label} {:5.1} s, {what}", now.as_secs_f64())
        });
    }

    /// Removes the line from the terminal.
    pub(crate) fn end(&self) {
        self.0.borrow_mut().display = ProgressDisplay::None;
    }
}

impl Progress for SimulationProgress {
    fn tick(&mut self, phase: Phase, now: Duration, tally: OpCounts, faults: &Faults) {
        let Line { display, label, began, status } = &mut *self.0.borrow_mut();
        status.note(now, tally);
        if phase != Phase::Load {
            stopwatch::switch_to(Activity::Recovery);
        }
        display.show(machine_time().saturating_sub(*began), || {
            format!("{label} {}", status.text(phase, now, tally, faults))
        });
    }
}
