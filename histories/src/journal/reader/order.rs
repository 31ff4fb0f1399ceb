//! Checks that the numbers and times of the events increase.

use crate::history::{Defect, Time};
use crate::journal::Index;
use crate::parts::Stamp;

/// The number and the time of the previous event.
#[derive(Debug, Default)]
pub(super) struct Order(Option<(Index, Time)>);

impl Order {
    /// Whether there is no event yet.
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// The number and the time of the next event.
    pub(super) fn check(&self, stamp: Stamp) -> Result<(Index, Time), Defect> {
        let next = || self.0.map_or(0, |(before, _)| before.0.saturating_add(1));
        let index = Index(stamp.i.unwrap_or_else(next));
        let t = Time(stamp.t);
        match self.0 {
            Some((before, _)) if index <= before => Err(Defect::IndexBackwards { before, after: index }),
            Some((_, before)) if t < before => Err(Defect::Backwards { before: before.0, after: t.0 }),
            _ => Ok((index, t)),
        }
    }

    /// The same, and advances to this event.
    pub(super) fn advance(&mut self, stamp: Stamp) -> Result<(Index, Time), Defect> {
        let index = self.check(stamp)?;
        self.0 = Some(index);
        Ok(index)
    }
}
