//! What a world has left when the run is over.

use std::ops::RangeInclusive;

use contract::examination::Examination;
use histories::History;
use histories::checker::progress::Window;
use record::results::Results;
use record::{Message, Traces};

/// Both worlds give it to the judge.
pub(crate) trait Remains {
    /// What the oracles find, given the time in which no fault was active. `None` if the system has none.
    fn examine(&self, history: &History, quiet: Option<Window>) -> Option<Examination>;

    /// Adds what only this world has measured to the `results` of the judge.
    fn add_measurements(&self, _history: &History, _results: &mut Results) {}

    /// Gives away what the nodes wrote. `None` if it was not recorded, because nobody will read about this run.
    fn traces(&mut self) -> Option<Traces>;

    /// The messages of these times, in nanoseconds since the load began.
    fn messages(&self, times: &[RangeInclusive<i64>]) -> Vec<Message>;
}
