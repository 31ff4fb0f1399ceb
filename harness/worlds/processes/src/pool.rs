//! Child processes that each work on one job, and the wait for the first of them.
//!
//! Workers are processes, not threads. A run that crashes or exhausts memory ends only its worker, and its seed is known. Also, a real run
//! can enter the lab, and a simulation can fork, only in a single-threaded process.

mod worker;

use std::io;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use serde::de::DeserializeOwned;

pub use worker::{Worker, send};

/// The workers that have a job, each with the purpose of that job. They are killed when this is dropped.
#[derive(Debug)]
pub struct Pool<P> {
    busy: Vec<(P, Worker)>,
}

/// A job that has ended.
#[derive(Debug)]
pub struct Answered<P, A> {
    pub purpose: P,
    /// If the worker has died, the error has the end of its output.
    pub answer: io::Result<A>,
    pub worker: Worker,
}

impl<P> Pool<P> {
    pub const EMPTY: Self = Self { busy: Vec::new() };

    /// Adds a `worker` that has its job already.
    pub fn add(&mut self, purpose: P, worker: Worker) {
        self.busy.push((purpose, worker));
    }

    pub const fn len(&self) -> usize {
        self.busy.len()
    }

    pub const fn is_empty(&self) -> bool {
        self.busy.is_empty()
    }

    pub fn jobs(&mut self) -> impl Iterator<Item = &mut (P, Worker)> {
        self.busy.iter_mut()
    }

    /// Asks all workers to end their jobs early.
    pub fn interrupt(&mut self) {
        self.jobs().for_each(|(_, worker)| worker.interrupt());
    }

    /// Waits until a worker has answered or died. `None` after the `timeout`, or a signal.
    pub fn wait<A: DeserializeOwned>(&mut self, timeout: Duration) -> io::Result<Option<Answered<P, A>>> {
        let buffered = self.busy.iter().position(|(_, worker)| worker.has_buffered_answer());
        let Some(index) = buffered.map_or_else(|| self.poll(timeout), |index| Ok(Some(index)))? else {
            return Ok(None);
        };
        let (purpose, mut worker) = self.busy.remove(index);
        Ok(Some(Answered { purpose, answer: worker.answer(), worker }))
    }

    /// The position of a worker whose pipe can be read.
    fn poll(&self, timeout: Duration) -> io::Result<Option<usize>> {
        let mut pipes =
            Vec::from_iter(self.busy.iter().map(|(_, worker)| PollFd::new(worker.answers(), PollFlags::IN)));
        match poll(&mut pipes, Some(&Timespec::try_from(timeout).map_err(io::Error::other)?)) {
            Ok(_) | Err(Errno::INTR) => Ok(pipes.iter().position(|pipe| !pipe.revents().is_empty())),
            Err(error) => Err(error.into()),
        }
    }
}
