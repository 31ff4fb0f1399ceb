//! What a test adds to the nodes of its simulated runs.

use std::fmt::{self, Debug};
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::io::Io;
use crate::operation::Operation;
use crate::protocol::Protocol;
use crate::transcript::Transcript;

pub(crate) struct Setup<P: Protocol<O>, O: Operation> {
    pub(crate) start: Arc<dyn Start<P, O>>,
    /// For each of [`Protocol::SOMETIMES`], whether any run has reached it.
    reached: Arc<[AtomicBool]>,
    /// Only a run that is being explained has one.
    pub(crate) transcript: Option<Transcript>,
}

/// A replacement for [`Protocol::start`].
pub(crate) trait Start<P: Protocol<O>, O: Operation>:
    Fn(Vec<P::Record>, &mut Io<'_, P, O>) -> P + Send + Sync + 'static
{
}

impl<P: Protocol<O>, O: Operation, F> Start<P, O> for F where
    F: Fn(Vec<P::Record>, &mut Io<'_, P, O>) -> P + Send + Sync + 'static
{
}

impl<P: Protocol<O>, O: Operation> Setup<P, O> {
    pub(crate) fn new(start: impl Start<P, O>) -> Self {
        Self {
            start: Arc::new(start),
            reached: P::SOMETIMES.iter().map(|_| AtomicBool::new(false)).collect(),
            transcript: None,
        }
    }

    /// Notes that the situation at `index` of [`Protocol::SOMETIMES`] was reached.
    pub(crate) fn reach(&self, index: usize) {
        self.reached[index].store(true, Ordering::Relaxed);
    }

    /// The situations that no run has reached.
    pub(crate) fn unreached(&self) -> Vec<&'static str> {
        let situations = P::SOMETIMES.iter().zip(&*self.reached);
        situations.filter(|(_, reached)| !reached.load(Ordering::Relaxed)).map(|(name, _)| *name).collect()
    }

    /// The same, but runs are written to `transcript`.
    pub(crate) fn transcribed(&self, transcript: Transcript) -> Self {
        Self { transcript: Some(transcript), ..self.clone() }
    }
}

// `Io` has always been unwind safe. A node cannot reach `start` through it, and the rest of a setup is atomic or behind a mutex.
impl<P: Protocol<O>, O: Operation> RefUnwindSafe for Setup<P, O> {}

impl<P: Protocol<O>, O: Operation> Clone for Setup<P, O> {
    fn clone(&self) -> Self {
        Self {
            start: Arc::clone(&self.start),
            reached: Arc::clone(&self.reached),
            transcript: self.transcript.clone(),
        }
    }
}

impl<P: Protocol<O>, O: Operation> Debug for Setup<P, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Setup").field("unreached", &self.unreached()).finish_non_exhaustive()
    }
}
