//! The course of every run, in both worlds: [`play`] the case, then [`conclude`] from what is left.

use std::io;
use std::ops::RangeInclusive;
use std::sync::atomic::AtomicBool;

use contract::examination::Examination;
use contract::testimony::Testimony;
use histories::History;
use histories::checker::progress::Window;
use record::{Message, Traces};

use crate::faults::Stage;
use crate::interpreter::Interpreter;
use crate::judge::judge;
use crate::judgement::Record;
use crate::progress::Progress;
use crate::{Case, Judgement, generator};

/// What a world has left when the run is over.
pub(crate) trait Remains {
    /// What the oracles find, given the time in which no fault was active. `None` if the system has none.
    fn examine(&self, history: &History, quiet: Option<Window>) -> Option<Examination>;

    /// Gives away what the nodes wrote. `None` if it was not recorded, because nobody will read about this run.
    fn traces(&mut self) -> Option<Traces>;

    /// The messages of these times, in nanoseconds since the load began.
    fn messages(&self, times: &[RangeInclusive<i64>]) -> Vec<Message>;
}

/// Lets clients work while the faults happen, heals everything, and reads every object.
pub(crate) fn play<'a>(
    case: &'a Case,
    stage: Stage<'a>,
    progress: &'a mut dyn Progress,
) -> io::Result<Testimony> {
    Interpreter::new(case, stage, progress).run(&mut generator::of(&case.test))
}

/// Judges the run, and explains what went wrong.
pub(crate) fn conclude(
    case: &Case,
    testimony: &Testimony,
    record: Record,
    remains: &mut impl Remains,
    interrupted: &AtomicBool,
) -> Judgement {
    let results = judge(&case.test, &record.history, testimony, remains, interrupted);
    let mut judgement = Judgement::new(case, record, results);
    if let Some(traces) = remains.traces() {
        judgement.explain(traces, |times| remains.messages(times));
    }
    judgement
}
