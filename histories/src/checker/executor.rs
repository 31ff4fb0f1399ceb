//! Lends threads to the checker, which starts none itself.

/// Threads that work at the same time.
pub trait Executor: Sync {
    /// How many threads [`Executor::run`] uses, at least 1.
    fn workers(&self) -> usize;

    /// Calls `work` once on each thread, and returns when all calls have returned.
    fn run(&self, work: &(dyn Fn() + Sync));
}

/// The thread of the caller.
#[derive(Debug, Clone, Copy)]
pub struct SingleThread;

impl Executor for SingleThread {
    fn workers(&self) -> usize {
        1
    }

    fn run(&self, work: &(dyn Fn() + Sync)) {
        work();
    }
}
