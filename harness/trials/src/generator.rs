//! Generators of operations. Each operation is drawn on demand from the random seed of the run.

mod pace;
mod phases;
mod until;
mod version;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::rng::{Purpose, stream};
use histories::{Completion, Function, Invocation, Key, Process};
use serde_json::Value;

use self::pace::Pace;
pub use self::phases::Load;
use self::phases::Phases;
pub use self::until::Until;
pub use self::version::{GeneratorVersion, UnknownVersion};
use crate::Test;

/// An operation for a free process.
#[derive(Debug, Clone, PartialEq)]
pub struct Op {
    pub f: Function,
    pub key: Key,
    pub value: Value,
}

/// The answer of a generator.
#[derive(Debug, Clone, PartialEq)]
pub enum Next {
    /// An operation for the process in question.
    Op(Op),
    /// Nothing before this time, counted from the start of the load.
    Pending(Duration),
    /// Nothing for this process before this time. Others can go on.
    Rest(Duration),
    /// No more operations.
    Done,
}

/// A source of operations.
pub trait Generator {
    /// Does what must not count as load, such as waiting for a program to start. `interrupted` ends this wait and all later ones.
    fn prepare(&mut self, _interrupted: &Arc<AtomicBool>) {}

    /// The next operation for `process`, `now` after the start of the load.
    fn next(&mut self, now: Duration, process: Process) -> Next;

    /// Receives the outcome of an operation that this generator drew.
    fn learn(&mut self, _invocation: &Invocation, _completion: &Completion) {}

    /// What `process` still has to do when the time is up.
    fn end(&mut self, _now: Duration, _process: Process) -> Next {
        Next::Done
    }

    /// Why it cannot draw any more operations, if something went wrong.
    fn failure(&self) -> Option<String> {
        None
    }
}

impl Op {
    /// The operation as an invocation by `process`.
    #[must_use]
    pub fn by(self, process: Process) -> Invocation {
        Invocation { process, f: self.f, key: self.key, value: self.value }
    }
}

/// A function that draws an operation for any process, whatever became of the earlier ones.
impl<F: FnMut(Process) -> Op> Generator for F {
    fn next(&mut self, _: Duration, process: Process) -> Next {
        Next::Op(self(process))
    }
}

/// Never draws an operation.
struct Idle;

impl Generator for Idle {
    fn next(&mut self, _: Duration, _: Process) -> Next {
        Next::Pending(Duration::MAX)
    }
}

/// The operations of the workload of `test`, at its rate, until its time limit.
pub(crate) fn of(test: &Test) -> Until {
    if test.load == Load::Idle {
        return Until::new(Box::new(Idle), test.time_limit);
    }
    let operations = (test.workload.definition().generator)(test, stream(test.seed, Purpose::Operations));
    let phases = (test.load == Load::Varied).then(|| Phases::new(stream(test.seed, Purpose::Phases)));
    let pace = Pace::new(operations, test.rate, phases, stream(test.seed, Purpose::Pace));
    Until::new(Box::new(pace), test.time_limit).with_grace(test.recovery)
}
