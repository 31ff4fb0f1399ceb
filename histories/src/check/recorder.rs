//! Records the calls of threads and async tasks.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::Call;

/// Records calls for [`check`](super::check). Clones share the same calls, so give one to each thread or task.
///
/// It counts starts and ends instead of reading a clock, so it works with any runtime or simulator. A call that panics, is dropped or is
/// still running has an unknown outcome. Recording takes a lock before and after a call, which can hide races that need weak memory
/// ordering between different calls.
#[derive(Debug)]
pub struct CallRecorder<I, O> {
    log: Arc<Mutex<Log<I, O>>>,
}

/// A call that has started. If it is dropped, its outcome is unknown.
#[derive(Debug)]
#[must_use = "without `finish`, the outcome of the call is unknown"]
pub struct PendingCall<I, O> {
    recorder: CallRecorder<I, O>,
    index: usize,
}

#[derive(Debug)]
struct Log<I, O> {
    /// `None` is a discarded call.
    calls: Vec<Option<Call<I, O>>>,
    events: u64,
}

impl<I, O> CallRecorder<I, O> {
    /// A recorder without calls.
    #[must_use]
    pub fn new() -> Self {
        Self { log: Arc::new(Mutex::new(Log { calls: Vec::new(), events: 0 })) }
    }

    /// Records the start of a call. Do this before the call can take effect.
    pub fn start(&self, input: I) -> PendingCall<I, O> {
        let mut log = self.lock();
        let start = log.next_event();
        let index = log.calls.len();
        log.calls.push(Some(Call { input, output: None, start, end: start }));
        PendingCall { recorder: self.clone(), index }
    }

    /// Runs and records `call`, and returns its output.
    pub fn record(&self, input: I, call: impl FnOnce() -> O) -> O
    where
        O: Clone,
    {
        let pending = self.start(input);
        let output = call();
        pending.finish(output.clone());
        output
    }

    /// Like [`Self::record`] for an async call. It takes a closure so that the call cannot begin before its start is recorded.
    pub async fn record_async<F: Future<Output = O>>(&self, input: I, call: impl FnOnce() -> F) -> O
    where
        O: Clone,
    {
        let pending = self.start(input);
        let output = call().await;
        pending.finish(output.clone());
        output
    }

    /// The calls so far, in the order of their starts.
    #[must_use]
    pub fn calls(&self) -> Vec<Call<I, O>>
    where
        I: Clone,
        O: Clone,
    {
        self.lock().calls.iter().flatten().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, Log<I, O>> {
        // A panic in a user's `clone` or `drop` leaves the log intact.
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<I, O> Clone for CallRecorder<I, O> {
    fn clone(&self) -> Self {
        Self { log: Arc::clone(&self.log) }
    }
}

impl<I, O> Default for CallRecorder<I, O> {
    fn default() -> Self {
        Self::new()
    }
}

impl<I, O> PendingCall<I, O> {
    /// Records that the call returned `output`.
    pub fn finish(self, output: O) {
        let mut log = self.recorder.lock();
        let end = log.next_event();
        if let Some(call) = &mut log.calls[self.index] {
            call.output = Some(output);
            call.end = end;
        }
    }

    /// Removes a call that definitely had no effect, for example because the connection was refused.
    pub fn discard(self) {
        self.recorder.lock().calls[self.index] = None;
    }
}

impl<I, O> Log<I, O> {
    const fn next_event(&mut self) -> u64 {
        self.events += 1;
        self.events
    }
}
