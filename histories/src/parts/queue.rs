//! The order of the parts: each thread takes the next text, parses it, and passes it on as soon as its turn has come.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

use super::PartConsumer;
use super::text::{Text, Texts};

pub(super) struct Queue<'a, R, T: PartConsumer> {
    /// The texts that are left, with the number of the next one.
    texts: Mutex<(u64, Texts<R>)>,
    parsed: Mutex<Parsed<'a, T>>,
    /// Notified when a part was taken, and at the end.
    changed: Condvar,
    waiting_max: usize,
}

/// The parts that were parsed but not taken.
struct Parsed<'a, T: PartConsumer> {
    parts: BTreeMap<u64, T::Part>,
    /// The number of the part whose turn it is.
    next: u64,
    /// Absent while it takes a part.
    taker: Option<&'a mut T>,
    is_over: bool,
    error: Option<T::Error>,
}

/// This many parts for each thread can wait for their turn.
const WAITING_FOR_EACH: usize = 2;

impl<'a, R: Read, T: PartConsumer> Queue<'a, R, T> {
    pub(super) fn new(texts: Texts<R>, taker: &'a mut T, threads: usize) -> Self {
        let parsed =
            Parsed { parts: BTreeMap::new(), next: 0, taker: Some(taker), is_over: false, error: None };
        Self {
            texts: Mutex::new((0, texts)),
            parsed: Mutex::new(parsed),
            changed: Condvar::new(),
            waiting_max: threads * WAITING_FOR_EACH,
        }
    }

    /// Works on the parts until none is left.
    pub(super) fn work(&self) {
        let _releases = PanicGuard(self);
        while let Some((number, text)) = self.next_text() {
            self.pass_on(number, T::parse(text));
        }
    }

    pub(super) fn end(self) -> Result<(), T::Error> {
        let parsed = self.parsed.into_inner().unwrap_or_else(PoisonError::into_inner);
        parsed.error.map_or(Ok(()), Err)
    }

    fn next_text(&self) -> Option<(u64, Text)> {
        let mut texts = self.texts.lock().unwrap_or_else(PoisonError::into_inner);
        let (number, texts) = &mut *texts;
        let text = texts.next()?;
        if self.parsed().is_over {
            return None;
        }
        *number += 1;
        Some((*number - 1, text))
    }

    /// Takes every part whose turn has come, unless another thread does. Waits while too many parts wait.
    fn pass_on(&self, number: u64, part: T::Part) {
        let mut parsed = self.parsed();
        parsed.parts.insert(number, part);
        while !parsed.is_over {
            let next = parsed.next;
            if let Some(taker) = parsed.taker.take() {
                if let Some(part) = parsed.parts.remove(&next) {
                    drop(parsed);
                    let taken = taker.take(part);
                    parsed = self.parsed();
                    parsed.next += 1;
                    parsed.is_over |= taken.is_err();
                    parsed.error = taken.err();
                    parsed.taker = Some(taker);
                    self.changed.notify_all();
                    continue;
                }
                parsed.taker = Some(taker);
            }
            if parsed.parts.len() < self.waiting_max {
                return;
            }
            parsed = self.changed.wait(parsed).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn parsed(&self) -> MutexGuard<'_, Parsed<'a, T>> {
        self.parsed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// When a thread panics, the others must not wait for its part.
struct PanicGuard<'a, 'b, R: Read, T: PartConsumer>(&'a Queue<'b, R, T>);

impl<R: Read, T: PartConsumer> Drop for PanicGuard<'_, '_, R, T> {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.parsed().is_over = true;
            self.0.changed.notify_all();
        }
    }
}
