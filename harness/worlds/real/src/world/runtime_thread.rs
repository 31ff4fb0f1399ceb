//! A thread that runs asynchronous tasks.

use std::io;
use std::thread::{Builder, JoinHandle};

use tokio::runtime;
use tokio::task::LocalSet;

/// A handle of such a thread. Dropping it waits for the end, so whatever keeps the work going has to be dropped before.
#[derive(Debug)]
pub(super) struct RuntimeThread(Option<JoinHandle<()>>);

impl RuntimeThread {
    pub(super) fn start(name: &str, work: impl AsyncFnOnce() + Send + 'static) -> io::Result<Self> {
        let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
        let run = move || LocalSet::new().block_on(&runtime, work());
        Ok(Self(Some(Builder::new().name(name.to_owned()).spawn(run)?)))
    }
}

impl Drop for RuntimeThread {
    fn drop(&mut self) {
        // If it panicked, an operation or a membership change was never completed, which the run reports.
        drop(self.0.take().map(JoinHandle::join));
    }
}
