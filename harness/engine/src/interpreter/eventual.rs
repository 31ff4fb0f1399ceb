//! An eventually consistent system may show its last writes late, so its final reads are repeated until the checker accepts them.

use std::io;
use std::time::Duration;

use contract::observations::FinalReads;
use histories::checker::eventual::Eventual;
use histories::history::Time;
use histories::promise::Consistency;
use histories::{Checker, Completion, Function, History, Invocation, Limits, Verdict};

use super::Interpreter;
use super::final_reads::Reads;
use crate::Test;
use crate::workload::Recovered;

/// The pause before the first repetition. Each further pause is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// Job queues take about a minute to hand the job of a dead worker to another one. A simulation can afford to wait for that.
const APPLICATION_TIMEOUT_MIN: Duration = Duration::from_mins(2);

/// The history so far. The interpreter cannot read its journal back.
#[derive(Debug)]
pub(super) struct Events(pub(super) Vec<Event>);

#[derive(Debug)]
pub(super) enum Event {
    Invoked(Invocation),
    Completed(Completion),
}

impl Events {
    /// `None` unless the final reads of `test` may have to be repeated.
    pub(super) fn if_needed(test: &Test) -> Option<Self> {
        let reads_objects = test.workload.definition().recovered == Recovered::Answers(Function::Read);
        (test.consistency == Consistency::Eventual && reads_objects).then(|| Self(Vec::new()))
    }

    fn lack_writes(&self) -> bool {
        let mut history = History::builder();
        for (time, event) in (0..).map(Time).zip(&self.0) {
            let is_added = match event {
                Event::Invoked(Invocation { process, f, key, value }) => {
                    history.invoke_with(time, process.0, *f, &key.0, value.clone()).is_ok()
                }
                Event::Completed(Completion { process, outcome, .. }) => {
                    history.complete_with(time, process.0, outcome.clone()).is_ok()
                }
            };
            if !is_added {
                // The judge reports a malformed history.
                return false;
            }
        }
        matches!(Eventual.check(&history.finish(), &Limits::default()).verdict, Verdict::Invalid(_))
    }
}

fn convergence_timeout(test: &Test) -> Duration {
    let is_simulated_application =
        test.execution().has_snapshots() && test.roster().layout.has_several_services();
    if is_simulated_application { test.recovery.max(APPLICATION_TIMEOUT_MIN) } else { test.recovery }
}

impl Interpreter<'_> {
    /// Does all `reads`. In an eventually consistent system, repeats them while a write is missing.
    pub(super) fn read_until_consistent(&mut self, reads: &Reads) -> io::Result<FinalReads> {
        let begin = self.now();
        let timeout = convergence_timeout(self.test);
        let mut pause = FIRST_PAUSE;
        loop {
            let result = self.read_all(reads.clone())?;
            if !result.unread.is_empty() || !self.events.as_ref().is_some_and(Events::lack_writes) {
                return Ok(result);
            }
            if !self.should_retry_within(begin, timeout) {
                // The reads after the final kill need not wait again.
                self.events = None;
                return Ok(result);
            }
            self.sleep(pause.min(timeout.saturating_sub(self.since(begin))));
            pause *= 2;
        }
    }
}
