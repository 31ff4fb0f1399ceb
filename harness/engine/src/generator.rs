//! Generators of operations. Each operation is drawn on demand from the random seed of the run.

mod pace;
mod phases;
mod until;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::rng::{Purpose, stream};
use histories::{Completion, Function, Invocation, Key, Process};
use record::text::quantity::Rate;
use serde_json::Value;

use self::pace::Pace;
pub use self::phases::Load;
use self::phases::Phases;
pub use self::until::Until;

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
    /// Nothing for this process before this time. Others can continue.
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

    /// Makes the next operation due `now`, if the rate would delay it.
    fn hurry(&mut self, _now: Duration) {}

    /// Receives the outcome of an operation that this generator drew.
    fn learn(&mut self, _invocation: &Invocation, _completion: &Completion) {}

    /// What `process` still has to do when the time is up.
    fn end(&mut self, _now: Duration, _process: Process) -> Next {
        Next::Done
    }

    /// Final reads that depend on the load and on each other. They end when it is done for every process, and its
    /// [failure](Self::failure) is then the name of the operation that the system did not answer within the time `recovery`.
    fn final_generator(&self, _recovery: Duration) -> Option<Box<dyn Generator>> {
        None
    }

    /// Operations that test the sessions of the load after the last fault, before the final reads replace those sessions.
    fn session_check(&self, _recovery: Duration) -> Option<Box<dyn Generator>> {
        None
    }

    /// Why it cannot draw any more operations, if something went wrong.
    fn failure(&self) -> Option<String> {
        None
    }
}

/// When the operations of a run are drawn.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pacing {
    pub(crate) load: Load,
    pub(crate) rate: Rate,
    pub(crate) time_limit: Duration,
    pub(crate) grace: Duration,
    pub(crate) seed: u64,
}

impl Op {
    /// The operation `name` of a custom workload.
    pub(crate) fn custom(name: &str, value: Value) -> Self {
        Self { f: Function::Txn, key: name.into(), value }
    }

    /// The operation as an invocation by `process`.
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

/// Whether `f` leaves its object unchanged.
pub(crate) const fn is_read(f: Function) -> bool {
    matches!(f, Function::Read | Function::Get | Function::Contains)
}

/// The operations of a workload, at `rate` and until `time_limit`. After that, processes have the time `grace` to finish what they began.
pub(crate) fn paced(
    operations: Box<dyn Generator>,
    Pacing { load, rate, time_limit, grace, seed }: Pacing,
) -> Until {
    let phases = (load == Load::Varied).then(|| Phases::new(stream(seed, Purpose::Phases)));
    let pace = Pace::new(operations, rate, phases, stream(seed, Purpose::Pace));
    Until::new(Box::new(pace), time_limit).with_grace(grace)
}

/// No operations until `time_limit`.
pub(crate) fn idle(time_limit: Duration) -> Until {
    Until::new(Box::new(Idle), time_limit)
}
