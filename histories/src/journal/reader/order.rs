//! Checks that the numbers and times of the events increase.

use crate::history::time_unit::TimeUnit;
use crate::history::{Defect, Time, Warning};
use crate::journal::Index;
use crate::parts::Stamp;

#[derive(Debug, Default, Clone, Copy)]
pub(super) struct Order {
    /// The number and the time of the previous event.
    previous: Option<(Index, Time)>,
    unit: TimeUnit,
}

impl Order {
    /// Whether there is no event yet.
    pub(super) const fn is_empty(&self) -> bool {
        self.previous.is_none()
    }

    /// Whether an event with this `stamp` could come next.
    pub(super) fn check(mut self, stamp: Stamp, line: u64) -> Result<(), Defect> {
        self.advance(stamp, line).map(drop)
    }

    /// Advances to the event in `line`, and returns its number and its time.
    pub(super) fn advance(&mut self, stamp: Stamp, line: u64) -> Result<(Index, Time), Defect> {
        let next = || self.previous.map_or(0, |(before, _)| before.0.saturating_add(1));
        let index = Index(stamp.i.unwrap_or_else(next));
        let t = Time(self.unit.read(stamp.t, "t", line)?);
        match self.previous {
            Some((before, _)) if index <= before => Err(Defect::IndexBackwards { before, after: index }),
            Some((_, before)) if t < before => Err(Defect::Backwards { before: before.0, after: t.0 }),
            _ => Ok(*self.previous.insert((index, t))),
        }
    }

    /// The warning about the times of `file`, if there is one.
    pub(super) fn warning(&self, file: &str) -> Option<Warning> {
        self.unit.warning(file)
    }
}
