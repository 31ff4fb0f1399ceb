//! The threads that judge the objects of a history. The result does not depend on their order, so a judgement can be repeated.
#![expect(
    clippy::disallowed_methods,
    reason = "the judge itself starts no thread; here a user waits for it, and no run is in progress"
)]

use std::num::NonZero;
use std::thread;

use histories::checker::executor::Executor;

/// More threads than this are not faster: reading the history takes longer.
const THREADS_MAX: usize = 8;

/// Runs work in this many threads.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Threads(usize);

impl Threads {
    /// One for each CPU.
    pub(crate) fn of_machine() -> Self {
        Self(thread::available_parallelism().map_or(1, NonZero::get).min(THREADS_MAX))
    }
}

impl Executor for Threads {
    fn workers(&self) -> usize {
        self.0
    }

    fn run(&self, work: &(dyn Fn() + Sync)) {
        thread::scope(|scope| {
            // With fewer threads, because the machine has no room for them, it only takes longer.
            (1..self.0).for_each(|_| drop(thread::Builder::new().spawn_scoped(scope, work)));
            work();
        });
    }
}
