//! Operations until a time limit.

use std::time::Duration;

use histories::{Completion, Invocation, Process};

use super::{Generator, Next};

/// Passes on the operations of `inner` until a time limit.
pub struct Until {
    inner: Box<dyn Generator>,
    limit: Duration,
}

impl Until {
    /// `inner` until `limit`, counted from the start of the load.
    pub const fn new(inner: Box<dyn Generator>, limit: Duration) -> Self {
        Self { inner, limit }
    }
}

impl Generator for Until {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        if self.limit <= now {
            return self.inner.end(now, process);
        }
        match self.inner.next(now, process) {
            Next::Pending(until) => Next::Pending(until.min(self.limit)),
            Next::Rest(until) => Next::Rest(until.min(self.limit)),
            next => next,
        }
    }

    fn learn(&mut self, invocation: &Invocation, completion: &Completion) {
        self.inner.learn(invocation, completion);
    }

    fn failure(&self) -> Option<String> {
        self.inner.failure()
    }
}
