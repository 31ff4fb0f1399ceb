//! Operations until a time limit.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use histories::{Completion, Invocation, Process};

use super::{Generator, Next};

/// Passes on the operations of `inner` until a time limit.
pub struct Until {
    inner: Box<dyn Generator>,
    limit: Duration,
    /// When processes stop, even if they have not finished what they began.
    deadline: Duration,
}

impl Until {
    /// `inner` until `limit`, counted from the start of the load.
    pub const fn new(inner: Box<dyn Generator>, limit: Duration) -> Self {
        Self { inner, limit, deadline: Duration::MAX }
    }

    /// After the limit, processes get the time `grace` to finish what they began. A system may refuse to release a lock forever.
    pub(super) fn with_grace(self, grace: Duration) -> Self {
        Self { deadline: self.limit + grace, ..self }
    }
}

impl Generator for Until {
    fn prepare(&mut self, interrupted: &Arc<AtomicBool>) {
        self.inner.prepare(interrupted);
    }

    fn next(&mut self, now: Duration, process: Process) -> Next {
        if self.deadline <= now {
            return Next::Done;
        }
        if self.limit <= now {
            return self.inner.end(now, process);
        }
        match self.inner.next(now, process) {
            Next::Pending(until) => Next::Pending(until.min(self.limit)),
            Next::Rest(until) => Next::Rest(until.min(self.limit)),
            next => next,
        }
    }

    fn hurry(&mut self, now: Duration) {
        self.inner.hurry(now);
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        self.inner.learn(invocation, completion);
    }

    fn final_generator(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        self.inner.final_generator(recovery)
    }

    fn session_check(&self, recovery: Duration) -> Option<Box<dyn Generator>> {
        self.inner.session_check(recovery)
    }

    fn failure(&self) -> Option<String> {
        self.inner.failure()
    }
}
