//! Reports the progress of a run to a display.

use std::time::Duration;

use record::results::OpCounts;

use crate::interpreter::faults::Faults;

/// Shows the progress of a run.
pub trait Progress {
    /// Called several times a second with the phase, the time since the start of the load, the outcomes, and the faults.
    fn tick(&mut self, phase: Phase, now: Duration, tally: OpCounts, faults: &Faults);
}

/// The parts of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Clients send operations, faults are injected.
    Load,
    /// Everything is healed and read.
    LastReads,
    /// The primary was killed, and everything is read again.
    AfterPrimary,
}

/// Shows nothing.
#[derive(Debug, Clone, Copy)]
pub struct NoProgress;

impl Progress for NoProgress {
    fn tick(&mut self, _: Phase, _: Duration, _: OpCounts, _: &Faults) {}
}
